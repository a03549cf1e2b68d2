"""Reads and writes backups under a prefix in an S3 bucket or a directory.

`files/<SHA-256>` holds each chunk or snapshot once, and all backups share these files. `backups/<name>.json` holds a
manifest, and a backup exists as soon as its manifest does. `expired/<name>.json` holds the manifest of a backup that
the retention policy recently expired.
"""

from __future__ import annotations

import errno
import hashlib
import os
import re
import threading
import time
from collections.abc import Callable, Container, Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

import obstore
from obstore.exceptions import AlreadyExistsError, BaseError, PermissionDeniedError, UnauthenticatedError
from obstore.store import LocalStore, S3Store

from ccf_operator.backup import bucket_settings
from ccf_operator.backup.manifest import BadManifest, Manifest, dump, load
from ccf_operator.contract.backup_order import AUTHORITIES, Location
from ccf_operator.contract.backup_report import Failure
from ccf_operator.model.limits import BACKUP_MANIFEST
from ccf_operator.stage.durable_files import write_pieces

if TYPE_CHECKING:
    from obstore.store import ObjectStore as AnyStore
    from typing_extensions import Buffer

FILES, MANIFESTS, EXPIRED = "files", "backups", "expired"
PIECE = 1 << 20
PART = 8 << 20
"""The size in bytes of one part of an upload. Together with `PARALLEL`, it limits the copier's memory use."""
PARALLEL = 4
CREDENTIALS_REFRESH_INTERVAL = timedelta(minutes=5)
"""How often the credentials are read again, because they can be rotated during a backup."""
REQUEST_TIMEOUT = timedelta(minutes=10)
"""The default time limit for a request to backup storage, including retries."""


class StoreFailed(Exception):
    """The backup storage was unreachable or rejected a request."""

    def __init__(self, failure: Failure, why: str) -> None:
        super().__init__(why)
        self.failure = failure


class Corrupted(Exception):
    """The content of a file does not match its digest."""


@dataclass(frozen=True)
class StoredObject:
    """The size in bytes and the modification time of a file in backup storage."""

    size: int
    written_at: datetime


class RateLimit:
    """Limits reads and uploads to an average number of bytes per second. None means no limit."""

    def __init__(self, bytes_per_second: int | None, sleep: Callable[[float], None] = time.sleep) -> None:
        self._rate, self._sleep = bytes_per_second, sleep
        self._free_at = 0.0
        self._lock = threading.Lock()

    def wait_for(self, size: int) -> None:
        """Wait until the rate limit allows the transfer of `size` bytes."""
        if self._rate is None:
            return
        with self._lock:
            now = time.monotonic()
            turn = max(self._free_at, now)
            self._free_at = turn + size / self._rate
        if turn > now:
            self._sleep(turn - now)


class BackupStore:
    """The backups at one location. Every method raises StoreFailed if a storage request fails.

    `advance` is called whenever a transfer makes progress. `writer` is a second client for the same location, for
    writes that need different options than reads. This class is thread-safe.
    """

    def __init__(
        self,
        store: AnyStore,
        rate_limit: RateLimit | None = None,
        advance: Callable[[], None] = lambda: None,
        writer: AnyStore | None = None,
    ) -> None:
        self._store, self._writer = store, writer or store
        self._rate_limit, self._advance = rate_limit or RateLimit(None), advance
        self._large = threading.Lock()

    def files(self) -> dict[str, StoredObject]:
        """Return the stored chunks and snapshots by digest."""
        return {
            str(one["path"]).rpartition("/")[2]: StoredObject(one["size"], one["last_modified"])
            for one in self._list(FILES)
        }

    def manifest_names(self) -> list[str]:
        """Return the names of the backups in no particular order."""
        return list(self._manifests_in(MANIFESTS))

    def expired_at(self) -> dict[str, datetime]:
        """Return the expiry time of each expired backup whose files may still be needed, by name."""
        return self._manifests_in(EXPIRED)

    def manifest(self, name: str) -> Manifest:
        """Return the manifest of a backup. Raises BadManifest, or FileNotFoundError if it does not exist."""
        return self._read(MANIFESTS, name)

    def expired_manifest(self, name: str) -> Manifest:
        """Return the manifest of an expired backup. Raises BadManifest or FileNotFoundError."""
        return self._read(EXPIRED, name)

    def add_manifest(self, manifest: Manifest) -> None:
        """Store a manifest, which completes the backup.

        Raises FileExistsError instead of overwriting a manifest. Raises LimitExceeded if the manifest would be too
        large to read.
        """
        path, content = f"{MANIFESTS}/{manifest.backup}.json", dump(manifest)
        BACKUP_MANIFEST.check(len(content), f"the manifest of backup {manifest.backup}")
        with _translate_errors(path):
            try:
                obstore.put(self._writer, path, content, mode="create")
            except AlreadyExistsError as error:
                raise FileExistsError(f"A backup named {manifest.backup} already exists.") from error

    def ensure_file(self, source: Path, size: int, stored: Container[str]) -> str:
        """Upload a file unless its digest is in `stored`, and return the digest. Raises Corrupted or OSError."""
        if size <= PART:  # Data in memory cannot change after it is hashed, so one hash is enough.
            content = source.read_bytes()
            if (digest := hashlib.sha256(content).hexdigest()) not in stored:
                self._put(source.name, content, digest)
            return digest
        with source.open("rb") as reading:
            digest = hashlib.file_digest(reading, "sha256").hexdigest()
        if digest not in stored:
            self.add_file(source, digest, size)
        return digest

    def add_file(self, source: Path, digest: str, size: int) -> None:
        """Upload a file, and store it under the name `digest`.

        Raises Corrupted, and stores nothing, if the content does not match the digest. Raises OSError if the file
        cannot be read.
        """
        path, pieces = f"{FILES}/{digest}", _pieces(source, digest)
        if size <= PART:
            self._put(source.name, b"".join(pieces), digest)
            return
        with _translate_errors(source.name), self._large:  # Upload one large file at a time to limit memory use.
            paced = self._throttled(pieces)
            obstore.put(self._writer, path, paced, use_multipart=True, chunk_size=PART, max_concurrency=PARALLEL)
        self._advance()

    def _put(self, name: str, content: bytes, digest: str) -> None:
        self.throttle(len(content))
        with _translate_errors(name):
            obstore.put(self._writer, f"{FILES}/{digest}", content, use_multipart=False)
        self._advance()

    def read_file(self, digest: str, target: Path) -> None:
        """Download a file to `target`, which only its owner can access. The caller must sync the directory.

        Raises Corrupted if the content does not match the digest, FileNotFoundError if the file is missing, or OSError.
        """
        read = hashlib.sha256()

        def received() -> Iterator[Buffer]:
            for piece in obstore.get(self._store, f"{FILES}/{digest}").stream(min_chunk_size=PIECE):
                read.update(piece)
                self._advance()
                yield piece

        with _translate_errors(f"file {digest}"):
            write_pieces(received(), target)
        if read.hexdigest() != digest:
            target.unlink()
            raise Corrupted(f"A stored file is corrupted. Its digest is {read.hexdigest()} instead of {digest}.")
        self.throttle(target.stat().st_size)  # Wait after the download, because a slowly read response times out.

    def throttle(self, size: int) -> None:
        """Wait until the rate limit allows `size` more bytes.

        The wait counts as progress, so it cannot cause a timeout.
        """
        for offset in range(0, size, PIECE):
            self._rate_limit.wait_for(min(PIECE, size - offset))
            self._advance()

    def remove_manifest(self, name: str) -> None:
        """Delete a backup's manifest and keep its files."""
        self._remove(f"{MANIFESTS}/{name}.json")

    def expire_manifest(self, manifest: Manifest) -> None:
        """Expire a backup by moving its manifest to `expired/`.

        The grace period for its files starts with this move.
        """
        with _translate_errors(f"backup {manifest.backup}"):
            obstore.put(self._writer, f"{EXPIRED}/{manifest.backup}.json", dump(manifest))
        self.remove_manifest(manifest.backup)

    def forget_expired(self, name: str) -> None:
        """Delete the manifest of an expired backup after its grace period."""
        self._remove(f"{EXPIRED}/{name}.json")

    def remove_file(self, digest: str) -> None:
        """Remove a chunk or a snapshot that no backup needs."""
        self._remove(f"{FILES}/{digest}")

    def _remove(self, path: str) -> None:
        with _translate_errors(path), suppress(FileNotFoundError):  # Another copier may have deleted it first.
            obstore.delete(self._store, path)
        self._advance()

    def _manifests_in(self, directory: str) -> dict[str, datetime]:
        written = {str(one["path"]).rpartition("/")[2]: one["last_modified"] for one in self._list(directory)}
        return {name.removesuffix(".json"): at for name, at in written.items() if name.endswith(".json")}

    def _read(self, directory: str, name: str) -> Manifest:
        with _translate_errors(f"backup {name}"):
            stored = obstore.get(self._store, f"{directory}/{name}.json")
            if stored.meta["size"] > BACKUP_MANIFEST.maximum:  # the library reads no more than this size
                raise BadManifest(str(BACKUP_MANIFEST.exceeded(f"the manifest of backup {name}")))
            content = bytes(stored.bytes())
        self._advance()
        try:
            found = load(content, f"backup {name}")
        except BadManifest as error:
            raise BadManifest(f"The manifest of backup {name} is not valid: {error}") from error
        if found.backup != name:
            raise BadManifest(f"The manifest of backup {name} belongs to backup {found.backup[:100]!r}.")
        return found

    def _list(self, directory: str) -> Iterator[Any]:
        with _translate_errors(directory):
            for page in obstore.list(self._store, directory):
                self._advance()
                yield from page

    def _throttled(self, pieces: Iterator[bytes]) -> Iterator[bytes]:
        for piece in pieces:
            self.throttle(len(piece))
            yield piece


def _pieces(source: Path, digest: str) -> Iterator[bytes]:
    read = hashlib.sha256()
    with source.open("rb") as reading:
        while piece := reading.read(PIECE):
            read.update(piece)
            yield piece
    if read.hexdigest() != digest:
        raise Corrupted(f"File {source.name} changed while it was being read.")


class _translate_errors:
    """Converts errors of the storage library to StoreFailed, with no credentials or signed URLs in the message."""

    def __init__(self, what: str) -> None:
        self._what = what

    def __enter__(self) -> None:
        pass

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        if isinstance(error, BaseError):
            raise StoreFailed(
                _failure(error), f"The storage request for {self._what} failed: {_summarize_error(error)}"
            ) from None
        if type(error).__name__ == "PanicException":  # This is not an Exception, and its text can quote a credential.
            problem = (
                f"The S3 client could not build the request for {self._what}. Check the credentials and the bucket's "
                "settings."
            )
            raise StoreFailed(Failure.STORE_UNREACHABLE, problem) from None


_FULL = re.compile(
    r"status code: 507|QuotaExceeded|StorageFull|InsufficientStorage|No space left|"
    rf"os error ({errno.ENOSPC}|{errno.EDQUOT})\b"
)
"""Matches the errors that mean the storage is full. S3 has no standard error code for this."""
_DENIED = re.compile(
    r"status code: 40[13]|AccessDenied|InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|ExpiredToken"
)


def _failure(error: BaseError) -> Failure:
    """Classify an error. The library has few exception types, so this also checks the text of the response."""
    text = str(error).partition("\n\nDebug source")[0]
    if _FULL.search(text):
        return Failure.STORE_FULL
    if isinstance(error, PermissionDeniedError | UnauthenticatedError) or _DENIED.search(text):
        return Failure.ACCESS_DENIED
    if "NoSuchBucket" in text:
        return Failure.NO_BUCKET
    if re.search(r"status code: 5\d\d", text):
        return Failure.STORE_FAILING
    return Failure.STORE_UNREACHABLE


_ATTEMPTS = re.compile(r"Error performing (\w+) \S+ in [^\s,]+(?:, after .*? retry_timeout: \S+)? - ")
"""Matches the URL and the retry details in an error, which would otherwise crowd out its cause."""
_CAUSE = re.compile(r'(InvalidCertificate)\(\s*(\w+)|(?:message|error): "([^"]*)"|\b(TimedOut|IncompleteMessage)\b')
"""Matches the cause of a connection failure, which appears only in the library's debug output."""


def _summarize_error(error: BaseError) -> str:
    """Return the useful part of an error, up to the end of the `Message` in the server's response.

    The rest is dropped because S3 can echo the access key or the session token there. The library's debug output is
    also dropped, except for the cause of a connection failure.
    """
    text, _, debug_output = str(error).partition("\n\nDebug source")
    message = _ATTEMPTS.sub(r"\1: ", " ".join(text.partition("</Message>")[0].split()))
    cause = _CAUSE.search(debug_output) if message.endswith("error sending request") else None
    why = " ".join(filter(None, cause.groups())) if cause is not None else ""
    return (f"{message}: {why}" if why else message)[:300]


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
    rate_limit = RateLimit(bytes_per_second)
    if location.bucket is None:
        directory = mounted / location.prefix
        if mounted.exists() and not directory.exists() and os.statvfs(mounted).f_flag & os.ST_RDONLY:
            raise FileNotFoundError(f"The PVC has no backups under the prefix {location.prefix}.")
        return BackupStore(LocalStore(directory, mkdir=True), rate_limit, advance)
    region = bucket_settings.checked_region(location.region, location.endpoint)
    options: dict[str, Any] = {"bucket": location.bucket, "region": region}
    if location.endpoint is not None:
        endpoint = bucket_settings.checked_endpoint(location.endpoint)
        options |= {"endpoint": endpoint, "virtual_hosted_style_request": False}
    if (mounted / bucket_settings.KEY_ID).exists():
        _credentials(mounted)  # Read them now, so that the error for a missing key names that key.
        options["credential_provider"] = lambda: _credentials(mounted)
    elif not any(os.environ.get(name) for name in _WORKLOAD_IDENTITY_VARIABLES):
        raise ValueError(
            f"The pod has no bucket credentials: neither {bucket_settings.KEY_ID} in a Secret nor a workload identity."
        )
    is_plain = (location.endpoint or "").startswith("http://")
    options["unsigned_payload"] = not is_plain  # TLS protects the payload, and signing would hash it a second time.
    if location.server_side_encryption is not None:
        options["server_side_encryption"] = location.server_side_encryption
    if location.sse_kms_key_id is not None:
        options["sse_kms_key_id"] = bucket_settings.checked_kms_key_id(location.sse_kms_key_id)
    client: Any = {
        "allow_http": is_plain,
        "timeout": patience,
        # An upload receives no data until it is complete, so a slow connection needs a long read timeout.
        "read_timeout": patience / 2,
    }
    if (mounted / AUTHORITIES).exists():
        client["root_certificate"] = bucket_settings.read_authorities(mounted / AUTHORITIES)
    lock: dict[str, str] = {}
    if location.object_lock_mode is not None:
        options["checksum_algorithm"] = "SHA256"  # S3 requires a checksum for objects that it locks.
        until = datetime.now(UTC) + timedelta(days=location.object_lock_days)
        lock = {
            "x-amz-object-lock-mode": location.object_lock_mode,
            "x-amz-object-lock-retain-until-date": until.strftime("%Y-%m-%dT%H:%M:%SZ"),
        }
    options |= {"prefix": location.prefix or None, "retry_config": {"retry_timeout": patience / 4}}
    store = S3Store(client_options=client, **options)
    # Send the lock headers only with writes, because the library does not sign them in list requests.
    locking: Any = {**client, "default_headers": lock}
    writer = S3Store(client_options=locking, **options) if lock else None
    return BackupStore(store, rate_limit, advance, writer)


_WORKLOAD_IDENTITY_VARIABLES = (
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
)
"""The variables that cloud providers set in a pod with workload identity. The storage library reads them."""


def _credentials(directory: Path) -> Any:
    return {
        **bucket_settings.read_credentials(directory),
        "expires_at": datetime.now(UTC) + CREDENTIALS_REFRESH_INTERVAL,
    }
