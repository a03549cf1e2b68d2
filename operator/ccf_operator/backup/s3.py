"""Connects to a bucket in S3-compatible storage, with explicit settings and credentials."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any

from obstore.store import S3Store

from ccf_operator.backup import bucket_settings, http_options
from ccf_operator.backup.aws_identity import WorkloadIdentity
from ccf_operator.backup.s3_listing import earlier_versions, list_objects
from ccf_operator.backup.s3_requests import Connection, Credentials, SignedRequests
from ccf_operator.backup.s3_uploads import Md5Uploader
from ccf_operator.backup.store_client import LibraryUploader, StoreClient
from ccf_operator.contract.backup_order import Location

CREDENTIALS_REFRESH_INTERVAL = timedelta(minutes=5)
"""How often the credentials are read again, because they can be rotated during a backup."""


def client(location: Location, mounted: Path, patience: timedelta) -> StoreClient:
    """Return a client for the bucket at `location`. `mounted` is the directory of the credentials Secret."""
    assert location.bucket is not None, "the location must be a bucket"
    region = bucket_settings.checked_region(location.region, location.endpoint)
    url = bucket_settings.bucket_url(location.bucket, location.endpoint, region, location.virtual_hosted)
    is_plain, retry_timeout = url.startswith("http://"), patience / 4
    options: dict[str, Any] = {
        "bucket": location.bucket,
        "region": region,
        "prefix": location.prefix or None,
        # With this option, the library uses the endpoint as the URL of the bucket, whichever style that URL has.
        "endpoint": url,
        "virtual_hosted_style_request": True,
        "unsigned_payload": not is_plain,  # TLS protects the payload, and signing would hash it a second time.
        "disable_bulk_delete": True,
        "retry_config": {"retry_timeout": retry_timeout},
    }
    http = http_options.client_options(location, location.endpoint, mounted, patience)
    connection = Connection(http, retry_timeout)
    credentials: Callable[[], Credentials]
    if (mounted / bucket_settings.KEY_ID).exists():
        credentials = options["credential_provider"] = partial(_credentials, mounted)
        credentials()  # Read them now, so that the error for a missing key names that key.
    elif any(all(map(os.environ.get, names)) for names in _WORKLOAD_IDENTITY_VARIABLES):
        credentials = WorkloadIdentity(connection, region)
    else:
        raise ValueError(
            f"The pod has no bucket credentials: neither {bucket_settings.KEY_ID} in a Secret nor a workload identity."
        )
    encryption, lock = _encryption_headers(location), _lock_headers(location)
    options |= {option: encryption[header] for header, option in _ENCRYPTION_OPTIONS.items() if header in encryption}

    def writer(checksum: str | None) -> S3Store:
        # Only writes have the lock headers, because the library does not sign them in list requests.
        locking: Any = {**http, "default_headers": lock}
        checking: dict[str, Any] = {"checksum_algorithm": checksum} if checksum else {}
        return S3Store(client_options=locking, **(options | checking))

    requests = SignedRequests(connection, url, region, credentials)
    prefix = f"{location.prefix}/" if location.prefix else ""
    md5 = Md5Uploader(requests, prefix, encryption | lock)
    # A bucket that locks objects requires a checksum, but servers differ in which they accept. CRC64NVME costs almost
    # no CPU time. Without TLS, SHA256 costs none, because the signature needs it anyway.
    checksums = ("SHA256", None) if is_plain else ("CRC64NVME", "SHA256", None)
    writers = [partial(writer, checksum) for checksum in checksums]
    uploaders = [_LockingUploader(one, md5) if lock else LibraryUploader(one) for one in writers]
    store = S3Store(client_options=http, **options)
    return StoreClient(
        store,
        [*uploaders, md5],
        partial(earlier_versions, requests, prefix),
        partial(list_objects, requests, prefix),
        Md5Uploader(requests, prefix, encryption | lock, create_only=True),
    )


class _LockingUploader(LibraryUploader):
    """The library would add the lock headers to every request of a multipart upload, and MinIO rejects that."""

    def __init__(self, connect: Callable[[], S3Store], multipart: Md5Uploader) -> None:
        super().__init__(connect)
        self._multipart = multipart

    def put_parts(self, path: str, pieces: Iterator[bytes], parallel: int) -> None:
        self._multipart.put_parts(path, pieces, parallel)


_WORKLOAD_IDENTITY_VARIABLES = (
    ("AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"),
    ("AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"),
    ("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",),
)
"""The variables of each kind of workload identity. Without a complete set, the library would use the node's role."""

_ENCRYPTION, _KMS_KEY = "x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id"
_ENCRYPTION_OPTIONS = {_ENCRYPTION: "server_side_encryption", _KMS_KEY: "sse_kms_key_id"}


def _encryption_headers(location: Location) -> dict[str, str]:
    key = bucket_settings.checked_kms_key_id(location.sse_kms_key_id) if location.sse_kms_key_id is not None else None
    if location.server_side_encryption is None:
        return {}
    return {_ENCRYPTION: location.server_side_encryption, **({_KMS_KEY: key} if key is not None else {})}


def _lock_headers(location: Location) -> dict[str, str]:
    if location.object_lock_mode is None:
        return {}
    until = datetime.now(UTC) + timedelta(days=location.object_lock_days)
    return {
        "x-amz-object-lock-mode": location.object_lock_mode,
        "x-amz-object-lock-retain-until-date": until.strftime("%Y-%m-%dT%H:%M:%SZ"),
    }


def _credentials(directory: Path) -> Any:
    return {
        **bucket_settings.read_credentials(directory),
        "expires_at": datetime.now(UTC) + CREDENTIALS_REFRESH_INTERVAL,
    }
