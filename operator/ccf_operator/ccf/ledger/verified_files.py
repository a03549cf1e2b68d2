"""Holds a checkpoint's list of files as rows of JSON, which need less than half the memory of parsed values."""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

_DECODER = json.JSONDecoder()


class VerifiedFile(NamedTuple):
    """A committed file at the time it was read.

    `size` is in bytes and `modified` in nanoseconds. `samples` is the hex SHA-256 of the samples. `digest` is the hex
    XXH3-128 of the whole file, or empty if it is unknown.
    """

    name: str
    size: int
    modified: int
    samples: str
    digest: str = ""


class VerifiedFiles(Sequence[VerifiedFile]):
    """An immutable list of the first `length` rows. Longer and shorter lists share the rows, within one thread."""

    def __init__(self, rows: list[bytes], length: int) -> None:
        self.rows = rows
        self._length = length

    def __len__(self) -> int:
        return self._length

    def __getitem__(self, index: int | slice) -> Any:
        chosen = range(self._length)[index]
        if isinstance(chosen, int):
            return VerifiedFile(*_DECODER.raw_decode(self.rows[chosen].decode())[0])
        is_prefix = chosen == range(len(chosen))
        return VerifiedFiles(self.rows if is_prefix else [self.rows[number] for number in chosen], len(chosen))

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Sequence) and self.rows[: len(self)] == packed(other).rows[: len(other)]

    def plus(self, file: VerifiedFile) -> VerifiedFiles:
        """Return a list with one more file."""
        rows = self.rows if len(self.rows) == self._length else self.rows[: self._length]
        rows += packed([file]).rows
        return VerifiedFiles(rows, self._length + 1)


def packed(files: Iterable[VerifiedFile]) -> VerifiedFiles:
    """Return the files in their compact form."""
    if isinstance(files, VerifiedFiles):
        return files
    rows = [json.dumps(file, separators=(",", ":")).encode() for file in files]
    return VerifiedFiles(rows, len(rows))
