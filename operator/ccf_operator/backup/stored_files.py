"""Describes stored files in little memory, because a ledger can have hundreds of thousands."""

from __future__ import annotations

import struct
from collections import defaultdict
from collections.abc import Iterable, Iterator, MutableMapping
from datetime import UTC, datetime
from typing import NamedTuple, Self, cast

_ROW = struct.Struct("32sQd")


class StoredFile(bytes):
    """A file of a backup. `end` is the digest of its last bytes. The name, size and `end` identify a chunk."""

    __slots__ = ()

    def __new__(cls, *, name: str, size: int, digest: str, end: str) -> Self:
        """Pack the fields into one object."""
        return super().__new__(cls, bytes.fromhex(digest + end) + size.to_bytes(8) + name.encode())

    digest = cast(str, property(lambda self: self[:32].hex()))
    end = cast(str, property(lambda self: self[32:64].hex()))
    size = cast(int, property(lambda self: int.from_bytes(self[64:72])))
    name = cast(str, property(lambda self: self[72:].decode()))


class StoredObject(NamedTuple):
    """The size in bytes and the modification time of a file in backup storage."""

    size: int
    written_at: datetime


class FileListing(MutableMapping[str, StoredObject]):
    """Stored objects by digest. The rows of all digests with the same first digits share one buffer."""

    def __init__(self, objects: Iterable[tuple[str, StoredObject]] = ()) -> None:
        self._groups: defaultdict[str, bytearray] = defaultdict(bytearray)
        self.update(objects)

    def _locate(self, digest: str) -> tuple[bytearray, slice]:
        """Return the buffer for a digest and the place of its row, which is after the end if there is none."""
        rows = self._groups[digest[:3]]
        start = rows.find(key := bytes.fromhex(digest))
        while start > 0 and start % _ROW.size:
            start = rows.find(key, start + 1)
        start = len(rows) if start < 0 else start
        return rows, slice(start, start + _ROW.size)

    def __getitem__(self, digest: str) -> StoredObject:
        rows, place = self._locate(digest)
        if not (row := rows[place]):
            raise KeyError(digest)
        _, size, written_at = _ROW.unpack(row)
        return StoredObject(size, datetime.fromtimestamp(written_at, UTC))

    def __setitem__(self, digest: str, stored: StoredObject) -> None:
        rows, place = self._locate(digest)
        rows[place] = _ROW.pack(bytes.fromhex(digest), stored.size, stored.written_at.timestamp())

    def __delitem__(self, digest: str) -> None:
        rows, place = self._locate(digest)
        del rows[place]

    def __iter__(self) -> Iterator[str]:
        return (row[0].hex() for rows in list(self._groups.values()) for row in _ROW.iter_unpack(bytes(rows)))

    def __len__(self) -> int:
        return sum(map(len, self._groups.values())) // _ROW.size

    def has(self, file: StoredFile) -> bool:
        """Return whether a file is listed with its size."""
        return (stored := self.get(file.digest)) is not None and stored.size == file.size
