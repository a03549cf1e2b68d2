"""What spares a joiner the copying of the ledger from its first entry: a snapshot, and all that came before it.

Both are on its volume already where that holds a ledger of the same service, and the beginning is where it holds that
of an earlier one. A snapshot that is missing is fetched from a node that serves it; all else, and what no node serves,
is sent from the volume of another node. Wherever it is from, the ledger's own signatures must prove it. Where the plan
says so the joiner starts with a snapshot alone, and the rest follows (`backfill`).
"""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterator, Sequence, Set
from dataclasses import dataclass, replace
from enum import StrEnum
from itertools import accumulate
from pathlib import Path
from typing import TYPE_CHECKING

from ccf_operator.ccf.ledger.files import LedgerFile, chain
from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.contract.layout import HISTORY, INCOMING, LEDGER, SNAPSHOTS
from ccf_operator.contract.layout import generation as directory_name
from ccf_operator.contract.stage_plan import HistoryPlan, StagePlan
from ccf_operator.model.node_command import Command
from ccf_operator.stage.durable_files import copy_file
from ccf_operator.stage.generations import generation_numbers, read_manifest
from ccf_operator.stage.history import (
    StartingPoint,
    clear,
    find_starting_point,
    held_up_to,
    keep_files,
    ledger_directories,
    link_files,
    snapshot_directories,
    start_from,
)
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import Say, survey_all_bytes, survey_and_remember

if TYPE_CHECKING:
    from ccf_operator.ccf.ledger.survey import Survey
    from ccf_operator.stage.fetch_snapshot import SnapshotFetcher

EVIDENCE = "evidence"
"""Directory of a generation: what follows a received snapshot and proves it. Its node gets that anew, for it may not be
committed yet."""

PARTIAL = ".part"
"""What the name of a file ends with while it is received: it is none of a ledger, and no snapshot, by that."""

AMPLE_ROOM = 1.5
"""So many times the ledger's known size is room beyond doubt. With less a sender is asked, who knows the size."""


class NoSnapshot(Exception):
    """The service admits nobody who starts before a seqno, and no snapshot from there on can be had."""


class Part(StrEnum):
    """Which part of what a volume lacks is asked for."""

    ALL = "All"
    SNAPSHOT = "Snapshot"
    CHUNKS = "Chunks"
    """What came before the snapshot at `least`, which the volume has, and the files with its evidence."""


@dataclass(frozen=True)
class HistoryRequest:
    """What a joiner lacks: committed files that end after the seqno `after`, and a snapshot from `least` on.

    `before`, if it is not 0: only one before that seqno, for the later ones have proven nothing. `evidence`: the seqno
    of the entry that proves the snapshot, where chunks alone are asked for.
    """

    after: int
    least: int
    before: int = 0
    part: Part = Part.ALL
    evidence: int = 0


Receive = Callable[[HistoryRequest, Path], bool]
"""Receives files into the directories of a generation, from whoever has them; whether anybody had."""


def files_with_evidence(ledger: Lineage, request: HistoryRequest) -> list[LedgerFile]:
    """Those from the snapshot whose chunks are asked for up to the entry that proves it."""
    return [file for file in (*ledger.committed, *ledger.tail) if request.least < file.first <= request.evidence]


def remove_what_is_replaced(generation: Path) -> None:
    """Remove what a connection has left that broke, or that brought what proved nothing: it takes room."""
    for name in (SNAPSHOTS, EVIDENCE):
        clear(generation / name)
    keep_files(generation / HISTORY, chain(read_lineage([generation / HISTORY]).committed))


def receive_snapshot(generation: Path, plan: StagePlan, say: Say, reading: Reading, receive: Receive) -> int | None:
    """Lay out a snapshot for a joiner, without the ledger before it; its seqno.

    None: it is not to be backfilled, or there is none whose receipt the service that is joined has signed. Only such a
    one is sure not to reach beyond the end of its ledger (CCF facts §14.3). Raises OSError.
    """
    history, service_certificate, size = plan.history, plan.service_certificate, plan.least_ledger_bytes
    if history is None or not history.backfill or service_certificate is None:
        return None
    from ccf_operator.ccf.ledger.snapshots import complete_snapshots, is_signed_by_service

    least = history.least_snapshot or 0
    if history.snapshot_sources and size and shutil.disk_usage(generation).free >= AMPLE_ROOM * size:
        fetched = _fetcher(generation, history, say, reading).newest_signed(service_certificate, least)
        if fetched is not None:
            return fetched.seqno
    if receive(HistoryRequest(0, least, part=Part.SNAPSHOT), generation):
        match complete_snapshots([generation / SNAPSHOTS]):
            case [snapshot] if snapshot.seqno >= least and is_signed_by_service(snapshot, service_certificate):
                clear(generation / HISTORY)
                shutil.rmtree(generation / EVIDENCE)
                return snapshot.seqno
        say("refused", why="the service has not signed the snapshot that was received")
    clear(generation / SNAPSHOTS)
    return None


def lay_out_history(
    volume: Path, generation: Path, history: HistoryPlan, say: Say, reading: Reading, receive: Receive
) -> int | None:
    """Lay out history and snapshot for the joiner that is to write a generation; the snapshot's seqno.

    None: there is none to be had, so that it copies the ledger from its first entry. Raises NoSnapshot, OSError.
    """
    least = history.least_snapshot or 0
    ledger = _own_ledger(volume, history, say, reading)
    own = _own_starting_point(volume, generation, history, ledger, say, reading)
    _clear_what_joiners_left(volume, {directory_name(number) for number in history.lineage} | {generation.name})
    if ledger is not None and (worth := _worth_fetching(history, ledger[0], own)) is not None:
        fetched = _fetched(generation, history, *ledger, worth, say, reading)
        if fetched is not None:
            return fetched
    if own is None or own.snapshot.seqno < history.recent_snapshot:
        wanted = least if own is None else own.snapshot.seqno + 1
        received = _received(generation, history, wanted, say, reading, receive)
        if received is not None:
            return received
    clear(generation / SNAPSHOTS)
    if own is not None:
        _lay_out(own.chunks, generation / HISTORY)
        return start_from(own.snapshot, generation)
    if history.required:  # what there is of the ledger stays for the joiner after this one
        raise NoSnapshot(f"no node of this version may start before {least} here, and no later snapshot can be had")
    keep_files(generation / HISTORY, ())
    return None


def _fetcher(generation: Path, history: HistoryPlan, say: Say, reading: Reading) -> SnapshotFetcher:
    from ccf_operator.stage.fetch_snapshot import SnapshotFetcher
    from ccf_operator.stage.node_files import BRIEF

    return SnapshotFetcher(history.snapshot_sources, generation / SNAPSHOTS, say, BRIEF, reading)


def _worth_fetching(history: HistoryPlan, ledger: Lineage, own: StartingPoint | None) -> int | None:
    """The least seqno of a snapshot that is fetched; None: the volume's `own` will do.

    One that is recent gives way to another that spares the joiner more bytes of the ledger than a snapshot has.
    """
    if own is None or own.snapshot.seqno < history.recent_snapshot:
        return max(history.least_snapshot or 0, history.recent_snapshot)
    cost = own.snapshot.path.stat().st_size
    later = [file for file in chain(ledger.committed) if file.first > own.snapshot.seqno]
    spared = accumulate(file.path.stat().st_size for file in later)
    return next((file.last for file, size in zip(later, spared, strict=True) if size > cost), None)


def _fetched(
    generation: Path, history: HistoryPlan, own: Lineage, found: Survey, least: int, say: Say, reading: Reading
) -> int | None:
    """The seqno of a snapshot from `least` on that a node serves and the volume's `own` ledger proves; both are laid
    out."""
    from ccf_operator.ccf.ledger.snapshots import chunks_up_to

    if not history.snapshot_sources:
        return None
    snapshot = _fetcher(generation, history, say, reading).newest_proven(found, least - 1)
    if snapshot is None or (chunks := chunks_up_to(own.committed, snapshot.seqno)) is None:
        return None
    _lay_out(chunks, generation / HISTORY)
    return snapshot.seqno


def _lay_out(chunks: Sequence[LedgerFile], directory: Path) -> None:
    """Have these files in the directory, and no others; those that are there may have made way for received ones."""
    keep_files(directory, chunks)
    link_files((chunk for chunk in chunks if not (directory / chunk.path.name).exists()), directory, copy_file)


def _own_starting_point(
    volume: Path, generation: Path, history: HistoryPlan, own: tuple[Lineage, Survey] | None, say: Say, reading: Reading
) -> StartingPoint | None:
    """The newest snapshot on the volume that the joiner can start from; what there is of the ledger is laid out."""
    if own is not None:
        link_files(own[0].committed, generation / HISTORY, copy_file)
    elif history.service is None:
        link_files(files_of_earlier_service(volume, history, say, reading), generation / HISTORY, copy_file)
    follows = _given_to_joiners(volume, generation, held_up_to(generation / HISTORY), say, reading)
    link_files(follows, generation / HISTORY, copy_file)
    if own is None:
        return None
    lineage, found = own
    return find_starting_point(
        snapshot_directories(volume, history.lineage), lineage, found, history.least_snapshot or 0, say
    )


def _own_ledger(volume: Path, history: HistoryPlan, say: Say, reading: Reading) -> tuple[Lineage, Survey] | None:
    """The ledger that is on the volume, where all that is committed of it is part of the one that is joined.

    What a service has committed stays, but for a recovery that was chosen in spite of a loss: then it may end before.
    """
    directories = ledger_directories(volume, history.lineage)
    if history.service is None or not directories or not all(directory.is_dir() for directory in directories):
        return None
    lineage = read_lineage(directories)
    found = survey_and_remember(volume, lineage, say, reading)
    ends_in_time = found.last_signed is not None and (history.until is None or found.last_signed <= history.until)
    return (lineage, found) if found.sound and found.service_key == history.service and ends_in_time else None


def files_of_earlier_service(volume: Path, history: HistoryPlan, say: Say, reading: Reading) -> Sequence[LedgerFile]:
    """The files of a volume that has missed a recovery with which the ledger that is joined may begin.

    They may be of a branch that was not chosen: only what is received after them proves them. Raises OSError.
    """
    directories = [path for path in ledger_directories(volume, history.lineage) if path.is_dir()]
    files, until = chain(read_lineage(directories).committed), history.until
    recovered = [file for file in files if until is None or (file.last or 0) <= until.seqno]
    return _as_far_as_signed(volume, recovered, say, reading)


def _as_far_as_signed(volume: Path, files: Sequence[LedgerFile], say: Say, reading: Reading) -> Sequence[LedgerFile]:
    """Of committed files from the first entry on, those before the first that is damaged."""
    signed = survey_all_bytes(volume, Lineage(tuple(files), ()), say, reading).last_signed if files else None
    return [file for file in files if signed is not None and (file.last or 0) <= signed.seqno]


def _given_to_joiners(volume: Path, generation: Path, after: int, say: Say, reading: Reading) -> Sequence[LedgerFile]:
    """What follows the seqno `after` of what joiners before this one had been given: it need not be received again.

    It is of the last one that had been given any, as far as it is whole in every byte: these may be the very files for
    whose damage the volume's own ledger is not used. Whether it is of the ledger that is joined is seen by what is
    received.
    """
    others = (volume / directory_name(number) / HISTORY for number in generation_numbers(volume))
    laid_out = (path for path in others if path.parent != generation)
    given = (path for history in laid_out for path in (history, history / INCOMING / HISTORY) if path.is_dir())
    newest = next((path for path in given if held_up_to(path) > after), None)
    if newest is None:
        return ()
    whole = _as_far_as_signed(volume, chain(read_lineage([newest]).committed), say, reading)
    return [file for file in whole if file.first > after]


def _clear_what_joiners_left(volume: Path, needed: Set[str]) -> None:
    """Remove what joiners had been given that never wrote, and nobody needs; `needed` generations are left alone.

    One that should still start, late, can do without: it copies the ledger, or is refused. The files of the ledger stay
    all the same: where they are not linked to this joiner's, they may be all that is left of another service.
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
    """The generations that joiners have claimed, and in whose ledger there is no file."""
    for number in generation_numbers(volume):
        ledger = volume / directory_name(number) / LEDGER
        if (
            read_manifest(volume, number).get("command") == Command.JOIN
            and ledger.is_dir()
            and not any(ledger.iterdir())
        ):
            yield ledger.parent


def _received(
    generation: Path, history: HistoryPlan, least: int, say: Say, reading: Reading, receive: Receive
) -> int | None:
    """The seqno of a snapshot that was received, and with what is there now proves to be of the service joined.

    One that proves nothing is followed by the one before it; a ledger that does, by the whole of it, once.
    """
    from ccf_operator.ccf.ledger.snapshots import complete_snapshots
    from ccf_operator.stage.background_survey import surveying_in_background

    before, evidence, snapshots = (generation / name for name in (HISTORY, EVIDENCE, SNAPSHOTS))
    clear(evidence)
    held = held_up_to(before)
    request = HistoryRequest(held, least)
    seqno = None
    while True:
        with surveying_in_background(generation.parent, before, say):
            if not receive(request, generation):
                break
        lineage = read_lineage([before, evidence])
        found = survey_and_remember(generation.parent, lineage, say, reading)
        is_joined = found.service_key == history.joins
        start = find_starting_point([snapshots], lineage, found, least, say) if is_joined else None
        if start is not None:
            keep_files(before, start.chunks)
            seqno = start.snapshot.seqno
            break
        say("refused", why="what was received proves no snapshot of this service", problems=list(found.problems))
        if found.sound and is_joined:
            refused = min(snapshot.seqno for snapshot in complete_snapshots([snapshots]))
            request = replace(request, after=held_up_to(before), before=refused)
            continue
        clear(before)
        if not request.after:
            break
        request = HistoryRequest(0, least)
    if seqno is None and held and not request.after:
        clear(before)  # it came in place of what was there, and nothing has proven it
    shutil.rmtree(evidence)
    return seqno
