"""Appends records to the log of an archive, and repairs it. The module `log` explains when a record is genuine."""

import time
from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress

from ccf_operator.backup import manifest as manifests
from ccf_operator.backup.archive import records, rules
from ccf_operator.backup.archive.compaction import Compactor
from ccf_operator.backup.archive.log import LogReader, Moved
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.records import ArchiveDamaged, Change, Claim, Handover, Head, Index, Record, Segment
from ccf_operator.backup.archive.signals import Watch
from ccf_operator.backup.catalog import Position
from ccf_operator.backup.manifest import Manifest, StoredFile
from ccf_operator.backup.object_store import ARCHIVE, BackupStore
from ccf_operator.backup.store_errors import Archived
from ccf_operator.contract.archive import ArchiveOrder
from ccf_operator.inputs.limits import ARCHIVE_RECORD, BACKUP_MANIFEST


class NoConditionalWrites(ValueError):
    """The storage cannot keep two sites from writing the same record."""


class LogWriter(LogReader):
    """Appends records after the `head` that it has read. Of its own methods, only `compact` may run in a second thread.

    Every method can raise StoreFailed, ArchiveDamaged or NewerFormat, and can be called again afterwards.
    """

    def __init__(self, store: BackupStore, clock: Callable[[], float] = time.monotonic) -> None:
        super().__init__(store, clock)
        self.watch: Watch | None = None
        """The watch of the owner's heartbeat, after a claim has begun one."""
        self.has_created_archive = False
        """Whether this writer has tried to create record 1."""
        self._is_conditional = False
        self._compactor = Compactor(store.client, clock)

    # Conditional writes

    def has_conditional_writes(self) -> bool:
        """Return whether the storage enforces the condition that an object is absent. The test writes an object."""
        if not self._is_conditional:
            self._is_conditional = self._client.has_conditional_writes(f"{ARCHIVE}/probe")
        return self._is_conditional

    def require_conditional_writes(self) -> None:
        """Raise NoConditionalWrites if the storage rejects or ignores that condition."""
        if not self.has_conditional_writes():
            raise NoConditionalWrites(
                "The storage does not support conditional writes, which a standby needs. Use other storage, or a "
                "CCFArchive without spec.site."
            )

    # New records

    def append(
        self, order: ArchiveOrder, change: Change, body: bytes = b"", leading: Sequence[StoredFile] = ()
    ) -> Head:
        """Append a record after `head`, and return the new state. Raises Refused or NoConditionalWrites.

        Raises Moved if the record is not the newest afterwards. After Moved or StoreFailed, it may be in the log.
        """
        if self.head is not None and rules.is_applied(self.head, order, change):
            return self.head
        head = rules.advance(self.head, order, change, self.signals.now())
        previous = self.head.digest if self.head is not None else ""
        return self._create(order, Record(previous, change, head, body, leading))

    def append_index(self, order: ArchiveOrder, manifest: Manifest) -> Head:
        """Like `append`, for closed chunks that are already stored. Segments beyond their end stay in the log."""
        start = self._first_record_beyond(Position.of(manifest))
        return self.append(order, *_index(manifest, start))

    def settle(self, order: ArchiveOrder, change: Claim | Handover) -> Head:
        """Append a claim or a handover after whichever record is the newest, unless it is already in effect."""
        self._find_newest(self.newest)
        while True:
            with suppress(Moved):
                return self.append(order, change)

    def _first_record_beyond(self, position: Position) -> int:
        """Return the number of the first record with transactions after `position`, or else the next free number."""
        head = self.head
        next_number = self._number + 1
        if head is None or head.service != position.service.key or head.seqno <= position.seqno:
            return next_number

        def end_of(number: int) -> int:
            return self.read_linked(number).head.seqno

        first = bisect_right(range(next_number), position.seqno, head.start, key=end_of)
        if self.head != head:  # Each of those reads can move `head`.
            raise Moved("Another pod has written to the archive.")
        return first

    def _create(self, order: ArchiveOrder, record: Record) -> Head:
        head = record.head
        head.digest, content = records.dump(record)
        if head.number == 1:
            self.has_created_archive = True
        limit = BACKUP_MANIFEST if isinstance(record.change, Index) else ARCHIVE_RECORD
        limit.check(len(content), "The record")
        is_site = order.site.name is not None
        if is_site:
            self.require_conditional_writes()
        try:
            self._client.create(record_path(head.number), content, atomic=is_site)
        except FileExistsError:
            self._find_newest(self.newest)
        else:
            self._accept_created(record)
        if self.head != head:
            raise Moved("Another pod has written to the archive.")
        return head

    def _accept_created(self, record: Record) -> None:
        """Move `head` to a record that was just created, unless a listing shows that compaction freed its number."""
        if isinstance(record.change, Claim | Handover) or not self._is_listing_recent():
            self._find_newest(record)
        else:
            self.newest = record

    # Repair and compaction

    def repair_head(self, known: Record | None) -> None:
        """Find the end of a log that may be damaged. `known` is the newest record that the caller has seen before.

        If that record is lost and the log now ends just before it, it is stored again.
        """
        self._find_newest_despite_damage(known)
        if known is None or self.head is None or known.previous != self.head.digest:
            return
        # Followers may have applied the lost record, so its number must not get other content.
        is_site = known.head.ownership.owner.name is not None
        _, content = records.dump(known)
        with suppress(FileExistsError):
            self._client.create(record_path(known.head.number), content, atomic=is_site)
        self._find_newest(self.newest)

    def _find_newest_despite_damage(self, known: Record | None) -> None:
        """A newest record other than `known` could be a claim, so it must be intact. The one before it need not be."""
        try:
            self._find_newest(self.newest)
        except ArchiveDamaged, Archived:
            number = self._last_number(0)
            record = self.get_if_intact(number) or known
            if record is None or record.head.number != number:
                raise
            self._find_newest(record)

    def rewrite(self, order: ArchiveOrder, manifest: Manifest, segments: Iterator[tuple[Segment, bytes]]) -> Head:
        """Like `append_index`, but make all earlier records obsolete. `segments` reach from the chunks to the end.

        Only the last record changes the state. Readers skip the others until then, so an interruption loses nothing.
        """
        # Readers also need an intact record before the first one that they apply. A copy of the index serves as that.
        index = _index(manifest, start=self._number + 2)
        self._append_without_effect(order, *index)
        for segment, body in segments:
            self._append_without_effect(order, segment, body)
        return self.append(order, *index)

    def _append_without_effect(
        self, order: ArchiveOrder, change: Change, body: bytes, leading: Sequence[StoredFile] = ()
    ) -> None:
        """Append a record whose state differs from `head` only in its number."""
        assert self.head is not None, "an empty log needs no repair"
        rules.check_writer(self.head, order)
        head = self.head.model_copy(update={"number": self._number + 1})
        self._create(order, Record(self.head.digest, change, head, body, leading))

    def compact(self) -> None:
        """Delete a few records that have been obsolete for `DELETION_DELAY`. Call this in every interval."""
        self._compactor.step(self.head)


def _index(manifest: Manifest, start: int) -> tuple[Index, bytes, Sequence[StoredFile]]:
    """Return the change, the body and the leading files of an index record."""
    services = Position.of(manifest).services
    index = Index(services=services, recovery_count=manifest.recovery_count, tx_id=manifest.tx_id, start=start)
    return index, *manifests.outline(manifest)
