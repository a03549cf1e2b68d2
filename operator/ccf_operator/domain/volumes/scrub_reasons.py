"""Decides whether and why the volume of a serving node is due for a scrub."""

from __future__ import annotations

from datetime import datetime, timedelta
from enum import Enum, auto

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import AccessMode, CCFNetworkSpec, Storage
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.api.volume_status import LedgerCheck
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.helper_pods.long_reads import is_recovery_near
from ccf_operator.domain.image_versions import least_snapshot_of_joiners
from ccf_operator.domain.nodes.ledger_sources import present_check, uncompared_volumes
from ccf_operator.domain.volumes.disk_space import growth_step, has_grown_since
from ccf_operator.domain.volumes.growth import Growth, growth_of

MIN_INTERVAL = timedelta(minutes=10)
"""The minimum time between two scrubs of a volume, unless its ledger grows quickly (see `backlog_seqno`)."""

HUGE_LEDGER = 256 << 30
"""The size, in bytes, above which scrubs are proportionally further apart, because each one lists every file."""

INTERVAL_AFTER_PROBLEM = timedelta(hours=1)
"""The minimum time between two scrubs if the last one could not read the volume or fetched no snapshot.

The interval is long because the problem can persist. For example, nodes that a previous operator release created do not
serve snapshots.
"""

MEASURED_AGAIN_AT = 1 / 4
"""The share of a volume's free space that its node may use before the next scrub."""

FULL_SCRUB_YIELDS_AT = 1 / 2
"""The share of the free space at which a full scrub stops, so that a short one can delete snapshots."""


def is_scrubbed(storage: Storage) -> bool:
    """Return whether scrubbing is enabled and possible.

    A scrubber cannot share a ReadWriteOncePod volume with a node.
    """
    return bool(storage.scrub_interval) and storage.access_mode is not AccessMode.READ_WRITE_ONCE_POD


class ScrubReason(Enum):
    """Why a volume is scrubbed. The first reason that applies counts."""

    NEW_SNAPSHOTS = auto()
    """Snapshots are filling the volume."""
    DEFERRED_COMPARISON = auto()
    INTERVAL = auto()
    GROWTH = auto()
    """The ledger has grown, or the disk space must be measured again."""
    MISSING_SNAPSHOT = auto()


def scrub_reason(context: ReadOnlyContext, record: NodeRecord, *, may_be_whole: bool) -> ScrubReason | None:
    """Return why a node's volume should be scrubbed now, or None.

    A degraded network gets only full scrubs, and those that the disk space needs.
    """
    status = context.status
    check = present_check(status, record)
    if _have_snapshots_piled_up(context, record):
        return ScrubReason.NEW_SNAPSHOTS
    must_compare = may_be_whole and record.volume in uncompared_volumes(status)
    if check is not None and _is_pausing(context, check, must_compare=must_compare):
        return None
    if must_compare:
        return ScrubReason.DEFERRED_COMPARISON
    if may_be_whole and context.now - _last_read_at(record, check) >= context.spec.storage.scrub_interval:
        return ScrubReason.INTERVAL
    if not is_at_rest(status):
        return ScrubReason.GROWTH if needs_scrub_for_space(context, record) else None
    if _has_grown(context, record, check) and not _yields_to_joiners(status, _joined_at(record), context.now):
        return ScrubReason.GROWTH
    if _lacks_snapshot(context, check) or lacks_snapshot_for_upgrade(status, record, context.spec):
        return ScrubReason.MISSING_SNAPSHOT
    return None


def needs_scrub_for_space(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node's volume could fill unnoticed unless it is scrubbed, even if the network is degraded."""
    if record.absence is not None:
        return False  # The node writes nothing, and a scrubber that cannot start would delay the others.
    if (growth := growth_of(context, record)) is not None:
        return _outdates_measurement(growth)
    can_wait = record.snapshot_limit is not None and context.now - _joined_at(record) < MIN_INTERVAL
    return not can_wait and _committed(context.status) >= context.spec.snapshots.tx_count


def _have_snapshots_piled_up(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a scrub must delete old snapshots, or confirm that the volume is filling, without a pause."""
    if (growth := _growth_by_snapshots(context, record)) is None:
        return False
    return _outdates_measurement(growth) if record.snapshot_limit is None else growth.may_have_begun_to_fill


def cannot_await_full_scrub(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether snapshots may fill a node's volume before a full scrub ends. It deletes them only at its end."""
    growth = _growth_by_snapshots(context, record)
    return record.snapshot_limit is None and growth is not None and growth.takes(FULL_SCRUB_YIELDS_AT)


def _growth_by_snapshots(context: ReadOnlyContext, record: NodeRecord) -> Growth | None:
    """Return the growth of a volume if it includes snapshots, and scrubs work there."""
    if record.absence is not None:
        return None
    check = present_check(context.status, record)
    if check is not None and (check.problem or check.damage or (check.interruptions or 0) > 1):
        return None  # An immediate scrub would probably fail again.
    growth = growth_of(context, record)
    return growth if growth is not None and growth.snapshots else None


def _outdates_measurement(growth: Growth) -> bool:
    return growth.takes(MEASURED_AGAIN_AT) or growth.may_have_begun_to_fill


def _is_pausing(context: ReadOnlyContext, check: LedgerCheck, *, must_compare: bool) -> bool:
    """Return whether the last scrub is too recent. After a successful one, urgent work does not wait."""
    backlog = backlog_seqno(context.spec, check)
    if backlog is not None and (must_compare or _committed(context.status) >= backlog):
        return False
    pause = MIN_INTERVAL if check.problem is None else INTERVAL_AFTER_PROBLEM
    return context.now - check.at < min(context.spec.storage.scrub_interval, pause)


def _has_grown(context: ReadOnlyContext, record: NodeRecord, check: LedgerCheck | None) -> bool:
    committed = _committed(context.status)
    backlog = backlog_seqno(context.spec, check)
    if backlog is not None and committed >= backlog:
        return True
    added = committed - (check.committed.seqno if check is not None and check.committed is not None else 0)
    # Small transactions cause snapshots long before they cause a backlog, and a scrub fetches and prunes those.
    if added >= context.spec.snapshots.tx_count:
        return True
    return check is not None and _needs_measuring(context, record, check)


def _committed(status: NetworkStatus) -> int:
    return status.high_water_mark.tx_id.seqno if status.high_water_mark is not None else 0


def _joined_at(record: NodeRecord) -> datetime:
    return record.joined_at or record.planned_at


def _last_read_at(record: NodeRecord, check: LedgerCheck | None) -> datetime:
    return (check.whole_at if check is not None else None) or _joined_at(record)


def backlog_seqno(spec: CCFNetworkSpec, check: LedgerCheck | None) -> int | None:
    """Return the seqno at which a volume has so much unverified data that it is scrubbed without a pause, or None.

    A recovery would have to verify that data first. A full scrub leaves out what was written while it ran. Before the
    first `check`, the size of the transactions is unknown.
    """
    if not is_scrubbed(spec.storage):
        return None
    if check is None:
        return spec.snapshots.tx_count
    if check.problem is not None or check.damage is not None or check.committed is None or check.interruptions:
        return None
    step = growth_step(check, min(1, HUGE_LEDGER / (check.ledger_bytes or 1)))
    covered = check.up_to if check.up_to is not None and check.whole_at == check.at else check.committed
    return covered.seqno + step if step is not None else None


def _yields_to_joiners(status: NetworkStatus, joined_at: datetime, now: datetime) -> bool:
    """Return whether to postpone scrubbing a new node, because a rollout or a backfill needs the disks and the CPU."""
    rollout = status.rollout
    is_backfilled = any(record.backfill is not None for record in status.current_nodes())
    is_busy = is_backfilled or (rollout is not None and rollout.is_progressing)
    return is_busy and now - joined_at < MIN_INTERVAL


def _needs_measuring(context: ReadOnlyContext, record: NodeRecord, check: LedgerCheck) -> bool:
    """Return whether a node's volume should be scrubbed again because the measurements in `check` may be outdated.

    They may be outdated if the node has written much since, or if the volume was expanded. A check that found a wrong
    clock is also repeated, because the clock may have been corrected.
    """
    if check.clock_skew_seconds is not None:
        return True
    volume, growth = context.status.volume(record.volume), growth_of(context, record)
    if volume is not None and has_grown_since(context, volume, check):
        return True
    return growth is not None and _outdates_measurement(growth)


def _lacks_snapshot(context: ReadOnlyContext, check: LedgerCheck | None) -> bool:
    """Return whether the volume with this `check` should be scrubbed so that it fetches a newer snapshot.

    It should if another node's volume has a snapshot that is at least `spec.snapshots.txCount` transactions newer.
    """
    if check is None or check.problem is not None or check.damage is not None:
        return False
    if context.now - check.at < min(context.spec.storage.scrub_interval, INTERVAL_AFTER_PROBLEM):
        return False
    others = (present_check(context.status, record) for record in context.status.live_nodes())
    newest = max((it.newest_snapshot or 0 for it in others if it is not None), default=0)
    return newest - (check.newest_snapshot or 0) >= context.spec.snapshots.tx_count


def lacks_snapshot_for_upgrade(status: NetworkStatus, record: NodeRecord, spec: CCFNetworkSpec) -> bool:
    """Return whether this node is not known to have the snapshot that joiners need for a CCF upgrade.

    Joiners get that snapshot from the primary. A CCF 6.0 node has only the snapshots that it took while it was the
    primary, so a scrubber must fetch the others to its volume.
    """
    check = present_check(status, record)
    known = check.newest_snapshot if check is not None else None
    return least_snapshot_of_joiners(spec, status) > (known or 0)


def is_at_rest(status: NetworkStatus) -> bool:
    """Return whether the network is running and no recovery is imminent. A recovery needs the CPU and the disks."""
    return status.phase is Phase.RUNNING and not is_recovery_near(status)
