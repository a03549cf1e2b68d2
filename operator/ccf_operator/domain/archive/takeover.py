"""Chooses the volumes that a site recovers after it has claimed the archive.

These are the followers' volumes and all local volumes of the archive's latest service. The recovery ranks them, and
fetches the archive if none reaches its end.
"""

from __future__ import annotations

from collections.abc import Iterable
from datetime import timedelta

from ccf_operator.api.site_status import Promotion
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.adoption.orphaned_volumes import annotations_of, orphaned_claims
from ccf_operator.domain.adoption.volume_annotations import annotation_changes
from ccf_operator.domain.adoption.volume_scan import is_scanned, scan_failure
from ccf_operator.domain.archive.memory import memory_changes
from ccf_operator.domain.archive.standby import finished_volumes, followers, has_node_pods
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import ClaimView, annotation_on, memory_on
from ccf_operator.model.labels import NETWORK_UID

FOLLOWER_GRACE = timedelta(seconds=10)
"""How long after its claim a promotion waits for further followers. Each saves a joiner its download."""


def has_stopped(context: ReadOnlyContext) -> bool:
    """Return whether the site has no node left, and its PVCs record all that a later takeover needs to know."""
    if any(context.status.live_nodes()) or has_node_pods(context):
        return False
    return not (context.status.is_superseded and any((*annotation_changes(context), *memory_changes(context))))


def local_volumes(context: ReadOnlyContext, promotion: Promotion) -> dict[str, VolumeAnnotation]:
    """Return the annotations of the volumes from this site's earlier time that the recovery must consider.

    Two services take the place of the archive's: a successor that this site opened but never archived, and one that an
    administrator has restored from a backup.
    """
    if promotion.claimed_at is None:
        return {}
    annotated = annotations_of(claim for claim in orphaned_claims(context) if not claim.deleting)
    latest = _latest(annotated.values())
    if latest is None or latest.backup is None or not prefers_backup(context, promotion):
        latest = _latest(ledger for name, ledger in annotated.items() if _continues(context, promotion, name, ledger))
    if latest is None:
        return {}
    return {name: ledger for name, ledger in annotated.items() if ledger.service_key == latest.service_key}


def _latest(ledgers: Iterable[VolumeAnnotation]) -> VolumeAnnotation | None:
    return max(ledgers, key=lambda ledger: ledger.recovery_count, default=None)


def prefers_backup(context: ReadOnlyContext, promotion: Promotion) -> bool:
    """Return whether a restored backup is an administrator's choice. Otherwise, it is ranked like any other volume."""
    if followers(context) and (context.spec.standby or promotion.lossless):
        return False
    return context.spec.restore is None or not context.spec.restore.wants_latest


def _continues(context: ReadOnlyContext, promotion: Promotion, volume: str, ledger: VolumeAnnotation) -> bool:
    if ledger.service_key == promotion.service:
        return True
    memory = memory_on(context.observation.claims[volume])
    if memory is None or memory.owned_service != promotion.service:
        return False
    return ledger.recovery_count > memory.recovery_count


def unscanned_volumes(context: ReadOnlyContext) -> list[ClaimView]:
    """Return the local volumes that may have a later service than is annotated, and those of an earlier standby."""
    promotion = context.status.promotion
    if promotion is None or promotion.claimed_at is None or not context.status.is_standby:
        return []
    local = local_volumes(context, promotion)

    def was_follower(claim: ClaimView) -> bool:
        is_foreign = claim.labels.get(NETWORK_UID) != context.uid
        return is_foreign and annotation_on(claim) is None and memory_on(claim) is not None

    return [it for it in orphaned_claims(context) if (it.name in local or was_follower(it)) and not is_scanned(it)]


def volumes_to_recover(context: ReadOnlyContext, promotion: Promotion) -> dict[str, VolumeAnnotation]:
    """Return the annotations of the volumes to adopt, or nothing while the promotion waits."""
    if promotion.claimed_at is None:
        return {}
    if not all(scan_failure(context, claim, promotion.claimed_at) for claim in unscanned_volumes(context)):
        return {}
    local = local_volumes(context, promotion)
    finished = finished_volumes(context, promotion)
    if any(it.service_key != promotion.service for it in local.values()):
        return local
    is_waiting = len(finished) < len(followers(context)) and context.now - promotion.claimed_at < FOLLOWER_GRACE
    return {} if is_waiting else local | finished
