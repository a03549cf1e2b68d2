"""Estimates how much a node has written to its volume since the last scrub measured it.

Each snapshot holds the whole state, so snapshots can fill a volume much faster than the ledger does.
"""

from dataclasses import dataclass, replace
from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.volumes.disk_space import VolumeUse, volume_use


@dataclass(frozen=True)
class Growth:
    """The last measurement of a volume, and the bytes that its node may have added since."""

    measured: VolumeUse
    ledger: int
    snapshots: int

    def takes(self, share: float) -> bool:
        """Return whether the growth uses at least this share of the space that was free."""
        added = self.ledger + self.snapshots
        return added > 0 and added >= share * self.measured.free

    @property
    def may_have_begun_to_fill(self) -> bool:
        """Whether the volume had enough space when it was measured, but may be filling now."""
        now = replace(self.measured, free=self.measured.free - self.ledger - self.snapshots)
        return now.is_filling and not self.measured.is_filling


def growth_of(context: ReadOnlyContext, record: NodeRecord) -> Growth | None:
    """Return the growth of a node's volume, or None if no measurement describes the volume."""
    volume, mark = context.status.volume(record.volume), context.status.high_water_mark
    if volume is None or mark is None or (measured := volume_use(context, volume)) is None:
        return None
    check = volume.check
    if check is None or check.committed is None:
        return None
    transactions = max(0, mark.tx_id.seqno - check.committed.seqno)
    ledger = transactions * (check.ledger_bytes or 0) // max(1, check.committed.seqno)
    written = _snapshots_written(context, record, check, transactions)
    return Growth(measured, ledger, _snapshot_bytes(record, check, written, ledger))


def _snapshots_written(context: ReadOnlyContext, record: NodeRecord, check: LedgerCheck, transactions: int) -> int:
    """Return how many snapshots these transactions have caused, by their number or by time."""
    by_count = transactions // context.spec.snapshots.tx_count
    own_interval = timedelta(milliseconds=record.snapshot_interval_ms or 0)
    intervals = [it for it in (context.spec.snapshots.time_interval, own_interval) if it]
    by_time = min(transactions, (context.now - check.at) // min(intervals)) if intervals else 0
    return max(by_count, by_time)


def _snapshot_bytes(record: NodeRecord, check: LedgerCheck, written: int, ledger_growth: int) -> int:
    """Return the additional space of `written` new snapshots. The state grows by no more than the ledger does."""
    size = check.snapshot_bytes or check.ledger_bytes or 0
    remaining = additional = written
    if record.snapshot_limit is not None:
        # `VolumeUse` already leaves room for the one that a scrub has kept, and for the one that is being written.
        remaining = min(written, record.snapshot_limit)
        replaced = check.snapshots if check.generation == record.generation else 0
        additional = min(written, max(0, record.snapshot_limit - replaced))
    return additional * size + remaining * ledger_growth
