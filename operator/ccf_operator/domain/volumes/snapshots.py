"""Decides from which snapshot on a volume a new node may start."""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.spec import AccessMode, CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.domain.volumes.disk_space import known_ledger_bytes, last_measurement

LARGE_LEDGER = 64 << 20
"""The size, in bytes, from which a ledger counts as long regardless of its transaction count.

Below it, the primary can buffer one copy for each of two joiners within the default memory request.
"""


def least_snapshot(status: NetworkStatus, spec: CCFNetworkSpec) -> int | None:
    """Return the lowest snapshot seqno that is worth starting from, or None if nodes must not start from snapshots.

    A node that starts from a snapshot gets the older ledger files from a sender pod. That pod cannot mount a
    ReadWriteOncePod volume, so the result is None for that access mode.

    The result is normally `spec.snapshots.txCount`. For a large ledger with few transactions, it is lowered to half of
    the transactions, but no further. Joiners with a snapshot start concurrently, and two that each copy nearly
    everything use more of the primary's memory than two that copy in sequence.
    """
    mark = status.high_water_mark
    if spec.storage.access_mode is AccessMode.READ_WRITE_ONCE_POD:
        return None
    # During a recovery, no live node shows the size, so use the measurements of all volumes too.
    measured = (it.ledger_bytes or 0 for it in map(last_measurement, status.volumes) if it is not None)
    if mark is None or max([known_ledger_bytes(status), *measured]) < LARGE_LEDGER:
        return spec.snapshots.tx_count
    return min(spec.snapshots.tx_count, (mark.tx_id.seqno + 1) // 2)


def least_snapshot_of_candidates(
    status: NetworkStatus, spec: CCFNetworkSpec, checks: Iterable[LedgerCheck | None]
) -> int | None:
    """Return the lowest snapshot seqno that candidates may start from, or None if they must replay the whole ledger.

    A primary that started from a snapshot refuses joiners that start earlier. Each joiner then depends on a sender pod,
    which must be able to read the volume of whichever node is the primary. The result is therefore None if `checks`,
    the last scrub results of the volumes, show that a helper pod could not read one of them.

    Joiners cannot rely on the snapshots that are already on their volumes instead. The primary may have started from a
    newer one, and a new volume has none.
    """
    could_not_read = any(check is not None and check.problem is not None and not check.without_node for check in checks)
    return None if could_not_read else least_snapshot(status, spec)
