"""Backfill: the ledger before the snapshot that a node has started from is put on its volume while it runs.

CCF finds committed files that come into a read-only directory without a restart (CCF facts §14.1), and would serve
whatever is in them. So they are received beside it, and get there only once the ledger's signatures have proven them.
"""

from __future__ import annotations

import shutil
from collections.abc import Sequence
from pathlib import Path

from ccf_operator.ccf.ledger.files import LedgerFile, chain, read_lineage
from ccf_operator.ccf.ledger.snapshots import SnapshotFile, chunks_up_to, complete_snapshots, is_proven
from ccf_operator.contract.layout import HISTORY, INCOMING, LEDGER, SNAPSHOTS
from ccf_operator.contract.layout import generation as directory_name
from ccf_operator.contract.stage_plan import StagePlan
from ccf_operator.stage.background_survey import surveying_in_background
from ccf_operator.stage.durable_files import sync_directory
from ccf_operator.stage.history import held_up_to
from ccf_operator.stage.joining import EVIDENCE, HistoryRequest, Part, Receive
from ccf_operator.stage.ownership import refuse_files_of_another
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import Say, survey_and_remember


class NotFilled(Exception):
    """Nothing was received, or what was is not the ledger that the snapshot is of."""


def backfill(volume: Path, writable: Path, plan: StagePlan, say: Say, reading: Reading, receive: Receive) -> None:
    """Make the ledger of a joiner's generation whole; one that is whole is left as it is.

    The volume is read-only; its history and what was verified are found below `writable` by the same paths. A run that
    was interrupted anywhere is gone on with. Raises NotFilled, OSError.
    """
    refuse_files_of_another(volume)
    generation = volume / directory_name(plan.generation)
    history = writable / generation.name / HISTORY
    held, snapshots = read_lineage([history, generation / LEDGER]), complete_snapshots([generation / SNAPSHOTS])
    has_beginning = any(file.first == 1 for file in (*held.committed, *held.tail))
    will_copy_all = held.empty and not snapshots
    if not has_beginning and not will_copy_all:
        if not snapshots:
            raise NotFilled("the snapshot that the node has started from is gone")
        started_from = snapshots[-1]  # those that the node has made or fetched since are newer
        service = plan.history.joins if plan.history is not None else None
        chunks = _receive_chunks(writable, history / INCOMING, started_from, service, say, reading, receive)
        for chunk in reversed(chunks):
            if chunk.first == 1:  # it stands for all the others, also after a power cut
                sync_directory(history)
            chunk.path.replace(history / chunk.path.name)
        sync_directory(history)
    shutil.rmtree(history / INCOMING, ignore_errors=True)


def _receive_chunks(
    writable: Path,
    incoming: Path,
    snapshot: SnapshotFile,
    service: str | None,
    say: Say,
    reading: Reading,
    receive: Receive,
) -> Sequence[LedgerFile]:
    """The files up to a snapshot, of the very ledger that proves it; `service` is the key of whose that is."""
    before = incoming / HISTORY
    before.mkdir(parents=True, exist_ok=True)
    request = HistoryRequest(held_up_to(before), snapshot.seqno, part=Part.CHUNKS, evidence=snapshot.evidence)
    with surveying_in_background(writable, before, say):
        if not receive(request, incoming):
            raise NotFilled(f"no node has sent the ledger up to {snapshot.seqno}")
    lineage = read_lineage([before, incoming / EVIDENCE])
    found = survey_and_remember(writable, lineage, say, reading)
    chunks = chunks_up_to(chain(lineage.committed), snapshot.seqno)
    if chunks is None or found.service_key != service or not is_proven(snapshot, found):
        shutil.rmtree(incoming)
        problems = "".join(f"; {problem}" for problem in found.problems)
        raise NotFilled(f"what was received does not prove the snapshot at {snapshot.seqno}{problems}")
    return chunks
