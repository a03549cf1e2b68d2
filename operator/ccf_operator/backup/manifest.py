"""Defines the backup manifest, which lists a backup's files by SHA-256 and describes the ledger in them."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC
from io import BytesIO
from itertools import chain
from pathlib import Path
from typing import Annotated, Any

from pydantic import (
    AfterValidator,
    AwareDatetime,
    ConfigDict,
    FailFast,
    Field,
    PlainSerializer,
    PlainValidator,
    ValidationError,
)
from pydantic_core import from_json

from ccf_operator.api.base import ApiModel
from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.backup.chunk_lists import ChunkList, Digest, Files, blocks_of, join, split
from ccf_operator.backup.stored_files import StoredFile as StoredFile
from ccf_operator.inputs.limits import LimitExceeded, check_json
from ccf_operator.model import stored_formats
from ccf_operator.model.txid import TxID

_VERSION = stored_formats.BACKUP_MANIFEST.version

_OUTLINED_CHUNKS = 256

_END = 1 << 16
"""The number of final bytes that identify a chunk. A chunk ends with a signature over all earlier entries."""

_IDENTIFYING_FIELDS = frozenset({"backup", "backupUid", "networkUid", "txId", "chunks"})
"""Every version of the format must have one of these fields. Without them, a JSON object belongs to another tool."""


class BadManifest(ValueError):
    """The content is not a valid manifest of a backup."""


class NotAManifest(BadManifest):
    """The object is certainly not a manifest, not even a damaged one. It belongs to another tool."""


def _tx_id(value: object) -> TxID:
    return TxID.parse(str(value))


class _Model(ApiModel):
    model_config = ConfigDict(frozen=True)


def digest_end(path: Path) -> str:
    """Return the digest of a file's last bytes, for `StoredFile.end`. Raises OSError."""
    with path.open("rb") as reading:
        reading.seek(max(0, path.stat().st_size - _END))
        return hashlib.file_digest(reading, "sha256").hexdigest()


class ServiceIdentity(_Model):
    """A service that wrote part of the ledger, starting at the seqno `since`."""

    certificate: str
    recovery_count: int
    since: int


def distinct_services(rows: Iterable[ServiceIdentity]) -> tuple[ServiceIdentity, ...]:
    """Return the services in `rows` in order, without consecutive repeats of the same service.

    The rows come from the first transaction of each ledger chunk. A service is repeated if a later chunk happens to
    start with the transaction that opens the service or renews its certificate.
    """
    found: list[ServiceIdentity] = []
    for row in rows:
        # No valid ledger has rows out of order. Keep such a row so that verification rejects it.
        if not found or row.recovery_count != found[-1].recovery_count or row.since <= found[-1].since:
            found.append(row)
    return tuple(found)


class Manifest(_Model):
    """The description of one backup: its files, and the ledger that they contain.

    `tx_id` is the last transaction in the backup. `services` lists the services that wrote the ledger, oldest first.

    `checkpoint` is the verification state from which the next incremental backup continues. `listing` is a digest of
    the files' sizes and modification times in storage before they were verified (see `backup.incremental`). A restore
    and a full verification use neither field.

    Do not add a field without a new format version. Released operators reject a manifest with an unknown field.
    """

    version: int = Field(default=_VERSION, ge=1, le=_VERSION)
    backup: str
    backup_uid: str
    schedule: str | None = None
    network: str
    namespace: str
    network_uid: str
    node: str
    created_at: AwareDatetime
    tx_id: Annotated[TxID, PlainValidator(_tx_id), PlainSerializer(str, return_type=str)]
    recovery_count: int
    services: Annotated[tuple[ServiceIdentity, ...], FailFast(), AfterValidator(distinct_services)] = Field(
        min_length=1
    )
    chunks: Files = Field(min_length=1)
    """In a large manifest that `load` returns, a ChunkList takes the place of the tuple."""
    snapshots: Files = ()
    versions: LedgerVersions | None = None
    checkpoint: str | None = None
    listing: Digest | None = None

    @property
    def files(self) -> tuple[StoredFile, ...]:
        """All files that the backup needs."""
        return (*self.chunks, *self.snapshots)

    @property
    def was_verified(self) -> bool:
        """Whether the backup was verified when it was created. Only a verification produces a checkpoint."""
        return self.checkpoint is not None


def files_of(manifests: Iterable[Manifest]) -> Iterator[StoredFile]:
    """Yield the files of these backups in order, without most of the repeats."""
    blocks = (block for manifest in manifests for block in (*blocks_of(manifest.chunks), manifest.snapshots))
    return chain.from_iterable({id(block): block for block in blocks}.values())


def outline(manifest: Manifest) -> tuple[bytes, Sequence[StoredFile]]:
    """Return the outline and the leading chunks of a manifest (see `chunk_lists`)."""
    changes = {"created_at": manifest.created_at.astimezone(UTC), "chunks": manifest.chunks[-_OUTLINED_CHUNKS:]}
    text = manifest.model_copy(update=changes).model_dump_json(by_alias=True, exclude_none=True, indent=1)
    return text.encode(), manifest.chunks[:-_OUTLINED_CHUNKS]


def dump(manifest: Manifest) -> bytes:
    """Serialize the manifest for storage."""
    content = BytesIO()  # `bytes.join` would hold the text twice.
    content.writelines(join(*outline(manifest)))
    return content.getvalue()


def digest_manifest(manifest: Manifest) -> str:
    """Return the SHA-256 of the serialized manifest, in hexadecimal."""
    digest = hashlib.sha256()
    for piece in join(*outline(manifest)):
        digest.update(piece)
    return digest.hexdigest()


def _fields(content: bytes) -> dict[str, Any]:
    """Parse a manifest's JSON into a dictionary. Raises BadManifest unless it is a JSON object within the limits.

    Parsing is separate from validation to save memory. When pydantic validates JSON text, it copies the whole input
    into each error.
    """
    try:
        check_json(content.decode("latin-1"), "it")  # brackets, commas and quotes are the same bytes in UTF-8
        fields = from_json(content)
    except LimitExceeded as error:
        raise BadManifest(str(error)) from error
    except ValueError as error:
        raise BadManifest(f"Invalid JSON: {error}") from error
    if not isinstance(fields, dict):
        raise BadManifest("Input should be an object")
    if fields.keys() - {"version"} and not fields.keys() & _IDENTIFYING_FIELDS:
        raise NotAManifest("It has none of the fields that identify a manifest.")
    return fields


def load(
    content: bytes | Iterable[bytes], source: str = "the manifest", leading: Sequence[StoredFile] = ()
) -> Manifest:
    """Parse a manifest that `dump` wrote, in pieces if it can be large, or an outline with its `leading` chunks.

    Raises NewerFormat if a later release wrote the manifest, and BadManifest if it is invalid. `source` is the name
    that the NewerFormat message uses for the manifest.
    """
    try:
        if not isinstance(content, bytes):
            content, leading = split(content)
        fields = _fields(content)
        stored_formats.BACKUP_MANIFEST.check(fields.get("version"), source)
        found = Manifest.model_validate(fields)
    except ValidationError as error:
        first = error.errors()[0]
        field = ".".join(map(str, first["loc"]))
        raise BadManifest(f"{field}: {first['msg']}" if field else first["msg"]) from error
    return found.model_copy(update={"chunks": ChunkList((*blocks_of(leading), found.chunks))}) if leading else found
