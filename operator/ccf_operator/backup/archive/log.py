"""Reads, appends to and compacts the log of an archive: numbered records, each created only if it is absent.

Compaction frees old numbers, so a slow writer can create a record that is not part of the log. Two facts expose it:

- The newest record is never deleted. A record is therefore genuine if a later listing shows no higher number. Claims
  and handovers always get this check, so ownership depends on no clock.
- A record is deleted no sooner than `DELETION_DELAY` after it became obsolete. Ledger data therefore needs no check for
  `LISTING_LIFETIME` after a listing, and most segments cost no listing.
"""

from __future__ import annotations

import re
import time
from bisect import bisect_left, bisect_right
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from itertools import islice
from math import inf

from ccf_operator.backup import manifest as manifests
from ccf_operator.backup.archive import listing_hint, records, rules
from ccf_operator.backup.archive.records import ArchiveDamaged, Change, Claim, Handover, Head, Index, Record, Segment
from ccf_operator.backup.archive.signals import SignalStore
from ccf_operator.backup.catalog import Position
from ccf_operator.backup.manifest import Manifest, StoredFile
from ccf_operator.backup.object_store import ARCHIVE, BackupStore
from ccf_operator.backup.parallel import map_ahead
from ccf_operator.backup.store_client import read_document
from ccf_operator.backup.store_errors import Archived, StoreFailed, translate_errors
from ccf_operator.contract.archive import ArchiveOrder
from ccf_operator.inputs.limits import ARCHIVE_RECORD, BACKUP_MANIFEST

MARKER = "used-by-archive"
"""An object in `files/`. It reveals the archive to a client that may read only the directories of backups."""

LISTING_LIFETIME = 20.0
DELETION_DELAY = 30.0
_PAGE = 1000
"""The number of objects in one response to a listing."""
_DELETIONS = 8
"""The most deletions in one call. More would delay the next segment."""
_HINT_STEP = 100
"""The number of deleted records after which the hint for listings is written again."""
_PREFETCH_BYTES = 4 << 20
"""Larger records are read one at a time, which limits the memory of concurrent reads."""
_MAX_REREAD = 16 << 10
"""A check of a larger newest record reads only its digest."""
RECORD_PATH = re.compile(rf"{ARCHIVE}/([0-9]{{12}})")


class Moved(ValueError):
    """Another writer changed the log during a call. Continue from `ArchiveLog.head`, which is current again."""


class NoConditionalWrites(ValueError):
    """The storage cannot keep two sites from writing the same record."""


def record_path(number: int) -> str:
    """Return the path of a record in its location."""
    return f"{ARCHIVE}/{number:012d}"


def _index(manifest: Manifest, start: int) -> tuple[Index, bytes, Sequence[StoredFile]]:
    services = Position.of(manifest).services
    index = Index(services=services, recovery_count=manifest.recovery_count, tx_id=manifest.tx_id, start=start)
    return index, *manifests.outline(manifest)


class ArchiveLog:
    """The log at one location. `head` is its last known state. Only `compact` may run in a second thread.

    Every method can raise StoreFailed, ArchiveDamaged or NewerFormat, and can be called again afterwards.
    """

    def __init__(self, store: BackupStore, clock: Callable[[], float] = time.monotonic) -> None:
        self._client, self._clock = store.client, clock
        self.signals = SignalStore(store.client)
        self.watched: tuple[datetime, datetime] | None = None
        """When a claim began to watch the owner's heartbeat, and the confirmation that it found then."""
        self.has_created_archive = False
        self.newest: Record | None = None
        self._listed_at = -inf
        self._is_conditional = False
        self._to_compact: deque[tuple[float, Head]] = deque()
        self._to_delete: list[int] = []
        self._compacted_to = 1
        self._hint: int | None = None
        self._denies_missing = False
        self.allows_gap = False
        """Whether the record before the newest may be lost. Set this only if a follower verifies the ledger."""

    @property
    def head(self) -> Head | None:
        """The state after the newest known record, or None if there is none."""
        return self.newest.head if self.newest is not None else None

    @property
    def _number(self) -> int:
        return self.head.number if self.head is not None else 0

    def _is_listing_recent(self) -> bool:
        return self._clock() - self._listed_at < LISTING_LIFETIME

    def refresh(self) -> Head | None:
        """Read the current state, or None if the archive is empty. This costs one request if nothing has changed."""
        if not (self.newest is not None and self._poll()):
            self._find_newest(self.newest)
        return self.head

    def resume(self, known: Record | None) -> None:
        """Like `refresh`, for a writer that repairs the log. `known` is the newest record that it has seen before.

        Any other newest record could be a claim, so it must be readable. The record before it need not be.
        """
        try:
            self._find_newest(self.newest)
        except (ArchiveDamaged, Archived):
            number = self._last_number(0)
            record = self.readable(number) or known
            if record is None or record.head.number != number:
                raise
            self._find_newest(record)
        if known is not None and self.head is not None and known.previous == self.head.digest:
            # Followers may have applied the lost record, so its number must not get other content.
            is_site = known.head.ownership.owner.name is not None
            with suppress(FileExistsError):
                self._client.create(record_path(known.head.number), records.dump(known)[1], atomic=is_site)
            self._find_newest(self.newest)

    def readable(self, number: int, limit: float = inf) -> Record | None:
        """Return a stored record, or None if it is unreadable or exceeds `limit` bytes. This is thread-safe."""
        with suppress(ArchiveDamaged, Archived):
            return self._get(number, limit=limit)
        return None

    def listed(self, first: int) -> set[int]:
        """Return the numbers of the stored records from `first`. This is thread-safe."""
        return set(self._numbers(first))

    def has_lost_head(self) -> bool:
        """Return whether the newest known record was deleted or replaced. A claim can then have its number."""
        if (known := self.newest) is None:
            return False
        digest = known.head.digest.encode()
        with suppress(FileNotFoundError, StoreFailed):
            is_large = known.leading or len(known.body) > _MAX_REREAD
            if is_large and self._client.probe(record_path(self._number), len(digest)) == digest:
                return False
        stored = self.readable(self._number)
        return stored is None or stored.head.digest != known.head.digest

    def forget_lost_head(self) -> None:
        """Let `refresh` start from nothing if the newest known record is lost."""
        if self.has_lost_head():
            self.newest = None

    def _poll(self) -> bool:
        """Read new ledger data without a listing, which costs ten times more. Return whether that reached the end."""
        while self._is_listing_recent():
            try:
                record = self._get(self._number + 1, is_poll=True)
            except ArchiveDamaged:
                break
            if record is None:
                return self._is_listing_recent()
            is_linked = self.head is not None and record.previous == self.head.digest
            if not (is_linked and isinstance(record.change, Segment | Index) and self._is_listing_recent()):
                break
            self.newest = record
        return False

    def _find_newest(self, record: Record | None) -> None:
        """Update `head` from a listing. `record` was read or written before this call, and may be the newest."""
        while True:
            started, known = self._clock(), record.head.number if record is not None else 0
            number = self._last_number(known)
            if number == known:
                break
            try:
                record = self._require(number)
                if not self.allows_gap or number - 1 == self._number or self.readable(number - 1):
                    self._check_link(record, self.head)
            except ArchiveDamaged:
                if self._last_number(number) == number:
                    raise
                record = self.newest  # Compaction may have overtaken this reader.
                continue
            if isinstance(record.change, Segment | Index) and self._clock() - started < LISTING_LIFETIME:
                break
        self.newest, self._listed_at = record, started

    def _last_number(self, known: int) -> int:
        """Return the highest number in the log, or 0. The record `known` has existed, unless it is 0."""
        start = known or listing_hint.read(self._client)
        numbers = list(islice(self._numbers(start), 10 * _PAGE))
        if not numbers and not known and start > 1:  # A listing that finds any record also finds the newest.
            numbers = list(islice(self._numbers(1), 10 * _PAGE))
        if len(numbers) == 10 * _PAGE:  # A bucket that forbids deletion can hold millions of records.
            starts = range(max(numbers), 10**12, _PAGE)
            beyond = bisect_left(starts, True, 1, key=lambda first: not any(self._numbers(first)))
            numbers = list(self._numbers(starts[beyond - 1]))
        if (last := max(numbers, default=0)) < known:
            self._require(known)  # The listings of some servers lag behind their uploads.
        return max(last, known)

    def _numbers(self, first: int) -> Iterator[int]:
        for page in self._client.pages(ARCHIVE, after=record_path(max(first - 1, 0))):
            numbers = (int(found[1]) for one in page if (found := RECORD_PATH.fullmatch(one["path"])))
            yield from (one for one in numbers if one >= first)

    def _get(self, number: int, is_poll: bool = False, limit: float = inf, version: str | None = None) -> Record | None:
        path = record_path(number)
        try:
            stored = self._client.get(path, path, version)
        except FileNotFoundError:
            return None
        except StoreFailed as error:
            # S3 denies the read of a missing object to a client that may list only a part of the bucket.
            if not error.is_refusal:
                raise
            # If a poll mistakes a real denial for that, the next listing corrects it.
            if (is_poll and self._denies_missing) or number not in self._numbers(number):
                self._denies_missing = True
                return None
            stored = self._client.get(path, path, version)
        if stored.meta["size"] > limit:
            return None
        if stored.meta["size"] > ARCHIVE_RECORD.maximum:
            raise ArchiveDamaged(f"{ARCHIVE_RECORD.exceeded(f'Record {path}')}.")
        with translate_errors(path):
            pieces = read_document(stored)
            record = records.load(next(pieces), path, pieces)
        if record.head.number != number:
            raise ArchiveDamaged(f"Record {path} has the content of record {record.head.number}.")
        return record

    def _require(self, number: int) -> Record:
        if (record := self._get(number)) is None:
            raise ArchiveDamaged(f"Record {record_path(number)} is missing.")
        return record

    def _check_link(self, record: Record, known: Head | None) -> None:
        if (number := record.head.number - 1) == 0:
            return
        previous = known if known is not None and known.number == number else self._require(number).head
        if record.previous != previous.digest:
            paths = f"{record_path(number)} and {record_path(number + 1)}"
            raise ArchiveDamaged(f"Records {paths} belong to different archives.")

    def read(self, number: int, previous: Head | None = None, fetched: Record | None = None) -> Record:
        """Return a record, or raise Moved if it is obsolete. The state before it, if you have it, saves a request."""
        try:
            record = (self.newest if number == self._number else fetched) or self._require(number)
            self._check_link(record, previous)
        except ArchiveDamaged:
            self._find_newest(self.newest)
            self._check_needed(number)
            raise
        if not self._is_listing_recent():
            self._find_newest(self.newest)
        self._check_needed(number)
        return record

    def _check_needed(self, number: int) -> None:
        if self.head is not None and any(rules.is_obsolete(self.head, one) for one in (number - 1, number)):
            raise Moved(f"Closed chunks have replaced record {record_path(number)}.")

    def manifest(self, head: Head) -> Manifest | None:
        """Return the closed chunks and the snapshot of a state, or None if it has only segments. Raises Moved."""
        if head.index is None:
            return None
        record = self.read(head.index)
        try:
            return manifests.load(record.body, f"Record {record_path(head.index)}", record.leading)
        except manifests.BadManifest as error:
            raise ArchiveDamaged(f"Record {record_path(head.index)} is not a valid index: {error}") from error

    def needed_indexes(self) -> list[Manifest]:
        """Return the indexes whose files the archive needs, including those of abandoned branches."""
        while (head := self.refresh()) is not None:
            with suppress(Moved):
                indexes = map(self.manifest, [head, *(self.read(last).head for _, last in head.abandoned)])
                return list(filter(None, indexes))
        return []

    def state_at(self, head: Head, seqno: int) -> Head | None:
        """Return an `after` for `segments` that skips the records up to `seqno`, even if they are lost."""

        def end_of(number: int) -> int:
            return record.head.seqno if (record := self.readable(number)) else 0

        record = self.readable(bisect_right(range(head.number), seqno, min(head.start, head.number), key=end_of))
        if record is None or not isinstance(record.change, Segment) or record.change.first_seqno > seqno + 1:
            return None
        return record.head.model_copy(update={"number": record.head.number - 1, "digest": record.previous})

    def segments(self, head: Head, after: Head | None = None, window: int = 1) -> Iterator[tuple[Segment, Record]]:
        """Yield the segments from the end of the closed chunks of `head` to its end. The first may overlap the chunks.

        `after` is a state that the caller has already applied. `window` records are read concurrently. Raises Moved.
        """
        if after is not None and after.number >= head.number and after.digest != head.digest:
            raise ArchiveDamaged(f"Record {record_path(after.number)} was deleted or replaced after it was read.")
        numbers = range(max(head.start, after.number + 1 if after is not None else 1), head.number + 1)
        fetched = map_ahead(lambda number: self.readable(number, _PREFETCH_BYTES), numbers, window)
        for number in numbers:
            early = next(fetched) if window > 1 and len(numbers) > 2 else None
            record = self.read(number, after, early if early and after and early.previous == after.digest else None)
            after = record.head
            if isinstance(record.change, Segment):
                yield record.change, record

    def written_at(self, number: int) -> datetime | None:
        """Return when the storage received a record, if that is known."""
        with suppress(FileNotFoundError):
            return self._client.get(record_path(number), record_path(number)).meta.get("last_modified")
        return None

    def has_conditional_writes(self) -> bool:
        """Return whether the storage enforces the condition that an object is absent. The test writes an object."""
        self._is_conditional = self._is_conditional or self._client.has_conditional_writes(f"{ARCHIVE}/probe")
        return self._is_conditional

    def require_conditional_writes(self) -> None:
        """Raise NoConditionalWrites if the storage rejects or ignores that condition."""
        if not self.has_conditional_writes():
            raise NoConditionalWrites(
                "The storage does not support conditional writes, which a standby needs. Use other storage, or a "
                "CCFArchive without spec.site."
            )

    def append(
        self, order: ArchiveOrder, change: Change, body: bytes = b"", leading: Sequence[StoredFile] = ()
    ) -> Head:
        """Append a record after `head`, and return the new state. Raises Refused or NoConditionalWrites.

        Raises Moved if the record is not the newest afterwards. After Moved or StoreFailed, it may be in the log.
        """
        if self.head is not None and rules.is_applied(self.head, order, change):
            return self.head
        head = rules.advance(self.head, order, change, self.signals.now())
        return self._create(order, Record(self.head.digest if self.head else "", change, head, body, leading))

    def _create(self, order: ArchiveOrder, record: Record) -> Head:
        head = record.head
        head.digest, content = records.dump(record)
        self.has_created_archive |= head.number == 1
        (BACKUP_MANIFEST if isinstance(record.change, Index) else ARCHIVE_RECORD).check(len(content), "The record")
        if order.site.name is not None:
            self.require_conditional_writes()
        try:
            self._client.create(record_path(head.number), content, atomic=order.site.name is not None)
        except FileExistsError:
            self._find_newest(self.newest)
        else:
            if isinstance(record.change, Claim | Handover) or not self._is_listing_recent():
                self._find_newest(record)
            else:
                self.newest = record
        if self.head != head:
            raise Moved("Another pod has written to the archive.")
        return head

    def append_index(self, order: ArchiveOrder, manifest: Manifest) -> Head:
        """Like `append`, for closed chunks that are already stored. Segments beyond their end stay in the log."""
        position = Position.of(manifest)
        start = self._number + 1
        head = self.head
        if head is not None and head.service == position.service.key and head.seqno > position.seqno:
            start = bisect_right(range(start), position.seqno, head.start, key=lambda one: self.read(one).head.seqno)
            if self.head != head:
                raise Moved("Another pod has written to the archive.")
        return self.append(order, *_index(manifest, start))

    def rewrite(self, order: ArchiveOrder, manifest: Manifest, segments: Iterator[tuple[Segment, bytes]]) -> Head:
        """Like `append_index`, but make all earlier records obsolete. `segments` reach from the chunks to the end.

        Only the last record changes the state. Readers skip the others until then, so an interruption loses nothing.
        """

        def repeat(change: Change, body: bytes, leading: Sequence[StoredFile] = ()) -> None:
            assert self.head is not None, "an empty log needs no repair"
            rules.check_writer(self.head, order)
            head = self.head.model_copy(update={"number": self._number + 1})
            self._create(order, Record(self.head.digest, change, head, body, leading))

        index = _index(manifest, self._number + 2)
        repeat(*index)  # Readers also need an intact record before the first one that they apply.
        for segment in segments:
            repeat(*segment)
        return self.append(order, *index)

    def settle(self, order: ArchiveOrder, change: Claim | Handover) -> Head:
        """Append a claim or a handover after whichever record is the newest, unless it is already in effect."""
        self._find_newest(self.newest)
        while True:
            with suppress(Moved):
                return self.append(order, change)

    def _list_obsolete(self, head: Head) -> list[int]:
        """Return some obsolete records, and move the hint to the first of them."""

        def listed_from(first: int) -> list[int]:
            return list(islice((number for number in self._numbers(first) if rules.is_obsolete(head, number)), _PAGE))

        self._hint = self._hint or listing_hint.read(self._client)
        obsolete = listed_from(self._hint - 1)
        if self._hint > head.start or self._hint - 1 in obsolete:  # The hint describes another archive.
            obsolete = listed_from(1)
        first = min(obsolete, default=head.start - 1)
        if not 0 <= first - self._hint < _HINT_STEP:
            listing_hint.write(self._client, first)
            self._hint = first
        return obsolete

    def compact(self) -> None:
        """Delete a few records that have been obsolete for `DELETION_DELAY`. Call this in every interval."""
        waiting = self._to_compact
        if self.head is not None and self.head.start > (waiting[-1][1].start if waiting else self._compacted_to):
            waiting.append((self._clock() + DELETION_DELAY, self.head))
        while len(waiting) > 1 and waiting[1][0] <= self._clock():
            waiting.popleft()
        if not waiting or waiting[0][0] > self._clock():
            return
        head = waiting[0][1]
        self._to_delete = self._to_delete or self._list_obsolete(head)
        is_finished = not self._to_delete
        try:
            for number in self._to_delete[:_DELETIONS]:
                self._client.delete(record_path(number))
                self._to_delete.remove(number)
        except StoreFailed as error:
            if not error.is_refusal:  # A bucket may forbid deletion, or allow it only for older objects.
                raise
            is_finished = True
        if is_finished:
            self._compacted_to, self._to_delete = waiting.popleft()[1].start, []
