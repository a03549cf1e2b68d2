"""Flushes files and directories to disk. The sidecar of every node imports this module, so it imports little."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Buffer, Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path
lazy import ctypes
lazy import fcntl

MANY_FILES = 500
"""The number of files above which one flush of their file system replaces a flush of each file."""

MAX_UNSYNCED = 8 << 20
"""The most bytes of a file that `write_and_pace` leaves in memory only."""


def write_and_pace(descriptor: int, content: Buffer) -> int:
    """Write all of `content`, and return its size. The caller must flush the end of the file. Raises OSError.

    Pages that are not on disk count toward a container's memory limit, and a slow disk can let them exceed it. This
    function therefore flushes the file whenever the position reaches a multiple of `MAX_UNSYNCED`.
    """
    rest = memoryview(content).cast("B")
    size = len(rest)
    while rest:
        until_flush = MAX_UNSYNCED - os.lseek(descriptor, 0, os.SEEK_CUR) % MAX_UNSYNCED
        written = os.write(descriptor, rest[:until_flush])
        if written == until_flush:
            os.fsync(descriptor)
        rest = rest[written:]
    return size


def sync_directory(path: Path) -> None:
    """Flush a directory's entries to disk, except on Windows, which has no such call. Raises OSError."""
    if sys.platform != "win32":
        _sync(os.open(path, os.O_RDONLY | os.O_DIRECTORY))


def sync_file(path: Path) -> None:
    """Flush a file's contents to disk. Raises OSError."""
    _sync(os.open(path, os.O_RDONLY))


def sync_files_in(*directories: Path) -> None:
    """Flush directories of one volume and the files in them, which another process wrote, to disk. Raises OSError."""
    if any(islice(_files_in(*directories), MANY_FILES, None)) and _has_reliable_syncfs(directories[0]):
        descriptor = os.open(directories[0], os.O_RDONLY)
        try:
            call_libc("syncfs", descriptor)
        finally:
            os.close(descriptor)
        return
    for path in _files_in(*directories):
        sync_file(path)
    for directory in directories:
        sync_directory(directory)


def call_libc(function: str, *arguments: int | bytes) -> int:
    """Make a system call that `os` lacks, and return its result. Raises OSError."""
    if (result := int(ctypes.CDLL(None, use_errno=True)[function](*arguments))) < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result


def is_on_block_device(path: Path) -> bool:
    """Return whether this kernel keeps a path on a disk, unlike NFS or a sandbox's shared directory. Raises OSError."""
    return sys.platform == "linux" and os.major(path.stat().st_dev) != 0


def _has_reliable_syncfs(path: Path) -> bool:
    """Before Linux 5.8, syncfs(2) does not report failed writes."""
    return is_on_block_device(path) and [*map(int, re.findall(r"\d+", os.uname().release))] >= [5, 8]


def _files_in(*directories: Path) -> Iterator[Path]:
    for directory in directories:
        with os.scandir(directory) as entries:
            yield from (Path(entry) for entry in entries if entry.is_file())


def _sync(descriptor: int) -> None:
    try:
        os.fsync(descriptor)
        if sys.platform == "darwin":  # Its fsync leaves the data in the drive's cache.
            with suppress(OSError):  # Some network file systems lack this request.
                fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
    finally:
        os.close(descriptor)
