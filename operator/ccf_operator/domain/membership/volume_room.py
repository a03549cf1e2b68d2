"""Whether there is room on a volume for what a new node would write, as far as its pods have told of it."""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.ledger_history import least_snapshot
from ccf_operator.domain.nodes.termination import found_no_room
from ccf_operator.domain.nodes.volume_use import has_grown_since, known_ledger_bytes, last_measurement

REMEMBERED = timedelta(hours=1)
"""How long a volume that was too full is avoided after its node has ended."""

SPARED = 10
"""What a node writes that has the ledger on its volume already, and a snapshot: less than such a part of it."""


def missing_room(context: ReadOnlyContext, volume: VolumeRecord) -> int:
    """How many bytes more a node on this volume would write than are free; 0: there is room, or nobody knows."""
    measured = last_measurement(volume)
    if (
        measured is None
        or measured.free_bytes is None
        or not _is_known(context.status, volume, measured.at, context.now)
    ):
        return 0
    if has_grown_since(context, volume, measured):
        return 0
    ledger = known_ledger_bytes(context.status)
    damaged = volume.check is not None and volume.check.damage is not None
    mark = context.status.high_water_mark
    # Before so many transactions there may be no snapshot.
    is_long = mark is not None and mark.tx_id.seqno >= context.spec.snapshots.tx_count
    if not volume.lineage or damaged or least_snapshot(context.status, context.spec) is None or not is_long:
        written = ledger
    elif volume.service == context.status.service.public_key:
        written = ledger // SPARED
    else:  # it has missed a recovery, and has the beginning
        written = max(ledger // SPARED, ledger - (measured.ledger_bytes or 0))
    return max(0, written - measured.free_bytes)


def _is_known(status: NetworkStatus, volume: VolumeRecord, measured_at: datetime, now: datetime) -> bool:
    """Whether it is as it was: nobody looks at a volume any more whose node has ended, and somebody may make room."""
    ends = (record.ended.at for record in status.nodes_on_volume(volume.name) if record.ended is not None)
    return now - max([measured_at, *ends]) < REMEMBERED


def lacks_room(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Whether a node on this volume would fill it."""
    return missing_room(context, volume) > 0


def refused_for_room_at(status: NetworkStatus, volume: VolumeRecord) -> datetime | None:
    """When `stage` found no room for the last node on a volume; None: it did not, as far as is on record."""
    failures = status.join_failures
    if failures is not None and failures.full_volume == volume.name:
        return failures.last_at
    last = max(status.nodes_on_volume(volume.name), key=lambda record: record.generation, default=None)
    return last.ended.at if last is not None and last.ended is not None and found_no_room(last.ended) else None
