"""Reads and writes the list of chunks in a manifest piece by piece, because its text can have 64 MiB.

An outline is the text of a manifest without its leading chunks. Those are parsed in blocks. All manifests of a ledger
begin with the same blocks, so a process parses and holds each block only once.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain
from pathlib import Path
from typing import Annotated, Any
from weakref import WeakValueDictionary

from pydantic import AfterValidator, FailFast, Field, PlainSerializer, PlainValidator, TypeAdapter

from ccf_operator.api.base import ApiModel
from ccf_operator.backup.stored_files import StoredFile
from ccf_operator.ccf.ledger.files import SNAPSHOT_NAME, named_file

_NO_DIRECTORY = Path()
_BLOCK_BYTES = 64 << 10
_VERSION_1 = b'{\n "version": 1,\n'
_LIST_START = b'\n "chunks": [\n'
_ROW = '  {\n   "name": "%s",\n   "size": %d,\n   "digest": "%s",\n   "end": "%s"\n  },\n'
_ROW_END = b"},\n"

Digest = Annotated[str, Field(pattern=r"^[0-9a-f]{64}$")]


def _plain_name(name: str) -> str:
    """Return `name` if it is the plain file name of a committed ledger file or a complete snapshot.

    Raises ValueError for any other name, such as a path, because a restore creates a file with this name.
    """
    file = named_file(_NO_DIRECTORY, name)
    if not ((file is not None and file.settled) or SNAPSHOT_NAME.fullmatch(name)):
        raise ValueError(f"{name!r} is not the name of a committed ledger file or a snapshot")
    return name


class _Row(ApiModel):
    name: Annotated[str, AfterValidator(_plain_name)]
    size: int = Field(ge=0, lt=1 << 64)
    digest: Digest
    end: Digest


_File = Annotated[
    StoredFile,
    PlainValidator(lambda row: row if isinstance(row, StoredFile) else StoredFile(**vars(_Row.model_validate(row)))),
    PlainSerializer(lambda file: {name: getattr(file, name) for name in _Row.model_fields}),
]
Files = Annotated[tuple[_File, ...], FailFast()]


class _Block(list[StoredFile]):
    """Consecutive chunks. Unlike a plain list, it supports weak references."""


_FILES: TypeAdapter[Files] = TypeAdapter(Files)
_blocks_in_use: WeakValueDictionary[bytes, _Block] = WeakValueDictionary()


@dataclass(frozen=True)
class ChunkList(Sequence[StoredFile]):
    """Chunks in shared blocks. Indexing copies the list, so do not use it in a loop."""

    blocks: tuple[Sequence[StoredFile], ...] = ()

    def __len__(self) -> int:
        return sum(map(len, self.blocks))

    def __iter__(self) -> Iterator[StoredFile]:
        return chain.from_iterable(self.blocks)

    def __getitem__(self, index: Any) -> Any:
        return tuple(self)[index]


def blocks_of(chunks: Sequence[StoredFile]) -> tuple[Sequence[StoredFile], ...]:
    """Return the parts of a list that other lists may share."""
    return chunks.blocks if isinstance(chunks, ChunkList) else (chunks,)


def split(pieces: Iterable[bytes]) -> tuple[bytes, ChunkList]:
    """Return the outline and the leading chunks of a manifest's text. Raises ValidationError for an invalid chunk.

    Text in another layout than the one that the operator writes stays in the outline.
    """
    text = bytearray()
    blocks = []
    for piece in pieces:
        text += piece
        while text.startswith(_VERSION_1) and (start := text.find(_LIST_START) + len(_LIST_START)) > len(_LIST_START):
            end = text.find(_ROW_END, start + _BLOCK_BYTES, start + 2 * _BLOCK_BYTES)
            if end < 0 or b"]" in (rows := bytes(text[start : end + 1])):
                break
            key = hashlib.sha256(rows).digest()
            block = _blocks_in_use.get(key) or _Block(_FILES.validate_json(b"[%b]" % rows))
            blocks.append(_blocks_in_use.setdefault(key, block))
            del text[start : end + len(_ROW_END)]
    return bytes(text), ChunkList(tuple(blocks))


def join(outline: bytes, leading: Iterable[StoredFile]) -> Iterator[bytes]:
    """Yield the text that `split` took apart."""
    before, start, after = outline.partition(_LIST_START)
    yield before + start
    yield from ((_ROW % (file.name, file.size, file.digest, file.end)).encode() for file in leading)
    yield after
