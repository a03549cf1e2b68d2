"""The VolumeSnapshot of a fenced volume, before its candidate starts (`spec.recovery.snapshotBefore`).

It only ever delays a candidate. No volume is given up for want of one: it may be the only one with the whole ledger.
"""

from __future__ import annotations

from ccf_operator.api.attempt_status import Attempt, Candidate, VolumeSnapshotRecord, VolumeSnapshotState
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.spec import SnapshotBefore, SnapshotPolicy
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import CreateVolumeSnapshot, Effect
from ccf_operator.domain.pending_events import Event


def updated_volume_snapshot(
    context: ReadOnlyContext, candidate: Candidate
) -> tuple[VolumeSnapshotRecord | None, list[Effect | Event]]:
    """How far the snapshot of a volume is that is fenced, with the request for it; None where none is wanted."""
    wanted, known = context.spec.recovery.snapshot_before, candidate.volume_snapshot
    if wanted is not None and known is None:
        # By the time: numbers of attempts begin anew where another network adopts the volume.
        known = VolumeSnapshotRecord(name=f"{candidate.volume}-{context.now:%Y%m%d-%H%M%S}", requested_at=context.now)
    if known is None or known.state is not VolumeSnapshotState.PENDING:
        return known, []
    state, problem = _judge(context, wanted, known, candidate.volume)
    record = known.model_copy(update={"state": state, "problem": problem})
    about = f"attempt {context.attempt.number}: VolumeSnapshot {record.name}"
    if state is VolumeSnapshotState.TAKEN:
        return record, [Event(EventReason.VOLUME_SNAPSHOT_TAKEN, about)]
    if state is VolumeSnapshotState.SKIPPED:
        return record, [
            Event(EventReason.VOLUME_SNAPSHOT_SKIPPED, f"{about} is not waited for: {problem}", warning=True)
        ]
    if wanted is not None and record.name not in context.observation.volume_snapshots:
        return record, [CreateVolumeSnapshot(record.name, candidate.volume, wanted.class_name)]
    return record, []


def awaited_volume_snapshots(attempt: Attempt | None) -> list[VolumeSnapshotRecord]:
    """Those that candidates wait for."""
    candidates = attempt.candidates if attempt is not None else []
    records = (one.volume_snapshot for one in candidates if one.result is None)
    return [one for one in records if one is not None and one.state is VolumeSnapshotState.PENDING]


def is_overdue(context: ReadOnlyContext, record: VolumeSnapshotRecord) -> bool:
    """Whether a snapshot was asked for longer ago than the spec gives it."""
    wanted = context.spec.recovery.snapshot_before
    return wanted is not None and context.now - record.requested_at >= wanted.deadline


def _judge(
    context: ReadOnlyContext, wanted: SnapshotBefore | None, record: VolumeSnapshotRecord, volume: str
) -> tuple[VolumeSnapshotState, str | None]:
    if wanted is None:
        return VolumeSnapshotState.SKIPPED, "the spec wants none any more"
    required = wanted.policy is SnapshotPolicy.REQUIRED
    found = context.observation.volume_snapshots.get(record.name)
    if found is not None and (found.ready or (found.taken and not required)):
        return VolumeSnapshotState.TAKEN, None
    refusal = context.observation.refusal(CreateVolumeSnapshot, of=volume)
    problem = found.error if found is not None else refusal.message if refusal is not None else None
    if not required and (is_overdue(context, record) or (refusal is not None and not refusal.passing)):
        return VolumeSnapshotState.SKIPPED, problem or f"it was not taken within {wanted.deadline}"
    return VolumeSnapshotState.PENDING, problem
