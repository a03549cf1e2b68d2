"""Reads the committed part of a ledger while its node appends to, truncates and renames the files."""

import os
from pathlib import Path

from ccf_operator.ccf.ledger.entries import entry_ends
from ccf_operator.ccf.ledger.files import LedgerFile, ledger_file, ledger_files
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.unfinished import FILE_HEADER
from ccf_operator.model.txid import TxID
from ccf_operator.runtime.directory_watch import DirectoryWatch
from ccf_operator.stage.generations import recorded_lineage
from ccf_operator.stage.history import ledger_directories, snapshot_directories
from ccf_operator.stage.volume_check import check_volume

PIECE = 2 << 20
"""A read stops at the first signature after this many bytes."""


class NotWritten(Exception):
    """The node or its volume does not have what the archive needs yet."""


class NotOnVolume(NotWritten):
    """The volume does not have a transaction yet. CCF can report a commit before it writes it."""


class LiveLedger:
    """The ledger of one generation. Its methods raise OSError, such as FileNotFoundError after a rename."""

    def __init__(self, volume: Path, generation: int) -> None:
        check_volume(volume)
        generations = recorded_lineage(volume, generation)
        directories = ledger_directories(volume, generations)
        self.snapshot_directories = snapshot_directories(volume, generations)
        self._directory = directories[-1]
        self._watch = DirectoryWatch(self._directory)
        committed = (file.name for file in ledger_files(self._directory) if file.settled)
        self._last_committed = max(((len(name), name) for name in committed), default=(0, ""))
        self._names = self._list()
        lineage = read_lineage(directories)
        self.files: dict[int, LedgerFile] = {}
        """The longest file that starts at each seqno."""
        for file in (*lineage.committed, *lineage.tail):
            self._add(file)
        self._read_to = (0, 0, FILE_HEADER)
        """The first seqno of the last file read, and the seqno and the offset at which that read ended."""

    def _list(self) -> set[str]:
        """Return the names without those that were committed at the start. CCF commits files in order."""
        names = os.listdir(self._directory)
        return {name for name in names if (len(name), name) > self._last_committed or not name.endswith(".committed")}

    def _add(self, file: LedgerFile) -> None:
        known = self.files.get(file.first)
        if known is None or (known.last or 0) <= (file.last or 0):
            self.files[file.first] = file

    def forget_before(self, seqno: int) -> None:
        """Drop the files that end before a seqno, which no later call may need."""
        self.files = {first: file for first, file in self.files.items() if (file.last or seqno) >= seqno}

    def refresh(self) -> None:
        """Notice new, renamed and deleted files. Only changed names are parsed, because there can be very many."""
        if (changes := self._watch.changes()) is None:
            names = self._list()
            changes = {name: name in names for name in names ^ self._names}
        for name, exists in sorted(changes.items(), key=lambda change: change[1]):
            (self._names.add if exists else self._names.discard)(name)
            file = ledger_file(self._directory / name)
            if file is not None and exists:
                self._add(file)
            elif file is not None and self.files.get(file.first) == file:
                del self.files[file.first]

    def require(self, commit: TxID) -> None:
        """Raise NotOnVolume unless the volume has this transaction.

        Until then, the files can hold validly signed entries that an election has discarded. Afterwards, all entries up
        to the commit are final.
        """
        self.refresh()
        file, offset = self._locate(commit.seqno)
        with file.path.open("rb") as opened:
            if not any(entry.tx_id == commit for entry in entry_ends(opened, offset)):
                raise NotOnVolume(f"The volume does not have transaction {commit}.")
        self.refresh()

    def read(self, first: int, limit: float) -> bytes:
        """Return unverified entries from seqno `first` to a signature at or before `limit`. They can be empty."""
        self.refresh()  # A busy node renames its open file during almost every upload.
        file, start = self._locate(first)
        end, last = 0, first - 1
        with file.path.open("rb") as opened:
            for entry in entry_ends(opened, start):
                if entry.tx_id.seqno > limit or end - start >= PIECE:
                    break
                if entry.tx_id.seqno < first:
                    start = entry.offset
                elif entry.is_signature:
                    end, last = entry.offset, entry.tx_id.seqno
            if end <= start:
                return b""
            self._read_to = (file.first, last, end)
            return os.pread(opened.fileno(), end - start, start)

    def _locate(self, seqno: int) -> tuple[LedgerFile, int]:
        """Return the file that should have an entry, and the offset of that entry or of an earlier one."""
        first = max((it for it, file in self.files.items() if it <= seqno <= (file.last or seqno)), default=None)
        if first is None:
            raise NotOnVolume(f"The volume has no ledger file with seqno {seqno}.")
        read_first, read_seqno, offset = self._read_to
        return self.files[first], offset if read_first == first and read_seqno < seqno else FILE_HEADER
