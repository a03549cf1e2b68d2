"""Takes a VolumeSnapshot of each fenced volume before its candidate starts (`spec.recovery.snapshotBefore`).

A missing VolumeSnapshot can only delay a candidate. It never excludes the volume, which may hold the only complete
ledger.
"""

from ccf_operator.api.attempt_status import Attempt, Candidate, VolumeSnapshotRecord, VolumeSnapshotState
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.spec import SnapshotBefore, SnapshotPolicy
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CreateVolumeSnapshot, Effect
from ccf_operator.domain.pending_events import Event


def updated_volume_snapshot(
    context: ReadOnlyContext, candidate: Candidate
) -> tuple[VolumeSnapshotRecord | None, list[Effect | Event]]:
    """Return the record of a fenced volume's VolumeSnapshot, and the effects and events for it.

    The record is None if the spec requests no VolumeSnapshot.
    """
    wanted, known = context.spec.recovery.snapshot_before, candidate.volume_snapshot
    if wanted is not None and known is None:
        # The name uses the time, because attempt numbers restart when another network adopts the volume.
        known = VolumeSnapshotRecord(name=f"{candidate.volume}-{context.now:%Y%m%d-%H%M%S}", requested_at=context.now)
    if known is None or known.state is not VolumeSnapshotState.PENDING:
        return known, []
    state, problem = _judge(context, wanted, known, candidate.volume)
    record = known.model_copy(update={"state": state, "problem": problem})
    subject = f"Recovery attempt {context.attempt.number}"
    if state is VolumeSnapshotState.TAKEN:
        return record, [Event(EventReason.VOLUME_SNAPSHOT_TAKEN, f"{subject} took VolumeSnapshot {record.name}.")]
    if state is VolumeSnapshotState.SKIPPED:
        return record, [
            Event(
                EventReason.VOLUME_SNAPSHOT_SKIPPED,
                f"{subject} continues without VolumeSnapshot {record.name}: {problem}",
                warning=True,
            )
        ]
    if wanted is not None and record.name not in context.observation.volume_snapshots:
        return record, [CreateVolumeSnapshot(record.name, candidate.volume, wanted.class_name)]
    return record, []


def awaited_volume_snapshots(attempt: Attempt | None) -> list[VolumeSnapshotRecord]:
    """Return the pending VolumeSnapshots that candidates wait for."""
    candidates = attempt.candidates if attempt is not None else []
    records = (one.volume_snapshot for one in candidates if one.result is None)
    return [one for one in records if one is not None and one.state is VolumeSnapshotState.PENDING]


def is_overdue(context: ReadOnlyContext, record: VolumeSnapshotRecord) -> bool:
    """Return whether a VolumeSnapshot has missed the deadline in the spec."""
    wanted = context.spec.recovery.snapshot_before
    return wanted is not None and context.now - record.requested_at >= wanted.deadline


def _judge(
    context: ReadOnlyContext, wanted: SnapshotBefore | None, record: VolumeSnapshotRecord, volume: str
) -> tuple[VolumeSnapshotState, str | None]:
    if wanted is None:
        return VolumeSnapshotState.SKIPPED, "The spec no longer requests a VolumeSnapshot."
    required = wanted.policy is SnapshotPolicy.REQUIRED
    found = context.observation.volume_snapshots.get(record.name)
    if found is not None and (found.ready or (found.taken and not required)):
        return VolumeSnapshotState.TAKEN, None
    refusal = context.observation.refusal(CreateVolumeSnapshot, of=volume)
    problem = found.error if found is not None else refusal.message if refusal is not None else None
    if not required and (is_overdue(context, record) or (refusal is not None and not refusal.passing)):
        return VolumeSnapshotState.SKIPPED, problem or f"The VolumeSnapshot was not taken within {wanted.deadline}."
    return VolumeSnapshotState.PENDING, problem
