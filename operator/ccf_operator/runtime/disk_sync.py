"""Flushes files and directories to disk. The sidecar of every node imports this module, so it imports little."""

from __future__ import annotations

import os
import sys
from pathlib import Path


def sync_directory(path: Path) -> None:
    """Flush a directory's entries to disk, except on Windows, which has no such call. Raises OSError."""
    if sys.platform != "win32":
        _sync(os.open(path, os.O_RDONLY | os.O_DIRECTORY))


def sync_file(path: Path) -> None:
    """Flush a file's contents to disk. Raises OSError."""
    _sync(os.open(path, os.O_RDONLY))


def sync_files_in(directory: Path) -> None:
    """Flush a directory and the files in it, which another process wrote, to disk. Raises OSError."""
    for path in directory.iterdir():
        if path.is_file():
            sync_file(path)
    sync_directory(directory)


def _sync(descriptor: int) -> None:
    try:
        os.fsync(descriptor)
        if sys.platform == "darwin":  # Its fsync leaves the data in the drive's cache.
            import fcntl
            from contextlib import suppress

            with suppress(OSError):  # Some network file systems lack this request.
                fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
    finally:
        os.close(descriptor)
