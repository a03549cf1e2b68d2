"""Reads the log of an archive: numbered records, each created only if it is absent.

`log_writer` appends to the log, and `compaction` deletes its obsolete records. Compaction frees old numbers, so a slow
writer can create a record that is not part of the log. Two facts expose it:

- The newest record is never deleted. A record is therefore genuine if a later listing shows no higher number. Claims
  and handovers always get this check, so ownership depends on no clock.
- A record is deleted no sooner than `DELETION_DELAY` after it became obsolete. Ledger data therefore needs no check for
  `LISTING_LIFETIME` after a listing, and most segments cost no listing.
"""

from __future__ import annotations

import time
from bisect import bisect_right
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import datetime
from math import inf

from ccf_operator.backup import manifest as manifests
from ccf_operator.backup.archive import records, rules
from ccf_operator.backup.archive.record_listing import highest_listed_number, list_numbers, record_path
from ccf_operator.backup.archive.records import ArchiveDamaged, Head, Index, Record, Segment
from ccf_operator.backup.archive.signals import SignalStore
from ccf_operator.backup.manifest import Manifest
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.parallel import map_ahead
from ccf_operator.backup.store_client import read_document
from ccf_operator.backup.store_errors import Archived, StoreFailed, translate_errors
from ccf_operator.inputs.limits import ARCHIVE_RECORD

MARKER = "used-by-archive"
"""An object in `files/`. It reveals the archive to a client that may read only the directories of backups."""

LISTING_LIFETIME = 20.0
DELETION_DELAY = 30.0
_PREFETCH_BYTES = 4 << 20
"""Larger records are read one at a time, which limits the memory of concurrent reads."""
_MAX_REREAD = 16 << 10
"""A check of a larger newest record reads only its digest."""


class Moved(ValueError):
    """Another writer changed the log during a call. Continue from `LogReader.head`, which is current again."""


class LogReader:
    """Reads the log at one location, and never changes a record. `head` is the last known state of the log.

    Every method can raise StoreFailed, ArchiveDamaged or NewerFormat, and can be called again afterwards.
    """

    def __init__(self, store: BackupStore, clock: Callable[[], float] = time.monotonic) -> None:
        self._client = store.client
        self._clock = clock
        self.signals = SignalStore(store.client)
        self.newest: Record | None = None
        self.allows_gap = False
        """Whether the record before the newest may be lost. Set this only if a follower verifies the ledger."""
        self._listed_at = -inf
        """When the listing began that last confirmed the end of the log."""
        self._denies_missing = False
        """Whether the storage has denied the read of a record that does not exist."""

    # The end of the log

    @property
    def head(self) -> Head | None:
        """The state after the newest known record, or None if there is none."""
        return self.newest.head if self.newest is not None else None

    @property
    def _number(self) -> int:
        return self.head.number if self.head is not None else 0

    def refresh_head(self) -> Head | None:
        """Read the current state, or None if the archive is empty. This costs one request if nothing has changed."""
        if self.newest is None or not self._poll_to_end():
            self._find_newest(self.newest)
        return self.head

    def has_lost_head(self) -> bool:
        """Return whether the newest known record was deleted or replaced. A claim can then have its number."""
        if (known := self.newest) is None:
            return False
        digest = known.head.digest.encode()
        with suppress(FileNotFoundError, StoreFailed):
            is_large = known.leading or len(known.body) > _MAX_REREAD
            if is_large and self._client.probe(record_path(self._number), len(digest)) == digest:
                return False
        stored = self.get_if_intact(self._number)
        return stored is None or stored.head.digest != known.head.digest

    def forget_lost_head(self) -> None:
        """Let `refresh_head` start from nothing if the newest known record is lost."""
        if self.has_lost_head():
            self.newest = None

    def _is_listing_recent(self) -> bool:
        return self._clock() - self._listed_at < LISTING_LIFETIME

    def _poll_to_end(self) -> bool:
        """Read new ledger data without a listing, which costs ten times more. Return whether that reached the end."""
        while self._is_listing_recent():
            try:
                record = self._get(self._number + 1, is_poll=True)
            except ArchiveDamaged:
                return False
            # The request may have been slow, so both outcomes check the age of the listing again.
            if record is None:
                return self._is_listing_recent()
            is_linked = self.head is not None and record.previous == self.head.digest
            if not (is_linked and _is_ledger_data(record) and self._is_listing_recent()):
                return False
            self.newest = record
        return False

    def _find_newest(self, record: Record | None) -> None:
        """Update `head` from a listing. `record` was read or written before this call, and may be the newest."""
        while True:
            started = self._clock()
            known = record.head.number if record is not None else 0
            number = self._last_number(known)
            if number == known:
                break  # A later listing shows no higher number, so the record is genuine.
            try:
                record = self._require_end(number)
            except ArchiveDamaged:
                if self._last_number(number) == number:
                    raise
                record = self.newest  # Compaction may have overtaken this reader.
                continue
            # A claim, a handover or the result of a slow read needs another listing.
            if _is_ledger_data(record) and self._clock() - started < LISTING_LIFETIME:
                break
        self.newest = record
        self._listed_at = started

    def _last_number(self, known: int) -> int:
        """Return the highest number in the log, or 0. The record `known` has existed, unless it is 0."""
        listed = highest_listed_number(self._client, known)
        if listed < known:
            self._require(known)  # The listings of some servers lag behind their uploads.
        return max(listed, known)

    def _require_end(self, number: int) -> Record:
        """Return the last record of a listing, and check its link unless a permitted gap precedes it."""
        record = self._require(number)
        follows_head = number - 1 == self._number
        if not self.allows_gap or follows_head or self.get_if_intact(number - 1):
            self._check_link(record, self.head)
        return record

    # Single records

    def get_if_intact(self, number: int, limit: float = inf) -> Record | None:
        """Return a stored record, or None if it is unreadable or exceeds `limit` bytes. This is thread-safe.

        The record may not be part of the log. `read_linked` checks that.
        """
        with suppress(ArchiveDamaged, Archived):
            return self._get(number, limit=limit)
        return None

    def read_linked(self, number: int, previous: Head | None = None, fetched: Record | None = None) -> Record:
        """Return a record that links to the one before it, or raise Moved if it is obsolete.

        If you have the state before it (`previous`) or the record itself (`fetched`), each saves a request.
        """
        at_hand = self.newest if number == self._number else fetched
        try:
            record = at_hand or self._require(number)
            self._check_link(record, previous)
        except ArchiveDamaged:
            # A record that compaction has deleted is not damage.
            self._find_newest(self.newest)
            self._check_needed(number)
            raise
        if not self._is_listing_recent():
            self._find_newest(self.newest)
        self._check_needed(number)
        return record

    def stored_numbers(self, first: int) -> set[int]:
        """Return the numbers of the stored records from `first`. This is thread-safe."""
        return set(list_numbers(self._client, first))

    def written_at(self, number: int) -> datetime | None:
        """Return when the storage received a record, if that is known."""
        with suppress(FileNotFoundError):
            return self._client.get(record_path(number), record_path(number)).meta.get("last_modified")
        return None

    def _get(self, number: int, is_poll: bool = False, limit: float = inf, version: str | None = None) -> Record | None:
        """Return a record, or None if it is absent or exceeds `limit` bytes."""
        path = record_path(number)
        try:
            stored = self._client.get(path, path, version)
        except FileNotFoundError:
            return None
        except StoreFailed as error:
            if not error.is_refusal:
                raise
            if self._is_denied_as_missing(number, is_poll):
                self._denies_missing = True
                return None
            stored = self._client.get(path, path, version)  # The record may have arrived after the first request.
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

    def _is_denied_as_missing(self, number: int, is_poll: bool) -> bool:
        """S3 denies the read of a missing object to a client that may list only a part of the bucket."""
        if is_poll and self._denies_missing:
            return True  # If a poll mistakes a real denial for that, the next listing corrects it.
        return number not in list_numbers(self._client, number)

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

    def _check_needed(self, number: int) -> None:
        if self.head is not None and any(rules.is_obsolete(self.head, one) for one in (number - 1, number)):
            raise Moved(f"Closed chunks have replaced record {record_path(number)}.")

    # The archived ledger

    def manifest(self, head: Head) -> Manifest | None:
        """Return the closed chunks and the snapshot of a state, or None if it has only segments. Raises Moved."""
        if head.index is None:
            return None
        record = self.read_linked(head.index)
        try:
            return manifests.load(record.body, f"Record {record_path(head.index)}", record.leading)
        except manifests.BadManifest as error:
            raise ArchiveDamaged(f"Record {record_path(head.index)} is not a valid index: {error}") from error

    def needed_indexes(self) -> list[Manifest]:
        """Return the indexes whose files the archive needs, including those of abandoned branches."""
        while (head := self.refresh_head()) is not None:
            with suppress(Moved):
                abandoned = [self.read_linked(last).head for _, last in head.abandoned]
                indexes = [self.manifest(end) for end in (head, *abandoned)]
                return [index for index in indexes if index is not None]
        return []

    def state_at(self, head: Head, seqno: int) -> Head | None:
        """Return an `after` for `segments` that skips the records up to `seqno`, even if they are lost."""

        def end_of(number: int) -> int:
            record = self.get_if_intact(number)
            return record.head.seqno if record is not None else 0

        first_needed = bisect_right(range(head.number), seqno, lo=min(head.start, head.number), key=end_of)
        record = self.get_if_intact(first_needed)
        if record is None or not isinstance(record.change, Segment) or record.change.first_seqno > seqno + 1:
            return None
        # `segments` uses only the number and the digest, so the record before this one need not exist.
        return record.head.model_copy(update={"number": record.head.number - 1, "digest": record.previous})

    def segments(self, head: Head, after: Head | None = None, window: int = 1) -> Iterator[tuple[Segment, Record]]:
        """Yield the segments from the end of the closed chunks of `head` to its end. The first may overlap the chunks.

        `after` is a state that the caller has already applied. `window` records are read concurrently. Raises Moved.
        """
        if after is not None and after.number >= head.number and after.digest != head.digest:
            raise ArchiveDamaged(f"Record {record_path(after.number)} was deleted or replaced after it was read.")
        first_unapplied = after.number + 1 if after is not None else 1
        numbers = range(max(head.start, first_unapplied), head.number + 1)
        is_prefetching = window > 1 and len(numbers) > 2
        prefetched = map_ahead(lambda number: self.get_if_intact(number, _PREFETCH_BYTES), numbers, window)
        for number in numbers:
            early = next(prefetched) if is_prefetching else None
            is_linked = early is not None and after is not None and early.previous == after.digest
            record = self.read_linked(number, after, fetched=early if is_linked else None)
            after = record.head
            if isinstance(record.change, Segment):
                yield record.change, record


def _is_ledger_data(record: Record) -> bool:
    """Return whether a record is neither a claim nor a handover, so that a recent listing is enough to trust it."""
    return isinstance(record.change, Segment | Index)
