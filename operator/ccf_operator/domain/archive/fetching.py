"""Copies an archive that reaches further than every volume to a new volume, which becomes a candidate (rule 35)."""

from __future__ import annotations

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.reasons import Reason
from ccf_operator.contract.archive import Task
from ccf_operator.domain.archive.pods import ArchivePod, archive_pod, failure_of, has_moved
from ccf_operator.domain.backup_text import restored_backups
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery.data_loss.assessment import find_loss_below_archive
from ccf_operator.domain.recovery.transitions import AttemptState


def has_chosen_ledger(context: ReadOnlyContext) -> bool:
    """Return whether a winner, a pin or the restore of a particular backup has settled which ledger is recovered."""
    attempt, restore = context.attempt, context.spec.restore
    is_chosen_backup = bool(restored_backups(context.status)) and (restore is None or not restore.wants_latest)
    return attempt.winner is not None or attempt.pinned is not None or is_chosen_backup


def is_archive_better(context: ReadOnlyContext) -> bool:
    """Return whether the attempt needs the archive's ledger."""
    if context.observation.archive is None or has_chosen_ledger(context):
        return False
    return any(find_loss_below_archive(context.attempt))


def fetch_pod(context: ReadOnlyContext) -> ArchivePod | None:
    """Describe the pod that fills the attempt's new volume, until that volume is a candidate or is not needed."""
    attempt, claim = context.attempt, context.attempt.claim
    if claim is None or claim.volume is None or has_moved(context) or not is_archive_better(context):
        return None
    if any(candidate.volume == claim.volume for candidate in attempt.candidates):
        return None
    return archive_pod(
        context,
        Task.FOLLOW,
        attempt=attempt.number,
        service=attempt.base_service,
        tx_id=claim.tx_id,
        volume=claim.volume,
    )


def fetch_failure(context: ReadOnlyContext, found: ArchivePod) -> str | None:
    """Like `failure_of`, but a pod that finds no Kubernetes node, or is evicted from a lost one, also counts."""
    pod, deadline = found.pod, context.spec.recovery.start_deadline
    if pod is not None and (pod.unschedulable is not None or pod.deleting) and context.now - pod.created_at > deadline:
        return f"Pod {pod.name} cannot run: {pod.unschedulable or 'It is being deleted.'}"
    return failure_of(context, found)


def fetch_hold(context: ReadOnlyContext) -> AttemptState | None:
    """Return the state of an attempt that waits for the copy. After a failure, an administrator can accept the loss."""
    claim = context.attempt.claim
    if claim is None or claim.fetch_problem is not None or fetch_pod(context) is None:
        return None
    return AttemptState(AttemptPhase.RECOVERING, Reason.FETCHING_ARCHIVE)
