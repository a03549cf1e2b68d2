"""Changes files so that the change survives a power failure."""

from __future__ import annotations

import os
import secrets
import sys
from pathlib import Path
from typing import BinaryIO

from ccf_operator.runtime.disk_sync import sync_directory

if sys.platform == "win32":
    from ccf_operator.runtime import windows

TEMPORARY_SUFFIX = ".tmp"


def create_private(path: Path) -> BinaryIO:
    """Create and open a file that only its owner can read. Raises OSError, also if the file exists."""
    if sys.platform == "win32":
        return open(windows.create_private(path), "wb")
    return open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb")


def replace_file(path: Path, content: bytes, *, private: bool = True) -> None:
    """Replace or create a file atomically. Raises OSError, and the file then has its old or its new content."""
    temporary = path.with_name(f".{path.name}.{secrets.token_hex(4)}{TEMPORARY_SUFFIX}")
    try:
        with create_private(temporary) if private else temporary.open("xb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        if sys.platform == "win32":
            windows.replace(temporary, path)
        else:
            os.replace(temporary, path)
    except OSError:
        temporary.unlink(missing_ok=True)
        raise
    sync_directory(path.parent)


def append_line(path: Path, line: bytes) -> None:
    """Append a line to a file, which is created if necessary. Raises OSError.

    If a crash or a full disk left an incomplete last line, that line stays, and the new one starts after it.
    """
    with open(os.open(path, os.O_RDWR | os.O_APPEND | os.O_CREAT, 0o600), "a+b") as file:
        size = os.fstat(file.fileno()).st_size
        file.seek(max(size - 1, 0))
        is_torn = size > 0 and file.read(1) != b"\n"
        file.write(b"\n" * is_torn + line + b"\n")
        file.flush()
        os.fsync(file.fileno())
    sync_directory(path.parent)
