"""What `stage scrub` says of a volume at its end: one JSON object, the termination message of its container."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass

from ccf_operator.contract.pod_report import UNREADABLE, load_report
from ccf_operator.model.txid import TxID

_DAMAGE_LIMIT = 400

MOST_REMOVED = 64
"""How many generations that were emptied are told, and kept on record: the newest."""


@dataclass(frozen=True)
class ScrubReport:
    """`up_to` is the TxID up to which the ledger was found whole, `damage` what is wrong with it, if anything; `whole`:
    it was read from its first entry on.

    `newest_snapshot` is the seqno of the newest of the `snapshots` that the ledger proves; `proven_snapshots` and
    `unproven_snapshots` are the seqnos of the newest few of each kind, the newest first. `removed` are generations
    of the volume that scrubbers have emptied, or begun to: one that was killed has told nobody.
    `generations_with_snapshots` are those before the ledger's own in which snapshots are left, the oldest few. Sizes
    are in bytes.
    """

    whole: bool
    up_to: TxID | None
    damage: str | None
    snapshots: int
    newest_snapshot: int | None
    ledger_bytes: int
    free_bytes: int
    size_bytes: int
    removed: tuple[int, ...] = ()
    proven_snapshots: tuple[int, ...] = ()
    unproven_snapshots: tuple[int, ...] = ()
    generations_with_snapshots: tuple[int, ...] = ()
    snapshot_bytes: int | None = None
    """Of the newest, proven or not."""


def dump_report(report: ScrubReport) -> str:
    """The report as JSON, short enough for a termination message."""
    damage = report.damage[:_DAMAGE_LIMIT] if report.damage is not None else None
    up_to = str(report.up_to) if report.up_to is not None else None
    removed = sorted(report.removed)[-MOST_REMOVED:]
    return json.dumps({**asdict(report), "up_to": up_to, "damage": damage, "removed": removed}, separators=(",", ":"))


def parse_report(text: str) -> ScrubReport | None:
    """What `dump_report` has made; None for anything else."""
    try:
        found = load_report(text)
        up_to = TxID.parse(found["up_to"]) if found["up_to"] is not None else None
        listed = ("removed", "proven_snapshots", "unproven_snapshots", "generations_with_snapshots")
        lists = {key: tuple(found.get(key, ())) for key in listed}
        return ScrubReport(**{**found, "up_to": up_to, **lists})
    except UNREADABLE:
        return None
