"""What the operator tells a pod that copies a ledger to a store, or from one: one JSON object, its argument.

Credentials are none of it: they are in a directory that is mounted from a Secret.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, fields
from datetime import UTC, date, datetime
from typing import Any

AUTHORITIES = "certificate-authorities.pem"
"""File beside a bucket's credentials: authorities that its certificate may be of."""


@dataclass(frozen=True)
class Location:
    """Where backups are kept: in a bucket, or on a volume that the pod mounts; `prefix` is below it. `endpoint` is a
    URL, None that of AWS. The rest is said to the store with what it is given, by the names and values of S3."""

    prefix: str
    bucket: str | None = None
    endpoint: str | None = None
    region: str | None = None
    server_side_encryption: str | None = None
    sse_kms_key_id: str | None = None
    object_lock_mode: str | None = None
    object_lock_days: int = 0


@dataclass(frozen=True)
class Retention:
    """Of the backups of one schedule, how many of the newest stay, and of how many of the last days the newest one."""

    keep_last: int
    keep_daily: int = 0

    def kept(self, made_at: Mapping[str, datetime]) -> set[str]:
        """Names of the backups that stay, of those made at these times; days are of UTC."""
        newest_first = sorted(made_at, key=made_at.__getitem__, reverse=True)
        newest_of_day: dict[date, str] = {}
        for name in newest_first:
            newest_of_day.setdefault(made_at[name].astimezone(UTC).date(), name)
        return {*newest_first[: self.keep_last], *list(newest_of_day.values())[: self.keep_daily]}


@dataclass(frozen=True)
class CopyOrder:
    """Copy the ledger that the node of a generation writes, and read the copy back if `verify`: with a `base`, the
    digest of an earlier manifest, no more of it than is new since that.

    `retention` is of the schedule, if there is one. `progress_deadline`: for how many seconds it may come no further.
    `awaited_seqno`: a transaction whose chunk is about to be closed, which is waited for a while. `versions`: of CCF,
    which have written the ledger, as in the network's status.
    """

    location: Location
    backup: str
    backup_uid: str
    network: str
    namespace: str
    network_uid: str
    node: str
    generation: int
    verify: bool = True
    base: str | None = None
    bytes_per_second: int | None = None
    schedule: str | None = None
    retention: Retention | None = None
    progress_deadline: float = 600.0
    awaited_seqno: int | None = None
    versions: Mapping[str, Any] | None = None


@dataclass(frozen=True)
class VerifyOrder:
    """Read a backup back: from a store, or without a `location` the ledger of a generation on the pod's volume."""

    location: Location | None
    backup: str
    generation: int = 0
    progress_deadline: float = 600.0


@dataclass(frozen=True)
class RestoreOrder:
    """Put a backup on a volume, for a network; `backup` None: the newest one. `progress_deadline` as of a copy.

    Without a `location` the volume was made of a VolumeSnapshot, and is only read.
    """

    location: Location | None
    backup: str | None
    network: str
    namespace: str
    network_uid: str
    volume: str
    progress_deadline: float = 600.0


def dump_order(order: CopyOrder | VerifyOrder | RestoreOrder) -> str:
    """The order as JSON."""
    return json.dumps(asdict(order), separators=(",", ":"))


def copy_order(text: str) -> CopyOrder:
    """What `dump_order` has made of one. Raises ValueError."""
    found = _read(text, CopyOrder)
    retention = Retention(**found["retention"]) if found.get("retention") else None
    return CopyOrder(**{**found, "location": Location(**found["location"]), "retention": retention})


def verify_order(text: str) -> VerifyOrder:
    """What `dump_order` has made of one. Raises ValueError."""
    found = _read(text, VerifyOrder)
    return VerifyOrder(**{**found, "location": _location(found)})


def restore_order(text: str) -> RestoreOrder:
    """What `dump_order` has made of one. Raises ValueError."""
    found = _read(text, RestoreOrder)
    return RestoreOrder(**{**found, "location": _location(found)})


def _location(order: Mapping[str, Any]) -> Location | None:
    return Location(**order["location"]) if order["location"] else None


def _read(text: str, kind: type[CopyOrder | VerifyOrder | RestoreOrder]) -> dict[str, Any]:
    found = json.loads(text)
    known = {field.name for field in fields(kind)}
    if not isinstance(found, dict) or not found.keys() <= known:
        raise ValueError("an order of another version")
    return found
