"""Copies the recovered entries from a joiner's old ledger into its new ledger directory (rule 11).

With synchronous writes, a joiner waits for the disk once for each entry after its snapshot. CCF skips the write of an
entry that its ledger directory already has, and acknowledges that entry (CCF facts §4.3). The copies must therefore be
on the disk before CCF starts. They cannot be links, because CCF truncates and renames them.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import batched, takewhile
from pathlib import Path
from typing import NamedTuple

from ccf_operator.ccf.ledger.entries import entry_ends
from ccf_operator.ccf.ledger.files import LedgerFile, chain, ledger_files
from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.ccf.ledger.unfinished import BLOCK, FILE_HEADER, clean_copy
from ccf_operator.contract.layout import HISTORY, LEDGER
from ccf_operator.contract.layout import generation as directory_name
from ccf_operator.contract.stage_plan import RecoveredLedger
from ccf_operator.model.node_command import Command
from ccf_operator.runtime.disk_sync import sync_directory
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.checkpoint_file import read_verified
from ccf_operator.stage.durable_files import write_pieces
from ccf_operator.stage.generations import generation_numbers, read_manifest
from ccf_operator.stage.history import ledger_directories
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.reuse import last_shared_signature
from ccf_operator.stage.surveying import survey_with_progress

_BLOCKS_IN_A_WRITE = 16
"""How many blocks are written together. Each write to the new ledger directory waits for the disk."""


class _Copy(NamedTuple):
    """The first `entries` entries of the file `source`."""

    source: LedgerFile
    entries: int


def copy_recovered_entries(
    generation: Path, recovered: RecoveredLedger, snapshot: int, say: Say, reading: Reading
) -> None:
    """Copy the entries after the seqno `snapshot` that are proven to be part of the recovered ledger.

    After an error, the joiner gets no copies and writes the entries itself. Raises OSError only if an unfinished copy
    cannot be deleted.
    """
    target = generation / LEDGER
    try:
        later = [file for file in _old_files(generation.parent, recovered) if file.first > snapshot]
        if not later or later[0].first != snapshot + 1:
            return
        up_to = _proven_seqno(generation, later, recovered, say, reading)
        copies = list(_copies(later, up_to))
        reading.expect(sum(copy.source.stat().st_size for copy in copies))
        for copy in copies:
            _write(copy, target, reading, is_last=copy is copies[-1])
        sync_directory(target)
        say("copied-entries", after=snapshot, entries=sum(copy.entries for copy in copies))
    except OSError as error:
        say("not-copied", error=str(error))
        _delete(ledger_files(target))


def remove_earlier_copies(volume: Path, recovered: RecoveredLedger, say: Say) -> None:
    """Delete the copies of earlier joiners that added nothing to them, so that failing joiners do not fill the volume.

    The old ledger has every byte of the entries that are deleted.
    """
    try:
        later = (number for number in generation_numbers(volume) if number > max(recovered.lineage, default=0))
        for number in later:
            directory = volume / directory_name(number) / LEDGER
            if read_manifest(volume, number).get("command") != Command.JOIN or not directory.is_dir():
                continue
            if (files := ledger_files(directory)) and _are_only_copies(files, _old_files(volume, recovered)):
                _delete(files)
                say("removed-copies", generation=number)
    except OSError as error:
        say("not-removed", error=str(error))


def _old_files(volume: Path, recovered: RecoveredLedger) -> list[LedgerFile]:
    ledger = read_lineage(ledger_directories(volume, recovered.lineage))
    return [*chain(ledger.committed), *ledger.tail]


def _proven_seqno(
    generation: Path, later: Sequence[LedgerFile], recovered: RecoveredLedger, say: Say, reading: Reading
) -> int:
    """Return up to which seqno the files `later` continue the joiner's history and match the winner's ledger.

    Every byte of those files is verified, even if a checkpoint covers it.
    """
    history = chain(ledger_files(generation / HISTORY)) if (generation / HISTORY).is_dir() else []
    verified = read_verified(generation.parent).part_of([*history, later[0]])
    found = survey_with_progress(Lineage(tuple(history), tuple(later)), say, reading, verified)
    return last_shared_signature(
        service=found.service_key, signed=found.last_signed, planned_service=recovered.service, until=recovered.until
    )


def _copies(files: Sequence[LedgerFile], up_to: int) -> Iterator[_Copy]:
    """Yield the parts of these files that hold the entries up to the seqno `up_to`.

    CCF looks for an existing file only where it begins a new one, and would leave any other file behind. The copies
    therefore end at the first boundary that no entry's flags dictate.
    """
    following, was_chunk_ended = files[0].first, True
    for file in files:
        with file.path.open("rb") as opened:
            ends = list(takewhile(lambda end: end.tx_id.seqno <= up_to, entry_ends(opened, FILE_HEADER)))
        if not ends or file.first != following or not (was_chunk_ended or ends[0].begins_chunk):
            return
        yield _Copy(file, len(ends))
        following, was_chunk_ended = file.first + len(ends), ends[-1].ends_chunk


def _write(copy: _Copy, directory: Path, reading: Reading, *, is_last: bool) -> None:
    """Write a copy under the name of an uncommitted file. CCF renames it when the joiner has committed its entries."""

    def pieces() -> Iterator[bytes]:
        done = 0
        blocks = clean_copy(copy.source.path, copy.entries, closed=not is_last)
        for piece in map(b"".join, batched(blocks, _BLOCKS_IN_A_WRITE, strict=False)):
            yield piece
            done += len(piece)
            reading.reach(done)

    reading.enter(copy.source.name)
    write_pieces(pieces(), directory / f"ledger_{copy.source.first}")


def _are_only_copies(files: Sequence[LedgerFile], old: Sequence[LedgerFile]) -> bool:
    sources = {file.first: file for file in old}
    if any(file.committed or file.recovery or file.first not in sources for file in files):
        return False
    return all(_is_start_of(sources[file.first].path, file.path) for file in files)


def _is_start_of(source: Path, copy: Path) -> bool:
    """Return whether `copy` has the first bytes of `source`, apart from the file's header."""
    with source.open("rb") as original, copy.open("rb") as copied:
        original.seek(FILE_HEADER)
        copied.seek(FILE_HEADER)
        return all(block == original.read(len(block)) for block in iter(lambda: copied.read(BLOCK), b""))


def _delete(files: Sequence[LedgerFile]) -> None:
    """Delete the last file first, so that an interruption leaves no gap."""
    for file in reversed(files):
        file.path.unlink()
        sync_directory(file.directory)
