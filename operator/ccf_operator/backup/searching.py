"""Finds out whether a location has backups. An empty location can start a new service, so any doubt is a failure."""

from collections.abc import Container
from pathlib import Path

from ccf_operator.api.restore_status import SearchResult
from ccf_operator.backup.archive.log import LogReader
from ccf_operator.backup.catalog_messages import choice_required, describe
from ccf_operator.backup.catalog_reading import read_catalog
from ccf_operator.backup.earlier_versions import EarlierVersions
from ccf_operator.backup.listing import REQUEST_TIMEOUT, find_prefixes
from ccf_operator.backup.object_store import ARCHIVE, EXPIRED, FILES, MANIFESTS, BackupStore
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_order import Location
from ccf_operator.contract.backup_report import Failure
from ccf_operator.runtime.json_log import say


def search(location: Location, mounted: Path, own_networks: Container[str]) -> tuple[SearchResult, str]:
    """Return what the location holds, with a description. Raises StoreFailed, OSError or ValueError."""
    where = f"The prefix {location.prefix}"
    if location.bucket is None:
        mounted.stat()
        try:
            (mounted / location.prefix).lstat()
        except FileNotFoundError:
            return SearchResult.EMPTY, f"{where} has no backups."
    store = open_store(location, mounted, patience=REQUEST_TIMEOUT)
    catalog, versions = read_catalog(store), EarlierVersions(store, say)
    if others := [one for one in catalog.branches if one.network_uid not in own_networks]:
        return SearchResult.FOUND, f"{where} has backup {describe(others[0])}."
    if catalog.backups:
        return SearchResult.OWN, f"{where} has the backups of this network."
    if catalog.unreadable:
        return SearchResult.FAILED, choice_required(catalog)
    head, directories = None, [MANIFESTS, EXPIRED, FILES]
    try:
        head = LogReader(store).refresh_head()
        directories.append(ARCHIVE)
    except StoreFailed as error:
        if not error.is_refusal:  # A policy may cover only the backups. Every archive also has objects in files/.
            raise
    if head is not None and head.tx_id is not None:
        result = SearchResult.OWN if head.ownership.owner.uid in own_networks else SearchResult.FOUND
        return result, f"{where} has an archive up to TxID {head.tx_id}."
    for directory in directories:
        if any(store.each_object(directory)) or versions.exist_in(directory):
            return SearchResult.FAILED, f"{where} has no backup, but has current or deleted objects in {directory}/."
    below, incomplete = find_prefixes(store)
    if below or incomplete:
        return SearchResult.FAILED, f"{where} has subdirectories that may hold backups. Use the complete prefix."
    if _serves_any_path(store):
        return SearchResult.FAILED, "The server does not respond like object storage. Check the endpoint."
    return SearchResult.EMPTY, f"{where} has no backups."


def _serves_any_path(store: BackupStore) -> bool:
    """Detect a server such as a login page. The storage library reads any well-formed page as an empty listing."""
    try:
        store.probe_file("absent")
    except FileNotFoundError:
        return False
    except StoreFailed as error:
        if error.failure is Failure.ACCESS_DENIED:  # S3 responds so if a client may list only a part of the bucket.
            return False
        raise
    return True
