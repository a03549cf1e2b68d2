"""Gives a joiner a snapshot and the ledger before it, so that CCF does not have to replicate the whole ledger.

If the joiner's volume holds a ledger of the same service, both can come from the volume itself. If it holds a ledger of
an earlier service, the start of the ledger can. A missing snapshot is downloaded from a node. A sender pod sends
everything else from another node's volume (see `transfer`). All of it is verified against the ledger's signatures.

In an open service, the joiner first waits for a fresh snapshot, and downloads the ledger files before it from the nodes
if they serve them (see `fresh_snapshot`).

If the plan enables backfill, the joiner starts with only a snapshot, and the ledger follows later (see `backfill`).
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable, Iterator, Sequence, Set
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import accumulate, islice
from pathlib import Path
from typing import NamedTuple

from ccf_operator.ccf.ledger.files import LedgerFile, chain, ledger_files
from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.contract.layout import HISTORY, INCOMING, LEDGER, SNAPSHOTS
from ccf_operator.contract.layout import generation as directory_name
from ccf_operator.contract.stage_plan import HistoryPlan, StagePlan
from ccf_operator.model.node_command import Command
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.durable_files import copy_file
from ccf_operator.stage.generations import generation_numbers, read_manifest
from ccf_operator.stage.history import (
    StartingPoint,
    clear,
    find_starting_point,
    keep_files,
    last_contiguous_seqno,
    link_files,
    snapshot_directories,
    start_from,
)
from ccf_operator.stage.reading import Reading
lazy from ccf_operator.ccf.ledger.snapshots import chunks_up_to, complete_snapshots, is_signed_by_service
lazy from ccf_operator.stage.background_survey import surveying_in_background
lazy from ccf_operator.stage.fetch_snapshot import SnapshotFetcher
lazy from ccf_operator.stage.fresh_snapshot import RunningService
lazy from ccf_operator.stage.node_files import BRIEF
lazy from ccf_operator.stage.own_ledger import OwnLedger, find_own_ledger, intact_prefix, recovered_files
lazy from ccf_operator.stage.surveying import survey_and_checkpoint

EVIDENCE = "evidence"
"""The directory for the ledger files that follow a received snapshot and verify it. They may be uncommitted, so the
node does not use them and replicates these entries again.
"""

PARTIAL = ".part"
"""The suffix of a file that is being received. It prevents the file from being used as a ledger file or snapshot."""

_SEARCHED_HISTORIES = 3
"""How many histories a joiner searches for received files. Each joiner takes over the files of the previous one."""

FREE_SPACE_FACTOR = 1.5
"""The free space that a joiner needs to download its snapshot from a node, as a multiple of the known ledger size.

With less space, the joiner gets the snapshot from a sender pod, which reports exactly how much space is needed.
"""


class NoSnapshot(Exception):
    """The service accepts only joiners that start at or after a certain seqno, and no such snapshot is available."""


class Part(StrEnum):
    """The part of the missing data that a receiver requests."""

    ALL = "All"
    SNAPSHOT = "Snapshot"
    CHUNKS = "Chunks"
    """Only ledger files, because the volume already has the snapshot at `HistoryRequest.least`.

    These are the files up to that snapshot, and the later files up to the entry that records its digest.
    """


@dataclass(frozen=True)
class HistoryRequest:
    """A joiner's request for the committed files that end after seqno `after`, and a snapshot at or after `least`.

    If `before` is not 0, the snapshot must be older than that seqno, because the newer ones failed verification. In a
    request for chunks only, `evidence` is the seqno of the entry that records the snapshot's digest. With `cose_only`,
    the snapshot must have a COSE receipt.
    """

    after: int
    least: int
    before: int = 0
    part: Part = Part.ALL
    evidence: int = 0
    cose_only: bool = False


Receive = Callable[[HistoryRequest, Path], bool]
"""Receives the requested files into a generation's directories, and returns whether a sender had any."""


def files_with_evidence(ledger: Lineage, request: HistoryRequest) -> list[LedgerFile]:
    """Return the ledger files that are needed to verify the snapshot at seqno `request.least`.

    These are the files after the snapshot, up to the one with the entry that records its digest (`request.evidence`).
    """
    return [file for file in (*ledger.committed, *ledger.tail) if request.least < file.first <= request.evidence]


def remove_transfer_leftovers(generation: Path) -> None:
    """Free the disk space that an interrupted or unverified transfer used."""
    for name in (SNAPSHOTS, EVIDENCE):
        clear(generation / name)
    keep_files(generation / HISTORY, chain(read_lineage([generation / HISTORY]).committed))


class JoinerStart(NamedTuple):
    """The seqno of the snapshot that a joiner starts from, or None if it copies the whole ledger."""

    snapshot: int | None = None
    is_ledger_short: bool = False
    """Whether the joiner has no snapshot because it has measured the ledger and found little to copy."""


def prepare_joiner(
    volume: Path, generation: Path, plan: StagePlan, say: Say, reading: Reading, receive: Receive
) -> JoinerStart:
    """Give a joiner the snapshot and the history that its plan allows. Raises NoSnapshot or OSError."""
    history = plan.history
    if history is None:
        return JoinerStart()
    service = None
    if history.fresh is not None and plan.service_certificate is not None:
        service = RunningService(history, history.fresh, plan.service_certificate, say, reading)
        start = service.await_start()
        if start == 0:
            return JoinerStart(is_ledger_short=True)
        if start is not None:
            least = history.least_snapshot or start
            history = replace(history, least_snapshot=least, recent_snapshot=max(least, start))
        elif history.least_snapshot is None:
            return JoinerStart()  # No older snapshot is expected, so a sender pod would only cause another wait.
        else:
            service = None
    snapshot = None
    if history.backfill and service is not None:  # A backfill pod takes longer to start than a few files to arrive.
        snapshot = service.download(generation, history.recent_snapshot, only_if_small=True)
    snapshot = snapshot or _receive_snapshot(generation, plan, history, say, reading, receive)
    return JoinerStart(snapshot or lay_out_history(volume, generation, history, service, say, reading, receive))


def _receive_snapshot(
    generation: Path, plan: StagePlan, history: HistoryPlan, say: Say, reading: Reading, receive: Receive
) -> int | None:
    """Get a snapshot for a joiner without the ledger before it, and return its seqno. Raises OSError.

    Return None if backfill is disabled, or if no snapshot has a receipt that the target service signed. Only such a
    snapshot is guaranteed not to be ahead of the service's ledger (CCF facts §14.3).
    """
    service_certificate, size = plan.service_certificate, plan.least_ledger_bytes
    if not history.backfill or service_certificate is None:
        return None
    clear(generation / HISTORY)  # A failed download may have left unverified files.
    least = history.least_snapshot or 0
    if history.snapshot_sources and size and shutil.disk_usage(generation).free >= FREE_SPACE_FACTOR * size:
        fetched = _fetcher(generation, history, say, reading).newest_signed(service_certificate, least)
        if fetched is not None:
            return fetched.seqno
    if receive(HistoryRequest(0, least, part=Part.SNAPSHOT, cose_only=history.cose_only), generation):
        match complete_snapshots([generation / SNAPSHOTS]):
            case [snapshot] if snapshot.seqno >= least and is_signed_by_service(snapshot, service_certificate):
                clear(generation / HISTORY)
                shutil.rmtree(generation / EVIDENCE)
                return snapshot.seqno
        say("refused", why="the service did not sign the received snapshot")
    clear(generation / SNAPSHOTS)
    return None


def lay_out_history(
    volume: Path,
    generation: Path,
    history: HistoryPlan,
    service: RunningService | None,
    say: Say,
    reading: Reading,
    receive: Receive,
) -> int | None:
    """Put the ledger history and a snapshot into a joiner's generation, and return the snapshot's seqno.

    `service` is set if its primary has the snapshot at `history.recent_snapshot`.

    Return None if no snapshot is available. The joiner then replicates the whole ledger. Raises NoSnapshot or OSError.
    """
    least = history.least_snapshot or 0
    ledger = find_own_ledger(volume, history, say, reading)
    link_files(ledger.files, generation / HISTORY, copy_file)
    link_files(_files_of_earlier_joiners(volume, generation, history, say, reading), generation / HISTORY, copy_file)
    own = _own_starting_point(volume, history, ledger, say)
    # The clean-up comes after the links, because it deletes files that this joiner can reuse.
    needed_generations = {generation.name, *(directory_name(number) for number in history.lineage)}
    _clean_up_earlier_joiners(volume, needed_generations)
    if (worth := _worth_fetching(history, ledger, own)) is not None:
        fetched = _fetched(generation, history, ledger, worth, say, reading)
        if fetched is not None:
            return fetched
    if own is None or own.snapshot.seqno < history.recent_snapshot:
        if service is not None and (downloaded := service.download(generation, history.recent_snapshot)) is not None:
            return downloaded
        wanted = least if own is None else own.snapshot.seqno + 1
        received = _received(generation, history, wanted, say, reading, receive)
        if received is not None:
            return received
    clear(generation / SNAPSHOTS)  # A failed transfer may have left an unverified snapshot.
    if own is not None:
        _lay_out(own.chunks, generation / HISTORY)
        return start_from(own.snapshot, generation)
    if history.required and reading.has_missed_sender:
        raise NoSnapshot(
            "No sender pod delivered the snapshot that this node needs. A service mesh or a NetworkPolicy may block "
            "the traffic of the stage container, or the sender pod may have failed."
        )
    if history.required:  # keep the ledger files for the next joiner
        raise NoSnapshot(f"This CCF version needs a snapshot at seqno {least} or later to join, but none is available.")
    keep_files(generation / HISTORY, ())  # No snapshot shows that these files belong to the target service.
    return None


def _fetcher(generation: Path, history: HistoryPlan, say: Say, reading: Reading) -> SnapshotFetcher:
    return SnapshotFetcher(history.snapshot_sources, generation / SNAPSHOTS, say, BRIEF, reading, history.cose_only)


def _worth_fetching(history: HistoryPlan, ledger: OwnLedger, own: StartingPoint | None) -> int | None:
    """Return the minimum seqno of a snapshot that is worth downloading, or None if no download is worthwhile.

    `own` is the best snapshot on the volume. If it is missing or older than `history.recent_snapshot`, any recent
    snapshot is worthwhile. Otherwise, a newer snapshot must let the joiner skip more bytes of ledger than the download
    costs. The size of `own` is the estimate of that cost.
    """
    if own is None or own.snapshot.seqno < history.recent_snapshot:
        return max(history.least_snapshot or 0, history.recent_snapshot)
    cost = own.snapshot.path.stat().st_size
    later = [file for file in chain(ledger.files) if file.first > own.snapshot.seqno]
    spared = accumulate(file.stat().st_size for file in later)
    return next((file.last for file, size in zip(later, spared, strict=True) if size > cost), None)


def _fetched(
    generation: Path, history: HistoryPlan, own: OwnLedger, least: int, say: Say, reading: Reading
) -> int | None:
    """Download a snapshot at or after seqno `least` that the volume's own ledger verifies, and return its seqno.

    The files of `own` up to the snapshot become the generation's history. Return None if no node has such a snapshot.
    """
    if own.survey is None or not history.snapshot_sources:
        return None
    snapshot = _fetcher(generation, history, say, reading).newest_proven(own.survey, least - 1)
    if snapshot is None or (chunks := chunks_up_to(own.files, snapshot.seqno)) is None:
        return None
    _lay_out(chunks, generation / HISTORY)
    return snapshot.seqno


def _lay_out(chunks: Sequence[LedgerFile], directory: Path) -> None:
    """Make `directory` hold exactly the files `chunks`: delete all others, and link those that are missing.

    Links that were created earlier can be missing, because a transfer may have replaced them with received files.
    """
    keep_files(directory, chunks)
    present = set(os.listdir(directory))
    link_files((chunk for chunk in chunks if chunk.name not in present), directory, copy_file)


def _own_starting_point(volume: Path, history: HistoryPlan, own: OwnLedger, say: Say) -> StartingPoint | None:
    """Return the newest usable snapshot on the volume, if any."""
    if own.survey is None:
        return None
    directories = snapshot_directories(volume, history.lineage)
    lineage, least = Lineage(tuple(own.files), ()), history.least_snapshot or 0
    return find_starting_point(directories, lineage, own.survey, least, say, cose_only=history.cose_only)


def _files_of_earlier_joiners(
    volume: Path, generation: Path, history: HistoryPlan, say: Say, reading: Reading
) -> Sequence[LedgerFile]:
    """Return the files that an earlier joiner received and this history lacks, so that they are not transferred again.

    The files come from the latest joiner that has any. Every byte is checked, because they may be the same damaged
    files that made the volume's own ledger unusable. The files received next show whether they belong to the target
    service's ledger.
    """
    after = last_contiguous_seqno(generation / HISTORY)
    for files in islice(_earlier_histories(volume, generation, history), _SEARCHED_HISTORIES):
        if (files[-1].last or 0) > after:
            return [file for file in intact_prefix(volume, files, say, reading) if file.first > after]
        files.clear()  # Two long lists need too much memory.
    return ()


def _earlier_histories(volume: Path, generation: Path, history: HistoryPlan) -> Iterator[list[LedgerFile]]:
    """Yield the files of each other history that has any, newest first, without those that a recovery dropped."""
    for number in generation_numbers(volume):
        if directory_name(number) == generation.name:
            continue
        laid_out = volume / directory_name(number) / HISTORY
        until = history.until if number <= max(history.lineage, default=-1) else None
        for directory in (laid_out, laid_out / INCOMING / HISTORY):
            if directory.is_dir() and (files := recovered_files(ledger_files(directory), until)):
                yield files


def _clean_up_earlier_joiners(volume: Path, needed: Set[str]) -> None:
    """Free disk space by deleting the snapshots and temporary files of earlier joiners that never wrote a ledger.

    Generations whose directory names are in `needed` are skipped. Unfinished backfills are deleted in all generations.

    Deleting a snapshot is safe: if such a joiner still starts, it replicates the ledger or is rejected. Its history is
    kept, because those files may be the last copy of another service's ledger.
    """
    for unproven in volume.glob(f"gen-*/{HISTORY}/{INCOMING}"):
        shutil.rmtree(unproven, ignore_errors=True)
    for older in _never_written(volume):
        if older.name in needed:
            continue
        if (older / SNAPSHOTS).is_dir():
            clear(older / SNAPSHOTS)
        shutil.rmtree(older / EVIDENCE, ignore_errors=True)
        for partial in (older / HISTORY).glob(f"*{PARTIAL}"):
            partial.unlink(missing_ok=True)


def _never_written(volume: Path) -> Iterator[Path]:
    """Yield the generations that joiners reserved and whose ledger directory is empty."""
    for number in generation_numbers(volume):
        ledger = volume / directory_name(number) / LEDGER
        if read_manifest(volume, number).get("command") != Command.JOIN:
            continue  # Only a joiner can do without its snapshot.
        if ledger.is_dir() and not any(ledger.iterdir()):
            yield ledger.parent


def _received(
    generation: Path, history: HistoryPlan, least: int, say: Say, reading: Reading, receive: Receive
) -> int | None:
    """Receive a snapshot and its history, verify that they belong to the target service, and return its seqno.

    If the snapshot fails verification, request the previous one. If the ledger fails, request the whole ledger once.
    """
    history_directory = generation / HISTORY
    evidence_directory = generation / EVIDENCE
    snapshot_directory = generation / SNAPSHOTS
    clear(evidence_directory)
    reused_up_to = last_contiguous_seqno(history_directory)
    request = HistoryRequest(after=reused_up_to, least=least, cose_only=history.cose_only)
    verified_seqno = None
    while True:
        with surveying_in_background(generation.parent, history_directory, say):
            if not receive(request, generation):
                break
        lineage = read_lineage([history_directory, evidence_directory])
        survey = survey_and_checkpoint(generation.parent, lineage, say, reading)
        is_target_service = survey.service_key == history.joins
        start = None
        if is_target_service:
            start = find_starting_point([snapshot_directory], lineage, survey, least, say, cose_only=history.cose_only)
        if start is not None:
            keep_files(history_directory, start.chunks)  # The node replicates the entries after the snapshot.
            verified_seqno = start.snapshot.seqno
            break
        say(
            "refused",
            why="the received ledger does not verify a snapshot of this service",
            problems=list(survey.problems),
        )
        if survey.sound and is_target_service:
            # Only the snapshot is at fault, so keep the ledger files and request an older snapshot.
            refused_seqno = min(snapshot.seqno for snapshot in complete_snapshots([snapshot_directory]))
            request = replace(request, after=last_contiguous_seqno(history_directory), before=refused_seqno)
            continue
        # The ledger is at fault. Reused files are links or copies of older histories, or unverified downloads.
        clear(history_directory)
        if request.after == 0:
            break  # The sender provided every file, so another request would fail in the same way.
        request = replace(request, after=0, before=0)

    were_reused_files_replaced = reused_up_to > 0 and request.after == 0
    if verified_seqno is None and were_reused_files_replaced:
        clear(history_directory)  # The caller would mistake the unverified files for the reused ones of the same name.
    shutil.rmtree(evidence_directory)
    return verified_seqno
