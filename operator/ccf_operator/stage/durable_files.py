"""Writes files so that they survive a power failure, by syncing each file and its directory.

Only the owner can access new files and directories. An existing file is never opened for writing.
"""

from __future__ import annotations

import errno
import os
from collections.abc import Buffer, Callable, Iterable, Iterator
from pathlib import Path
from typing import Protocol

from ccf_operator.runtime.disk_sync import sync_directory, write_and_pace

PIECE = 1 << 20
"""The number of bytes to copy at a time."""

NO_LINKS = frozenset({errno.EPERM, errno.EOPNOTSUPP, errno.ENOSYS, errno.EMLINK, errno.EXDEV})
"""The errors that mean that a file system cannot create a link."""


class Readable(Protocol):
    """A source of bytes."""

    def read(self, size: int, /) -> bytes:
        """Return up to `size` bytes, or empty bytes at the end."""
        ...


def make_directory(path: Path) -> None:
    """Create a directory, and sync it and its parent. Raises FileExistsError or OSError."""
    path.mkdir(mode=0o700)
    sync_directory(path)
    sync_directory(path.parent)


def create_file(path: Path, content: bytes) -> None:
    """Create a file that must not exist. Raises FileExistsError, OSError."""
    write_pieces([content], path)
    sync_directory(path.parent)


def copy_file(source: Path, target: Path) -> None:
    """Copy to a new file. The caller must sync its directory. Raises FileExistsError or OSError."""
    with source.open("rb") as reading:
        write_pieces(_read_pieces(reading, None), target)


def copy_stream_unsynced(source: Readable, size: int, target: Path, progress: Callable[[int], None]) -> int:
    """Copy up to `size` bytes to a new file, and return the number copied. `progress` gets the bytes written so far.

    The caller must sync the file and its directory. Raises FileExistsError or OSError.
    """
    descriptor = _create(target)
    try:
        return _write_pieces(descriptor, _read_pieces(source, size), progress)
    finally:
        os.close(descriptor)


def _read_pieces(source: Readable, size: int | None) -> Iterator[bytes]:
    read = 0
    while piece := source.read(PIECE if size is None else min(PIECE, size - read)):
        read += len(piece)
        yield piece


def write_pieces(pieces: Iterable[Buffer], target: Path) -> int:
    """Write the pieces to a new file, and return the number of bytes written.

    The caller must sync the file's directory. Raises FileExistsError or OSError.
    """
    descriptor = _create(target)
    try:
        written = _write_pieces(descriptor, pieces, lambda _written: None)
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
    return written


def _write_pieces(descriptor: int, pieces: Iterable[Buffer], progress: Callable[[int], None]) -> int:
    written = 0
    for piece in pieces:
        written += write_and_pace(descriptor, piece)
        progress(written)
    return written


def link_file(source: Path | str, target: Path | str, otherwise: Callable[[Path, Path], None]) -> None:
    """Create a hard link at `target`, which must not exist. The caller must sync its directory.

    If the file system has no hard links, call `otherwise(source, target)`. Raises FileExistsError or OSError.
    """
    try:
        os.link(source, target, follow_symlinks=False)
    except OSError as error:
        if error.errno not in NO_LINKS:
            raise
        otherwise(Path(source), Path(target))


def _create(path: Path) -> int:
    return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)  # O_EXCL also refuses a symbolic link.
