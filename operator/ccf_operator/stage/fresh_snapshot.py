"""Waits for the snapshot that the operator requested for a joiner, and downloads it with the ledger before it.

The primary closes its open ledger file at the next signature after the request. From then on, the sizes of its files
show how much a joiner would have to copy. The snapshot itself is served later, once it is written (CCF facts §5).
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.ledger.files import ledger_files
from ccf_operator.ccf.ledger.lineage import Lineage
from ccf_operator.ccf.ledger.snapshots import SnapshotFile, chunks_up_to
from ccf_operator.contract.layout import HISTORY, SNAPSHOTS
from ccf_operator.contract.stage_plan import FreshSnapshot, HistoryPlan
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.fetch_chunks import download_chunks, find_chunks, is_closed
from ccf_operator.stage.fetch_snapshot import SnapshotFetcher, newest_served
from ccf_operator.stage.history import clear, keep_files, last_contiguous_seqno
from ccf_operator.stage.node_files import FileUnavailable, NodeFiles, Offer, Patience
from ccf_operator.stage.reading import Reading
lazy from ccf_operator.stage.background_survey import surveying_in_background
lazy from ccf_operator.stage.surveying import survey_and_checkpoint

CLOSING_WAIT = 15.0
"""Seconds to wait for the primary to close its ledger file. If it does not, it has not received the request."""
WRITING_WAIT = 60.0
"""Seconds to wait for the snapshot itself. A primary writes a state of 300 MB in 6 to 12 seconds."""
POLL_SECONDS = 0.1

FEW_ENTRIES = 200
"""A joiner syncs each entry that it copies. On a slow disk, this many take about as long as a snapshot's download."""
FEW_BYTES = 32 << 20
"""A joiner copies or downloads this much in about a second, and the primary can buffer it."""

PATIENCE = Patience(connection=1.0, answer=15.0, better=0.1, admission=0.5)
"""A primary that is writing a snapshot can be slow to answer."""


@dataclass(frozen=True)
class RunningService:
    """The nodes of the open service that a joiner joins. `certificate` is that of the service (PEM)."""

    history: HistoryPlan
    fresh: FreshSnapshot
    certificate: str
    say: Say
    reading: Reading

    def await_start(self) -> int | None:
        """Return the seqno of a snapshot on the primary that leaves the joiner little to copy.

        Return 0 if the joiner needs no snapshot, because the whole ledger is that short. Return None if the wait ends
        without a result.
        """
        try:
            # Only seqnos and sizes are read, so the peer need not be endorsed.
            with closing(NodeFiles(self.fresh.primary, PATIENCE, None)) as primary:
                start = self._await_start(primary)
        except FileUnavailable as error:
            self.say("not-answered", error=f"{self.fresh.primary}: {error}")
            return None
        self.say("awaited-snapshot", requested=self.fresh.seqno, start=start)
        return start

    def _await_start(self, primary: NodeFiles) -> int | None:
        def is_written() -> bool:
            return _newest_seqno(primary) >= self.fresh.seqno

        if self.history.chunk_sources:  # Older releases of CCF serve no ledger files.
            if not self._wait_until(lambda: is_closed(primary, self.fresh.seqno) or is_written(), CLOSING_WAIT):
                return None
            if self.history.least_snapshot is None and self._has_little_after(0):
                return 0
            newest = _newest_seqno(primary)
            is_allowed = newest >= max(1, self.history.least_snapshot or 0, self.history.recent_snapshot)
            if is_allowed and self._has_little_after(newest):
                return newest
        return _newest_seqno(primary) if self._wait_until(is_written, WRITING_WAIT) else None

    def _wait_until(self, holds: Callable[[], bool], seconds: float) -> bool:
        deadline = time.monotonic() + seconds
        while not holds():
            if time.monotonic() >= deadline:
                return False
            self.reading.enter("")
            self.reading.reach(1)  # A wait without progress would count as a stall.
            time.sleep(POLL_SECONDS)
        return True

    def _has_little_after(self, seqno: int) -> bool:
        """Return whether the entries from `seqno` to the request are few and small. A gap is of unknown size."""
        is_near = self.fresh.seqno - seqno <= FEW_ENTRIES
        return is_near and self._find(seqno, self.fresh.seqno, None, FEW_BYTES) is not None

    def _find(self, after: int, up_to: int, endorser: str | None, most_bytes: int | None) -> Sequence[Offer] | None:
        """Return the files from `after` to `up_to`, or None if one is not served or they exceed `most_bytes`."""
        sources = [self.fresh.primary, *self.history.chunk_sources]
        offers, size = list[Offer](), 0
        with closing(
            find_chunks(sources, endorser, PATIENCE, range(after + 1, up_to + 1), self.say, self.reading)
        ) as found:
            for offer in found:
                offers.append(offer)
                size += offer.size
                if most_bytes is not None and size > most_bytes:
                    return None
        return offers if (offers[-1].seqno if offers else after) >= up_to else None

    def download(self, generation: Path, least: int, *, only_if_small: bool = False) -> int | None:
        """Download the newest snapshot and the ledger files that the history lacks up to it, and return its seqno.

        Return None if the nodes cannot provide all of it. The history can then hold unverified files. With
        `only_if_small`, the files up to the seqno `least` must not exceed `FEW_BYTES`. Raises OSError.
        """
        most_bytes = FEW_BYTES if only_if_small else None
        if not self.history.chunk_sources or not self._extend_history(generation, least, most_bytes):
            return None
        fetcher = SnapshotFetcher(
            [self.fresh.primary], generation / SNAPSHOTS, self.say, PATIENCE, self.reading, self.history.cose_only
        )
        snapshot = fetcher.newest_signed(self.certificate, least)
        if snapshot is None:
            return None
        # The primary may have written a newer snapshot in the meantime.
        if self._extend_history(generation, snapshot.seqno, None) and self._verify_history(generation, snapshot):
            return snapshot.seqno
        clear(generation / SNAPSHOTS)
        return None

    def _extend_history(self, generation: Path, up_to: int, most_bytes: int | None) -> bool:
        history = generation / HISTORY
        offers = self._find(last_contiguous_seqno(history), up_to, self.certificate, most_bytes)
        if offers:
            with surveying_in_background(generation.parent, history, self.say):
                download_chunks(offers, self.certificate, up_to, generation, self.say, self.reading)
        return last_contiguous_seqno(history) >= up_to

    def _verify_history(self, generation: Path, snapshot: SnapshotFile) -> bool:
        """Return whether the history is the service's ledger up to the snapshot, and delete any later files if so.

        The entry with the snapshot's digest is in a file that is still open, so no node serves it. The service's
        signatures take its place: one on the snapshot's receipt, and one on the last entry of the history. The
        committed entries of one service never fork.
        """
        chunks = chunks_up_to(ledger_files(generation / HISTORY), snapshot.seqno)
        if chunks is None:
            return False
        survey = survey_and_checkpoint(generation.parent, Lineage(tuple(chunks), ()), self.say, self.reading)
        is_signed = survey.last_signed is not None and survey.last_signed.seqno == snapshot.seqno
        if not (survey.sound and is_signed and survey.service_key == self.history.joins):
            self.say("refused", why="the downloaded ledger failed verification", problems=list(survey.problems))
            return False
        keep_files(generation / HISTORY, chunks)
        return True


def _newest_seqno(primary: NodeFiles) -> int:
    newest = newest_served(primary)
    return newest.seqno if newest is not None else 0
