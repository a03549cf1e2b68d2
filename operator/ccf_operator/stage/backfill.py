"""Backfill: the ledger before the snapshot that a node has started from is put on its volume while it runs.

CCF finds committed files that come into a read-only directory without a restart (CCF facts §14.1), and would serve
whatever is in them. So they are received beside it, and get there only once the ledger's signatures have proven them.
They are fetched from nodes that serve them; what none does, a sender sends.
"""

from __future__ import annotations

import shutil
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from ccf_operator.ccf.ledger.files import LedgerFile, chain
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.snapshots import SnapshotFile, chunks_up_to, complete_snapshots, is_proven
from ccf_operator.contract.layout import HISTORY, INCOMING, LEDGER, SNAPSHOTS
from ccf_operator.contract.layout import generation as directory_name
from ccf_operator.contract.stage_plan import HistoryPlan, StagePlan
from ccf_operator.stage.background_survey import surveying_in_background
from ccf_operator.stage.durable_files import copy_file, sync_directory
from ccf_operator.stage.history import held_up_to
from ccf_operator.stage.joining import EVIDENCE, HistoryRequest, Part, Receive, files_with_evidence
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import Say, survey_and_remember
from ccf_operator.stage.volume_check import check_volume


class NotFilled(Exception):
    """Nothing was received, or what was is not the ledger that the snapshot is of."""


def backfill(volume: Path, writable: Path, plan: StagePlan, say: Say, reading: Reading, receive: Receive) -> None:
    """Make the ledger of a joiner's generation whole; one that is whole is left as it is.

    The volume is read-only; its history and what was verified are found below `writable` by the same paths. A run that
    was interrupted anywhere is gone on with. Raises NotFilled, OSError.
    """
    check_volume(volume)
    generation = volume / directory_name(plan.generation)
    history = writable / generation.name / HISTORY
    held, snapshots = read_lineage([history, generation / LEDGER]), complete_snapshots([generation / SNAPSHOTS])
    has_beginning = any(file.first == 1 for file in (*held.committed, *held.tail))
    will_copy_all = held.empty and not snapshots
    if not has_beginning and not will_copy_all:
        if not snapshots:
            raise NotFilled("the snapshot that the node has started from is gone")
        started_from = snapshots[-1]  # those that the node has made or fetched since are newer
        incoming = _Incoming(
            writable, history / INCOMING, started_from, plan.history or HistoryPlan(None), say, reading
        )
        chunks = incoming.fetched(generation / LEDGER, plan.service_certificate) or incoming.received(receive)
        for chunk in reversed(chunks):
            if chunk.first == 1:  # it stands for all the others, also after a power cut
                sync_directory(history)
            chunk.path.replace(history / chunk.path.name)
        sync_directory(history)
    shutil.rmtree(history / INCOMING, ignore_errors=True)


@dataclass(frozen=True)
class _Incoming:
    """The directory to which the files up to a snapshot come, and those of the very ledger that proves it."""

    writable: Path
    directory: Path
    snapshot: SnapshotFile
    plan: HistoryPlan
    say: Say
    reading: Reading

    def fetched(self, own_ledger: Path, service_certificate: str | None) -> Sequence[LedgerFile] | None:
        """The files, from nodes of this service (PEM); None: a sender is needed, which goes on from what has come.

        `own_ledger` is what the volume's node writes: once it is trusted that has the evidence, which others serve only
        when its file is closed.
        """
        if not self.plan.chunk_sources or service_certificate is None:
            return None
        from ccf_operator.stage.fetch_chunks import fetch_chunks

        request = self._request()
        with surveying_in_background(self.writable, self.directory / HISTORY, self.say):
            fetch_chunks(self.plan.chunk_sources, service_certificate, request, self.directory, self.say, self.reading)
        if held_up_to(self.directory / HISTORY) < self.snapshot.seqno:
            return None
        served = read_lineage([self.directory / EVIDENCE]).committed_end
        with suppress(FileNotFoundError):  # it had another name by then
            for file in files_with_evidence(read_lineage([own_ledger]), request):
                if file.first > served:
                    copy_file(file.path, self.directory / EVIDENCE / file.path.name)
        try:
            return self._proven()
        except NotFilled as error:
            self.say("not-proven", why=str(error))
            return None

    def received(self, receive: Receive) -> Sequence[LedgerFile]:
        """The files, from a sender. Raises NotFilled.

        Where those that were there before may be why nothing is proven, all are sent, once: else a node that serves a
        damaged one would spoil every try.
        """
        while True:
            request = self._request()
            with surveying_in_background(self.writable, self.directory / HISTORY, self.say):
                if not receive(request, self.directory):
                    raise NotFilled(f"no node has sent the ledger up to {self.snapshot.seqno}")
            try:
                return self._proven()
            except NotFilled as error:
                shutil.rmtree(self.directory)
                if not request.after:
                    raise
                self.say("refused", why=str(error))

    def _request(self) -> HistoryRequest:
        (before := self.directory / HISTORY).mkdir(parents=True, exist_ok=True)
        return HistoryRequest(
            held_up_to(before), self.snapshot.seqno, part=Part.CHUNKS, evidence=self.snapshot.evidence
        )

    def _proven(self) -> Sequence[LedgerFile]:
        """Raises NotFilled."""
        lineage = read_lineage([self.directory / HISTORY, self.directory / EVIDENCE])
        found = survey_and_remember(self.writable, lineage, self.say, self.reading)
        chunks = chunks_up_to(chain(lineage.committed), self.snapshot.seqno)
        if chunks is None or found.service_key != self.plan.joins or not is_proven(self.snapshot, found):
            problems = "".join(f"; {problem}" for problem in found.problems)
            raise NotFilled(f"what was received does not prove the snapshot at {self.snapshot.seqno}{problems}")
        return chunks
