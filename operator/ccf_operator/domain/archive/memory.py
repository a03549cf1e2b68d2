"""Keeps what a site knows about its archive on its PVCs, so that it outlives the status and the manifests.

The status has a copy, because it is written before any PVC. The copy with the highest revision applies.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ccf_operator.api.service_status import Verdict
from ccf_operator.api.site_status import UNNAMED_SITE, ArchiveMemory, SiteRole, SiteStatus
from ccf_operator.contract.archive import ArchiveReport
from ccf_operator.domain.cluster.newer_formats import newer_annotation
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import RememberArchive
from ccf_operator.domain.observation import ClaimView, memory_on
from ccf_operator.model import names
from ccf_operator.model.labels import ARCHIVE_ANNOTATION


def _current_claims(context: ReadOnlyContext) -> list[ClaimView]:
    """Return the PVCs of the recorded service or of the standby. Others keep what was true for their own ledger."""
    status = context.status
    claims = context.observation.claims
    if status.is_standby:
        attempt = status.counters.next_attempt
        return [it for name, it in claims.items() if names.standby_attempt(name, context.name, context.uid) == attempt]
    key = status.service.public_key
    return [claim for volume in status.volumes if volume.service == key if (claim := context.claim(volume.name))]


def memory_of_volumes(context: ReadOnlyContext) -> ArchiveMemory | None:
    """Return the latest of the memories on the network's PVCs. A spare volume that a node reuses has no say."""
    return max(filter(None, map(memory_on, _current_claims(context))), key=lambda it: it.revision, default=None)


def current_memory(context: ReadOnlyContext) -> ArchiveMemory:
    """Return the memory in the status, or an empty one."""
    site = context.status.archive
    return (site.memory if site is not None else None) or ArchiveMemory()


def first_memory(context: ReadOnlyContext, site: SiteStatus) -> ArchiveMemory:
    """Return the memory for a status that has none, such as one from release 0.3.0."""
    memory = ArchiveMemory(location=site.location)
    archive = context.observation.archive
    attempt = context.status.attempt
    if site.role is SiteRole.SUPERSEDED:
        memory.active_site = site.active_site or UNNAMED_SITE
        memory.epoch = site.epoch or 0
    elif site.promotion is not None and site.promotion.claimed_at is None and not (attempt and attempt.winner):
        # That release called a superseded site active as soon as its failover began.
        memory.active_site = site.promotion.from_site
        memory.epoch = site.epoch or 0
    elif site.role is SiteRole.ACTIVE and site.location is not None and archive is not None and archive.service:
        memory.owners = [context.uid]
        memory.owned_service = archive.service
    return memory


def after_rollback(context: ReadOnlyContext, stored: ArchiveMemory) -> ArchiveMemory:
    """Merge the PVCs' memory with a status that has none. Release 0.3.0 changes roles without updating the PVCs.

    Either can be the older one. A site with running nodes therefore counts as active until it has read the archive.
    """
    site = context.status.archive
    is_running = any(map(context.answers, context.status.live_nodes()))
    if site is not None and not context.status.is_standby:
        shown = first_memory(context, site)
        stored = revised(context, stored, active_site=shown.active_site, location=shown.location or stored.location)
    return revised(context, stored, active_site=None) if is_running else stored


def revised(context: ReadOnlyContext, memory: ArchiveMemory, **changes: Any) -> ArchiveMemory:
    """Return the memory with these changes. If there are any, its revision is higher than that on every PVC."""
    if all(getattr(memory, name) == value for name, value in changes.items()):
        return memory
    stored = filter(None, map(memory_on, context.observation.claims.values()))
    return memory.model_copy(update=changes | {"revision": max(it.revision for it in (memory, *stored)) + 1})


def identity_in(report: ArchiveReport) -> dict[str, Any]:
    """Return the fields of a memory that a pod has read from the archive."""
    assert report.ownership is not None
    owners = sorted({report.ownership.owner.uid, *report.former_owners})
    return {"owners": owners, "epoch": report.ownership.open_epoch, "recovery_count": report.recovery_count or 0}


def memory_changes(context: ReadOnlyContext) -> Iterator[RememberArchive]:
    """Yield the effects that copy the memory to the PVCs, or remove it after the site has stopped archiving."""
    site = context.status.archive
    memory = None if site is None or site.is_forgetting else site.memory
    text = memory.model_dump_json(by_alias=True, exclude_none=True) if memory is not None else None
    for claim in filter(None, map(context.claim, sorted(_volumes_to_annotate(context)))):
        if claim.annotations.get(ARCHIVE_ANNOTATION) != text and not newer_annotation(claim):
            yield RememberArchive(claim.name, claim.uid, text)


def _volumes_to_annotate(context: ReadOnlyContext) -> set[str]:
    """Return the volumes in use. After archiving has stopped, the spare ones must forget too."""
    status = context.status
    is_serving = status.attempt is None and status.quorum.verdict in (Verdict.HEALTHY, Verdict.DEGRADED)
    has_stopped = is_serving if status.archive is None else status.archive.is_forgetting
    if has_stopped:
        return {volume.name for volume in status.volumes}
    volumes = {claim.name for claim in _current_claims(context)}
    if status.archive is not None and status.archive.handed_over:  # The handover has included these spares too.
        return volumes | {volume.name for volume in status.volumes if volume.continued_by == status.service.public_key}
    return volumes | {record.volume for record in status.live_nodes()}
