"""Decides which CCFBackups of a schedule to delete.

The copier applies the retention policy to buckets and PVCs, and reports what it removed. The operator applies it to
VolumeSnapshots. An adopted VolumeSnapshot has no known source, so it neither expires nor makes another one expire.
"""

from collections.abc import Sequence

from ccf_operator.api.backup_schedule import CCFBackupScheduleSpec
from ccf_operator.contract.backup_order import Retention
from ccf_operator.domain.backups.records import BackupRecord, furthest, latest_first

FAILED_KEPT = 3
"""The number of failed CCFBackups that are kept for troubleshooting."""


def outdated(spec: CCFBackupScheduleSpec, backups: Sequence[BackupRecord]) -> tuple[BackupRecord, ...]:
    """Return the CCFBackups to delete: those that expired, and all failed ones except the most recent few."""
    removed_by_copier = {name for backup in backups for name in backup.status.removed}
    failed = latest_first(backup for backup in backups if backup.has_failed)
    old_failures = {backup.name for backup in failed[FAILED_KEPT:]}
    names = removed_by_copier | old_failures
    for snapshots in _complete_snapshots_by_network(backups).values():
        names |= _expired_snapshots(Retention(spec.retention.keep_last, spec.retention.keep_daily), snapshots)
    return tuple(backup for backup in backups if backup.name in names)


def _complete_snapshots_by_network(backups: Sequence[BackupRecord]) -> dict[str, list[BackupRecord]]:
    """Group the complete VolumeSnapshot backups by the UID of their network.

    The snapshots of a new network must never expire those of an earlier network with the same name.
    """
    by_network: dict[str, list[BackupRecord]] = {}
    for backup in backups:
        source = backup.status.snapshot_source
        if source is not None and backup.status.completed_at is not None:
            by_network.setdefault(source.network_uid, []).append(backup)
    return by_network


def _expired_snapshots(retention: Retention, snapshots: Sequence[BackupRecord]) -> set[str]:
    """Return the names of one network's expired snapshots. A snapshot expires only after a later one has succeeded."""
    succeeded = {one.name: one.time for one in snapshots if one.has_succeeded}
    if not succeeded:
        return set()
    latest_success = max(succeeded.values())
    superseded = {one.name for one in snapshots if one.time < latest_success}

    # The policy applies twice. An unverified snapshot may be intact, but it must not displace one that has succeeded.
    not_damaged = {one.name: one.time for one in snapshots if not one.is_damaged}
    kept_by_policy = retention.kept(succeeded) | retention.kept(not_damaged)
    return superseded - kept_by_policy - _irreplaceable(snapshots)


def _irreplaceable(snapshots: Sequence[BackupRecord]) -> set[str]:
    """Return the names of the snapshots that no retention policy removes.

    These are the last verified snapshot and those that reach furthest. After a recovery that lost transactions, a
    snapshot of the previous service can have the highest seqno without having the highest position.
    """
    measured = latest_first(one for one in snapshots if one.status.tx_id is not None)
    verified = [one for one in measured if one.is_verified]
    latest_verified = verified[0] if verified else None
    longest_verified = max(verified, key=_last_seqno, default=None)
    furthest_verified = furthest(verified)
    furthest_of_all = furthest(measured)  # Even a damaged snapshot may hold the only copy of its last transactions.
    irreplaceable = (latest_verified, longest_verified, furthest_verified, furthest_of_all)
    return {one.name for one in irreplaceable if one is not None}


def _last_seqno(snapshot: BackupRecord) -> int:
    _recovery_count, tx_id = snapshot.position
    return tx_id.seqno
