"""Chooses the base of an incremental backup.

Manifests are not signed, so the choice relies on the status of earlier CCFBackups and not on the backup storage.
"""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.backup import CCFBackupSpec
from ccf_operator.domain.backups.records import BackupRecord, newest


def trusted_manifest(wanted: CCFBackupSpec, earlier: Iterable[BackupRecord], service_key: str | None) -> str | None:
    """Return the manifest digest of the newest verified backup to the same destination, or None if there is none.

    `service_key` identifies the network's current service. A damaged backup may share its damaged file with the chosen
    one. If the network has a damaged backup, the chosen one therefore counts only if it was scheduled after the damage
    was found. An adopted backup never counts, because its digest comes from the backup storage.
    """
    of_network = [one for one in earlier if one.spec.network == wanted.network]
    own = [one for one in of_network if not one.status.is_adopted]
    base = newest((one for one in own if one.is_verified and one.spec.destination == wanted.destination), service_key)
    if base is None:
        return None
    damaged_at = (one.status.verified_at for one in of_network if one.is_damaged)
    if any(at is None or base.scheduled_at is None or at >= base.scheduled_at for at in damaged_at):
        return None
    return base.status.manifest_digest
