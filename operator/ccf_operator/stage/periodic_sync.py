"""Syncs a running node's ledger every 100 ms: `python -m ccf_operator.stage.periodic_sync DIRECTORY HOST:PORT`.

This program is the sidecar container `sync`. The kubelet stops it after CCF has exited, and it then syncs once more. It
never exits because of an error, because a pod is not Ready while one of its sidecars is down. It serves the age of its
last successful sync instead: `{"ageSeconds": 0.04, "error": null}`.

It runs alongside every node, so it imports little and does not share the command line of `stage`.
"""

from __future__ import annotations

import errno
import heapq
import os
import signal
import sys
import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from ccf_operator.runtime.directory_watch import DirectoryWatch
from ccf_operator.runtime.disk_sync import sync_directory, sync_file, sync_files_in
from ccf_operator.stage.progress import serve_progress

INTERVAL = 0.1
"""Seconds from the start of one sync to the start of the next."""

_RELIST_AFTER = 1.0
"""Seconds after which an unwatched directory is listed even if its coarse modification time is unchanged."""

REMEMBERED = 256
"""The number of committed files whose names are kept. All names would not fit in the sidecar's memory."""
_NOT_LISTED = (0, 0.0)


@dataclass
class LedgerSyncer:
    """Syncs the files in a ledger directory that have changed. It causes no disk writes while the ledger is idle."""

    directory: Path
    synced_at: float = field(default_factory=time.monotonic)
    """When the last successful sync began. Everything that CCF wrote before then is on the disk."""
    error: str | None = None
    _has_lost_writes: bool = False
    _listed: tuple[int, float] = _NOT_LISTED
    """The directory's modification time at the last listing, and the time of that listing."""
    _names: frozenset[str] = frozenset()
    _changing: dict[str, tuple[int, int] | None] = field(default_factory=dict)
    """The files that may still need a sync, with their size and modification time at their last sync."""

    def __post_init__(self) -> None:
        self._watch = DirectoryWatch(self.directory)

    def sync(self, *, final: bool = False) -> None:
        """Sync once and record the result. A final sync does not rely on modification times."""
        began = time.monotonic()
        if final:
            self._changing = dict.fromkeys(self._changing)
        try:
            self._list(began, final)
            for name in list(self._changing):
                try:
                    self._sync_if_changed(name)
                except FileNotFoundError:  # CCF renamed the file. The next listing has its new name.
                    if name not in self._names:
                        del self._changing[name]
        except OSError as error:
            if error.strerror != self.error:
                print(f"The sync of {self.directory} failed: {error.strerror}.", file=sys.stderr)
            self.error = error.strerror
            self._listed = _NOT_LISTED
            # Linux reports a failed writeback once, and then discards the pages. A later success proves nothing.
            self._has_lost_writes |= error.errno == errno.EIO
            return
        if not self._has_lost_writes:
            self.synced_at, self.error = began, None

    def to_json(self) -> dict[str, object]:
        """Return the report for the operator."""
        return {"ageSeconds": round(time.monotonic() - self.synced_at, 3), "error": self.error}

    def _list(self, now: float, final: bool) -> None:
        changes = self._watch.changes()
        modified = self.directory.stat().st_mtime_ns
        if changes is not None and self._listed != _NOT_LISTED:
            present = (name for name in {*self._names, *changes} if changes.get(name, True))
            names = _newest(present) if changes else self._names
        elif final or modified != self._listed[0] or now - self._listed[1] >= _RELIST_AFTER:
            with os.scandir(self.directory) as entries:
                names = _newest(entry.name for entry in entries)
        else:
            return
        if names != self._names:
            sync_directory(self.directory)
            if sum(name.endswith(".committed") for name in names - self._names) == REMEMBERED:
                sync_files_in(self.directory)  # Older files may be new too.
            self._changing |= dict.fromkeys(names - self._names)
            self._names = names
        self._listed = modified, now

    def _sync_if_changed(self, name: str) -> None:
        path = self.directory / name
        found = path.stat()
        if (seen := (found.st_size, found.st_mtime_ns)) != self._changing[name]:
            sync_file(path)
            self._changing[name] = seen
        if name.endswith(".committed"):  # CCF does not write to a file with this name.
            del self._changing[name]


def _newest(names: Iterable[str]) -> frozenset[str]:
    """Return the names without those of older committed files. CCF commits files in order."""
    others = []
    committed = [(0, "")] * REMEMBERED
    for name in names:
        if name.endswith(".committed"):
            heapq.heappushpop(committed, (len(name), name))
        else:
            others.append(name)
    return frozenset([*others, *(name for _, name in committed if name)])


def main(directory: str, address: str) -> int:
    """Sync until SIGTERM, and then once more. Return 1 if that last sync failed."""
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
    syncer = LedgerSyncer(Path(directory))
    with serve_progress(syncer, address):
        while True:
            due = time.monotonic() + INTERVAL
            syncer.sync()
            if signal.sigtimedwait({signal.SIGTERM}, max(0.0, due - time.monotonic())) is not None:
                break
        syncer.sync(final=True)
    return int(syncer.error is not None)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("Usage: python -m ccf_operator.stage.periodic_sync DIRECTORY HOST:PORT")
    sys.exit(main(*sys.argv[1:]))
