"""Opens the backup storage at a location, with explicit settings and credentials."""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from pathlib import Path

from ccf_operator.backup import azure, gcs, s3, volume
from ccf_operator.backup.object_store import BackupStore, RateLimit
from ccf_operator.backup.store_client import StoreClient
from ccf_operator.contract.backup_order import Location, Provider

REQUEST_TIMEOUT = timedelta(minutes=10)
"""The default time limit for a request to backup storage, including retries."""


def open_store(
    location: Location,
    mounted: Path,
    bytes_per_second: int | None = None,
    patience: timedelta = REQUEST_TIMEOUT,
    advance: Callable[[], None] = lambda: None,
) -> BackupStore:
    """Open the backup storage at `location`. `patience` is the time limit for each request.

    For a bucket, `mounted` is the directory of the credentials Secret. Otherwise, it is the mount path of the PVC that
    holds the backups. Raises OSError if the credentials cannot be read, and BadInput if a credential or a setting is
    not valid.
    """
    return BackupStore(_client(location, mounted, patience), RateLimit(bytes_per_second), advance)


def _client(location: Location, mounted: Path, patience: timedelta) -> StoreClient:
    if location.bucket is None:
        return volume.open_volume(mounted, location.prefix)
    match location.provider:
        case Provider.S3:
            return s3.client(location, mounted, patience)
        case Provider.AZURE:
            return StoreClient(azure.client(location, mounted, patience))
        case Provider.GCS:
            return StoreClient(gcs.client(location, mounted, patience))
