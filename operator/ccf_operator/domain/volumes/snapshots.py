"""Decides which nodes create snapshots on request, and from which snapshot on a volume a new node may start."""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import AccessMode, CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck, ScrubFailure
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.version import version_or_none
from ccf_operator.domain.volumes.ledger_length import LedgerLength, ledger_length


def supports_snapshot_requests(record: NodeRecord) -> bool:
    """Return whether the node's CCF version can create a snapshot on request, without a proposal."""
    version = version_or_none(record.ccf_version)
    return version is not None and supports(version, Capability.SNAPSHOT_CREATION)


def least_snapshot(status: NetworkStatus, spec: CCFNetworkSpec) -> int | None:
    """Return the lowest snapshot seqno that is worth starting from, or None if nodes must not start from snapshots.

    A node that starts from a snapshot gets the older ledger files from a sender pod. That pod cannot mount a
    ReadWriteOncePod volume, so the result is None for that access mode.

    The result is normally `spec.snapshots.txCount`. For a long ledger with few transactions, it is lowered to half of
    the transactions, but no further. Joiners with a snapshot start concurrently, and two that each copy nearly
    everything use more of the primary's memory than two that copy in sequence.
    """
    mark = status.high_water_mark
    if spec.storage.access_mode is AccessMode.READ_WRITE_ONCE_POD:
        return None
    if mark is None or ledger_length(status, spec) is not LedgerLength.LONG:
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
    return None if _has_helper_failed(checks) else least_snapshot(status, spec)


def may_senders_fail(status: NetworkStatus) -> bool:
    """Return whether a helper pod could not read the volume of a node, for another cause than a broken disk."""
    volumes = (status.volume(record.volume) for record in status.joined_nodes())
    checks = (volume.check for volume in volumes if volume is not None)
    return _has_helper_failed(it for it in checks if it is not None and it.failure is not ScrubFailure.DISK_ERROR)


def _has_helper_failed(checks: Iterable[LedgerCheck | None]) -> bool:
    return any(check is not None and check.problem is not None and not check.without_node for check in checks)
