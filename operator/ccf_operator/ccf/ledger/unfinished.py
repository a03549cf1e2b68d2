"""Examines and copies an uncommitted ledger file that CCF did not finish writing (CCF facts §4.9).

Each function takes linear time, and holds one block of the file in memory at a time.
"""

from __future__ import annotations

import re
import struct
from array import array
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import BinaryIO

FILE_HEADER = 8
ENTRY_HEADER = 8
BLOCK = 1 << 18
ENTRY_START = 53
"""The number of bytes that identify an entry. They end with the seqno in its public domain."""
_ENTRY_START = re.compile(rb"\x01.{23}(?!\x00{8})(.{8}).{12}[\x00\x02-\x04]\1", re.DOTALL)
"""Matches the version, the seqno in the GCM header, the entry type and the same seqno again. Ciphertext does not."""


def length_without_zeros(file: BinaryIO, size: int) -> int:
    """Return the length of a file without the zeros at its end."""
    while size:
        start = file.seek(max(0, size - BLOCK))
        if kept := len(file.read(size - start).rstrip(b"\0")):
            return start + kept
        size = start
    return 0


def has_entry_start(file: BinaryIO, start: int, end: int) -> bool:
    """Return whether the bytes from `start` to `end` contain the start of an entry."""
    for at in range(start, end, BLOCK):
        file.seek(at)
        if _ENTRY_START.search(file.read(min(BLOCK + ENTRY_START, end - at))):
            return True
    return False


def position_table(positions: Sequence[int]) -> Iterator[bytes]:
    """Yield the table for entries at these positions, in pieces."""
    for start in range(0, len(positions), BLOCK):
        part = positions[start : start + BLOCK]
        if part[-1] >> 32:  # CCF stores only the low 32 bits
            part = [position & 0xFFFFFFFF for position in part]
        yield struct.pack(f"<{len(part)}I", *part)


def is_table_prefix(file: BinaryIO, start: int, end: int, positions: Sequence[int]) -> bool:
    """Return whether the bytes from `start` to `end` are the table for these positions, or its beginning."""
    left = max(0, end - start)
    file.seek(start)
    for piece in position_table(positions):
        expected = piece[:left]
        if file.read(len(expected)) != expected:
            return False
        left -= len(expected)
    return left == 0


def clean_copy(path: Path, entries: int, *, closed: bool) -> Iterator[bytes]:
    """Yield, in pieces, the file that CCF writes for the first `entries` entries of this file. Raises OSError.

    A survey must have read those entries. If `closed` is true, the copy has a position table.
    """
    positions, end = array("Q"), FILE_HEADER
    with path.open("rb") as file:
        for _ in range(entries):
            positions.append(file.seek(end))
            end += ENTRY_HEADER + int.from_bytes(file.read(ENTRY_HEADER)[2:], "little")
        yield (end if closed else 0).to_bytes(FILE_HEADER, "little")
        file.seek(FILE_HEADER)
        while piece := file.read(min(BLOCK, end - file.tell())):
            yield piece
    if closed:
        yield from position_table(positions)
