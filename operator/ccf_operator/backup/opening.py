"""Opens the backup storage at a location, with explicit settings and credentials."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

from ccf_operator.backup import azure, gcs, s3, volume
from ccf_operator.backup.object_store import BackupStore, RateLimit
from ccf_operator.backup.store_client import StoreClient
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_order import Location, Provider
from ccf_operator.contract.backup_report import Failure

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
    not valid. The store follows later changes of the mounted files, such as a rotated CA bundle.
    """
    if location.bucket is None:
        client = volume.open_volume(mounted, location.prefix)
    else:
        client = _following_changes(mounted, lambda: _client(location, mounted, patience))
    return BackupStore(client, RateLimit(bytes_per_second), advance)


def _following_changes(mounted: Path, connect: Callable[[], StoreClient]) -> StoreClient:
    used = _file_versions(mounted)

    def reconnect() -> StoreClient | None:
        nonlocal used
        if (current := _file_versions(mounted)) in (used, None):
            return None
        try:
            renewed = connect()
        except (OSError, ValueError) as error:
            raise StoreFailed(Failure.ACCESS_DENIED, f"The changed storage settings are not valid. {error}") from None
        used = current
        return renewed

    client = connect()
    client.reconnect = reconnect
    return client


def _file_versions(directory: Path) -> dict[str, tuple[int, int]] | None:
    with suppress(OSError):  # The kubelet may be replacing the files.
        files = {path.name: path.stat() for path in directory.iterdir() if path.is_file()}
        return {name: (file.st_ino, file.st_mtime_ns) for name, file in files.items()}
    return None


def _client(location: Location, mounted: Path, patience: timedelta) -> StoreClient:
    match location.provider:
        case Provider.S3:
            return s3.client(location, mounted, patience)
        case Provider.AZURE:
            return StoreClient(azure.client(location, mounted, patience))
        case Provider.GCS:
            return StoreClient(gcs.client(location, mounted, patience))
