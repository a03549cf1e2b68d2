"""Flushes files and directories to disk. The sidecar of every node imports this module, so it imports little."""

from __future__ import annotations

import os
from pathlib import Path


def sync_directory(path: Path) -> None:
    """Flush a directory's entries to disk. Raises OSError."""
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
    finally:
        os.close(descriptor)
