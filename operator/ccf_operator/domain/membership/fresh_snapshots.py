"""Decides which joiners get a fresh snapshot, so that they have few entries to copy (rule 27).

The operator triggers the snapshot in the reconcile that plans the joiner. The primary writes it while the pod starts.
Only the joiner's `stage` container waits for it, for a limited time. A joiner that has started keeps its snapshot.
"""

from __future__ import annotations

from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.operator_member_status import ProposedSnapshot
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.volumes.ledger_length import LedgerLength, ledger_length
from ccf_operator.domain.volumes.room import has_room_for_snapshot
from ccf_operator.domain.volumes.snapshots import supports_snapshot_requests

WRITING_TIME = timedelta(seconds=30)
"""How long the primary is assumed to be writing a snapshot, unless a node that was planned with it has joined.

Snapshots that overlap each hold a copy of the state in memory, and can cause elections.
"""


def fresh_snapshot_for_joiner(context: ReadOnlyContext, primary: NodeRecord) -> int | None:
    """Return the lowest seqno of the snapshot that a new joiner waits for, or None if it gets none.

    A joiner that is planned with the result makes that snapshot due. If one is being written, the joiner shares it.
    """
    status, mark = context.status, context.status.high_water_mark
    if mark is None or status.service.opened_at is None or status.attempt is not None:
        return None  # A recovering service creates no snapshots, and a new one has little to copy.
    if not supports_snapshot_requests(primary):
        # A proposal can wait for votes, and such a primary cannot show a joiner that it has little to copy.
        may_propose = status.operator_member is not None and status.operator_member.usable
        if not may_propose or ledger_length(status, context.spec) is not LedgerLength.LONG:
            return None
    if (running := snapshot_being_written(context)) is not None:
        return running.committed.seqno + 1
    return mark.tx_id.seqno + 1 if has_room_for_snapshot(context) else None


def _last_triggered(status: NetworkStatus) -> ProposedSnapshot | None:
    """Return the last snapshot of the running service that the operator proposed or requested."""
    proposed = status.operator_member.snapshot if status.operator_member is not None else None
    opened_at = status.service.opened_at
    known = (it for it in (proposed, status.requested_snapshot) if it is not None)
    return max((it for it in known if opened_at is not None and it.at >= opened_at), key=lambda it: it.at, default=None)


def snapshot_being_written(context: ReadOnlyContext) -> ProposedSnapshot | None:
    """Return the operator's last snapshot if the primary may still be writing it."""
    last = _last_triggered(context.status)
    if last is None or context.now - last.at >= WRITING_TIME:
        return None
    joined = (it for it in context.status.nodes if it.joined_at is not None)
    return None if any(_fresh_seqno(it) > last.committed.seqno for it in joined) else last


def _fresh_seqno(record: NodeRecord) -> int:
    return (record.history.fresh_snapshot or 0) if record.history is not None else 0


def seqno_awaited_by_joiners(status: NetworkStatus) -> int:
    """Return the highest seqno of a snapshot that a joiner can still start from, or 0 if none waits."""
    unstarted = (it for it in status.live_nodes() if it.stop is None and it.started_at is None and not it.joined_at)
    return max(map(_fresh_seqno, unstarted), default=0)


def is_due_for_joiner(status: NetworkStatus) -> bool:
    """Return whether a joiner waits for a snapshot that the operator has not triggered yet."""
    last = _last_triggered(status)
    return seqno_awaited_by_joiners(status) > (last.committed.seqno + 1 if last is not None else 0)
