"""Reads and writes backups under a prefix in object storage or in a directory.

`files/<SHA-256>` holds each chunk or snapshot once, and all backups share these files. `backups/<name>.json` holds a
manifest, and a backup exists as soon as its manifest does. `expired/<name>.json` holds the manifest of a backup that
the retention policy recently expired, or that has reserved its files. `archive/` holds the log of a continuous archive,
which also uses `files/`.
"""

from __future__ import annotations

import hashlib
import re
import threading
import time
from collections.abc import Buffer, Callable, Container, Iterator
from contextlib import contextmanager, suppress
from datetime import datetime
from http import HTTPStatus
from pathlib import Path

lazy from obstore.store import ObjectStore as AnyStore

from ccf_operator.backup.manifest import BadManifest, Manifest, digest_manifest, dump, load
from ccf_operator.backup.store_client import PART, StoreClient, Version, read_document, read_pieces
from ccf_operator.backup.store_errors import Archived, Locked, StoreFailed, translate_errors
from ccf_operator.backup.stored_files import FileListing, StoredObject
from ccf_operator.inputs.limits import BACKUP_MANIFEST
from ccf_operator.stage.durable_files import write_pieces

FILES, MANIFESTS, EXPIRED, ARCHIVE = "files", "backups", "expired", "archive"
PIECE = 1 << 20
_DOWNLOAD_PIECE = 1 << 18
"""Larger pieces need more memory, and are no faster."""

_DIGEST = re.compile(r"[0-9a-f]{64}")
_MANIFEST_KEY = re.compile(r"([A-Za-z0-9][A-Za-z0-9._-]*)\.json")


def backup_named_by(key: str) -> str | None:
    """Return the name of the backup whose manifest has this key in its directory, or None if no manifest can."""
    found = _MANIFEST_KEY.fullmatch(key)
    return found[1] if found is not None else None


class Corrupted(Exception):
    """The content of a file does not match its digest."""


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

    `advance` is called whenever a transfer makes progress. `store` can also be a client of the storage library. This
    class is thread-safe.
    """

    def __init__(
        self,
        store: StoreClient | AnyStore,
        rate_limit: RateLimit | None = None,
        advance: Callable[[], None] = lambda: None,
    ) -> None:
        self.client = store if isinstance(store, StoreClient) else StoreClient(store)
        self._rate_limit = rate_limit or RateLimit(None)
        self.advance = advance
        self._large = threading.Lock()

    def files(self) -> FileListing:
        """Return the stored chunks and snapshots by digest. Other objects in their directory are ignored."""
        return FileListing((key, stored) for key, stored in self.each_object(FILES) if _DIGEST.fullmatch(key))

    def objects(self, directory: str) -> dict[str, StoredObject]:
        """Return every object below a directory, by its path relative to that directory."""
        return dict(self.each_object(directory))

    def each_object(self, directory: str) -> Iterator[tuple[str, StoredObject]]:
        """Like `objects`, for a directory that can be large. An object can appear twice."""
        for page in self.client.pages(directory):
            self.advance()
            for listed in page:
                if key := listed["path"].partition(f"{directory}/")[2]:
                    yield key, StoredObject(listed["size"], listed["last_modified"])

    def directories(self, path: str) -> list[str]:
        """Return the names of the directories in the directory `path`, which is empty for the location itself."""
        found = self.client.directories(path)
        self.advance()
        return sorted(one.rstrip("/").rpartition("/")[2] for one in found)

    def manifest_names(self) -> list[str]:
        """Return the names of the backups in no particular order."""
        return list(self._manifests_in(MANIFESTS))

    def expired_at(self) -> dict[str, datetime]:
        """Return the expiry time of each expired backup whose files may still be needed, by name."""
        return self._manifests_in(EXPIRED)

    def earlier_versions(self, start: str) -> list[Version]:
        """Return the hidden versions of the objects whose paths begin with `start`, newest first for each object."""
        found = self.client.earlier_versions(start)
        self.advance()
        return found

    def manifest(self, name: str, version: str | None = None) -> Manifest:
        """Return the manifest of a backup. Raises BadManifest, or FileNotFoundError if it does not exist."""
        return self._read(MANIFESTS, name, version)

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
        try:
            self.client.create(path, content)
        except FileExistsError as error:
            raise FileExistsError(f"A backup named {manifest.backup} already exists.") from error

    def ensure_file(self, source: Path, size: int, stored: Container[str]) -> str:
        """Upload a file unless its digest is in `stored`, and return the digest. Raises Corrupted or OSError."""
        if size <= PART:  # Data in memory cannot change after it is hashed, so one hash is enough.
            content = source.read_bytes()
            if (digest := hashlib.sha256(content).hexdigest()) not in stored:
                self._put(content, digest)
            return digest
        if (digest := digest_file(source)) not in stored:
            self.add_file(source, digest, size)
        return digest

    def add_file(self, source: Path, digest: str, size: int) -> None:
        """Upload a file, and store it under the name `digest`.

        Raises Corrupted, and stores nothing, if the content does not match the digest. Raises OSError if the file
        cannot be read.
        """
        if size <= PART:
            self._put(b"".join(_pieces(source, digest, size)), digest)
            return
        with self._large, self._unless_stored(digest):  # Upload one large file at a time to limit memory use.
            self.client.put_parts(f"{FILES}/{digest}", lambda: self._throttled(_pieces(source, digest)))
        self.advance()

    def replace_file(self, source: Path, digest: str, size: int) -> None:
        """Like `add_file`, for an object that may be archived. Raises Archived if the new one is archived too."""
        with suppress(Archived, Locked):
            self.add_file(source, digest, size)
            self.probe_file(digest)
            return
        # Azure refuses writes to an archived or immutable blob, and a new blob can inherit the tier of the old one.
        for _ in self._throttled(_pieces(source, digest)):  # Delete the stored copy only if the source is intact.
            pass
        self.remove_file(digest)
        self.add_file(source, digest, size)
        self.probe_file(digest)

    def _put(self, content: bytes, digest: str) -> None:
        self.throttle(len(content))
        with self._unless_stored(digest):
            self.client.put(f"{FILES}/{digest}", content)
        self.advance()

    @contextmanager
    def _unless_stored(self, digest: str) -> Iterator[None]:
        """Ignore a refused upload if the file is already stored intact, because some buckets replace no object."""
        try:
            yield
        except StoreFailed as error:
            # A server can store the content and then reject the request's lock. That must not pass as a locked copy.
            is_invalid = error.status in (HTTPStatus.BAD_REQUEST, HTTPStatus.NOT_IMPLEMENTED)
            with suppress(FileNotFoundError, StoreFailed):
                if error.is_refusal and not is_invalid and self.is_intact(digest):
                    return
            raise

    def is_intact(self, digest: str) -> bool:
        """Download a file, and return whether it matches its digest. Raises FileNotFoundError or Archived."""
        read = hashlib.sha256()
        with translate_errors(f"file {digest}"):
            for piece in read_pieces(self.client.get(f"{FILES}/{digest}", f"file {digest}"), _DOWNLOAD_PIECE):
                read.update(piece)
                self.advance()
        return read.hexdigest() == digest

    def probe_file(self, digest: str) -> None:
        """Check that a file can be read, without downloading it. Raises FileNotFoundError or Archived."""
        self.client.probe(f"{FILES}/{digest}")
        self.advance()

    def read_file(self, digest: str, target: Path, version: str | None = None) -> None:
        """Download a file to `target`, which only its owner can access. The caller must sync the directory.

        Raises Corrupted if the content does not match the digest, FileNotFoundError if the file is missing, or OSError.
        """
        read, stored = hashlib.sha256(), self.client.get(f"{FILES}/{digest}", f"file {digest}", version)

        def received() -> Iterator[Buffer]:
            for piece in read_pieces(stored, _DOWNLOAD_PIECE):
                read.update(piece)
                self.advance()
                yield piece

        with translate_errors(f"file {digest}"):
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
            self.advance()

    def remove_manifest(self, name: str) -> None:
        """Delete a backup's manifest and keep its files."""
        self._remove(f"{MANIFESTS}/{name}.json")

    def expire_manifest(self, manifest: Manifest) -> bool:
        """Expire a backup by moving its manifest to `expired/`. Return whether that started its files' grace period.

        It did not if an earlier attempt left a copy there. That copy stays, because some buckets replace no object.
        """
        is_new = self._add_expired(manifest)
        self.remove_manifest(manifest.backup)
        return is_new

    def restart_grace(self, manifest: Manifest) -> None:
        """Protect a backup's files for the grace period from now on, with a copy of its manifest under another name."""
        self._add_expired(manifest.model_copy(update={"backup": digest_manifest(manifest)}))

    def _add_expired(self, manifest: Manifest) -> bool:
        try:
            self.client.create(f"{EXPIRED}/{manifest.backup}.json", dump(manifest))
        except FileExistsError:
            return False
        return True

    def forget_expired(self, name: str) -> None:
        """Delete the manifest of an expired backup after its grace period."""
        self._remove(f"{EXPIRED}/{name}.json")

    def remove_file(self, digest: str) -> None:
        """Remove a chunk or a snapshot that no backup needs."""
        self._remove(f"{FILES}/{digest}")

    def _remove(self, path: str) -> None:
        self.advance()  # Refused deletions also count, because many objects can be locked.
        self.client.delete(path)

    def _manifests_in(self, directory: str) -> dict[str, datetime]:
        return {name: one.written_at for key, one in self.objects(directory).items() if (name := backup_named_by(key))}

    def _read(self, directory: str, name: str, version: str | None = None) -> Manifest:
        stored = self.client.get(f"{directory}/{name}.json", f"backup {name}", version)
        if stored.meta["size"] > BACKUP_MANIFEST.maximum:  # the library reads no more than this size
            raise BadManifest(str(BACKUP_MANIFEST.exceeded(f"the manifest of backup {name}")))
        self.advance()
        try:
            with translate_errors(f"backup {name}"):
                found = load(read_document(stored), f"backup {name}")
        except BadManifest as error:
            raise type(error)(f"The manifest of backup {name} is not valid: {error}") from error
        if found.backup != name:
            raise BadManifest(f"The manifest of backup {name} belongs to backup {found.backup[:100]!r}.")
        return found

    def _throttled(self, pieces: Iterator[bytes]) -> Iterator[bytes]:
        for piece in pieces:
            self.throttle(len(piece))
            yield piece


def digest_file(path: Path) -> str:
    """Return the name under which a file is stored. Raises OSError."""
    with path.open("rb") as reading:
        return hashlib.file_digest(reading, "sha256").hexdigest()


def _pieces(source: Path, digest: str, size: int = PIECE) -> Iterator[bytes]:
    read = hashlib.sha256()
    with source.open("rb") as reading:
        while piece := reading.read(size):
            read.update(piece)
            yield piece
    if read.hexdigest() != digest:
        raise Corrupted(f"File {source.name} changed while it was being read.")
