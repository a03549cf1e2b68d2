"""Decides which CCFBackups of a schedule to delete.

The copier applies the retention policy to buckets and PVCs, and reports what it removed. The operator applies it to
VolumeSnapshots. An adopted VolumeSnapshot has no known source, so it neither expires nor makes another one expire.
"""

from __future__ import annotations

from collections.abc import Sequence

from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec
from ccf_operator.contract.backup_order import Retention
from ccf_operator.domain.backups.records import BackupRecord, furthest, latest_first

FAILED_KEPT = 3
"""The number of failed CCFBackups that are kept for troubleshooting."""


def outdated(spec: CCFBackupScheduleSpec, backups: Sequence[BackupRecord]) -> tuple[BackupRecord, ...]:
    """Return the CCFBackups to delete: those that expired, and all failed ones except the most recent few."""
    names = {name for one in backups for name in one.status.removed}
    names |= {one.name for one in latest_first(one for one in backups if one.has_failed)[FAILED_KEPT:]}
    # The snapshots of a new network never expire those of an earlier network with the same name.
    by_network: dict[str, list[BackupRecord]] = {}
    for one in backups:
        if one.status.snapshot_source is not None and one.status.completed_at is not None:
            by_network.setdefault(one.status.snapshot_source.network_uid, []).append(one)
    for snapshots in by_network.values():
        names |= _expired_snapshots(Retention(spec.retention.keep_last, spec.retention.keep_daily), snapshots)
    return tuple(one for one in backups if one.name in names)


def _expired_snapshots(retention: Retention, snapshots: Sequence[BackupRecord]) -> set[str]:
    """Return the names of one network's expired snapshots. A snapshot expires only after a later one has succeeded."""
    succeeded = {one.name: one.time for one in snapshots if one.has_succeeded}
    if not succeeded:
        return set()
    not_damaged = {one.name: one.time for one in snapshots if not one.is_damaged}
    kept = retention.kept(succeeded) | retention.kept(not_damaged) | _irreplaceable(snapshots)
    latest_success = max(succeeded.values())
    return {one.name for one in snapshots if one.time < latest_success} - kept


def _irreplaceable(snapshots: Sequence[BackupRecord]) -> set[str]:
    """Return the names of the snapshots that no retention policy removes.

    These are the last verified snapshot and those that reach furthest. After a recovery that lost transactions, a
    snapshot of the previous service can have the highest seqno without having the highest position.
    """
    measured = latest_first(one for one in snapshots if one.status.tx_id is not None)
    verified = [one for one in measured if one.is_verified]
    longest = max(verified, key=lambda one: one.position[1].seqno, default=None)
    return {one.name for one in (*verified[:1], longest, furthest(verified), furthest(measured)) if one is not None}
