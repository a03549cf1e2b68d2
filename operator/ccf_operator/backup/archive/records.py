"""Defines the records of an archive's log, and how they are stored.

A stored record has three parts: a line with the SHA-256 of the rest, a line of JSON, and a body. The JSON includes the
state of the archive after the record, so a reader learns the owner and the end from the newest record alone.
"""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from io import BytesIO
from itertools import chain
from typing import Annotated, Literal

from pydantic import AwareDatetime, Field, ValidationError

from ccf_operator.api.base import ApiModel, RecordedTxID
from ccf_operator.backup.catalog import Service
from ccf_operator.backup.chunk_lists import join, split
from ccf_operator.backup.stored_files import StoredFile
from ccf_operator.contract.archive import Ownership
from ccf_operator.inputs.limits import MIB
from ccf_operator.model.stored_formats import ARCHIVE

_DIGEST_LINE = 65


class ArchiveDamaged(ValueError):
    """A record is corrupted or missing, or belongs to another archive."""


class Segment(ApiModel):
    """Whole ledger entries, from `first_seqno` to the committed signature `tx_id`. They are the record's body."""

    kind: Literal["Segment"] = "Segment"
    service: str
    first_seqno: int
    tx_id: RecordedTxID


class Index(ApiModel):
    """Closed chunks up to `tx_id`, which replace the records before `start`. The body is a backup manifest."""

    kind: Literal["Index"] = "Index"
    services: tuple[Service, ...]
    recovery_count: int
    tx_id: RecordedTxID
    start: int


class Claim(ApiModel):
    """The writer recovers `service`. A standby names none, because it recovers whichever the archive ends with."""

    kind: Literal["Claim"] = "Claim"
    service: str | None = None
    fenced_epoch: int | None = None


class Handover(ApiModel):
    """The service has stopped at the signature `tx_id`, whose Merkle root is `root`, and `to_site` may recover it."""

    kind: Literal["Handover"] = "Handover"
    service: str
    tx_id: RecordedTxID
    root: str
    to_site: str


Change = Segment | Index | Claim | Handover


class Head(ApiModel):
    """The state of an archive after the record `number`."""

    number: int = Field(ge=0)
    digest: str = ""
    """The digest of that record. It is stored in the record's first line."""
    ownership: Ownership
    former_owners: tuple[str, ...] = ()
    """The UIDs of the networks that have owned the archive before."""
    attempt: int = -1
    """The owner's latest recovery attempt that has claimed the archive."""
    services: tuple[str, ...] = ()
    """The key fingerprints of the services that wrote the ledger, oldest first."""
    recovery_count: int = 0
    tx_id: RecordedTxID | None = None
    archived_at: AwareDatetime | None = None
    index: int | None = None
    """The number of the newest index."""
    indexed_seqno: int = 0
    start: int = 1
    """The number of the first record that a reader needs."""
    abandoned: tuple[tuple[int, int], ...] = ()
    """The first and the last record of each branch that a recovery did not continue to its end."""
    handover: Handover | None = None
    """The handover at which the ledger ends, if any."""

    @property
    def owners(self) -> set[str]:
        """The UIDs of all networks that have owned the archive."""
        return {self.ownership.owner.uid, *self.former_owners}

    @property
    def service(self) -> str | None:
        """The service that wrote the last transaction."""
        return self.services[-1] if self.services else None

    @property
    def seqno(self) -> int:
        """The last archived seqno, or 0."""
        return self.tx_id.seqno if self.tx_id is not None else 0


class _Header(ApiModel):
    version: int = Field(ge=1)
    previous: str
    change: Annotated[Change, Field(discriminator="kind")]
    head: Head


@dataclass(frozen=True)
class Record:
    """A change, the digest of the record before it, and the state after it."""

    previous: str
    change: Change
    head: Head
    body: bytes = b""
    leading: Sequence[StoredFile] = ()
    """The chunks that the body of a large index omits in memory (see `chunk_lists`)."""


def dump(record: Record) -> tuple[str, bytes]:
    """Return the digest of a record and its stored form."""
    header = _Header(version=ARCHIVE.version, previous=record.previous, change=record.change, head=record.head)
    line = header.model_dump_json(by_alias=True, exclude_none=True, exclude={"head": {"digest"}}).encode() + b"\n"
    content = BytesIO()
    content.writelines(chain([b"\n" * _DIGEST_LINE, line], join(record.body, record.leading)))
    digest = hashlib.sha256(content.getbuffer()[_DIGEST_LINE:]).hexdigest()
    content.seek(0)
    content.write(digest.encode())
    return digest, content.getvalue()


def load(content: bytes, source: str, rest: Iterable[bytes] = ()) -> Record:
    """Parse the stored record that `source` names. Raises ArchiveDamaged or NewerFormat.

    `content` is at least its first MiB, and `rest` yields the remaining bytes.
    """
    end = content.find(b"\n", _DIGEST_LINE, MIB) + 1
    hashed = hashlib.sha256(line := content[_DIGEST_LINE:end])

    def read_body() -> Iterator[bytes]:
        for piece in chain([content[end:]], rest):
            hashed.update(piece)
            yield piece
        if not (line and content.startswith(f"{hashed.hexdigest()}\n".encode())):
            raise ArchiveDamaged(f"Record {source} is corrupted. Its content does not match its digest.")
        ARCHIVE.check_json(line, f"Record {source}")

    pieces = read_body()
    try:
        body, leading = split(pieces) if b'"kind":"Index"' in line else (b"".join(pieces), ())
        header = _Header.model_validate_json(line)
    except ValidationError as error:
        sum(map(len, pieces))  # Read to the end, where corruption or a newer format raises its own error.
        raise ArchiveDamaged(f"Record {source} is not valid: {error.errors()[0]['msg'][:200]}.") from error
    header.head.digest = hashed.hexdigest()
    return Record(header.previous, header.change, header.head, body, leading)
