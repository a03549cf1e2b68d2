"""What a pod says that has made or verified a backup: one JSON object, the termination message of its container."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass
from enum import StrEnum

from ccf_operator.contract.pod_report import UNREADABLE, load_report
from ccf_operator.model.txid import TxID

_LIMIT = 400
MOST_REMOVED = 20
"""Backups that one report can name: a termination message has 4096 bytes."""


class Failure(StrEnum):
    """Why a copy was not made, where it is the store's doing or nobody's: the reason of a backup's condition."""

    STORE_UNREACHABLE = "StoreUnreachable"
    STORE_FAILING = "StoreFailing"
    STORE_FULL = "StoreFull"
    ACCESS_DENIED = "AccessDenied"
    NO_BUCKET = "NoBucket"
    NO_PROGRESS = "NoProgress"


@dataclass(frozen=True)
class BackupReport:
    """`tx_id` is the last transaction in the backup, None if none was made, and `problem` then says why; it also says
    what is wrong with one that was made, or with the retention. `failure`: what kind of problem it is, if it has one.
    `damage`: the ledger on the volume is damaged.

    `verified`: the copy was read back and is whole; None: it was not read, or there is none. `bytes` are of the whole
    backup, `sent_bytes` what had to be sent for it. `removed`: backups that the schedule's retention has ended.
    """

    tx_id: TxID | None = None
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


def dump_report(report: BackupReport) -> str:
    """The report as JSON, short enough for a termination message."""
    short = {name: text[:_LIMIT] for name in ("problem", "damage") if (text := getattr(report, name)) is not None}
    tx_id = str(report.tx_id) if report.tx_id is not None else None
    return json.dumps(
        {**asdict(report), **short, "tx_id": tx_id, "removed": report.removed[:MOST_REMOVED]}, separators=(",", ":")
    )


def parse_report(text: str) -> BackupReport | None:
    """What `dump_report` has made; None for anything else."""
    try:
        found = load_report(text)
        failure = Failure(found["failure"]) if found.get("failure") else None
        tx_id = TxID.parse(found["tx_id"]) if found.get("tx_id") else None
        return BackupReport(**{**found, "tx_id": tx_id, "failure": failure, "removed": tuple(found["removed"])})
    except UNREADABLE:
        return None
