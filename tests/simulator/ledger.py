"""A node's ledger directory, which implements CCF's host ledger on real files (CCF facts §4)."""

import asyncio
import logging
from collections.abc import Callable, Sequence
from pathlib import Path

from simulator import files
from simulator.ledger_file import COMMITTED, IGNORED, RECOVERY, LedgerFile, LedgerFileError, first_seqno, last_seqno
from simulator.ledger_format import EntryFlags, entry_flags

log = logging.getLogger(__name__)

MEGABYTE = 1024 * 1024
_MAX_READ_CACHE_FILES = 5


class LedgerError(Exception):
    """A fatal error in the host ledger. A CCF node exits with SIGABRT (134)."""


class NoEntry(LedgerError):
    """No file holds the requested entry ("Cannot find ledger file for seqno N")."""


def is_empty(directory: Path) -> bool:
    """Return whether `directory` is absent or empty. Otherwise, a Start node exits with code 105."""
    return not directory.exists() or not any(directory.iterdir())


class LedgerDirectory:
    """The writable main directory, together with any read-only directories.

    The constructor does what a node does at startup (CCF facts §4.2). It creates the main directory if necessary, and
    may rename and truncate its files. Every method raises LedgerError where a CCF node would abort.

    File IO blocks, so a signature is in the file before the node sends or acknowledges it. From 7.0.15, a single CCF
    node can report a commit before it writes it, which is not simulated. The open chunk is never synced.
    `sync_committed` syncs a closed chunk when it commits.
    """

    def __init__(
        self,
        directory: Path,
        read_only: Sequence[Path] = (),
        *,
        chunk_size: int = 5 * MEGABYTE,
        file_mode: int = files.DEFAULT_MODE,
        sync_committed: bool = False,
    ) -> None:
        self._directory = directory
        self._read_only = tuple(read_only)
        self._chunk_size = chunk_size
        self._file_mode = file_mode
        self._sync_committed = sync_committed
        self._files: list[LedgerFile] = []  # Uncommitted files and recovery files. New entries go to the last one.
        self._read_cache: list[LedgerFile] = []
        self._last = 0
        self._committed = 0
        self._began_after = 0
        self._recovery_start: int | None = None
        self._replay_until: int | None = None  # compare with existing files up to here
        for path in self._read_only:
            self._find_committed(path)
        if directory.is_dir():
            self._open_main_directory()
        else:
            directory.mkdir()
        log.info("Recovered ledger entries up to %d, committed to %d", self._last, self._committed)

    @property
    def last(self) -> int:
        """The seqno that the host treats as its last entry, or 0 if there is none."""
        return self._last

    @property
    def committed(self) -> int:
        """Seqno up to which the host refuses to truncate."""
        return self._committed

    @property
    def began_after(self) -> int:
        """The seqno of the snapshot that this node joined from, or 0 if it has the whole ledger."""
        return self._began_after

    @property
    def is_behind(self) -> bool:
        """Whether changes still wait for the disk. Only a `QueuedLedger` can be behind."""
        return False

    @property
    def is_backlogged(self) -> bool:
        """Whether the entries that wait for the disk have reached their limit in bytes."""
        return False

    def after_writes(self, action: Callable[[], None]) -> None:
        """Run `action` once all earlier changes are written."""
        action()

    async def written(self) -> None:
        """Wait until all earlier changes are written."""
        done = asyncio.Event()
        self.after_writes(done.set)
        await done.wait()

    def abandon(self) -> None:
        """Discard the changes that still wait for the disk, as the end of the process does."""

    def committed_chunk(self, seqno: int) -> Path | None:
        """Return the committed file in the main directory that holds `seqno`, if there is one."""
        for path in sorted(self._directory.iterdir()):
            if path.name.endswith(COMMITTED) and _holds(path.name, seqno):
                return path
        return None

    def read(self, seqno: int) -> bytes:
        """Read one entry. Raises NoEntry."""
        return self.read_range(seqno, seqno)

    def read_range(self, first: int, last: int) -> bytes:
        """Read entries `first`..`last`, stopping early at the end of the ledger or of a damaged file.

        Raises NoEntry if there are no entries, or if the file for any of them is missing or cannot be opened.
        """
        last = min(last, self._last)
        data = []
        seqno = first
        while 0 < seqno <= last:
            file = self._file_to_read(seqno)
            if file is None:
                log.error("Cannot find ledger file for seqno %d", seqno)
                raise NoEntry(f"Cannot find ledger file for seqno {seqno}")
            end = min(file.last, last)
            try:
                part = file.read(seqno, end)
            except LedgerFileError as error:
                raise LedgerError(str(error)) from error
            if part is None:
                break
            data.append(part)
            seqno = end + 1
        if not data:
            raise NoEntry(f"no entries {first} - {last}")
        return b"".join(data)

    def append(self, entry: bytes) -> None:
        """Write the next entry, which must not be a signature."""
        if entry_flags(entry) & EntryFlags.FORCE_CHUNK_AFTER:
            raise LedgerError("Ledger chunks cannot end in a non-committable transaction")
        self._write(entry)

    def append_signature(self, entry: bytes) -> None:
        """Write and flush a signature. Close the chunk if it has reached the chunk size or the flags require it."""
        file = self._write(entry)
        file.flush()
        if entry_flags(entry) & EntryFlags.FORCE_CHUNK_AFTER or file.size >= self._chunk_size:
            file.finish()
            log.debug("Ledger chunk completed at %d", self._last)

    def commit(self, seqno: int) -> None:
        """Commit up to `seqno`. Chunks that end at or before it are renamed to ledger_a-b.committed."""
        if seqno <= self._committed or seqno > self._last:
            return
        begin = self._index_holding(self._committed or 1)
        end = self._index_holding(seqno)
        done = [
            file
            for place, file in enumerate(self._files[begin : end + 1], begin)
            if file.commit(seqno if place == end else file.last, sync=self._sync_committed)
        ]
        self._drop(done)
        self._committed = seqno

    def truncate(self, seqno: int) -> None:
        """Remove the entries after `seqno`; does nothing below the committed point."""
        if seqno >= self._last or seqno < self._committed:
            return
        begin = self._index_holding(seqno + 1)
        end = self._index_holding(self._last)
        gone = [
            file
            for place, file in enumerate(self._files[begin : end + 1], begin)
            if file.truncate(seqno if place == begin else file.start - 1)
        ]
        self._drop(gone)
        self._last = seqno

    def resume_at(self, seqno: int) -> None:
        """Continue a recovery from a snapshot beyond the end of the ledger. The entries in between stay missing."""
        if seqno > self._last:
            self._drop(list(self._files))
            self._last = self._committed = seqno

    def begin_recovery(self, seqno: int) -> None:
        """Truncate to the last signature, `seqno`, for a recovery. New chunks are then named *.recovery."""
        self.truncate(seqno)
        self._recovery_start = seqno

    def complete_recovery(self) -> None:
        """Remove the .recovery suffixes one file at a time, after the opening of the service is globally committed."""
        log.info("Ledger complete recovery")
        for file in [file for file in self._files if file.recovery]:
            file.open_recovered()
            if file.committed:
                self._drop([file])
        self._recovery_start = None

    def begin_join(self, seqno: int, *, recovered_up_to: int = 0) -> None:
        """Restart the ledger at `seqno` for a join. Without a snapshot, `seqno` is 0.

        Existing files after `seqno` are compared with the entries that arrive (CCF facts §4.3). While a recovered
        service is not open yet, `recovered_up_to` is the last signature that it recovered from, and chunks that begin
        after it are named *.recovery. Otherwise it is 0.
        """
        for path in sorted(self._directory.iterdir()):
            if path.name.endswith(COMMITTED) and self._first_seqno(path) > seqno:
                uncommitted = f"ledger_{self._first_seqno(path)}"
                log.info("Remove committed suffix from ledger file %s after init at %d", path.name, seqno)
                path.rename(path.with_name(uncommitted))
        self._drop(list(self._files))
        self._replay_until = self._last
        self._last = self._committed = self._began_after = seqno
        self._recovery_start = recovered_up_to or None

    def close(self) -> None:
        """Close the files and flush their buffers, as a normal process exit does."""
        for file in self._files + self._read_cache:
            file.close()
        self._files.clear()
        self._read_cache.clear()

    def _find_committed(self, directory: Path) -> None:
        if not directory.is_dir():
            raise LedgerError(f"{directory} read-only ledger is not a directory")
        for path in directory.iterdir():
            if path.name.endswith(COMMITTED):
                try:
                    last = last_seqno(path.name)
                except LedgerFileError as error:
                    raise LedgerError(str(error)) from error
                if last is not None and last > self._last:
                    self._last = self._committed = last

    def _open_main_directory(self) -> None:
        for path in sorted(self._directory.iterdir()):
            if path.name.endswith((RECOVERY, IGNORED)):
                log.info("Ignoring ledger file %s in main ledger directory", path.name)
                _mark_ignored(path)
                continue
            try:
                file = LedgerFile.open_to_write(path)
            except (LedgerFileError, OSError) as error:
                log.error("Error reading ledger file %s: %s", path.name, error)
                _mark_ignored(path)
                continue
            if file.truncate_partial_entry():
                log.error("Removed ledger file %s", path.name)
            else:
                self._files.append(file)
        if not self._files:
            return
        self._files.sort(key=lambda file: file.last)
        self._last = max(self._last, self._files[-1].last)
        committed = [file for file in self._files if file.committed]
        self._committed = max([self._committed, *(file.last for file in committed)])
        self._drop(committed)

    def _write(self, entry: bytes) -> LedgerFile:
        flags = entry_flags(entry)
        if flags & EntryFlags.FORCE_CHUNK_BEFORE and self._files:
            self._files[-1].finish()
        file = self._files[-1] if self._files and not self._files[-1].complete else self._next_file()
        diverged = file.write(entry)
        self._last = file.last
        if diverged:
            log.info("Found divergent ledger entry at %d", self._last)
            self._delete_files_after(self._last)
            self._replay_until = None
        if self._replay_until is not None and self._last > self._replay_until:
            self._replay_until = None
        return file

    def _next_file(self) -> LedgerFile:
        start = self._last + 1
        file = self._existing_file(start) if self._replay_until is not None else None
        if file is None:
            recovery = self._recovery_start is not None and start > self._recovery_start
            try:
                path = self._directory / f"ledger_{start}{RECOVERY if recovery else ''}"
                file = LedgerFile.create(path, start, self._file_mode)
            except LedgerFileError as error:
                raise LedgerError(str(error)) from error
        self._files.append(file)
        return file

    def _existing_file(self, start: int) -> LedgerFile | None:
        found = [path for path in sorted(self._directory.iterdir()) if self._first_seqno(path) == start]
        for path in found:
            if not path.name.endswith((RECOVERY, IGNORED)):
                return LedgerFile.open_to_replay(path)
        return None

    def _delete_files_after(self, seqno: int) -> None:
        for path in sorted(self._directory.iterdir()):
            if self._first_seqno(path) > seqno:
                log.info("Forcing removal of ledger file %s after divergence at %d", path.name, seqno)
                path.unlink()

    def _first_seqno(self, path: Path) -> int:
        try:
            return first_seqno(path.name)
        except LedgerFileError as error:
            raise LedgerError(str(error)) from error

    def _index_holding(self, seqno: int) -> int:
        return next((place for place, file in enumerate(self._files) if seqno <= file.last), len(self._files))

    def _file_to_read(self, seqno: int) -> LedgerFile | None:
        # CCF uses the last writable file that starts at or before the seqno, even if that file ends before it. A stale
        # file therefore hides the committed files after it (CCF facts §4.3).
        for file in reversed(self._files):
            if seqno >= file.start:
                return file
        for file in self._read_cache:
            if file.start <= seqno <= file.last:
                return file
        path = self._committed_path(seqno)
        if path is None:
            return None
        try:
            file = LedgerFile.open_to_read(path)
        except (LedgerFileError, OSError) as error:
            log.error("Could not open ledger file %s to read seqno %d: %s", path.name, seqno, error)
            return None
        self._read_cache.append(file)
        if len(self._read_cache) > _MAX_READ_CACHE_FILES:
            self._read_cache.pop(0).close()
        return file

    def _committed_path(self, seqno: int) -> Path | None:
        # Include this node's recovery chunks, because its private recovery needs them.
        for directory in (self._directory, *self._read_only):
            unread: tuple[str, ...] = (IGNORED,) if directory is self._directory else (IGNORED, RECOVERY)
            for path in sorted(directory.iterdir()):
                if not path.name.endswith(unread) and _holds(path.name, seqno):
                    return path
        return None

    def _drop(self, files: list[LedgerFile]) -> None:
        for file in files:
            file.close()
            self._files.remove(file)


def _holds(name: str, seqno: int) -> bool:
    try:
        last = last_seqno(name)
        return last is not None and first_seqno(name) <= seqno <= last
    except LedgerFileError:
        return False


def _mark_ignored(path: Path) -> None:
    if not path.name.endswith(IGNORED):
        path.rename(path.with_name(path.name + IGNORED))
