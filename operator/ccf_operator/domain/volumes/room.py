"""This module uses the measurements of earlier pods to estimate whether a volume has enough space for a new node."""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck, VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import found_no_room
from ccf_operator.domain.volumes.disk_space import (
    VolumeUse,
    has_grown_since,
    known_ledger_bytes,
    last_measurement,
    transactions_left,
)
from ccf_operator.domain.volumes.ledger_length import LedgerLength, ledger_length
from ccf_operator.domain.volumes.snapshots import least_snapshot
from ccf_operator.model.quantities import to_bytes

REMEMBERED = timedelta(hours=1)
"""How long the operator avoids a volume that was too full, counted from the termination of its node."""

SPARED = 10
"""A node that has the ledger and a snapshot on its volume writes less than 1/SPARED of the ledger's size."""

SNAPSHOTS_OF_ROOM = 4
"""A snapshot for a joiner needs room for this many. A rollout takes several before a volume is measured again."""


def missing_room(context: ReadOnlyContext, volume: VolumeRecord) -> int:
    """Return how many more free bytes a new node needs on this volume, or 0 if it has enough or that is unknown."""
    measured = last_measurement(volume)
    if (
        measured is None
        or measured.free_bytes is None
        or not _is_measurement_recent(context.status, volume, measured.at, context.now)
    ):
        return 0
    claim = context.claim(volume.name)
    grows_when_mounted = claim is not None and claim.pending_resize is not None
    if grows_when_mounted or has_grown_since(context, volume, measured):
        return 0
    ledger = known_ledger_bytes(context.status)
    damaged = volume.check is not None and volume.check.damage is not None
    if not volume.lineage or damaged or not _expects_snapshot(context):
        written = ledger
    elif volume.service == context.status.service.public_key:
        written = ledger // SPARED
    else:  # The volume missed a recovery, so it has only the beginning of the ledger.
        written = max(ledger // SPARED, ledger - (measured.ledger_bytes or 0))
    return max(0, written - measured.free_bytes)


def _expects_snapshot(context: ReadOnlyContext) -> bool:
    """Return whether a joiner should find a snapshot. `stage` checks the space again once it knows."""
    status = context.status
    if least_snapshot(status, context.spec) is None:
        return False
    if status.attempt is not None and any(candidate.snapshot for candidate in status.attempt.candidates):
        return True
    # Imported volumes have no high-water mark, and may have come without snapshots.
    return status.high_water_mark is not None and ledger_length(status, context.spec) is LedgerLength.LONG


def _is_measurement_recent(status: NetworkStatus, volume: VolumeRecord, measured_at: datetime, now: datetime) -> bool:
    """Return whether a measurement of a volume's free space is recent enough to rely on.

    It expires `REMEMBERED` after it was taken or after the volume's last node terminated, whichever is later. It must
    expire because an administrator may free space on a volume that is no longer measured.
    """
    ends = (record.ended.at for record in status.nodes_on_volume(volume.name) if record.ended is not None)
    return now - max([measured_at, *ends]) < REMEMBERED


def lacks_room(context: ReadOnlyContext, volume: VolumeRecord) -> bool:
    """Return whether a new node would run out of disk space on this volume."""
    return missing_room(context, volume) > 0


def has_room_for_snapshot(context: ReadOnlyContext) -> bool:
    """Return whether no measurement shows that one more snapshot could fill a volume. Every node stores a copy.

    Until a scrub has seen a snapshot, the state may be as large as the ledger.
    """
    status = context.status
    volumes = [volume for record in status.joined_nodes() if (volume := status.volume(record.volume)) is not None]
    seen = (volume.check.snapshot_bytes or 0 for volume in volumes if volume.check is not None)
    size = max(seen, default=0) or known_ledger_bytes(status)
    for volume in volumes:
        measured = last_measurement(volume)
        if measured is None or measured.free_bytes is None or has_grown_since(context, volume, measured):
            continue
        if measured.free_bytes < SNAPSHOTS_OF_ROOM * size:
            return False
        if isinstance(measured, LedgerCheck) and _may_be_half_used(status, measured):
            return False
    return True


def _may_be_half_used(status: NetworkStatus, check: LedgerCheck) -> bool:
    """Return whether the transactions since a scrub may have used half of the space that was free then."""
    mark, left = status.high_water_mark, transactions_left(check)
    if mark is None or left is None or check.committed is None:
        return False
    return 2 * (mark.tx_id.seqno - check.committed.seqno) > left


def size_for_replacements(context: ReadOnlyContext) -> str | None:
    """Return the size that the spec needs if only the larger PVCs in use have enough space for the ledger, or None."""
    wanted = to_bytes(context.spec.storage.size)
    if not wanted or not VolumeUse("new", wanted - known_ledger_bytes(context.status), wanted).is_filling:
        return None
    claims = (context.claim(record.volume) for record in context.status.current_nodes())
    sizes = {to_bytes(claim.capacity) or 0: claim.capacity for claim in claims if claim is not None}
    return next((sizes[size] for size in sorted(sizes) if size > wanted), None)


def refused_for_room_at(status: NetworkStatus, volume: VolumeRecord) -> datetime | None:
    """Return when `stage` found too little space for the last node on a volume, or None if that is not recorded."""
    failures = status.join_failures
    if failures is not None and failures.full_volume == volume.name:
        return failures.last_at
    last = max(status.nodes_on_volume(volume.name), key=lambda record: record.generation, default=None)
    return last.ended.at if last is not None and last.ended is not None and found_no_room(last.ended) else None
