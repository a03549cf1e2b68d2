"""Chooses the base of an incremental backup.

Manifests are not signed, so the choice relies on the status of earlier CCFBackups and not on the backup storage.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime

from ccf_operator.api.backup import BackupCondition, BackupReason, CCFBackupSpec, CCFBackupStatus
from ccf_operator.domain.backups.conditions import reason_of


@dataclass(frozen=True)
class EarlierBackup:
    """Another CCFBackup in the same namespace."""

    created_at: datetime
    spec: CCFBackupSpec
    status: CCFBackupStatus


def trusted_manifest(wanted: CCFBackupSpec, earlier: Iterable[EarlierBackup]) -> str | None:
    """Return the manifest digest of the newest verified backup to the same destination.

    Return None if there is no such backup. Also return None if any backup of the network was found damaged after the
    chosen one was created, because the two may share the damaged file.
    """
    of_network = [
        (one, reason_of(one.status, BackupCondition.VERIFIED)) for one in earlier if one.spec.network == wanted.network
    ]
    intact = (
        one for one, found in of_network if found == BackupReason.WHOLE and one.spec.destination == wanted.destination
    )
    newest = max(intact, key=lambda one: one.created_at, default=None)
    damaged_at = (one.status.verified_at for one, found in of_network if found == BackupReason.DAMAGED)
    if newest is None or any(at is None or at >= newest.created_at for at in damaged_at):
        return None
    return newest.status.manifest_digest
