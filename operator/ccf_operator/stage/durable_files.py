"""Writing so that it is there after a power cut: files and the directories that name them are synced.

Everything is made for the owner alone, and nothing that exists is ever opened for writing.
"""

from __future__ import annotations

import errno
import os
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

if TYPE_CHECKING:
    from typing_extensions import Buffer

PIECE = 1 << 20
"""Bytes that are copied at a time."""

NO_LINKS = frozenset({errno.EPERM, errno.EOPNOTSUPP, errno.ENOSYS, errno.EMLINK, errno.EXDEV})
"""What a file system answers that cannot make a link."""


class Readable(Protocol):
    """What bytes can be read from."""

    def read(self, size: int, /) -> bytes:
        """At most so many bytes; none at the end."""
        ...


def make_directory(path: Path) -> None:
    """Make a directory and its name in its parent durable. Raises FileExistsError, OSError."""
    path.mkdir(mode=0o700)
    sync_directory(path)
    sync_directory(path.parent)


def create_file(path: Path, content: bytes) -> None:
    """Create a file that must not exist. Raises FileExistsError, OSError."""
    descriptor = _create(path)
    try:
        _write(descriptor, content)
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
    sync_directory(path.parent)


def copy_file(source: Path, target: Path) -> None:
    """Copy to a file that must not exist; the caller syncs its directory. Raises FileExistsError, OSError."""
    with source.open("rb") as reading:
        copy_stream(reading, None, target)


def copy_stream(source: Readable, size: int | None, target: Path) -> int:
    """Copy so many bytes (None: all) to a file that must not exist.

    Returns how many there were; the caller syncs the file's directory. Raises FileExistsError, OSError.
    """
    return write_pieces(_read_pieces(source, size), target)


def copy_stream_unsynced(source: Readable, size: int, target: Path, progress: Callable[[int], None]) -> int:
    """As `copy_stream`, telling how many bytes have been written; the caller syncs the file, too."""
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
    """Write bytes as they come to a file that must not exist.

    Returns how many there were; the caller syncs the file's directory. Raises FileExistsError, OSError.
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
        written += _write(descriptor, piece)
        progress(written)
    return written


def link_file(source: Path, target: Path, otherwise: Callable[[Path, Path], None]) -> None:
    """Give a file a second name, which must not exist; the caller syncs its directory.

    `otherwise(source, target)` is called where the file system has no hard links. Raises FileExistsError, OSError.
    """
    try:
        os.link(source, target, follow_symlinks=False)
    except OSError as error:
        if error.errno not in NO_LINKS:
            raise
        otherwise(source, target)


def sync_directory(path: Path) -> None:
    """Make the names in a directory durable. Raises OSError."""
    _sync(os.open(path, os.O_RDONLY | os.O_DIRECTORY))


def sync_file(path: Path) -> None:
    """Make what a file holds durable. Raises OSError."""
    _sync(os.open(path, os.O_RDONLY))


def _sync(descriptor: int) -> None:
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def _create(path: Path) -> int:
    return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | os.O_NOFOLLOW, 0o600)


def _write(descriptor: int, content: Buffer) -> int:
    """Write all of it; how many bytes that is."""
    view = memoryview(content)
    size = view.nbytes
    while view:
        view = view[os.write(descriptor, view) :]
    return size
