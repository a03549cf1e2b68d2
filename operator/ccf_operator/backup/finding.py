"""Looks up a stored backup by name, for a CCFBackup that did not create it. It reads only the manifest."""

from ccf_operator.backup.manifest import BadManifest, Manifest
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.verification import describe_backup
from ccf_operator.contract.backup_report import BackupReport, ExistingBackup


def find_stored(store: BackupStore, backup: str) -> BackupReport:
    """Describe the named backup in the report's `existing`. If it is missing or invalid, `verified` is False.

    Raises NewerFormat, StoreFailed or OSError, which leave it open whether the backup exists.
    """
    try:
        return BackupReport(existing=describe_existing(store.manifest(backup)))
    except FileNotFoundError:
        return BackupReport(verified=False, problem=f"The destination has no backup named {backup}.")
    except BadManifest as error:
        return BackupReport(verified=False, problem=str(error))


def describe_existing(manifest: Manifest) -> ExistingBackup:
    """Return the content and the origin of a backup, based only on its manifest."""
    return ExistingBackup(
        content=describe_backup(manifest),
        created_at=manifest.created_at,
        network=manifest.network,
        namespace=manifest.namespace,
        network_uid=manifest.network_uid,
    )
