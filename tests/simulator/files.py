"""Creates files as a CCF node does. From CCF 7.0.5, only the node's own user can access them."""

import errno
import os
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import BinaryIO

from simulator.exits import abort, unhandled
from simulator.versions import Behaviour, Build

DEFAULT_MODE = 0o666
"""The umask of the process still applies."""
OWNER_ONLY_MODE = 0o600

UNBUFFERED = 1024
"""C++ streams write this many bytes or more immediately. They buffer a smaller write until the stream is closed."""


def create(path: Path, mode: int) -> BinaryIO:
    """Create an empty file and open it for reading and writing. Raises FileExistsError or OSError."""
    return os.fdopen(os.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL | os.O_CLOEXEC, mode), "w+b")


def write(path: Path, text: str, mode: int) -> None:
    """Write `text` to a file. An existing file keeps its mode. Raises OSError."""
    with os.fdopen(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_CLOEXEC, mode), "w") as file:
        file.write(text)


@contextmanager
def handling_write_errors(path: Path, text: str, build: Build) -> Iterator[None]:
    """Handle errors as CCF does while it writes a whole file.

    Before 7.0.5, CCF does not notice that a short file did not fit on the disk (CCF facts §14.6). Any other OSError
    becomes a NodeExit.
    """
    try:
        yield
    except OSError as error:
        if build.has(Behaviour.FAILED_WRITES_NAME_THE_ERROR_INFERRED):
            raise unhandled(build, f"Failed to write to file {path}: {error.strerror}") from error
        if error.errno != errno.ENOSPC or len(text) >= UNBUFFERED:
            raise abort(f"Failed to write to file: {path}") from error


@contextmanager
def replaced(path: Path, mode: int) -> Iterator[BinaryIO]:
    """Write to a temporary file, and rename it to `path` when it is complete. Raises OSError."""
    part = path.with_name(f"{path.name}.tmp")
    part.unlink(missing_ok=True)
    with create(part, mode) as file:
        yield file
    part.rename(path)
