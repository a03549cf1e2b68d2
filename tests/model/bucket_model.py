"""A bucket in memory, whose connections can fail, lose responses and delay uploads."""

from collections import Counter
from collections.abc import Iterator
from datetime import UTC, datetime
from enum import Enum, auto
from types import SimpleNamespace
from typing import Any, cast

from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.store_client import Listed, StoreClient
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_report import Failure


class Upload(Enum):
    """What can happen to the upload of a record."""

    DELAYED = auto()
    """The client times out, and the request arrives at `Bucket.deliver`."""
    UNANSWERED = auto()
    """The request succeeds, but the client times out."""
    REPEATED = auto()
    """The response is lost, and the storage library sends the request again."""


class Bucket:
    def __init__(self) -> None:
        self.objects: dict[str, bytes] = {}
        self.written_at: dict[str, datetime] = {}
        self.has_conditional_writes = True
        """Without them, the server ignores the condition that an object is absent."""
        self.uploaded: list[tuple[str, bytes]] = []
        """The uploads that have arrived, and that the invariants have not read yet."""
        self.delayed: list[tuple[str, bytes, bool]] = []
        self.now = datetime(2026, 1, 1, tzinfo=UTC)
        self.page_size = 1000
        self.sites: list[Any] = []
        self.other_locations: list[Bucket] = []
        """The locations that any site of this bucket has moved to, so that all sites give them the same prefixes."""

    def clock(self) -> datetime:
        return self.now

    def seconds(self) -> float:
        return self.now.timestamp()

    def write(self, path: str, content: bytes, exclusive: bool) -> bool:
        if exclusive and self.has_conditional_writes and path in self.objects:
            return False
        self.objects[path] = content
        self.written_at[path] = self.now
        self.uploaded.append((path, content))
        return True

    def put_copies(self, objects: dict[str, bytes]) -> None:
        """Add the objects that are missing, as a tool that copies a bucket does."""
        self.written_at |= dict.fromkeys(objects.keys() - self.objects.keys(), self.now)
        self.objects = objects | self.objects

    def describe(self, path: str) -> Listed:
        """An object that a test has added directly counts as written when it is first seen."""
        return Listed(path=path, size=len(self.objects[path]), last_modified=self.written_at.setdefault(path, self.now))

    def deliver(self) -> None:
        """Let the delayed uploads arrive, even if their pods are gone."""
        while self.delayed:
            self.write(*self.delayed.pop(0))


class Connection(StoreClient):
    """One site's access to a bucket. Only the single requests are replaced, so `create` is the real one."""

    def __init__(self, bucket: Bucket) -> None:
        super().__init__(cast(Any, None), [cast(Any, self)])
        self.bucket, self.is_down = bucket, False
        self.is_read_only = False
        self.refuses_login = False
        self.next_uploads: list[Upload] = []
        self.requests = Counter[str]()

    def open_log(self) -> LogWriter:
        log = LogWriter(BackupStore(self), self.bucket.seconds)
        log.signals.now = self.bucket.clock
        return log

    def send(self, method: str, path: str) -> None:
        self.requests[method] += 1
        if self.is_down:
            raise StoreFailed(Failure.STORE_UNREACHABLE, f"The storage request for {path} failed.")
        if self.refuses_login or (self.is_read_only and method in ("PUT", "DELETE")):
            raise StoreFailed(Failure.ACCESS_DENIED, f"The storage denied the request for {path}.", 403)

    def pages(self, directory: str, after: str | None = None) -> Iterator[list[Listed]]:
        bucket = self.bucket
        while True:
            self.send("LIST", directory)
            paths = sorted(one for one in bucket.objects if one.startswith(f"{directory}/") and one > (after or ""))
            page = paths[: bucket.page_size]
            yield [bucket.describe(one) for one in page]
            if page == paths:
                return
            after = page[-1]

    def get(self, path: str, what: str, version: str | None = None) -> Any:
        self.send("GET", path)
        if (content := self.bucket.objects.get(path)) is None:
            raise FileNotFoundError(path)
        return SimpleNamespace(meta=self.bucket.describe(path), bytes=lambda: content)

    def probe(self, path: str, size: int = 1) -> bytes:
        return self.get(path, path).bytes()[:size]

    def put(self, path: str, content: bytes, exclusive: bool = False) -> None:
        self.send("PUT", path)
        fault = self.next_uploads.pop(0) if self.next_uploads and path.removeprefix("archive/").isdigit() else None
        if fault is Upload.DELAYED:
            self.bucket.delayed.append((path, content, exclusive))
        elif fault is not None:
            self.bucket.write(path, content, exclusive)
        if fault in (Upload.DELAYED, Upload.UNANSWERED):
            raise StoreFailed(Failure.STORE_UNREACHABLE, f"The storage request for {path} timed out.")
        if not self.bucket.write(path, content, exclusive):
            raise FileExistsError(path)

    def delete(self, path: str) -> None:
        self.send("DELETE", path)
        self.bucket.objects.pop(path, None)
