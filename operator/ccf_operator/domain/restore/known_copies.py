"""Identifies the ledger that `spec.restore` selects before it is downloaded, by the objects that wrote the location.

A location can have no such objects, or another address. The operator therefore checks the downloaded ledger too.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from ccf_operator.api.backup_location import BackupLocation
from ccf_operator.api.restore_status import ARCHIVE_NAME
from ccf_operator.api.spec import Restore
from ccf_operator.domain.restore.from_backup import LedgerOrigin
from ccf_operator.domain.store_location import location
from ccf_operator.model.names import NetworkRef


@dataclass(frozen=True)
class KnownCopy:
    """A stored copy of a ledger, according to its CCFBackup or CCFArchive. An archive has the name `ARCHIVE_NAME`."""

    name: str
    network: NetworkRef
    destination: BackupLocation
    origin: LedgerOrigin


def selected_copy(restore: Restore, network: NetworkRef, copies: Iterable[KnownCopy]) -> KnownCopy | None:
    """Return a copy of the ledger that `restore` selects, or None if the copies do not show which ledger that is."""
    source = _address(restore.source, network)
    at_source = [copy for copy in copies if _address(copy.destination, copy.network) == source]
    name = ARCHIVE_NAME if restore.archive is not None else restore.backup
    if name is not None:
        selected = [copy for copy in at_source if copy.name == name]
    else:  # A restore chooses a backup only if all backups at the location have the same ledger.
        selected = [copy for copy in at_source if copy.name != ARCHIVE_NAME]
    ledgers = {copy.origin.first_key or copy.origin.key for copy in selected}
    return selected[-1] if len(ledgers) == 1 else None


def _address(of: BackupLocation, network: NetworkRef) -> tuple[str | None, ...]:
    """Return the values that select the stored files. Credentials and options can differ for the same files."""
    found = location(of, network)
    prefix = found.prefix.strip("/")
    if of.persistent_volume_claim is not None:
        return network.namespace, of.persistent_volume_claim.claim_name, prefix
    return found.provider, found.endpoint, found.storage_account, found.bucket, prefix
