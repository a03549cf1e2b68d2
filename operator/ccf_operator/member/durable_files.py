"""Changes files so that the change survives a power failure."""

from __future__ import annotations

import os
import tempfile
from pathlib import Path

from ccf_operator.runtime.disk_sync import sync_directory

TEMPORARY_SUFFIX = ".tmp"


def replace_file(path: Path, content: bytes) -> None:
    """Replace or create a file atomically. Raises OSError, and the file then has its old or its new content."""
    descriptor, temporary = tempfile.mkstemp(TEMPORARY_SUFFIX, f".{path.name}.", path.parent)
    try:
        with open(descriptor, "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(descriptor)
        os.replace(temporary, path)
    except OSError:
        Path(temporary).unlink(missing_ok=True)
        raise
    sync_directory(path.parent)


def append_line(path: Path, line: bytes) -> None:
    """Append a line to a file, which is created if necessary. Raises OSError.

    If a crash or a full disk left an incomplete last line, that line stays, and the new one starts after it.
    """
    with open(os.open(path, os.O_RDWR | os.O_APPEND | os.O_CREAT, 0o600), "ab") as file:
        size = os.fstat(file.fileno()).st_size
        is_torn = size > 0 and os.pread(file.fileno(), 1, size - 1) != b"\n"
        file.write(b"\n" * is_torn + line + b"\n")
        file.flush()
        os.fsync(file.fileno())
    sync_directory(path.parent)
