"""Follows the names in a directory with inotify(7), because a listing of a long ledger is slow."""

from __future__ import annotations

import os
import struct
import weakref
from contextlib import suppress
from pathlib import Path

from ccf_operator.runtime.disk_sync import call_libc, is_on_block_device

_ADDED = 0x80 | 0x100  # IN_MOVED_TO, IN_CREATE
_REMOVED = 0x40 | 0x200  # IN_MOVED_FROM, IN_DELETE
_EVENT = struct.Struct("iIII")


class DirectoryWatch:
    """Reports changes. Unless the directory is on a block device, it relies on events only after the first one."""

    def __init__(self, directory: Path) -> None:
        self._descriptor = -1
        self._gets_events = False
        with suppress(OSError, AttributeError):  # The system has no inotify, or has reached its limit.
            self._descriptor = call_libc("inotify_init1", os.O_NONBLOCK | os.O_CLOEXEC)
            weakref.finalize(self, os.close, self._descriptor)
            call_libc("inotify_add_watch", self._descriptor, bytes(directory), _ADDED | _REMOVED)
            self._gets_events = is_on_block_device(directory)

    def changes(self) -> dict[str, bool] | None:
        """Return whether each name that changed since the last call exists, or None if the caller needs a listing."""
        changes: dict[str, bool] = {}
        with suppress(BlockingIOError):
            while self._descriptor >= 0 and (events := os.read(self._descriptor, 4096)):
                while events:
                    _, mask, _, size = _EVENT.unpack_from(events)
                    changes[os.fsdecode(events[_EVENT.size :][:size].rstrip(b"\0"))] = bool(mask & _ADDED)
                    events = events[_EVENT.size + size :]
        if changes:
            self._gets_events = "" not in changes  # An event without a name means that events were lost.
        return changes if self._gets_events else None
