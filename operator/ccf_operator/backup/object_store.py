"""Where backups are kept: an S3 bucket, or a directory, below a prefix.

`files/<SHA-256>` are chunks and snapshots, each there once however many backups need it; `backups/<name>.json` are the
manifests. A backup exists once its manifest does. `expired/<name>.json` are those that a retention has ended lately.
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
"""Bytes that are sent at a time; with `PARALLEL` it bounds the memory that a copy takes."""
PARALLEL = 4
CREDENTIALS_GOOD_FOR = timedelta(minutes=5)
"""After how long credentials are read again: they may be rotated while a copy runs."""
PATIENCE = timedelta(minutes=10)
"""How long a store may take for a request before it is given up, retries included."""


class StoreFailed(Exception):
    """The store could not be reached, or refused."""

    def __init__(self, failure: Failure, why: str) -> None:
        super().__init__(why)
        self.failure = failure


class Corrupted(Exception):
    """What was read is not what its digest says."""


@dataclass(frozen=True)
class StoredObject:
    """A file in the store: size in bytes, and when it was written."""

    size: int
    written_at: datetime


class RateLimit:
    """Keeps what is read and sent to so many bytes a second on average; None: as fast as it goes."""

    def __init__(self, bytes_per_second: int | None, sleep: Callable[[float], None] = time.sleep) -> None:
        self._rate, self._sleep = bytes_per_second, sleep
        self._free_at = 0.0
        self._lock = threading.Lock()

    def wait_for(self, size: int) -> None:
        """Wait until it is the turn of so many bytes."""
        if self._rate is None:
            return
        with self._lock:
            now = time.monotonic()
            turn = max(self._free_at, now)
            self._free_at = turn + size / self._rate
        if turn > now:
            self._sleep(turn - now)


class BackupStore:
    """The backups at one place. Every method raises StoreFailed where the store does not do what it is asked.

    `advance` is called whenever a file has come further; `writer` is the same store, where it is written to otherwise
    than it is read. Several threads may use one.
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
        """What is stored of chunks and snapshots, by digest."""
        return {
            str(one["path"]).rpartition("/")[2]: StoredObject(one["size"], one["last_modified"])
            for one in self._list(FILES)
        }

    def manifest_names(self) -> list[str]:
        """Names of the backups, in no order."""
        return list(self._manifests_in(MANIFESTS))

    def expired_at(self) -> dict[str, datetime]:
        """When a retention has ended the backups whose files may still be needed, by name."""
        return self._manifests_in(EXPIRED)

    def manifest(self, name: str) -> Manifest:
        """The manifest of a backup. Raises BadManifest, and FileNotFoundError if there is none."""
        return self._read(MANIFESTS, name)

    def expired_manifest(self, name: str) -> Manifest:
        """That of one that a retention has ended. Raises the same."""
        return self._read(EXPIRED, name)

    def add_manifest(self, manifest: Manifest) -> None:
        """Store a manifest, never over another: then the backup exists. Raises FileExistsError.

        Raises LimitExceeded for a manifest that would be too large to read.
        """
        path, content = f"{MANIFESTS}/{manifest.backup}.json", dump(manifest)
        BACKUP_MANIFEST.check(len(content), f"the manifest of backup {manifest.backup}")
        with _failures(path):
            try:
                obstore.put(self._writer, path, content, mode="create")
            except AlreadyExistsError as error:
                raise FileExistsError(f"there is a backup {manifest.backup} already") from error

    def ensure_file(self, source: Path, size: int, stored: Container[str]) -> str:
        """Store a file, unless its digest is among those that are `stored`; the digest. Raises as `add_file` does."""
        if size <= PART:  # what is sent from memory cannot have changed since it was hashed: once is enough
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
        """Store a file under its digest. Raises Corrupted, and stores nothing, if it has another; OSError."""
        path, pieces = f"{FILES}/{digest}", _pieces(source, digest)
        if size <= PART:
            self._put(source.name, b"".join(pieces), digest)
            return
        with _failures(source.name), self._large:  # one at a time: so many parts of it are in memory
            paced = self._paced(pieces)
            obstore.put(self._writer, path, paced, use_multipart=True, chunk_size=PART, max_concurrency=PARALLEL)
        self._advance()

    def _put(self, name: str, content: bytes, digest: str) -> None:
        self.throttle(len(content))
        with _failures(name):
            obstore.put(self._writer, f"{FILES}/{digest}", content, use_multipart=False)
        self._advance()

    def read_file(self, digest: str, target: Path) -> None:
        """Write a stored file to a new one, for the owner alone; the caller syncs its directory.

        Raises Corrupted if it is another than it was, FileNotFoundError if it is gone, OSError.
        """
        read = hashlib.sha256()

        def received() -> Iterator[Buffer]:
            for piece in obstore.get(self._store, f"{FILES}/{digest}").stream(min_chunk_size=PIECE):
                read.update(piece)
                self._advance()
                yield piece

        with _failures(f"file {digest}"):
            write_pieces(received(), target)
        if read.hexdigest() != digest:
            target.unlink()
            raise Corrupted(f"what is stored as {digest} has the digest {read.hexdigest()}")
        self.throttle(target.stat().st_size)  # afterwards, for a request that is read slowly times out

    def throttle(self, size: int) -> None:
        """Wait for as long as so many bytes take at the rate limit; that counts as progress."""
        for offset in range(0, size, PIECE):
            self._rate_limit.wait_for(min(PIECE, size - offset))
            self._advance()

    def remove_manifest(self, name: str) -> None:
        """The backup is none any more; its files stay."""
        self._remove(f"{MANIFESTS}/{name}.json")

    def expire_manifest(self, manifest: Manifest) -> None:
        """The backup is none any more, and whoever removes files can tell since when."""
        with _failures(f"backup {manifest.backup}"):
            obstore.put(self._writer, f"{EXPIRED}/{manifest.backup}.json", dump(manifest))
        self.remove_manifest(manifest.backup)

    def forget_expired(self, name: str) -> None:
        """Nobody can need the files of this one any more."""
        self._remove(f"{EXPIRED}/{name}.json")

    def remove_file(self, digest: str) -> None:
        """Remove a chunk or a snapshot that no backup needs."""
        self._remove(f"{FILES}/{digest}")

    def _remove(self, path: str) -> None:
        with _failures(path), suppress(FileNotFoundError):  # another copy's retention was faster
            obstore.delete(self._store, path)
        self._advance()

    def _manifests_in(self, directory: str) -> dict[str, datetime]:
        written = {str(one["path"]).rpartition("/")[2]: one["last_modified"] for one in self._list(directory)}
        return {name.removesuffix(".json"): at for name, at in written.items() if name.endswith(".json")}

    def _read(self, directory: str, name: str) -> Manifest:
        with _failures(f"backup {name}"):
            stored = obstore.get(self._store, f"{directory}/{name}.json")
            if stored.meta["size"] > BACKUP_MANIFEST.maximum:  # the library reads no more than this size
                raise BadManifest(str(BACKUP_MANIFEST.exceeded(f"the manifest of backup {name}")))
            content = bytes(stored.bytes())
        self._advance()
        try:
            found = load(content, f"backup {name}")
        except BadManifest as error:
            raise BadManifest(f"the manifest of backup {name} does not read: {error}") from error
        if found.backup != name:
            raise BadManifest(f"the manifest of backup {name} is of {found.backup[:100]!r}")
        return found

    def _list(self, directory: str) -> Iterator[Any]:
        with _failures(directory):
            for page in obstore.list(self._store, directory):
                self._advance()
                yield from page

    def _paced(self, pieces: Iterator[bytes]) -> Iterator[bytes]:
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
        raise Corrupted(f"{source.name} has changed while it was read")


class _failures:
    """Names what failed, in the words of the store; neither credentials nor signed addresses are in them."""

    def __init__(self, what: str) -> None:
        self._what = what

    def __enter__(self) -> None:
        pass

    def __exit__(self, _kind: object, error: BaseException | None, _trace: object) -> None:
        if isinstance(error, BaseError):
            raise StoreFailed(_failure(error), f"{self._what}: {_in_short(error)}") from None
        if type(error).__name__ == "PanicException":  # not an Exception, and its text can quote a credential
            problem = "the S3 client could not build the request. Check the credentials and the bucket's settings"
            raise StoreFailed(Failure.STORE_UNREACHABLE, f"{self._what}: {problem}") from None


_FULL = re.compile(
    r"status code: 507|QuotaExceeded|StorageFull|InsufficientStorage|No space left|"
    rf"os error ({errno.ENOSPC}|{errno.EDQUOT})\b"
)
"""What stores say that have no room: S3 has no word for it."""
_DENIED = re.compile(
    r"status code: 40[13]|AccessDenied|InvalidAccessKeyId|SignatureDoesNotMatch|InvalidToken|ExpiredToken"
)


def _failure(error: BaseError) -> Failure:
    """What kind of failure it is: the library tells few apart, the store's words more."""
    said = str(error).partition("\n\nDebug source")[0]
    if _FULL.search(said):
        return Failure.STORE_FULL
    if isinstance(error, PermissionDeniedError | UnauthenticatedError) or _DENIED.search(said):
        return Failure.ACCESS_DENIED
    if "NoSuchBucket" in said:
        return Failure.NO_BUCKET
    if re.search(r"status code: 5\d\d", said):
        return Failure.STORE_FAILING
    return Failure.STORE_UNREACHABLE


_ATTEMPTS = re.compile(r"Error performing (\w+) \S+ in [^\s,]+(?:, after .*? retry_timeout: \S+)? - ")
"""Where a request went, and how often: longer than why it failed."""
_CAUSE = re.compile(r'(InvalidCertificate)\(\s*(\w+)|(?:message|error): "([^"]*)"|\b(TimedOut|IncompleteMessage)\b')
"""What only the debug output says of a connection that failed."""


def _in_short(error: BaseError) -> str:
    """What says something, up to the message of a store's answer.

    What follows that may be the access key or the session token, which S3 sends back; then comes the debug output of
    the library.
    """
    said, _, debugged = str(error).partition("\n\nDebug source")
    message = _ATTEMPTS.sub(r"\1: ", " ".join(said.partition("</Message>")[0].split()))
    cause = _CAUSE.search(debugged) if message.endswith("error sending request") else None
    why = " ".join(filter(None, cause.groups())) if cause is not None else ""
    return (f"{message}: {why}" if why else message)[:300]


def open_store(
    location: Location,
    mounted: Path,
    bytes_per_second: int | None = None,
    patience: timedelta = PATIENCE,
    advance: Callable[[], None] = lambda: None,
) -> BackupStore:
    """The store at a location. `mounted` is the directory of a Secret with the credentials of a bucket, or, where the
    location is in none, of the volume that it is on. A request is given up, and said to have failed, within `patience`.

    Raises OSError where the credentials cannot be read, and BadInput for a credential or setting that is unusable.
    """
    rate_limit = RateLimit(bytes_per_second)
    if location.bucket is None:
        directory = mounted / location.prefix
        if mounted.exists() and not directory.exists() and os.statvfs(mounted).f_flag & os.ST_RDONLY:
            raise FileNotFoundError(f"the volume has no backups below {location.prefix}")
        return BackupStore(LocalStore(directory, mkdir=True), rate_limit, advance)
    region = bucket_settings.checked_region(location.region, location.endpoint)
    options: dict[str, Any] = {"bucket": location.bucket, "region": region}
    if location.endpoint is not None:
        endpoint = bucket_settings.checked_endpoint(location.endpoint)
        options |= {"endpoint": endpoint, "virtual_hosted_style_request": False}
    if (mounted / bucket_settings.KEY_ID).exists():
        _credentials(mounted)  # one that is missing is told of by its name
        options["credential_provider"] = lambda: _credentials(mounted)
    elif not any(os.environ.get(name) for name in _IDENTITIES):
        raise ValueError(f"there is no {bucket_settings.KEY_ID}, nor has the cloud given this pod an identity")
    is_plain = (location.endpoint or "").startswith("http://")
    options["unsigned_payload"] = not is_plain  # TLS protects it, and a signature would hash all once more
    if location.server_side_encryption is not None:
        options["server_side_encryption"] = location.server_side_encryption
    if location.sse_kms_key_id is not None:
        options["sse_kms_key_id"] = bucket_settings.checked_kms_key_id(location.sse_kms_key_id)
    client: Any = {
        "allow_http": is_plain,
        "timeout": patience,
        # Of what is sent, the answer only counts: a slow line needs the time.
        "read_timeout": patience / 2,
    }
    if (mounted / AUTHORITIES).exists():
        client["root_certificate"] = bucket_settings.read_authorities(mounted / AUTHORITIES)
    lock: dict[str, str] = {}
    if location.object_lock_mode is not None:
        options["checksum_algorithm"] = "SHA256"  # S3 wants one of what it locks
        until = datetime.now(UTC) + timedelta(days=location.object_lock_days)
        lock = {
            "x-amz-object-lock-mode": location.object_lock_mode,
            "x-amz-object-lock-retain-until-date": until.strftime("%Y-%m-%dT%H:%M:%SZ"),
        }
    options |= {"prefix": location.prefix or None, "retry_config": {"retry_timeout": patience / 4}}
    store = S3Store(client_options=client, **options)
    # Only with what is written: the library does not sign such headers when it lists.
    locking: Any = {**client, "default_headers": lock}
    writer = S3Store(client_options=locking, **options) if lock else None
    return BackupStore(store, rate_limit, advance, writer)


_IDENTITIES = (
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
)
"""Variables that clouds set in pods whose ServiceAccount they know; the library follows them."""


def _credentials(directory: Path) -> Any:
    return {**bucket_settings.read_credentials(directory), "expires_at": datetime.now(UTC) + CREDENTIALS_GOOD_FOR}
