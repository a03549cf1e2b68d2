"""Steps that derive whether a site is active or superseded, from its volumes and from what its pods read."""

from __future__ import annotations

from typing import Any

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.site_status import Absence, ArchiveMemory, OpenLocation, Promotion, SiteRole, SiteStatus
from ccf_operator.contract.archive import ArchiveReport, Ownership, Result
from ccf_operator.domain.archive.archiver import attempt_above_archive_claims
from ccf_operator.domain.archive.claim import describe_takeover, find_takeover, proof_of_ownership
from ccf_operator.domain.archive.leaving import CLOSING_DEADLINE, closing_pod, location_to_close
from ccf_operator.domain.archive.memory import (
    after_rollback,
    first_memory,
    identity_in,
    memory_changes,
    memory_of_volumes,
    revised,
)
from ccf_operator.domain.archive.pods import location_digest, site_name, was_site
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.pending_events import Event


def remember(draft: Draft, site: SiteStatus, **changes: Any) -> ArchiveMemory:
    """Change fields of the site's memory, and return it."""
    site.memory = revised(draft, site.memory or first_memory(draft, site), **changes)
    return site.memory


def record_owner(site: SiteStatus, ownership: Ownership) -> None:
    """Show which other site owns the archive."""
    site.epoch = ownership.epoch
    site.active_site = ownership.active_site
    site.absence = ownership.owner.departure
    site.active_site_recovering = ownership.awaits_service or None


def recall_role(draft: Draft) -> None:
    """Replace a lost or older role with the one that the volumes remember."""
    status = draft.status
    site = draft.status.archive
    if status.service.public_key is None and not status.is_standby:
        status.archive = None
        return
    stored = memory_of_volumes(draft)
    if stored is not None and (site is None or site.memory is None or stored.revision > site.memory.revision):
        if site is None or site.memory is None:
            stored = after_rollback(draft, stored)
        if site is None or not (site.memory is None or status.is_standby):
            site = status.archive = SiteStatus(role=SiteRole.ACTIVE, settings=site.settings if site else None)
        site.memory = stored.model_copy(deep=True)
    if site is None or status.is_standby:
        return
    memory = remember(draft, site)
    site.role = SiteRole.ACTIVE if memory.active_site is None else SiteRole.SUPERSEDED
    site.site = site_name(draft) or site.site
    site.location = memory.location
    site.active_site = memory.active_site or site.site
    if site.role is SiteRole.SUPERSEDED and site.epoch is None:
        site.epoch = memory.epoch


def update_role(draft: Draft, *, has_primary: bool) -> None:
    """Record what the pods of an active site have found. Only a serving site can move its archive or give it up."""
    recall_role(draft)  # A decision may just have adopted volumes.
    status = draft.status
    name = site_name(draft)
    if status.service.public_key is None or status.is_standby or status.is_superseded:
        return
    is_serving = has_primary and status.attempt is None and status.start is None
    if is_serving:
        status.counters.next_attempt = attempt_above_archive_claims(draft)
    takeover = find_takeover(draft)
    if status.archive is None and not (name or was_site(draft) or takeover):
        return
    site = status.archive = status.archive or SiteStatus(role=SiteRole.ACTIVE, site=name, active_site=name)
    remember(draft, site)
    if takeover is not None:
        _give_way(draft, site, *takeover)
        return
    is_stopping = name is None and is_serving and not (draft.spec.standby and draft.observation.archive is None)
    if name is not None:
        _track_destination(draft, site, is_serving=is_serving)
    elif is_stopping:
        _leave_location(draft, site)
    _close_location(draft, site, is_serving=is_serving)
    memory = remember(draft, site)
    site.location = memory.location
    site.settings = {key: text for key, text in (site.settings or {}).items() if key in memory.locations} or None
    site.is_forgetting = (is_stopping and not memory.locations) or None
    if site.is_forgetting and not any(memory_changes(draft)):
        status.archive = None


def _track_destination(draft: Draft, site: SiteStatus, *, is_serving: bool) -> None:
    """Record a location before the archiver uses it, and make it the current one when it has the ledger."""
    memory = remember(draft, site)
    here = location_digest(draft)
    archive = draft.observation.archive
    assert here is not None
    assert archive is not None
    site.settings = (site.settings or {}) | {here: archive.spec.model_dump_json(by_alias=True, exclude_defaults=True)}
    if memory.location is None or (draft.status.adopted is not None and not memory.owners):
        remember(draft, site, location=here)
    elif is_serving and here not in memory.locations:
        mark = draft.status.high_water_mark
        remember(draft, site, others=[*memory.others, OpenLocation(location=here, txID=mark.tx_id if mark else None)])
    goal = next((it.tx_id for it in remember(draft, site).others if it.location == here), None)
    if (report := proof_of_ownership(draft)) is not None and not (goal and report.tx_id and report.tx_id < goal):
        if remember(draft, site).location != here:
            _leave_location(draft, site)
        remember(draft, site, location=here, owned_service=report.service, **identity_in(report))
    if (memory := remember(draft, site)).location == here:
        site.location = here
        remember(draft, site, others=[it for it in memory.others if it.location != here])


def _leave_location(draft: Draft, site: SiteStatus) -> None:
    memory = remember(draft, site)
    if memory.location is not None and all(it.location != memory.location for it in memory.others):
        remember(draft, site, others=[*memory.others, OpenLocation(location=memory.location, epoch=memory.epoch)])


def _close_location(draft: Draft, site: SiteStatus, *, is_serving: bool) -> None:
    closing = location_to_close(draft)
    pod = closing_pod(draft)
    site.closing_since = (site.closing_since or draft.now) if closing is not None and is_serving else None
    if closing is None or (closing.location == site.location and not is_serving):
        return
    if pod is None or pod.done_at is None:
        if site.closing_since is None or draft.now - site.closing_since <= CLOSING_DEADLINE:
            return
        message = "The archive's previous location could not be closed. Make sure that no standby still follows it."
        draft.add(Event(EventReason.LOCATION_LEFT_OPEN, message, warning=True))
    site.closing_since = None
    if remember(draft, site, others=remember(draft, site).others[1:]).location == closing.location:
        remember(draft, site, location=None)


def _give_way(draft: Draft, site: SiteStatus, report: ArchiveReport, location: str | None) -> None:
    found = report.ownership
    attempt = draft.status.attempt
    assert found is not None
    is_own_handover = found.handed_to is not None and found.owner.uid == draft.uid
    was_switching = attempt is not None and attempt.is_handing_over
    record_owner(site, found)
    site.role = SiteRole.SUPERSEDED
    site.superseded_at = draft.now
    if (memory := remember(draft, site)).owners and location not in (None, memory.location):
        site.absence = site.absence or Absence.SILENT  # The location may be a copy.
    site.location = location or site.location or location_digest(draft)
    site.handed_over = is_own_handover or (was_switching and found.is_lossless) or None
    site.tx_id = report.tx_id if is_own_handover else None
    site.settings = site.closing_since = site.is_forgetting = None
    # If this network has itself archived a later service, it needs no decision to take that service over.
    site.promotion = Promotion() if report.result is Result.DONE and not site.handed_over else None
    remember(draft, site, location=site.location, active_site=found.active_site, others=[], **identity_in(report))
    reason = EventReason.HANDED_OVER if site.handed_over else EventReason.SUPERSEDED
    draft.add(Event(reason, describe_takeover(site), warning=reason is EventReason.SUPERSEDED))
