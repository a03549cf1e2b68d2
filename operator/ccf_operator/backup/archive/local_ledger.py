"""Writes the ledger files of an archive's reader, which can hold the only copy of some entries.

Only verified entries are written, and they overwrite files in place. Only `trim` deletes what they have replaced. After
a crash at any point, `load` therefore finds every verified entry without the archive.
"""

import os
import time
from collections.abc import Container, Iterator
from contextlib import suppress
from dataclasses import replace
from io import BytesIO
from math import inf
from pathlib import Path

from ccf_operator.backup.archive.live_ledger import PIECE
from ccf_operator.ccf.ledger.checkpoints import VerifiedLedger
from ccf_operator.ccf.ledger.entries import Damaged, entry_ends
from ccf_operator.ccf.ledger.files import LedgerFile, chain, ledger_files
from ccf_operator.ccf.ledger.lineage import Lineage
from ccf_operator.ccf.ledger.survey import survey_entries, survey_lineage
from ccf_operator.ccf.ledger.unfinished import FILE_HEADER, clean_copy
from ccf_operator.contract.layout import VERIFIED
from ccf_operator.runtime.disk_sync import sync_directory, sync_file, write_and_pace
from ccf_operator.runtime.json_log import Say
from ccf_operator.stage.checkpoint_file import read_verified, write_verified
from ccf_operator.stage.durable_files import write_pieces
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import KnownFile, is_unchanged, survey_with_progress

ROWS_PER_CHUNK = 1000
"""The checkpoint file lists every chunk. It is saved so rarely that a new chunk costs at most this many rows."""


class LocalLedger:
    """The ledger in `directory`. `survey` describes its verified entries, and `closed` its closed chunks.

    Every method can raise OSError. Call `load` afterwards.
    """

    def __init__(self, volume: Path, directory: Path) -> None:
        self._volume = volume
        self.directory = directory
        self.closed = read_verified(volume)
        self.survey = survey_lineage(Lineage((), ()))
        self._open_chunk = 1
        self._open_size = FILE_HEADER
        self._is_trimmed = False

    @property
    def _open_path(self) -> Path:
        return self.directory / f"ledger_{self._open_chunk}"

    def load(self, say: Say) -> None:
        """Verify the files after the checkpoint, up to the first damage."""
        chunks = tuple(chain(ledger_files(self.directory)))
        known = self.closed.matching_metadata(chunks)
        known = known if known.skipped else VerifiedLedger(read_at=time.time())
        survey = survey_with_progress(Lineage(chunks, ()), say, Reading(), known)
        del chunks  # The next steps need the memory.
        self.continue_from(survey.verified)
        self.recover_tail()

    def continue_from(self, closed: VerifiedLedger) -> None:
        """Let the next entries follow these chunks, which are in the directory."""
        self.survey = survey_lineage(Lineage((), ()), verified=closed)
        self._start_chunk(self.survey.verified, self.survey.signed_seqno + 1)
        self.save()
        self._is_trimmed = False

    def recover_tail(self) -> None:
        """Append the entries in other files that continue the ledger, wherever those files start."""
        for file in [it for it in ledger_files(self.directory) if (it.last or inf) > self.survey.signed_seqno]:
            if (file.last or inf) > self.survey.signed_seqno:
                for size in (PIECE, 0):  # The second round finds the last signature before any damage.
                    with suppress(Damaged):
                        for entries in _signed_pieces(file.path, self.survey.signed_seqno, size):
                            self.append(entries)

    def append(self, entries: bytes) -> None:
        """Verify and write entries that end with a signature. Raises Damaged.

        Chunks are closed where CCF closed them, so the next index needs no download.
        """
        survey = survey_entries(self.survey.verified, entries)
        start = FILE_HEADER
        content = bytes(FILE_HEADER) + entries
        for entry in entry_ends(BytesIO(content), start):
            end = entry.offset
            if not entry.ends_chunk and end < len(content):
                continue
            self._open_path.touch(mode=0o600)
            with self._open_path.open("r+b", buffering=0) as file:
                write_and_pace(file.fileno(), bytes(FILE_HEADER))
                file.seek(self._open_size)
                self._open_size += write_and_pace(file.fileno(), memoryview(content)[start:end])
            start = end
            if entry.ends_chunk:
                self._close_chunk(entry.tx_id.seqno)
        self.survey = survey

    def _close_chunk(self, seqno: int) -> None:
        """Replace the open chunk with a closed one that ends at `seqno`."""
        copy = self.directory / "closing"
        copy.unlink(missing_ok=True)  # An interrupted process may have left this file.
        write_pieces(clean_copy(self._open_path, seqno - self._open_chunk + 1, closed=True), copy)
        path = copy.replace(f"{self._open_path}-{seqno}.committed")
        chunk = LedgerFile(self.directory, path.name, self._open_chunk, seqno, committed=True, recovery=False)
        survey = survey_lineage(Lineage((chunk,), ()), verified=self.closed)
        if not survey.sound:  # The entries were verified before they were written.
            raise OSError(f"The volume has corrupted a file. {' '.join(survey.problems)}")
        sync_directory(self.directory)  # The closed chunk must be durable before the open one is deleted.
        self._open_path.unlink()
        self._start_chunk(survey.verified, seqno + 1)
        if self.closed.skipped % (1 + self.closed.skipped // ROWS_PER_CHUNK) == 0:
            self.save()

    def _start_chunk(self, closed: VerifiedLedger, seqno: int) -> None:
        self._open_chunk = seqno
        self._open_size = FILE_HEADER
        self.closed = closed

    def save(self) -> None:
        """Store the checkpoint of the closed chunks."""
        with suppress(OSError):  # Without this checkpoint, the recovery only takes longer.
            write_verified(self._volume / VERIFIED, self.closed)

    def trim(self) -> None:
        """Delete everything that `survey` does not describe. Call this only when the copy is complete."""
        if self._is_trimmed:
            return
        kept = {file.name for file in self.closed.files}
        has_open_entries = self._open_size > FILE_HEADER
        if has_open_entries:
            kept.add(self._open_path.name)
            os.truncate(self._open_path, self._open_size)  # The rest is a torn write or another branch.
            sync_file(self._open_path)
        sync_directory(self.directory)  # The kept files must be durable before the files that they replace are deleted.
        keep_only(self.directory, kept)
        self._is_trimmed = True

    def compare(self) -> Iterator[str]:
        """Read the closed chunks again, and yield each intact one's name. Call `load` directly after the end."""
        began = time.time()
        for number, file in enumerate(self.closed.files):
            if not is_unchanged(KnownFile(self.directory / file.name, file.size, file.digest), Reading()):
                self.closed = self.closed.first(number)
                break
            yield file.name
        self.closed = replace(self.closed, read_at=began)


def keep_only(directory: Path, names: Container[str]) -> None:
    """Delete all other files in a directory."""
    for path in directory.iterdir():
        if path.name not in names:
            path.unlink(missing_ok=True)


def _signed_pieces(path: Path, after: int, size: int) -> Iterator[bytes]:
    """Yield the readable entries after a seqno. Each piece ends at the first signature after `size` bytes."""
    start = end = FILE_HEADER
    with suppress(OSError), path.open("rb") as file:
        for entry in entry_ends(file, start):
            if entry.tx_id.seqno <= after:
                start = entry.offset
            elif entry.is_signature and (end := entry.offset) - start > size:
                yield os.pread(file.fileno(), end - start, start)
                start = end
        if end > start:
            yield os.pread(file.fileno(), end - start, start)
