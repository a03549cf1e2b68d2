"""Keeps an archive up to date with a running node, and continues through outages of the node and of the storage."""

import time
from collections.abc import Callable
from concurrent.futures import Executor, Future
from contextlib import suppress
from math import inf
from pathlib import Path
from typing import NamedTuple

from ccf_operator.backup.archive import rules
from ccf_operator.backup.archive.auditing import Auditor
from ccf_operator.backup.archive.claiming import describe_error
from ccf_operator.backup.archive.live_ledger import NotOnVolume, NotWritten
from ccf_operator.backup.archive.log import Moved
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.records import ArchiveDamaged, Record
from ccf_operator.backup.archive.shipping import Shipper
from ccf_operator.backup.object_store import BackupStore, Corrupted, digest_file
from ccf_operator.backup.pruning import delete_unneeded_files
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.ccf.ledger.entries import Damaged, TornTail
from ccf_operator.ccf.ledger.snapshots import complete_snapshots, snapshot_file
from ccf_operator.ccf.ledger.survey import Survey
from ccf_operator.contract.archive import ArchiveOrder, ArchiveReport, Result
from ccf_operator.model.txid import TxID
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.history import is_readable_and_proven
from ccf_operator.stage.node_files import FileUnavailable

OWNER_CHECK_INTERVAL = 25.0
REOPEN_INTERVAL = 3600.0
"""New connections renew the Object Lock date. A damaged archive is also compared with the volume again."""
SNAPSHOT_RATE = 256 << 10
"""Snapshots are uploaded at no more than this many bytes per second on average, or as fast as the ledger grows."""
_GRACE = 2.0
"""Seconds for which a step can be late, or fail because it raced with the node, before the report shows that."""
_MAX_PAUSE = 5.0
_STUCK_AFTER = 60.0
"""Seconds of one kind of failure after which the archiver reopens the storage and the volume, or exits."""
_RACES = (NotWritten, Moved, FileNotFoundError)


class _Commit(NamedTuple):
    """A commit that the node reported, and when the archiver asked for it."""

    tx_id: TxID
    read_at: float


class Archiver:
    """Ships what `read_commit` reports. Slow work that must not delay segments runs in `background`."""

    def __init__(
        self,
        order: ArchiveOrder,
        volume: Path,
        open_store: Callable[[], BackupStore],
        read_commit: Callable[[], TxID],
        background: Executor,
        say: Say,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._order, self._volume, self._open_store, self._read_commit = order, volume, open_store, read_commit
        self._background, self._say, self._clock = background, say, clock
        self._jobs: dict[str, Future[None]] = {}
        self._error: Exception | None = None
        self._current_at, self._is_current, self._due_at = clock(), False, -inf
        self._auditor = Auditor(volume, order.generation, say, clock)
        self._last_shipper: Shipper | None = None
        self._unwritten: _Commit | None = None
        self._open(None)

    def _open(self, known: Record | None) -> None:
        self._store, self._known = self._open_store(), known
        self._store.client.parallel_parts = 1  # This pod runs permanently, so memory matters more than speed.
        self.log = LogWriter(self._store, self._clock)
        self._shipper: Shipper | None = None
        self._opened_at = self._failing_since = self._clock()
        self._checked_at = -inf
        self._snapshot_at, self._snapshot_chunks = -inf, 0
        self._snapshot_bytes = 0
        self._unproven: set[tuple[Path, int]] = set()
        self._is_pruned = False

    def report(self) -> ArchiveReport:
        """Return the current state. Any thread can call this."""
        newest = self.log.newest or self._known
        head = newest.head if newest is not None else None
        error = self._error
        age = self._clock() - self._current_at
        is_late = age > self._order.interval + _GRACE
        is_shown = error is not None and (is_late or not isinstance(error, _RACES))
        if not is_shown:
            error = self._auditor.problem or (self._last_shipper.problem if self._last_shipper is not None else None)
        report = describe_error(error, head) if error else rules.describe(head)
        report.result = Result.DAMAGED if isinstance(error, ArchiveDamaged) else Result.WORKING
        report.lag_seconds = 0.0 if self._is_current and not is_late else round(age, 1)
        return report

    def run(self, advance: Callable[[], None]) -> ArchiveReport:
        """Work until a permanent error occurs, and report it. `advance` is called after each step."""
        try:
            while True:
                time.sleep(self.step())
                advance()
        except (Damaged, TornTail, Corrupted, OSError, ValueError) as error:
            return describe_error(error, self.log.head)

    def step(self) -> float:
        """Do the work that is due, and return the seconds until the next step. Raises only permanent errors."""
        try:
            self._work()
        except (*_RACES, StoreFailed, FileUnavailable) as error:
            if type(error) is not type(self._error):
                self._say("retrying", why=str(error))
                self._failing_since = self._clock()
            self._error, self._is_current = error, False
            if isinstance(error, StoreFailed | Moved):
                self._checked_at = -inf
            late = self._clock() - self._current_at - self._order.interval
            return min(max(0.1, late / 4), _MAX_PAUSE)
        self._error = None
        return min(max(0.0, self._due_at - self._clock()), _MAX_PAUSE)

    def _work(self) -> None:
        now = self._clock()
        is_stuck = self._error is not None and now - self._failing_since >= _STUCK_AFTER
        if is_stuck and isinstance(self._error, NotWritten):
            raise Damaged(str(self._error))  # The operator then chooses another node.
        is_due = now - self._opened_at >= REOPEN_INTERVAL
        is_damaged = self._shipper is None or self._shipper.problem or self._auditor.problem
        if (is_stuck or (is_due and is_damaged)) and all(job.done() for job in self._jobs.values()):
            self._open(self.log.newest or self._known)
        self._check_owner()
        if is_due and not is_damaged and self._shipper is not None:
            self._store.client.renew(self._open_store().client)
            self._shipper.check_records(self._shipper.doubtful_records())
            self._opened_at = now
            self._is_pruned = False
            self._unproven.clear()
        if (started := self._clock()) < self._due_at:
            return
        try:
            commit, head = self._read_commit(), self.log.head
        except FileUnavailable as error:
            raise FileUnavailable(f"Cannot read the commit of node {self._order.node}: {error}") from error
        self._is_current = head is not None and (head.service, head.tx_id) == (self._order.service, commit)
        if head is not None and head.service == self._order.service and commit.seqno < head.seqno:
            raise NotWritten(f"The node has committed only {commit}, and the archive ends at {head.tx_id}.")
        shipper = self._shipper or Shipper(
            self._order, self._volume, self._store, self.log, self._clock, self._last_shipper
        )
        self._shipper = self._last_shipper = shipper
        read_at = self._ship(shipper, _Commit(commit, started)).read_at
        self._current_at, self._is_current, self._due_at = read_at, True, read_at + self._order.interval
        survey, closed = shipper.survey, shipper.indexer.seqno
        self._start("upload a snapshot", lambda: self._upload_snapshot(shipper, survey, closed))
        self._start("delete old records", self.log.compact)
        self._start("check the archive", lambda: self._auditor.audit(shipper, self._store))

    def _ship(self, shipper: Shipper, latest: _Commit) -> _Commit:
        """Extend the archive, and return the commit at which it ends.

        A commit that the volume lacks stays the goal. While clients write, a slow disk never has the latest one.
        """
        goal, self._unwritten = self._unwritten or latest, None
        try:
            shipper.ship(goal.tx_id, self._after_chunk)
        except NotOnVolume:
            self._unwritten = goal
            raise
        return goal

    def _after_chunk(self, name: str) -> None:
        self._say("stored", file=name)
        self._error = None
        self._check_owner()
        if self._shipper is None:
            raise Moved("The archive's newest record has changed.")

    def _check_owner(self) -> None:
        if self._clock() - self._checked_at >= OWNER_CHECK_INTERVAL:
            if self._shipper is not None and not self._is_newest_intact(self._shipper):
                self._say("repairing", why="The newest record of the archive was deleted or replaced.")
                self._open(self.log.newest)
            if self._shipper is None:
                self.log.repair_head(self._known)
            self._checked_at = self._clock()
        rules.check_writer(self.log.head, self._order)
        if self._order.site.name is not None:
            self.log.require_conditional_writes()

    def _is_newest_intact(self, shipper: Shipper) -> bool:
        with suppress(ArchiveDamaged):
            self.log.refresh_head()
            return not shipper.has_lost_head()
        return False

    def _start(self, name: str, work: Callable[[], None]) -> None:
        """Start a job unless its previous run is unfinished. The archive is complete even if the job fails."""
        job = self._jobs.get(name)
        if job is None or job.done():
            if job is not None and job.exception() is not None:
                self._say(f"could not {name}", why=str(job.exception()))
            self._jobs[name] = self._background.submit(work)

    def _upload_snapshot(self, shipper: Shipper, survey: Survey, closed: int) -> None:
        """Upload the newest snapshot that the archived ledger proves. Its evidence is usually in a segment."""
        indexer, waited = shipper.indexer, self._clock() - self._snapshot_at
        if not shipper.is_worth_an_index(waited, len(indexer.chunks) - self._snapshot_chunks):
            return
        stored = snapshot_file(Path(indexer.snapshots[0].name)) if indexer.snapshots else None
        allowance = max(waited * SNAPSHOT_RATE, indexer.added_bytes - self._snapshot_bytes)
        for one in complete_snapshots(shipper.ledger.snapshot_directories):
            if stored is not None and one.seqno <= stored.seqno:
                return
            if (size := one.path.stat().st_size) > allowance:
                return
            # A backup node writes a fetched snapshot under its final name, so a file that has grown is read again.
            if one.seqno > closed or one.seqno not in survey.snapshots or (one.path, size) in self._unproven:
                continue
            digest = digest_file(one.path)
            if not is_readable_and_proven(one, survey, self._say):
                self._unproven.add((one.path, size))
                continue
            self._snapshot_at, self._snapshot_chunks = self._clock(), len(indexer.chunks)
            self._snapshot_bytes = indexer.added_bytes
            indexer.snapshots = (indexer.upload(one.path, digest),)
            self._say("sent", file=one.path.name)
            if stored is not None and not self._is_pruned:
                self._is_pruned = True
                self._say("deleted old files", problem=delete_unneeded_files(self._store))
            return
