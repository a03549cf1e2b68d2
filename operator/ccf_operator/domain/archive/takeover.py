"""Chooses the volumes that a site recovers after it has claimed the archive.

A site can have two kinds of volumes. A follower's volume holds a copy of the archive. A local volume is one that the
status does not list, for example because it remains from when the site was active, or was restored from a backup.

`volumes_to_recover` makes the choice (rule 34). The recovery then ranks those volumes, and fetches the archive if none
reaches its end. In this module, `promotion.service` is the archive's latest service.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta

from ccf_operator.api.site_status import Promotion
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.adoption.older_disks import earlier_ledgers
from ccf_operator.domain.adoption.orphaned_volumes import (
    annotations_of,
    empty_volumes,
    missing_ledgers,
    orphaned_claims,
)
from ccf_operator.domain.adoption.volume_annotations import annotation_changes
from ccf_operator.domain.adoption.volume_scan import is_scanned, scan_failure
from ccf_operator.domain.archive.memory import memory_changes
from ccf_operator.domain.archive.standby import finished_volumes, followers, has_node_pods
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import ClaimView, annotation_on, memory_on
from ccf_operator.model.labels import NETWORK_UID

FOLLOWER_GRACE = timedelta(seconds=10)
"""How long after its claim a promotion waits for further followers. Each saves a joiner its download."""


def volumes_to_recover(context: ReadOnlyContext, promotion: Promotion) -> dict[str, VolumeAnnotation]:
    """Return the annotations of the volumes to adopt, or nothing while the promotion waits. All are of one service."""
    if promotion.claimed_at is None or _awaits_scans(context, promotion.claimed_at):
        return {}
    local = local_volumes(context, promotion)
    replaces_archived_service = any(ledger.service_key != promotion.service for ledger in local.values())
    if replaces_archived_service:
        return local
    finished = finished_volumes(context, promotion)
    has_unfinished_followers = len(finished) < len(followers(context))
    if has_unfinished_followers and context.now - promotion.claimed_at < FOLLOWER_GRACE:
        return {}
    return local | finished


def local_volumes(context: ReadOnlyContext, promotion: Promotion) -> dict[str, VolumeAnnotation]:
    """Return the annotations of the local volumes that hold the service to recover."""
    if promotion.claimed_at is None:
        return {}
    claims = [claim for claim in orphaned_claims(context) if not claim.deleting]
    ledgers = annotations_of(claims) | older_disks_to_rank(context, promotion, claims)
    chosen = _ledger_of_service_to_recover(context, promotion, ledgers)
    if chosen is None:
        return {}
    return {volume: ledger for volume, ledger in ledgers.items() if ledger.service_key == chosen.service_key}


def older_disks_to_rank(
    context: ReadOnlyContext, promotion: Promotion, claims: list[ClaimView]
) -> dict[str, VolumeAnnotation]:
    """Return the ledgers on disks that are older than their annotations, unless the archive has the annotated one."""
    annotated, earlier = annotations_of(claims), earlier_ledgers(context.observation, claims)
    return {volume: ledger for volume, ledger in earlier.items() if annotated[volume].service_key != promotion.service}


def _ledger_of_service_to_recover(
    context: ReadOnlyContext, promotion: Promotion, ledgers: dict[str, VolumeAnnotation]
) -> VolumeAnnotation | None:
    """Return a backup that an administrator has chosen, or else the latest ledger that continues the archive."""
    latest = _latest(ledgers.values())
    is_restored_backup = latest is not None and latest.backup is not None
    if is_restored_backup and prefers_backup(context, promotion):
        return latest
    # A later service replaces the archive's, so it counts only if its ledger may exist. For the archive's own service,
    # the annotation of an empty volume is still evidence of commits.
    empty = empty_volumes(context)
    return _latest(
        ledger
        for volume, ledger in ledgers.items()
        if ledger.service_key == promotion.service
        or (volume not in empty and _is_unarchived_successor(context, promotion, volume, ledger))
    )


def _latest(ledgers: Iterable[VolumeAnnotation]) -> VolumeAnnotation | None:
    return max(ledgers, key=lambda ledger: ledger.recovery_count, default=None)


def prefers_backup(context: ReadOnlyContext, promotion: Promotion) -> bool:
    """Return whether a restored backup is an administrator's choice. Otherwise, it is ranked like any other volume."""
    is_standby_or_switchover = context.spec.standby or promotion.lossless
    if is_standby_or_switchover and followers(context):
        return False
    if context.spec.restore is None:
        return True  # The spec did not request the restore, so an administrator did.
    return not context.spec.restore.wants_latest


def _is_unarchived_successor(
    context: ReadOnlyContext, promotion: Promotion, volume: str, ledger: VolumeAnnotation
) -> bool:
    """Return whether a volume holds a successor of the archive's service that this site opened but never archived."""
    memory = memory_on(context.observation.claims[volume])
    if memory is None:
        return False
    has_owned_archived_service = memory.owned_service == promotion.service
    has_recovered_since = ledger.recovery_count > memory.recovery_count
    return has_owned_archived_service and has_recovered_since


def _awaits_scans(context: ReadOnlyContext, since: datetime) -> bool:
    """Return whether the scan of a local volume has neither finished nor failed."""
    return any(not scan_failure(context, claim, since) for claim in unscanned_volumes(context))


def unscanned_volumes(context: ReadOnlyContext) -> list[ClaimView]:
    """Return the PVCs that must be scanned before the choice.

    A local volume may hold a later service than its annotation shows. An earlier follower's volume has no annotation.
    If a scan did not find the annotated ledger, its pod is the only evidence of that, and must stay.
    """
    promotion = context.status.promotion
    if promotion is None or promotion.claimed_at is None or not context.status.is_standby:
        return []
    annotated = local_volumes(context, promotion) | missing_ledgers(context)
    unscanned = (claim for claim in orphaned_claims(context) if not is_scanned(claim))
    return [claim for claim in unscanned if claim.name in annotated or _is_from_earlier_follower(context, claim)]


def _is_from_earlier_follower(context: ReadOnlyContext, claim: ClaimView) -> bool:
    """Return whether a PVC of an earlier CCFNetwork remembers an archive, but records no node's ledger."""
    is_foreign = claim.labels.get(NETWORK_UID) != context.uid
    return is_foreign and memory_on(claim) is not None and annotation_on(claim) is None


def has_stopped(context: ReadOnlyContext) -> bool:
    """Return whether the site has no node left, and its PVCs record all that a later takeover needs to know."""
    if any(context.status.live_nodes()) or has_node_pods(context):
        return False
    if not context.status.is_superseded:
        return True
    pending_pvc_updates = [*annotation_changes(context), *memory_changes(context)]
    return not pending_pvc_updates
