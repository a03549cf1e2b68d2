"""What a survey need not read again: committed files never change (CCF facts §4.1).

A checkpoint is the state of a survey after some of a ledger's committed files. These are known again by name, size,
time of the last change, and a digest of samples of what they hold; where a lost bit must not be missed, a
digest of all their bytes. That one is XXH3: it is against disks, not against people, who could write the checkpoint as
well. Nothing signs a checkpoint, so the file after it is always read again: its signatures are over the root of the
whole tree, and hold only if the checkpoint's tree is that of this very ledger.
"""

from __future__ import annotations

import hashlib
import io
import json
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import astuple, dataclass, field, replace
from pathlib import Path
from typing import Any, NamedTuple

from xxhash import xxh3_128

from ccf_operator.ccf.ledger.files import LedgerFile
from ccf_operator.ccf.ledger.public_tables import Configuration, PublicState, ServiceRow, SnapshotEvidence
from ccf_operator.model import stored_formats
from ccf_operator.model.limits import load_json
from ccf_operator.model.txid import TxID

VERSION = stored_formats.CHECKPOINT.version

SAMPLES, SAMPLE = 4, 32 << 10
"""How many samples of a file count, and their size in bytes. They are spread evenly from its head to its end, where the
table of its entries is."""

_BLOCK = 1 << 18
"""Bytes that are digested at a time: they stay in the processor's cache."""


class VerifiedFile(NamedTuple):
    """A committed file as it was when it was read: size in bytes, time of the last change in nanoseconds, the hex
    SHA-256 of its samples, and the hex XXH3-128 of all of it (empty: not known)."""

    name: str
    size: int
    modified: int
    samples: str
    digest: str = ""


@dataclass(frozen=True)
class Checkpoint:
    """A survey's state after the signature at the end of a committed file, `files` being how many there were by then.

    `peaks` are those of the Merkle tree; `evidence` is how many snapshots the ledger had told of; `endorser` and
    `certificates` are as in `PublicState`. Checkpoints from earlier operator versions have no certificates.
    """

    files: int
    last_signed: TxID
    peaks: tuple[tuple[int, bytes], ...]
    nodes: Mapping[str, str]
    configurations: tuple[Configuration, ...]
    service: ServiceRow | None
    evidence: int
    endorser: str | None = None
    certificates: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class VerifiedLedger:
    """Committed files that were read in this order and found whole, and checkpoints among them, the oldest first.

    `read_at` is when the first of them was read, in seconds since 1970: what disks lose since is not seen.
    """

    files: tuple[VerifiedFile, ...] = ()
    snapshots: tuple[SnapshotEvidence, ...] = ()
    checkpoints: tuple[Checkpoint, ...] = ()
    read_at: float = 0.0

    @property
    def skipped(self) -> int:
        """How many files a survey passes over that goes on from here."""
        return self.checkpoints[-1].files if self.checkpoints else 0

    def public_state(self) -> PublicState:
        """The state of the public tables at the last checkpoint; that before the first entry if there is none."""
        if not self.checkpoints:
            return PublicState()
        last = self.checkpoints[-1]
        snapshots = self.snapshots[: last.evidence]
        return PublicState(last.nodes, last.configurations, last.service, snapshots, last.endorser, last.certificates)

    def part_of(self, ledger: Sequence[LedgerFile]) -> VerifiedLedger:
        """What of this holds for a ledger too, whose committed files are these in order, one after it at the least.

        Raises OSError.
        """
        alike = self.outwardly_part_of(ledger)
        for number, known in enumerate(self.files[: alike.skipped]):
            if known.samples != digest_samples(ledger[number].path, known.size):
                return alike.first(number)
        return alike

    def outwardly_part_of(self, ledger: Sequence[LedgerFile]) -> VerifiedLedger:
        """As `part_of`, by names, sizes and times alone: for whoever compares all bytes. Raises OSError."""
        same = 0
        for known, file in zip(self.files, ledger[:-1], strict=False):
            if known[:3] != _outside(file):
                break
            same += 1
        return self.first(same)

    def first(self, files: int) -> VerifiedLedger:
        """What of this holds if only so many of its files, from the first on, are still the same."""
        return replace(self, checkpoints=tuple(one for one in self.checkpoints if one.files <= files))


NOTHING = VerifiedLedger()
"""Where no survey has been before."""


def verified_file(file: LedgerFile) -> VerifiedFile:
    """A file as it is now, without the digest of all of it. Raises OSError."""
    name, size, modified = _outside(file)
    return VerifiedFile(name, size, modified, digest_samples(file.path, size))


def digest_samples(path: Path, size: int) -> str:
    """The hex SHA-256 of samples of a file of this size; all of one that is no longer than they are. Raises OSError."""
    digest = hashlib.sha256()
    with path.open("rb", buffering=0) as file:
        if size <= SAMPLES * SAMPLE:
            digest.update(file.read())
        else:
            for number in range(SAMPLES):
                digest.update(os.pread(file.fileno(), SAMPLE, number * (size - SAMPLE) // (SAMPLES - 1)))
    return digest.hexdigest()


def digest_all_bytes(path: Path, reach: Callable[[int], None]) -> str:
    """The hex XXH3-128 of a file; `reach` is told up to which byte it has been read. Raises OSError."""
    digest, block, offset = xxh3_128(), memoryview(bytearray(_BLOCK)), 0
    with path.open("rb", buffering=0) as file:
        while size := file.readinto(block):
            digest.update(block[:size])
            reach(offset := offset + size)
    return digest.hexdigest()


class DigestingReader(io.BufferedReader):
    """Reads a file, and digests the very bytes that `read` returns. One may seek back, but not beyond what was read."""

    def __init__(self, path: Path) -> None:
        super().__init__(io.FileIO(path))
        self._digest, self._digested = xxh3_128(), 0

    def read(self, size: int | None = -1, /) -> bytes:
        """As of any file."""
        again = self._digested - self.tell()
        data = super().read(size)
        self._digest.update(new := data[again:])
        self._digested += len(new)
        return data

    @property
    def digest(self) -> str:
        """As `digest_all_bytes`, once the file has been read to its end."""
        return self._digest.hexdigest()


def _outside(file: LedgerFile) -> tuple[str, int, int]:
    stat = file.path.stat()
    return file.path.name, stat.st_size, stat.st_mtime_ns


def spread(checkpoints: Iterable[Checkpoint]) -> tuple[Checkpoint, ...]:
    """The last ones, and ever fewer before them: a ledger that has less of this one is not read from its beginning."""
    kept: list[Checkpoint] = []
    for one in sorted(checkpoints, key=lambda one: one.files, reverse=True):
        if not kept or kept[0].files - one.files >= 2 * (kept[0].files - kept[-1].files):
            kept.append(one)
    return tuple(reversed(kept))


def dump(ledger: VerifiedLedger) -> bytes:
    """A line with the SHA-256 of all that follows, then JSON."""
    body = json.dumps(
        {
            "version": VERSION,
            "readAt": ledger.read_at,
            "files": ledger.files,
            "snapshots": [[one.evidence_seqno, one.seqno, one.digest] for one in ledger.snapshots],
            "checkpoints": [_checkpoint_to_json(one) for one in ledger.checkpoints],
        },
        separators=(",", ":"),
    ).encode()
    return hashlib.sha256(body).hexdigest().encode() + b"\n" + body


def load(content: bytes) -> VerifiedLedger:
    """Parse what `dump` wrote. Raises NewerFormat, or another ValueError for anything else."""
    digest, _, body = content.partition(b"\n")
    if digest != hashlib.sha256(body).hexdigest().encode():
        raise ValueError("the digest does not fit")
    try:
        found = load_json(body, "the checkpoint")
        stored_formats.CHECKPOINT.check(found["version"], "the checkpoint")
        if found["version"] != VERSION:
            raise ValueError(f"version {found['version']!r}, this is version {VERSION}")
        return VerifiedLedger(
            files=tuple(VerifiedFile(*one) for one in found["files"]),
            snapshots=tuple(SnapshotEvidence(*one) for one in found["snapshots"]),
            checkpoints=tuple(_checkpoint_from_json(one) for one in found["checkpoints"]),
            read_at=found["readAt"],
        )
    except (KeyError, TypeError, AttributeError) as error:
        raise ValueError(f"not what was written: {error!r}") from error


def _checkpoint_to_json(one: Checkpoint) -> dict[str, Any]:
    return {
        "files": one.files,
        "lastSigned": str(one.last_signed),
        "peaks": [[height, digest.hex()] for height, digest in one.peaks],
        "nodes": dict(one.nodes),
        "configurations": [[it.seqno, sorted(it.nodes)] for it in one.configurations],
        "service": None if one.service is None else astuple(one.service),
        "evidence": one.evidence,
        "endorser": one.endorser,
        "certificates": dict(one.certificates),
    }


def _checkpoint_from_json(found: dict[str, Any]) -> Checkpoint:
    return Checkpoint(
        files=found["files"],
        last_signed=TxID.parse(found["lastSigned"]),
        peaks=tuple((height, bytes.fromhex(digest)) for height, digest in found["peaks"]),
        nodes=found["nodes"],
        configurations=tuple(Configuration(seqno, frozenset(nodes)) for seqno, nodes in found["configurations"]),
        service=None if found["service"] is None else ServiceRow(*found["service"]),
        evidence=found["evidence"],
        endorser=found["endorser"],
        certificates=found.get("certificates", {}),
    )
