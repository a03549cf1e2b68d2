"""Files as a node makes them: from CCF 7.0.5 on, for its own user alone."""

from __future__ import annotations

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

from simulator.exits import abort
from simulator.versions import Behaviour, Build

ANYBODY = 0o666
"""But for what the process' umask forbids."""
OWNER = 0o600

UNBUFFERED = 1024
"""Bytes from which C++'s streams write at once; less is written when they are closed."""


def create(path: Path, mode: int) -> BinaryIO:
    """A new, empty file to write and read. Raises FileExistsError, OSError."""
    return os.fdopen(os.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, mode), "w+b")


def write(path: Path, text: str, mode: int) -> None:
    """A file with this text; one that is there keeps its mode. Raises OSError."""
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, mode), "w") as file:
        file.write(text)


@contextmanager
def dumping(path: Path, text: str, build: Build) -> Iterator[None]:
    """Around the writing of a whole file. Before 7.0.5, a short one that does not fit goes unnoticed (CCF facts §14.6).

    Raises NodeExit in place of any other OSError.
    """
    try:
        yield
    except OSError as error:
        if build.has(Behaviour.FAILED_WRITES_NAME_THE_ERROR_INFERRED):
            raise abort(f"Failed to write to file {path}: {error.strerror}") from error
        if error.errno != errno.ENOSPC or len(text) >= UNBUFFERED:
            raise abort(f"Failed to write to file: {path}") from error


@contextmanager
def replaced(path: Path, mode: int) -> Iterator[BinaryIO]:
    """Write a file that is there under its name only when it is whole. Raises OSError."""
    part = path.with_name(f"{path.name}.tmp")
    part.unlink(missing_ok=True)
    with create(part, mode) as file:
        yield file
    part.rename(path)
