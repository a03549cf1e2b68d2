"""Stores backups in a directory on a volume.

The storage library reads the directory, but this module writes it. The library syncs nothing to disk, and it needs hard
links, which SMB shares and FUSE mounts often lack. This module needs only create, write, fsync and rename.
"""

from __future__ import annotations

import errno
import os
import re
import secrets
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from obstore.store import LocalStore

from ccf_operator.backup.store_client import Listed, StoreClient
from ccf_operator.backup.store_errors import StoreFailed, volume_failure
from ccf_operator.runtime.disk_sync import sync_directory, write_and_pace

_NO_DIRECTORY_SYNC = frozenset({errno.EINVAL, errno.EOPNOTSUPP, errno.ENOSYS})
"""The errors of file systems that cannot sync a directory. A network share's server changes directories immediately."""


def open_volume(mounted: Path, prefix: str) -> StoreClient:
    """Return a client for the directory `prefix` on the volume at `mounted`. Raises StoreFailed or OSError."""
    directory = mounted / prefix
    if sys.platform != "win32" and mounted.exists() and os.statvfs(mounted).f_flag & os.ST_RDONLY:
        if not directory.exists():
            raise FileNotFoundError(f"The PVC has no backups under the prefix {prefix}.")
    else:
        with _volume_errors(prefix):
            directory.mkdir(parents=True, exist_ok=True)
            # The subdirectories may hold a manifest of a pod that was stopped before it synced the directory.
            parents = (one for one in directory.parents if one.is_relative_to(mounted))
            for one in (*(one for one in directory.iterdir() if one.is_dir()), directory, *parents):
                with suppress(PermissionError):  # It belongs to something else, such as lost+found.
                    _sync_directory(one)
    return StoreClient(LocalStore(directory), [_VolumeUploader(directory)], list_objects=partial(_list, directory))


def _list(root: Path, directory: str) -> Iterator[list[Listed]]:
    """List a directory without temporary files. A subdirectory holds no backup, so it appears as one object."""
    with _volume_errors(f"{directory}/", "list"):
        for entry in (root / directory).iterdir():
            if re.search(r"#\d+$", entry.name):
                continue
            try:
                found = entry.stat() if entry.is_file() else entry.lstat()
            except FileNotFoundError:  # Another pod has just deleted it.
                continue
            path = f"{directory}/{entry.name}{'/' if entry.is_dir() else ''}"
            yield [Listed(path=path, size=found.st_size, last_modified=datetime.fromtimestamp(found.st_mtime, UTC))]


class _VolumeUploader:
    """Writes a file under a temporary name, syncs it, renames it, and syncs its directory."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    def put(self, path: str, content: bytes, exclusive: bool) -> None:
        self._write(path, [content], exclusive)

    def put_parts(self, path: str, pieces: Iterator[bytes], parallel: int) -> None:
        self._write(path, pieces, exclusive=False)

    def _write(self, path: str, pieces: Iterable[bytes], exclusive: bool) -> None:
        target = self._directory / path
        temporary = target.with_name(f"{target.name}#{secrets.randbits(48)}")  # The library does not list such names.
        with _volume_errors(path):
            if not target.parent.is_dir():
                target.parent.mkdir(exist_ok=True)
                _sync_directory(self._directory)
            file = temporary.open("xb", buffering=0)
        try:
            for piece in pieces:  # An error here comes from the ledger's volume.
                with _volume_errors(path):
                    write_and_pace(file.fileno(), piece)
            with _volume_errors(path):
                os.fsync(file.fileno())
                file.close()  # An SMB share does not rename an open file.
                stored = _rename(temporary, target, exclusive)
                _sync_directory(target.parent)
        finally:
            with suppress(OSError):
                file.close()
            with suppress(OSError):
                temporary.unlink()
        if not stored:
            raise FileExistsError(path)


def _rename(temporary: Path, target: Path, exclusive: bool) -> bool:
    """Give a file its final name. Return False if `exclusive` is true and that name exists."""
    if exclusive:
        with suppress(OSError):  # File systems report the lack of hard links with many different errors.
            os.link(temporary, target)
            return True
        if target.exists():
            return False
    temporary.replace(target)
    return True


def _sync_directory(directory: Path) -> None:
    try:
        sync_directory(directory)
    except OSError as error:
        if error.errno not in _NO_DIRECTORY_SYNC:
            raise


@contextmanager
def _volume_errors(path: str, action: str = "store") -> Iterator[None]:
    try:
        yield
    except OSError as error:
        why = f"The PVC that holds the backups could not {action} {path}: {error.strerror}."
        raise StoreFailed(volume_failure(error.errno), why) from error
