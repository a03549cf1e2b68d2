"""Extends an archive to a committed transaction on a volume. It verifies every byte before it uploads it."""

import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from math import inf
from pathlib import Path

from ccf_operator.backup.archive import damage, rules
from ccf_operator.backup.archive.claiming import describe_error
from ccf_operator.backup.archive.indexing import Indexer
from ccf_operator.backup.archive.live_ledger import LiveLedger, NotWritten
from ccf_operator.backup.archive.log import MARKER, Moved
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.records import ArchiveDamaged, Handover, Head, Segment
from ccf_operator.backup.catalog import Position
from ccf_operator.backup.catalog_reading import read_catalog
from ccf_operator.backup.manifest import Manifest
from ccf_operator.backup.object_store import FILES, BackupStore
from ccf_operator.backup.store_errors import Archived, StoreFailed
from ccf_operator.backup.verification import service_chain
from ccf_operator.ccf.ledger.entries import Damaged, TornTail
from ccf_operator.ccf.ledger.survey import Survey, survey_entries
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, Result
from ccf_operator.model.txid import TxID

BACKLOG = 6 << 20
"""If more bytes than this and `_BYTES_PER_CHUNK` for each chunk wait in closed chunks, an index adds them."""
_BYTES_PER_CHUNK = 500
INDEX_INTERVAL = 10.0
"""The minimum number of seconds between routine indexes. It grows by 0.1 s for each chunk that an index must list."""


class Shipper:
    """Ships one volume's ledger. `survey` is the state of the verification at the last transaction that it shipped.

    After StoreFailed, Moved, NotWritten or FileNotFoundError, call `ship` again. Refused and Damaged are permanent.
    If the stored index is lost, that of the `previous` shipper saves uploading the files again.
    """

    def __init__(
        self,
        order: ArchiveOrder,
        volume: Path,
        store: BackupStore,
        log: LogWriter,
        clock: Callable[[], float] = time.monotonic,
        previous: Shipper | None = None,
    ) -> None:
        self._order, self._log, self._clock = order, log, clock
        self.ledger = LiveLedger(volume, order.generation)
        self._require_related(store)
        self.index: Manifest | None = None
        self._damaged: list[int] = []
        if log.head is not None:
            try:
                self.index = log.manifest(log.head)
            except ArchiveDamaged, Archived:
                self.index = previous.index if previous is not None else None
                self._damaged = [log.head.index or 0]
            self.check_records({*self.doubtful_records(), *(previous.damaged if previous is not None else ())})
        if self.index is None:
            with suppress(FileExistsError):
                store.client.create(f"{FILES}/{MARKER}", b"The archive at this location needs these files.\n")
        self.indexer = Indexer(order, store, self.ledger, self.index)
        self.survey = self.indexer.survey
        self._indexed_at, self._has_shipped = -inf, False
        self._backlog = 0
        self._unindexed = 0

    @property
    def needed_records(self) -> range:
        """The numbers of the records that a new reader needs."""
        return damage.needed_records(self._log.head) if self._log.head is not None else range(0)

    @property
    def damaged(self) -> list[int]:
        """The needed records that are known to be unusable. `ship` replaces them as soon as it can write an index."""
        return [number for number in self._damaged if number in self.needed_records]

    @property
    def problem(self) -> ArchiveDamaged | None:
        """The error to report while there are damaged records."""
        damaged = self.damaged
        return ArchiveDamaged(f"Record {record_path(damaged[0])} is missing or unusable.") if damaged else None

    def check_records(self, numbers: Iterable[int]) -> None:
        """Read records, and add the unusable ones to `damaged`. Any thread can call this."""
        if (head := self._log.head) is not None:
            self._damaged += damage.damaged_records(self._log, head, numbers)

    def doubtful_records(self) -> set[int]:
        """Return the newest records, and the needed ones that a listing lacks."""
        needed = self.needed_records
        return (set(needed) - self._log.stored_numbers(needed.start)).union(needed[-2:])

    def has_lost_head(self) -> bool:
        """Return whether the newest record is lost or replaced, unless it already awaits its repair."""
        return self.needed_records.stop - 1 not in self._damaged and self._log.has_lost_head()

    def _require_head(self) -> None:
        if self.has_lost_head():
            raise Moved("The archive's newest record has changed.")

    def _require_related(self, store: BackupStore) -> None:
        head = self._log.head
        if (head is not None and head.service == self._order.service) or 1 not in self.ledger.files:
            return
        if head is not None and head.services:
            origins = {head.services[0]}
        else:
            origins = {Position.of(one).services[0].key for one in read_catalog(store).backups}
        own = Position.at(service_chain([self.ledger.files[1]]), 0).services
        if origins and own and own[0].key not in origins:
            raise rules.Refused("The location has the ledger of an unrelated service. Use another prefix.")

    @property
    def _archived(self) -> int:
        """The last seqno of this service in the archive, or 0."""
        head = self._log.head
        return head.seqno if head is not None and head.service == self._order.service else 0

    def ship(self, commit: TxID, after_chunk: Callable[[str], None] = lambda _name: None) -> None:
        """Extend the archive to `commit`. Raises NotWritten if the archive is already beyond it."""
        if self._has_shipped and not self._archived:
            raise rules.Refused("The archive has continued with the ledger of another service.")
        if commit.seqno < self._archived:
            raise NotWritten(f"The node's ledger ends at {commit}, before the end of the archive.")
        if commit == self.survey.last_signed:
            self.ledger.refresh()
        else:
            self.ledger.require(commit)
        indexer = self.indexer
        while (
            (file := self.ledger.files.get(indexer.seqno + 1)) and file.settled and (file.last or inf) <= commit.seqno
        ):
            indexer.add(file)
            waiting = max(0, indexer.seqno - max(self._archived, file.first - 1))
            self._backlog += indexer.chunks[-1].size * waiting // (indexer.seqno - file.first + 1)
            self._unindexed += 1
            after_chunk(file.name)
        self.ledger.forget_before(min(self.survey.signed_seqno, indexer.seqno) if self._archived else indexer.seqno)
        if self._is_index_due():
            self._append_index(index := indexer.manifest())
            self.index, self._indexed_at = index, self._clock()
            self._unindexed = 0
        if not self._archived:  # CCF closes a chunk when a service opens.
            raise NotWritten(f"The volume's closed chunks end at seqno {indexer.seqno}, before the service opened.")
        self._append_segments(commit)
        self._backlog, self._has_shipped = 0, True

    def is_worth_an_index(self, seconds: float, new_chunks: int) -> bool:
        """Return whether enough has happened to write the list of all chunks again."""
        chunks = len(self.indexer.chunks)
        return seconds >= INDEX_INTERVAL + chunks / 10 or (seconds >= 3600 and new_chunks >= chunks / 2000)

    def _is_index_due(self) -> bool:
        head, indexer = self._log.head, self.indexer
        if indexer.survey.service_key != self._order.service or not indexer.survey.opened:
            return False
        if head is None or not self._archived:
            return True
        if indexer.seqno < head.indexed_seqno:
            return False
        if self.damaged or self.index is None or self.index.snapshots != indexer.snapshots:
            return True
        if head.ownership.owner != self._order.site:  # An idle network also records a new site name or UID.
            return True
        if self._order.versions not in (None, self.index.versions):  # A standby checks its image against them.
            return True
        is_behind = self._backlog > BACKLOG + _BYTES_PER_CHUNK * len(indexer.chunks)
        is_time = is_behind or self.is_worth_an_index(self._clock() - self._indexed_at, self._unindexed)
        if is_time and self._unindexed and list(self.index.chunks) == indexer.chunks:
            self._unindexed = 0
        return is_time and self._unindexed > 0

    def _append_index(self, index: Manifest) -> None:
        self._require_head()
        if self.damaged and (head := self._log.head) is not None:
            damage.require_no_rival(self._log, head)
            if self._archived:
                self._log.rewrite(self._order, index, self._archived_segments(head))
                return
        try:
            self._log.append_index(self._order, index)
        except ArchiveDamaged, Archived:
            self.check_records(self.needed_records)
            if not (self.damaged and self._archived):
                raise
            self._append_index(index)

    def _archived_segments(self, head: Head) -> Iterator[tuple[Segment, bytes]]:
        """Yield the volume's entries from the end of the closed chunks to the end of the archive."""
        survey = self.indexer.survey
        while survey.signed_seqno < head.seqno:
            survey, segment, entries = self._read_segment(survey, head.seqno)
            _check_end(survey, head)
            yield segment, entries

    def _read_segment(self, after: Survey, limit: int) -> tuple[Survey, Segment, bytes]:
        first = after.signed_seqno + 1
        if not (entries := self.ledger.read(first, limit)):
            raise Damaged(f"The entries from seqno {first} are missing or incomplete.")
        survey = survey_entries(after.verified, entries)
        return survey, Segment(service=survey.service_key, first_seqno=first, tx_id=survey.last_signed), entries

    def _append_segments(self, commit: TxID) -> None:
        if self.survey.signed_seqno < self.indexer.seqno <= self._archived:
            self.survey = self.indexer.survey
        while True:
            head, first = self._log.head, self.survey.signed_seqno + 1
            assert head is not None
            _check_end(self.survey, head)
            if first > commit.seqno:
                return
            # Entries that the archive already has are only verified.
            limit = min(head.seqno, commit.seqno) if first <= head.seqno else commit.seqno
            survey, segment, entries = self._read_segment(self.survey, limit)
            if first > head.seqno:
                self._require_head()
                self._log.append(self._order, segment, entries)
            self.survey = survey


def _check_end(survey: Survey, head: Head) -> None:
    if survey.signed_seqno == head.seqno and survey.last_signed != head.tx_id:
        raise rules.Refused(f"The archive ends at {head.tx_id}, but the volume has {survey.last_signed}.")


def hand_over(order: ArchiveOrder, volume: Path, store: BackupStore) -> ArchiveReport:
    """Ship a stopped service's ledger through its last signature, and give the archive to the other site."""
    log = LogWriter(store)
    try:
        _hand_over(order, volume, store, log)
    except (StoreFailed, Damaged, TornTail, NotWritten, ValueError) as error:
        return describe_error(error, log.head)
    return rules.describe(log.head, Result.DONE)


def _hand_over(order: ArchiveOrder, volume: Path, store: BackupStore, log: LogWriter) -> None:
    if order.service is None or order.tx_id is None or order.to_site is None:
        raise ValueError("A handover needs a service, a TxID and a destination site.")
    while True:
        log.forget_lost_head()
        head = log.refresh_head()
        done = head.handover if head is not None and not rules.is_owner(head, order) else None
        if done and (done.service, done.tx_id, done.to_site) == (order.service, order.tx_id, order.to_site):
            return
        rules.check_writer(head, order)
        with suppress(Moved):
            shipper = Shipper(order, volume, store, log)
            shipper.ship(order.tx_id)
            break
    if (problem := shipper.problem) is not None:
        raise problem
    with suppress(NotWritten):
        later = shipper.ledger.read(order.tx_id.seqno + 1, inf)
        # A recovery candidate signs its own entries after the stopped service's last signature.
        if later and survey_entries(shipper.survey.verified, later).service_key == order.service:
            raise rules.Refused(f"The volume has signed transactions after {order.tx_id}.")
    root = shipper.survey.root
    log.settle(order, Handover(service=order.service, tx_id=order.tx_id, root=root, to_site=order.to_site))
