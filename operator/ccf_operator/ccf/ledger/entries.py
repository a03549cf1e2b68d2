"""Reads the entries of one ledger file, with their digests and the requested public tables.

A file holds the 8-byte little-endian offset of the position table (0 if the file is incomplete), the entries, and the
position table (one u32 for each entry; CCF facts §4.1). An entry holds a header (version u8, flags u8, size u48), a GCM
header (tag 16, IV 12: seqno u64 and view u32), the size of the public domain (u64), the public domain, and the
encrypted private domain.

Most entries touch none of the requested tables. A fast loop over a block of the file only hashes those. Every other
entry, including a malformed one, is parsed individually. An entry larger than a block is read in pieces and only the
requested rows are kept, so an entry can have any size.

An uncommitted file can be unfinished (CCF facts §4.9). It has a torn tail only if an interrupted write explains all
that follows its last whole entry. Anything else is damage, because it could hide a signature.
"""

from __future__ import annotations

import hashlib
import re
import struct
from array import array
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from io import SEEK_CUR, SEEK_END, BytesIO
from typing import BinaryIO, NamedTuple

from ccf_operator.ccf.ledger.unfinished import (
    BLOCK,
    ENTRY_HEADER,
    ENTRY_START,
    FILE_HEADER,
    has_entry_start,
    is_table_prefix,
    length_without_zeros,
)
from ccf_operator.ccf.versions import LEDGER_ENTRY
from ccf_operator.inputs.limits import LEDGER_METADATA, LimitExceeded
from ccf_operator.model.txid import TxID

GCM_HEADER = struct.Struct("<16xQI")
_U64 = struct.Struct("<Q")
_I64 = struct.Struct("<q")
_FIXED_BODY = GCM_HEADER.size + _U64.size
_PUBLIC = ENTRY_HEADER + _FIXED_BODY
"""The offset of the public domain in an entry."""
_VIEW_BITS = 0x7FFFFFFF
_ENDS_CHUNK, _BEGINS_CHUNK = 0x01, 0x02
"""CCF's entry flags FORCE_LEDGER_CHUNK_AFTER and FORCE_LEDGER_CHUNK_BEFORE."""
_DIGEST = 32
# Entry types with (claims digest, commit evidence digest).
_TYPES = {0: (False, False), 2: (True, False), 3: (False, True), 4: (True, True)}
_BOTH_DIGESTS = 4
_BEGINNING = struct.Struct("<BxIH16xQIQBq32s32s")
"""The start of an entry: version, size (low four bytes, then high two), seqno, view and size of the public domain. The
public domain then starts with the entry type, the seqno again, and up to two digests, depending on the type.
"""
_SHORTEST = [1 + 2 * _I64.size + _DIGEST * sum(_TYPES[it]) if it in _TYPES else 1 << 64 for it in range(256)]
"""The minimum size of the public domain, by entry type. An unknown type has a minimum that no entry reaches."""
_LONGEST_NAME = 256
"""The maximum length of the name of a table that callers can request."""
_ROW_OVERHEAD = 128
"""Bytes of memory that a kept row needs in addition to its key and value."""

_TABLES_OF_CCF = b"public:ccf."
"""The name prefix of every table that callers can request."""
_SIGNATURE_TABLE = re.compile(rb".{8}public:ccf\.internal\.(cose_)?signatures", re.DOTALL)
"""The size and the name of the first table in a signature entry."""
_MOST_ZEROS = 64
"""An upper bound on the zeros that end a signature entry: an empty count, and at most one empty digest."""

Tables = Mapping[str, Mapping[bytes, bytes | None]]
"""The writes of an entry, by table and key. None means that the key was removed."""


class Damaged(Exception):
    """The file does not hold what a CCF node writes."""


class TornTail(Exception):
    """The file ends with an unfinished write, because the node was killed or its host lost power."""


@dataclass(frozen=True)
class Entry:
    """One transaction. `leaf` is its digest in the Merkle tree. `tables` holds its writes to the requested tables."""

    view: int
    seqno: int
    leaf: bytes
    tables: Tables = field(default_factory=dict)


@dataclass(frozen=True)
class Run:
    """Consecutive transactions that touch no requested table. `view` and `seqno` belong to the last one."""

    view: int
    seqno: int
    leaves: Sequence[bytes]


def read_entries(
    file: BinaryIO, size: int, wanted: Sequence[str], first: int, view: int, *, committed: bool = False
) -> Iterator[Entry | Run]:
    """Yield the complete entries of a ledger file of `size` bytes, in order.

    `wanted` names the built-in public tables to parse. The first entry must have the seqno `first` and a view of at
    least `view`. Raises Damaged or TornTail after the last valid entry. The position table of a complete file is
    checked last. A `committed` file is read from start to end, and either error means that it is damaged.
    """
    if size < FILE_HEADER:
        raise TornTail(f"the file is only {size} bytes long")
    written = size if committed else length_without_zeros(file, size)
    file.seek(0)
    table_at = _U64.unpack(_read(file, FILE_HEADER))[0]
    is_closed = FILE_HEADER <= table_at <= size
    walk = _Walk(file, table_at if is_closed else size, written, wanted, first, view)
    torn: TornTail | None = None
    try:
        yield from walk.entries()
    except (TornTail, Damaged) as end:
        if not table_at and walk.at < written and is_table_prefix(file, walk.at, written, walk.positions):
            raise TornTail("the file has a position table, but is not marked complete") from None
        if isinstance(end, Damaged):
            raise
        if is_closed and written > table_at:
            raise Damaged(f"{end}, although the file is marked complete") from end
        torn = end
    if is_closed and torn is None:
        _check_positions(file, table_at, size, written, walk.positions)
        return
    if not committed:
        # A power cut can keep the header and lose the end of the file. These offsets have another cause.
        if not is_closed and table_at and (table_at < FILE_HEADER or table_at >> 32 or table_at.bit_count() == 1):
            raise Damaged(f"the file header has the invalid offset {table_at}")
        walk.check_last_sizes()
    if torn is not None:
        raise torn
    if table_at:
        raise TornTail(f"the position table should start at byte {table_at}, but the file has only {size} bytes")
    if committed:
        raise Damaged("the file is not marked complete")


class EntryEnd(NamedTuple):
    """An entry, and the offset in its file at which it ends."""

    tx_id: TxID
    offset: int
    is_signature: bool
    ends_chunk: bool
    begins_chunk: bool


def entry_ends(file: BinaryIO, offset: int) -> Iterator[EntryEnd]:
    """Yield the whole entries from byte `offset` of a ledger file. This reads only headers, and verifies nothing."""
    size = file.seek(0, SEEK_END)
    file.seek(0)
    end = min(int.from_bytes(file.read(FILE_HEADER), "little") or size, size)
    while file.seek(offset) < end:
        start = file.read(_BEGINNING.size + _LONGEST_NAME).ljust(_BEGINNING.size, b"\0")
        version, body, huge, seqno, view, _, kind, public_seqno, _, _ = _BEGINNING.unpack_from(start)
        offset += ENTRY_HEADER + body + (huge << 32)
        if version != LEDGER_ENTRY or seqno != public_seqno or kind not in _TYPES or offset > end:
            return
        is_signature = _SIGNATURE_TABLE.match(start, _PUBLIC + _SHORTEST[kind]) is not None
        ends_chunk, begins_chunk = bool(start[1] & _ENDS_CHUNK), bool(start[1] & _BEGINS_CHUNK)
        yield EntryEnd(TxID(view & _VIEW_BITS, seqno), offset, is_signature, ends_chunk, begins_chunk)


def is_marked_complete(file: BinaryIO) -> bool:
    """Return whether the header of a file points to a position table."""
    file.seek(0)
    return any(file.read(FILE_HEADER))


class _Walk:
    """Iterates over the entries of a file, which end at byte `end`. The file has only zeros from byte `written`.

    `at` is the position of the next entry in the file, and `_offset` is its position in the current block.
    """

    def __init__(self, file: BinaryIO, end: int, written: int, wanted: Sequence[str], first: int, view: int) -> None:
        self._file, self._end, self._written = file, end, written
        self._needles = [(name, name.encode()) for name in wanted]
        self._seqno, self._view = first, view
        self.at = FILE_HEADER
        self._block, self._offset = b"", 0
        self.positions = array("Q")

    def entries(self) -> Iterator[Entry | Run]:
        while self.at < self._end:
            if leaves := self._plain_entries():
                yield Run(self._view, self._seqno - 1, leaves)
            elif self._is_in_block() or not self._fill_block():
                yield self._entry()

    def _plain_entries(self) -> list[bytes]:
        """Return the Merkle leaf digests of the next entries that need no parsing, and advance past those entries.

        The loop stops at an entry that is invalid, starts a new view, extends beyond the current block, or may write to
        one of CCF's built-in tables.

        This loop takes most of the time of reading a ledger, so even a single arithmetic operation is measurable.
        """
        block, offset, seqno, view = self._block, self._offset, self._seqno, self._view
        # Copying an initialized hash object is cheaper than creating one (see `merkle`).
        unpack, find, begin = _BEGINNING.unpack_from, block.find, hashlib.sha256().copy
        end, last, before = len(block), len(block) - _BEGINNING.size, self.at - offset
        leaves: list[bytes] = []
        positions: list[int] = []
        while offset <= last:
            version, body, huge, iv_seqno, iv_view, public, kind, public_seqno, first, second = unpack(block, offset)
            stop = offset + (ENTRY_HEADER + body)
            if (
                version != LEDGER_ENTRY
                or huge
                or stop > end
                or iv_seqno != seqno
                or public_seqno != seqno
                or iv_view != view
                or _FIXED_BODY + public > body
                or (
                    public != _SHORTEST[kind]
                    and (public < _SHORTEST[kind] or find(_TABLES_OF_CCF, offset, offset + _PUBLIC + public) >= 0)
                )
            ):
                break
            # For a small entry, a copy is cheaper than a memoryview.
            digest = begin()
            digest.update(block[offset:stop])
            if kind:
                written, digest = digest.digest(), begin()
                digest.update(written + second + first if kind == _BOTH_DIGESTS else written + first)
            leaves.append(digest.digest())
            positions.append(before + offset)
            offset = stop
            seqno += 1
        self.positions.fromlist(positions)
        self.at, self._offset, self._seqno = before + offset, offset, seqno
        return leaves

    def _is_in_block(self) -> bool:
        """Return whether the next entry is completely in the current block, or the block already reaches `end`."""
        size = ENTRY_HEADER + int.from_bytes(self._block[self._offset + 2 : self._offset + ENTRY_HEADER], "little")
        return len(self._block) - self._offset >= min(size, self._end - self.at)

    def _fill_block(self) -> bool:
        """Read the next block. Return False instead if the next entry is larger than a block."""
        left = self._block[self._offset :]
        if len(left) >= BLOCK:
            return False
        self._block = left + _read(self._file, min(BLOCK, self._end - self.at - len(left)))
        self._offset = 0
        return True

    def _entry(self) -> Entry:
        """Parse the next entry individually."""
        at, header = self.at, self._block[self._offset : self._offset + ENTRY_HEADER]
        if at >= self._written:
            raise TornTail(f"the file has zeros instead of an entry at byte {at}")
        if len(header) < ENTRY_HEADER or (header[0] == LEDGER_ENTRY and at + ENTRY_START > self._written):
            raise TornTail(f"an entry is cut off at byte {at}")
        body = int.from_bytes(header[2:], "little")
        if header[0] != LEDGER_ENTRY or body < _FIXED_BODY:
            raise Damaged(f"there is no valid entry at byte {at}")
        stop = at + ENTRY_HEADER + body
        if stop > self._end:
            raise TornTail(f"an entry is cut off at byte {at}")
        self._offset += ENTRY_HEADER + body
        source: BinaryIO = BytesIO(self._block[self._offset - body : self._offset])
        if self._offset > len(self._block):
            self._file.seek(at + ENTRY_HEADER)
            source, self._block, self._offset = self._file, b"", 0
        ends_in_zeros = stop - self._written > _MOST_ZEROS
        try:
            entry = _parse(source, header, body, self._needles)
        except (ValueError, IndexError, struct.error) as error:
            if not ends_in_zeros or isinstance(error, LimitExceeded):
                raise Damaged(f"the entry at byte {at} is unreadable: {error}") from error
            entry = None
        if entry is None or (ends_in_zeros and _cannot_end_in_zeros(entry.tables)):
            raise TornTail(f"the file has zeros instead of the end of the entry at byte {at}")
        if entry.seqno != self._seqno or entry.view < self._view:
            raise Damaged(f"expected seqno {self._seqno}, but found entry {entry.view}.{entry.seqno}")
        self.positions.append(at)
        self.at, self._seqno, self._view = stop, entry.seqno + 1, entry.view
        return entry

    def check_last_sizes(self) -> None:
        """Raise Damaged if the walk reached the end of the file only because the size of an entry is wrong.

        No signature or position table covers the sizes of the last whole entry and of a partial one after it. If such
        a size is too large, the private domain appears to contain later entries. The public domain is not searched,
        because clients can write anything there.
        """
        if self.positions:
            self._check_size(self.positions[-1], self._seqno - 1)
        if self.at + ENTRY_START <= self._written:
            self._check_size(self.at, self._seqno)

    def _check_size(self, at: int, seqno: int) -> None:
        self._file.seek(at)
        start = (_read(self._file, ENTRY_START) + self._file.read(_LONGEST_NAME)).ljust(_BEGINNING.size, b"\0")
        _, body, huge, iv_seqno, _, public, kind, public_seqno, _, _ = _BEGINNING.unpack_from(start)
        private_size, private_at = body + (huge << 32) - _FIXED_BODY - public, at + _PUBLIC + public
        if iv_seqno != seqno or public_seqno != seqno or kind not in _TYPES or private_size < 0:
            raise Damaged(f"there is no valid entry at byte {at}")
        # A signature has no private domain, so its size is wrong even if no entry follows it.
        is_whole_signature = private_at <= self._end and _SIGNATURE_TABLE.match(start, _PUBLIC + _SHORTEST[kind])
        search_end = min(private_at + private_size + ENTRY_START - 1, self._end)
        if (is_whole_signature and private_size) or has_entry_start(self._file, private_at, search_end):
            raise Damaged(f"the entry at byte {at} has a wrong size")


def _cannot_end_in_zeros(tables: Tables) -> bool:
    """Return whether these tables belong to a signature, or the zeros reach one of their rows, which hold text."""
    rows = (row for table in tables.values() for row in table.values() if row is not None)
    return any(name.endswith("signatures") for name in tables) or any(row[-1:] in (b"", b"\0") for row in rows)


def _parse(file: BinaryIO, header: bytes, body: int, needles: list[tuple[str, bytes]]) -> Entry:
    fixed = _read(file, _FIXED_BODY)
    seqno, view = GCM_HEADER.unpack_from(fixed)
    (public_size,) = _U64.unpack_from(fixed, GCM_HEADER.size)
    private_size = body - _FIXED_BODY - public_size
    if private_size < 0:
        raise ValueError("the public part is longer than the entry")
    digest = hashlib.sha256(header + fixed)
    if public_size <= BLOCK:
        public = _read(file, public_size)
        digest.update(public)
        present = {needle: name for name, needle in needles if needle in public}
        reader = _Reader(BytesIO(public), public_size)
    else:
        reader = _Reader(file, public_size)
        present = _search(file, public_size, needles, digest.update)
    if (kind := reader.take(1)[0]) not in _TYPES:
        raise ValueError(f"entry type {kind} is unknown")
    claims, evidence = _TYPES[kind]
    if reader.number(_I64) != seqno:
        raise ValueError(f"its public part does not have seqno {seqno}")
    claims_digest = reader.take(_DIGEST) if claims else b""
    evidence_digest = reader.take(_DIGEST) if evidence else b""
    reader.number(_I64)  # the maximum conflict version
    tables = _tables(reader, present) if present else {}
    reader.skip(reader.left)
    while private_size:
        piece = _read(file, min(private_size, BLOCK))
        digest.update(piece)
        private_size -= len(piece)
    leaf = digest.digest()
    if claims or evidence:
        leaf = hashlib.sha256(leaf + evidence_digest + claims_digest).digest()
    return Entry(view & _VIEW_BITS, seqno, leaf, tables)


def _search(
    file: BinaryIO, size: int, needles: list[tuple[str, bytes]], digest: Callable[[bytes], None]
) -> dict[bytes, str]:
    """Digest the next `size` bytes in pieces, seek back to their start, and return the table names in them."""
    start, overlap = file.tell(), b""
    present: dict[bytes, str] = {}
    for offset in range(0, size, BLOCK):
        piece = _read(file, min(size - offset, BLOCK))
        digest(piece)
        window, overlap = overlap + piece, piece[-_LONGEST_NAME:]
        if _TABLES_OF_CCF in window:
            present |= {needle: name for name, needle in needles if needle in window}
    file.seek(start)
    return present


def _tables(reader: _Reader, wanted: Mapping[bytes, str]) -> Tables:
    found: dict[str, dict[bytes, bytes | None]] = {}
    while reader.left:
        name = wanted.get(reader.name())
        reader.number(_U64)  # the version it was read at
        if reader.number(_U64):
            raise ValueError("it contains a read set")
        if name is None:
            reader.skip_values(2 * reader.number(_U64))
            reader.skip_values(reader.number(_U64))
            continue
        writes = found[name] = {}
        for _ in range(reader.number(_U64)):
            key = reader.keep()
            writes[key] = reader.keep()
        for _ in range(reader.number(_U64)):
            writes[reader.keep()] = None
    return found


class _Reader:
    """Reads values from the next `size` bytes of `source`, a public domain. Raises ValueError past the end."""

    def __init__(self, source: BinaryIO, size: int) -> None:
        self._source = source
        self.left = size
        self._kept = 0

    def take(self, size: int) -> bytes:
        self.left -= size
        if self.left < 0:
            raise ValueError("its public part ends too early")
        return _read(self._source, size)

    def skip(self, size: int) -> None:
        self.left -= size
        if self.left < 0:
            raise ValueError("its public part ends too early")
        self._source.seek(size, SEEK_CUR)

    def number(self, kind: struct.Struct) -> int:
        value: int = kind.unpack(self.take(kind.size))[0]
        return value

    def name(self) -> bytes:
        """Return the next table's name, or empty bytes if it is too long to be a requested table."""
        size = self.number(_U64)
        if size <= _LONGEST_NAME:
            return self.take(size)
        self.skip(size)
        return b""

    def keep(self) -> bytes:
        """Read and return the next key or value.

        The caller holds it in memory, so the total for one entry must stay within the `LEDGER_METADATA` limit.
        """
        size = self.number(_U64)
        if size <= self.left:  # a larger size is damage, which `take` reports
            self._kept += size + _ROW_OVERHEAD
            LEDGER_METADATA.check(self._kept, "it")
        return self.take(size)

    def skip_values(self, count: int) -> None:
        """Skip this many keys or values."""
        if count * _U64.size > self.left:
            raise ValueError("its public part ends too early")
        for _ in range(count):
            self.skip(self.number(_U64))


def _check_positions(file: BinaryIO, start: int, size: int, written: int, expected: Sequence[int]) -> None:
    """Raise an error unless the bytes from `start` to `size` are the position table."""
    if size - start == 4 * len(expected) and is_table_prefix(file, start, size, expected):
        return
    if is_table_prefix(file, start, written, expected):
        raise TornTail(f"the position table at byte {start} is cut off")
    if size - start != 4 * len(expected):
        raise Damaged(f"the position table has {size - start} bytes, which does not match {len(expected)} entries")
    raise Damaged("the position table does not match the entries")


def _read(file: BinaryIO, size: int) -> bytes:
    data = file.read(size)
    if len(data) != size:
        raise TornTail(f"the file ended unexpectedly after {len(data)} of {size} requested bytes")
    return data
