"""This module defines the report of a pod that copied or verified a backup.

The pod writes the report as one JSON object in its container's termination message.
"""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from enum import StrEnum
from typing import Annotated, Any

from ccf_operator.contract.pod_report import read_report
from ccf_operator.contract.typed_json import ReadAs, Reader, TxIDText

_LIMIT = 700
MAX_REMOVED = 20
"""The maximum number of deleted backups in one report, because a termination message is limited to 4096 bytes."""


class Failure(StrEnum):
    """A storage problem or a timeout that prevented a backup. It becomes the reason of the backup's condition."""

    STORE_UNREACHABLE = "StoreUnreachable"
    STORE_FAILING = "StoreFailing"
    STORE_FULL = "StoreFull"
    ACCESS_DENIED = "AccessDenied"
    NO_BUCKET = "NoBucket"
    WRONG_REGION = "WrongRegion"
    WRONG_ADDRESSING_STYLE = "WrongAddressingStyle"
    CLOCK_SKEW = "ClockSkew"
    OBJECT_ARCHIVED = "ObjectArchived"
    REQUEST_REJECTED = "RequestRejected"
    NO_PROGRESS = "NoProgress"
    OTHER_BRANCH = "OtherBranch"


@dataclass(frozen=True)
class BackupReport:
    """The result of copying or verifying a backup.

    `tx_id` is the last transaction in the backup, or None if no backup was created. `problem` explains why none was
    created, or what is wrong with the backup or its retention. `failure` is the category of that problem, if it has
    one. `damage` describes corruption of the ledger on the node's volume.

    `verified` is whether the copy was found intact, or None if no copy was verified. `bytes` is the total size of the
    backup, and `sent_bytes` is the part that was uploaded. `removed` lists the backups that retention deleted.
    `retention_failed` is whether retention could not finish. In that case, `problem` gives the cause.

    `missed_seqno` is the seqno that the pod waited for, if the backup ends before it.

    `existing` describes a stored backup that has the requested name, but that another CCFBackup object created.
    """

    tx_id: TxIDText | None = None
    recovery_count: int = 0
    service_key: str | None = None
    first_service_key: str | None = None
    manifest_digest: str | None = None
    bytes: int = 0
    sent_bytes: int = 0
    verified: bool | None = None
    problem: str | None = None
    failure: Failure | None = None
    damage: str | None = None
    removed: tuple[str, ...] = ()
    retention_failed: bool = False
    missed_seqno: int | None = None
    existing: ExistingBackup | None = None


def _utc_time(text: str) -> datetime:
    return datetime.fromisoformat(text).astimezone(UTC)


@dataclass(frozen=True)
class ExistingBackup:
    """A stored backup according to its manifest: its content, its creation time and the network that it comes from."""

    content: BackupReport
    created_at: Annotated[datetime, ReadAs(str, _utc_time)]
    network: str
    namespace: str
    network_uid: str


def dump_report(report: BackupReport) -> str:
    """Return the report as JSON, shortened to fit in a termination message."""
    return json.dumps(_to_fields(report), separators=(",", ":"))


def _to_fields(report: BackupReport) -> dict[str, Any]:
    short = {name: text[:_LIMIT] for name in ("problem", "damage") if (text := getattr(report, name)) is not None}
    tx_id = str(report.tx_id) if report.tx_id is not None else None
    fields = {**asdict(report), **short, "tx_id": tx_id, "removed": report.removed[:MAX_REMOVED]}
    if (existing := report.existing) is not None:
        fields["existing"] |= {"content": _to_fields(existing.content), "created_at": existing.created_at.isoformat()}
    return fields


def parse_report(text: str) -> BackupReport | None:
    """Parse a report that `dump_report` wrote. Return None for any other text."""
    reader = Reader(BackupReport, converts_scalars=True, rejects_unknown_keys=True)
    return read_report(reader.read, text, required=["removed"])
