"""Describes backups in the same words wherever an administrator or a member approves a restore or an opening."""

from __future__ import annotations

from datetime import UTC

from ccf_operator.api.restore_status import ARCHIVE_NAME, RestoredBackup, SearchResult
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.sentences import join_sentences


def describe_backup(backup: RestoredBackup) -> str:
    """Return a noun phrase with the name, the creation time and the TxID of a backup."""
    if backup.name == ARCHIVE_NAME:
        return f"the archive up to TxID {backup.tx_id}"
    name = f"backup {backup.name}" if backup.name is not None else "a backup whose name was not recorded"
    at = backup.created_at
    time = f"created at {at.astimezone(UTC):%Y-%m-%d %H:%M:%S} UTC" if at is not None else "creation time unknown"
    return f"{name} ({time}, {f'up to TxID {backup.tx_id}' if backup.tx_id is not None else 'TxID unknown'})"


def opening_warnings(status: NetworkStatus) -> list[str]:
    """Return a warning for each location that has, or may have, backups that a new service does not continue."""
    warnings = []
    for one in (status.backup_searches or ()) if status.service.opened_at is None else ():
        owner = f"CCFArchive {one.archive}" if one.archive else f"CCFBackupSchedule {one.schedule}"
        where = "spec.restore.source" if one.is_of_source else f"the destination of {owner}"
        if one.result is SearchResult.FOUND:
            problem = f"{where} has {'the ledger' if one.archive else 'backups'} of another service"
        elif one.is_finished:
            continue
        else:
            verb = "has not finished searching for" if one.result is SearchResult.PENDING else "cannot rule out"
            problem = f"the operator {verb} backups in {where}"
        warnings.append(join_sentences(f"This service is new and empty, and {problem}", one.message))
    return warnings


def restored_backups(status: NetworkStatus) -> dict[str, RestoredBackup]:
    """Return the backups that await adoption, or that the operator is recovering, by PVC name."""
    if status.orphaned_volumes is not None:
        return {one.name: one.backup for one in status.orphaned_volumes.volumes if one.backup is not None}
    return (status.adopted.backups or {}) if status.adopted is not None else {}


def describe_backups(backups: dict[str, RestoredBackup]) -> list[str]:
    """Return a sentence for each backup, followed by its warning. The keys are PVC names."""
    return [
        " ".join(filter(None, (f"Volume {volume} holds {describe_backup(backup)}.", backup.warning)))
        for volume, backup in sorted(backups.items())
    ]
