"""Lists the backups at a location without changing anything there.

The plugin calls this code directly, or runs it in a pod: `python -m ccf_operator.backup.listing LOCATION DIRECTORY`.
"""

from __future__ import annotations

import sys
from collections import deque
from datetime import timedelta
from pathlib import Path

from ccf_operator.backup.archive.log import LogReader
from ccf_operator.backup.catalog import Catalog, Position, furthest_first
from ccf_operator.backup.catalog_messages import default_warning, deleted_backups
from ccf_operator.backup.catalog_reading import Outages, read_catalog
from ccf_operator.backup.earlier_versions import EarlierVersions
from ccf_operator.backup.object_store import ARCHIVE, EXPIRED, FILES, MANIFESTS, BackupStore, backup_named_by
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_listing import ListedBackup, Listing, log_line
from ccf_operator.contract.backup_order import Location, parse_order

REQUEST_TIMEOUT = timedelta(seconds=40)
"""The time limit for each request. It is short, because a user is waiting."""
MAX_DIRECTORIES = 300
"""How many directories the search for prefixes reads. Each takes one request."""


def list_location(location: Location, mounted: Path) -> Listing:
    """Return the backups at `location`, or the prefixes below it that have some. A failure is part of the result.

    `mounted` has the same meaning as in `open_store`.
    """
    if location.bucket is None and not (mounted / location.prefix).is_dir():
        return Listing()
    try:
        store = open_store(location, mounted, patience=REQUEST_TIMEOUT)
        catalog = read_catalog(store) if location.prefix else Catalog()  # Backups always have a prefix.
        listing = describe_catalog(catalog)
        try:
            head = LogReader(store).refresh_head() if location.prefix else None
            listing.archive_tx_id = head.tx_id if head is not None else None
        except (StoreFailed, ValueError) as error:
            listing.archive_error = None if isinstance(error, StoreFailed) and error.is_refusal else str(error)
        versions = EarlierVersions(store, lambda _event, **_fields: None)
        if location.prefix and (deleted := deleted_backups(versions.beyond(catalog), catalog)):
            listing.default, listing.warning = None, deleted
        elif not catalog.backups and not catalog.unreadable and listing.archive_tx_id is None:
            paths, listing.search_incomplete = find_prefixes(store)
            listing.prefixes = [_joined(location.prefix, path) for path in paths]
    except StoreFailed as error:
        return Listing(error=str(error), failure=error.failure)
    except (OSError, ValueError) as error:
        return Listing(error=str(error))
    return listing


def describe_catalog(catalog: Catalog) -> Listing:
    """Return the listing of a catalog."""
    ends = [Position.of(one) for one in catalog.branches]
    backups = [
        ListedBackup(
            name=one.backup,
            created_at=one.created_at,
            tx_id=one.tx_id,
            bytes=sum(file.size for file in one.files),
            namespace=one.namespace,
            network=one.network,
            network_uid=one.network_uid,
            schedule=one.schedule,
            service_key=Position.of(one).service.key,
            recovery_count=one.recovery_count,
            verified=one.was_verified,
            branches=[end.service.key for end in ends if end.contains(Position.of(one))],
        )
        for one in furthest_first(catalog.backups)
    ]
    return Listing(
        backups=backups,
        branches=[one.backup for one in catalog.branches],
        default=catalog.default.backup if catalog.default is not None else None,
        warning=default_warning(catalog),
        skipped=list(catalog.skipped),
    )


def find_prefixes(store: BackupStore) -> tuple[list[str], bool]:
    """Return the paths in `store` that have backups or an archive, and whether some directories were not searched."""
    pending, outages = deque(store.directories("")), Outages()
    found, incomplete = [], False
    for _ in range(MAX_DIRECTORIES):
        if not pending:
            break
        if (path := pending.popleft()) == "lost+found":
            continue
        try:
            below = set(store.directories(path))
            has_backups = MANIFESTS in below and any(map(backup_named_by, store.objects(f"{path}/{MANIFESTS}")))
            if has_backups or {ARCHIVE, FILES} <= below:
                found.append(path)
                below -= {MANIFESTS, FILES, EXPIRED}
        except (StoreFailed, OSError) as error:
            outages.tolerate(error)
            incomplete = True
        else:
            pending += (f"{path}/{name}" for name in sorted(below))
    return sorted(found), incomplete or bool(pending)


def _joined(prefix: str, path: str) -> str:
    return f"{prefix}/{path}" if prefix else path


if __name__ == "__main__":
    print(log_line(list_location(parse_order(Location, sys.argv[1]), Path(sys.argv[2]))))
