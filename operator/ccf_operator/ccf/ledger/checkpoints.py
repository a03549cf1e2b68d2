"""Checkpoints let a survey skip committed files that were already verified, because such files never change.

A survey reads a ledger and verifies its signatures (see `survey`). A checkpoint is the state of a survey after a number
of committed files (CCF facts §4.1).

A file counts as unchanged if its name, size, modification time and a digest of a few samples of its bytes are the same.
Callers that must detect every flipped bit compare an XXH3 digest of all bytes. XXH3 detects disk corruption but not
tampering. A cryptographic hash would not help, because an attacker could also rewrite the checkpoint.

A checkpoint is not signed, so the file after it is always read again. That file's signatures cover the root of the
whole Merkle tree, and verify only if the checkpoint belongs to this ledger.
"""

from __future__ import annotations

import hashlib
import io
import json
import os
import re
from bisect import bisect_right
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import astuple, dataclass, field, replace
from pathlib import Path
from typing import Any

from xxhash import xxh3_128

from ccf_operator.ccf.ledger.files import LedgerFile
from ccf_operator.ccf.ledger.public_tables import Configuration, PublicState, ServiceRow, SnapshotEvidence
from ccf_operator.ccf.ledger.verified_files import VerifiedFile as VerifiedFile
from ccf_operator.ccf.ledger.verified_files import VerifiedFiles, packed
from ccf_operator.inputs.limits import load_json
from ccf_operator.model import stored_formats
from ccf_operator.model.txid import TxID

VERSION = stored_formats.CHECKPOINT.version

SAMPLES, SAMPLE = 4, 32 << 10
"""The number of samples for each file, and their size in bytes. They are spread evenly from the start of the file to
its end, which holds the position table.
"""

SAMPLED_FILES = 64
"""The most files that one survey samples. They are spread evenly over the ledger, and change as it grows."""

BODY = 65
"""The offset of the JSON body in a stored checkpoint."""
_ROW = re.compile(rb'\["[\w.-]+",[1-9]\d{0,19},[1-9]\d{0,19},"\w*","\w*"\]')
_FILES = re.compile(rb'"files":\[(%s(?:,%s)*+)\]' % (_ROW.pattern, _ROW.pattern))

_BLOCK = 1 << 18
"""The number of bytes to hash at a time. A block of this size stays in the CPU cache."""


@dataclass(frozen=True)
class Checkpoint:
    """The state of a survey after the signature that ends a committed file.

    `files` is the number of files read so far. `peaks` are those of the Merkle tree. The last three fields are as in
    `PublicState`. Checkpoints from previous operator releases can lack the last two.
    """

    files: int
    last_signed: TxID
    peaks: tuple[tuple[int, bytes], ...]
    nodes: Mapping[str, str]
    configurations: tuple[Configuration, ...]
    service: ServiceRow | None
    endorser: str | None = None
    certificates: Mapping[str, str] = field(default_factory=dict)
    essential: tuple[int, ...] | None = None


@dataclass(frozen=True)
class VerifiedLedger:
    """The committed files that were verified as intact, in ledger order, and their checkpoints, oldest first.

    `read_at` is the Unix time at which the first file was read. Corruption after that time has not been checked for.
    """

    files: Sequence[VerifiedFile] = ()
    snapshots: tuple[SnapshotEvidence, ...] = ()
    checkpoints: tuple[Checkpoint, ...] = ()
    read_at: float = 0.0

    @property
    def skipped(self) -> int:
        """The number of files that a survey skips when it resumes from the last checkpoint."""
        return self.checkpoints[-1].files if self.checkpoints else 0

    def evidence_at(self, checkpoint: Checkpoint) -> int:
        """Return how many of `snapshots` the ledger had recorded at a checkpoint."""
        return bisect_right(self.snapshots, checkpoint.last_signed.seqno, key=lambda it: it.evidence_seqno)

    def public_state(self) -> PublicState:
        """Return the state of the public tables at the last checkpoint, or the empty state if there is none."""
        if not self.checkpoints:
            return PublicState()
        last = self.checkpoints[-1]
        snapshots = self.snapshots[: self.evidence_at(last)]
        return PublicState(
            last.nodes, last.configurations, last.service, snapshots, last.endorser, last.certificates, last.essential
        )

    def part_of(self, ledger: Sequence[LedgerFile]) -> VerifiedLedger:
        """Return a copy with only the checkpoints that are valid for `ledger`, a list of committed files in order.

        A checkpoint is valid if the files before it have the same names, sizes and modification times as when they were
        verified, and `SAMPLED_FILES` of them the same samples. At least one file must also follow it, because that
        file's signatures confirm the checkpoint. Raises OSError.
        """
        alike = self.matching_metadata(ledger)
        for number in reversed(range(alike.skipped - 1, -1, -1 - alike.skipped // SAMPLED_FILES)):
            known = self.files[number]
            if known.samples != digest_samples(ledger[number].path, known.size):
                return alike.first(number)
        return alike

    def matching_metadata(self, ledger: Sequence[LedgerFile]) -> VerifiedLedger:
        """Return a copy with only the checkpoints whose files in `ledger` have unchanged names, sizes and times.

        Unlike `part_of`, this method reads no file contents, so the caller must compare them. Raises OSError.
        """
        same = 0
        for known, file in zip(self.files, ledger[:-1], strict=False):
            if known[:3] != _file_metadata(file):
                break
            same += 1
        return self.first(same)

    def first(self, files: int) -> VerifiedLedger:
        """Keep only the checkpoints within the first `files` files."""
        return replace(self, checkpoints=tuple(one for one in self.checkpoints if one.files <= files))


NOTHING = VerifiedLedger()
"""The state of a ledger that has never been surveyed."""


def verified_file(file: LedgerFile) -> VerifiedFile:
    """Describe a file's current state, without the digest of all its bytes. Raises OSError."""
    name, size, modified = _file_metadata(file)
    return VerifiedFile(name, size, modified, digest_samples(file.path, size))


def digest_samples(path: Path, size: int) -> str:
    """Return the hex SHA-256 of `SAMPLES` evenly spaced pieces of a file of `size` bytes.

    A file that is no larger than the samples together is hashed completely. Raises OSError.
    """
    digest = hashlib.sha256()
    with path.open("rb", buffering=0) as file:
        if size <= SAMPLES * SAMPLE:
            digest.update(file.read())
        else:
            for number in range(SAMPLES):
                digest.update(os.pread(file.fileno(), SAMPLE, number * (size - SAMPLE) // (SAMPLES - 1)))
    return digest.hexdigest()


def digest_all_bytes(path: Path | str, reach: Callable[[int], None]) -> str:
    """Return the hex XXH3-128 of a file. `reach` is called with the number of bytes read so far. Raises OSError."""
    digest, block, offset = xxh3_128(), memoryview(bytearray(_BLOCK)), 0
    with io.FileIO(path) as file:
        while size := file.readinto(block):
            digest.update(block[:size])
            reach(offset := offset + size)
    return digest.hexdigest()


class DigestingReader(io.BufferedReader):
    """Reads a file and hashes the bytes that `read` returns. Callers can seek back, but must not skip unread bytes."""

    def __init__(self, path: Path) -> None:
        super().__init__(io.FileIO(path))
        self._digest, self._digested = xxh3_128(), 0

    def read(self, size: int | None = -1, /) -> bytes:
        """Read up to `size` bytes, and hash those that were not read before."""
        again = self._digested - self.tell()
        data = super().read(size)
        self._digest.update(new := data[again:])
        self._digested += len(new)
        return data

    @property
    def digest(self) -> str:
        """The same value as `digest_all_bytes`, after the file has been read to its end."""
        return self._digest.hexdigest()


def _file_metadata(file: LedgerFile) -> tuple[str, int, int]:
    stat = file.stat()
    return file.name, stat.st_size, stat.st_mtime_ns


def spread(checkpoints: Iterable[Checkpoint]) -> tuple[Checkpoint, ...]:
    """Thin out checkpoints, so that the gaps between them grow with their age. Return the rest, oldest first.

    Some old checkpoints are kept because a survey of a shorter ledger cannot use the newest ones.
    """
    kept: list[Checkpoint] = []
    for one in sorted(checkpoints, key=lambda one: one.files, reverse=True):
        if not kept or kept[0].files - one.files >= 2 * (kept[0].files - kept[-1].files):
            kept.append(one)
    return tuple(reversed(kept))


def dump(ledger: VerifiedLedger) -> bytes:
    """Serialize a ledger's checkpoints as a line with the SHA-256 of the body, followed by the JSON body."""
    without_files = json.dumps(
        {
            "version": VERSION,
            "readAt": ledger.read_at,
            "files": [],
            "snapshots": [[one.evidence_seqno, one.seqno, one.digest] for one in ledger.snapshots],
            "checkpoints": [_checkpoint_to_json(one) for one in ledger.checkpoints],
        },
        separators=(",", ":"),
    ).encode()
    before, key, after = without_files.partition(b'"files":[')
    content = io.BytesIO()
    content.write(b"\n" * BODY + before + key)
    rows = packed(ledger.files).rows[: len(ledger.files)]
    content.writelines(b"," + row if number else row for number, row in enumerate(rows))
    content.write(after)
    content.seek(0)
    content.write(_digest_line(content.getbuffer()))
    return content.getvalue()


def _digest_line(content: memoryview) -> bytes:
    return hashlib.sha256(content[BODY:]).hexdigest().encode() + b"\n"


def load(content: bytes) -> VerifiedLedger:
    """Parse what `dump` wrote. Raises NewerFormat, or another ValueError for anything else."""
    if not content.startswith(_digest_line(memoryview(content))):
        raise ValueError("the checkpoint does not match its digest")
    start, end = listed.span(1) if (listed := _FILES.search(content)) else (BODY, BODY)
    rows = _ROW.findall(content, start, end)  # These stay unparsed, to save memory.
    try:
        found = load_json(content[BODY:start] + content[end:], "the checkpoint")
        stored_formats.CHECKPOINT.check(found["version"], "the checkpoint")
        if found["version"] != VERSION:
            raise ValueError(f"the checkpoint has version {found['version']!r}, but version {VERSION} is required")
        return VerifiedLedger(
            files=VerifiedFiles(rows, len(rows)) or packed(VerifiedFile(*row) for row in found["files"]),
            snapshots=tuple(SnapshotEvidence(*one) for one in found["snapshots"]),
            checkpoints=tuple(_checkpoint_from_json(one) for one in found["checkpoints"]),
            read_at=found["readAt"],
        )
    except (KeyError, TypeError, AttributeError) as error:
        raise ValueError(f"the checkpoint is malformed: {error!r}") from error


def _checkpoint_to_json(one: Checkpoint) -> dict[str, Any]:
    return {
        "files": one.files,
        "lastSigned": str(one.last_signed),
        "peaks": [[height, digest.hex()] for height, digest in one.peaks],
        "nodes": dict(one.nodes),
        "configurations": [[it.seqno, sorted(it.nodes)] for it in one.configurations],
        "service": None if one.service is None else astuple(one.service),
        "endorser": one.endorser,
        "certificates": dict(one.certificates),
        "essential": one.essential,
    }


def _checkpoint_from_json(found: dict[str, Any]) -> Checkpoint:
    return Checkpoint(
        files=found["files"],
        last_signed=TxID.parse(found["lastSigned"]),
        peaks=tuple((height, bytes.fromhex(digest)) for height, digest in found["peaks"]),
        nodes=found["nodes"],
        configurations=tuple(Configuration(seqno, frozenset(nodes)) for seqno, nodes in found["configurations"]),
        service=None if found["service"] is None else ServiceRow(*found["service"]),
        endorser=found["endorser"],
        certificates=found.get("certificates", {}),
        essential=None if found.get("essential") is None else tuple(found["essential"]),
    )
