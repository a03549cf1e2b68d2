"""This module tracks the disk usage of volumes, as measured by the last scrubber or `stage` container.

A node exits when its volume is full (CCF facts §14.6), so the operator warns when less than a fifth is free, or too
little for the next snapshots.
"""

from __future__ import annotations

from dataclasses import dataclass

from ccf_operator.api.ccf_settings import Snapshots
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck, StagedDiskSpace, VolumeRecord
from ccf_operator.contract.stage_report import parse_report
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.model.quantities import readable_size

FILLING = 5
"""A volume is filling when less than 1/FILLING of it is free."""

NEXT_SNAPSHOTS = 2
"""A volume is also filling when this many more snapshots do not fit. A node deletes one only after it wrote another."""

NEARLY_FULL = 20
"""A volume is nearly full when less than 1/NEARLY_FULL of it is free."""

LEAST_GROWTH = 64 << 20
"""The ledger growth, in bytes, that is always acceptable between snapshots. A joiner copies it in a second or two."""


@dataclass(frozen=True)
class VolumeUse:
    """The free space and the size of a volume, and the size of its newest snapshot, in bytes."""

    volume: str
    free: int
    size: int
    snapshot: int = 0

    @property
    def is_filling(self) -> bool:
        """Whether the volume is full enough to need an administrator's attention."""
        return self.free * FILLING < self.size or self.lacks_room_for_snapshots

    @property
    def lacks_room_for_snapshots(self) -> bool:
        """Whether the node's next snapshots may use all the free space."""
        return self.free < NEXT_SNAPSHOTS * self.snapshot

    @property
    def is_nearly_full(self) -> bool:
        """Whether the volume is so full that its node may exit soon."""
        return self.free * NEARLY_FULL < self.size

    @property
    def used_percent(self) -> int:
        """The used percentage of the volume, rounded down."""
        return (self.size - self.free) * 100 // self.size


def volume_use(context: ReadOnlyContext, volume: VolumeRecord) -> VolumeUse | None:
    """Return the disk usage of a volume, or None if it was never measured or has been expanded since."""
    check = volume.check
    if check is None or check.free_bytes is None or not check.size_bytes or has_grown_since(context, volume, check):
        return None
    return VolumeUse(volume.name, check.free_bytes, check.size_bytes, check.snapshot_bytes or 0)


def is_measured_without_node(volume: VolumeRecord) -> bool:
    """Return whether a scrubber has measured a volume since its last node terminated."""
    check = volume.check
    if check is None or check.failure is not None or check.interruptions:
        return False
    return bool(check.without_node) and check.generation in volume.lineage[-1:]


def has_started_since_measured(record: NodeRecord, volume: VolumeRecord | None) -> bool:
    """Return whether the volume's last scrub ran while no node used it, and before this node started on it.

    That measurement of the free space is outdated, because the node's init container has found enough space since.
    """
    check = volume.check if volume is not None else None
    return check is not None and bool(check.without_node) and check.generation != record.generation


def describe_use(use: VolumeUse) -> str:
    """Describe how full a volume is."""
    snapshots = f" Each of its snapshots needs {readable_size(use.snapshot)}." if use.lacks_room_for_snapshots else ""
    return f"Volume {use.volume} is {use.used_percent}% full, with {readable_size(use.free)} free.{snapshots}"


def capacity_of(context: ReadOnlyContext, volume: VolumeRecord) -> str | None:
    """Return the capacity of a volume's PVC as a Kubernetes quantity, or None if Kubernetes does not report one."""
    claim = context.claim(volume.name)
    return (claim.capacity or None) if claim is not None else None


def has_grown_since(context: ReadOnlyContext, volume: VolumeRecord, check: LedgerCheck | StagedDiskSpace) -> bool:
    """Return whether the capacity of a volume's PVC has changed since the measurement."""
    return check.capacity is not None and capacity_of(context, volume) not in (None, check.capacity)


def updated_room(context: ReadOnlyContext, volume: VolumeRecord) -> StagedDiskSpace | None:
    """Return the disk space that the latest successful `stage` container measured on a volume."""
    known = volume.room
    for record in context.status.nodes_on_volume(volume.name):
        pod = context.pod(record)
        if pod is None or pod.stage.terminated is None or (known is not None and known.generation >= record.generation):
            continue
        report = parse_report(pod.stage.terminated.message)
        if report is not None and report.room is not None:
            known = StagedDiskSpace(
                at=context.now,
                generation=record.generation,
                ledger_bytes=report.room.ledger_bytes,
                free_bytes=report.room.free_bytes,
                capacity=capacity_of(context, volume),
            )
    return known


def last_measurement(volume: VolumeRecord) -> LedgerCheck | StagedDiskSpace | None:
    """Return the latest measurement of a volume's free space and ledger size, or None if there is none.

    It comes from a scrubber or from a node's `stage` container. If both measured the same generation, the scrubber's
    result is the newer one, because `stage` runs before the node starts.
    """
    check, room = volume.check, volume.room
    if check is None or check.free_bytes is None:
        return room
    return room if room is not None and room.generation > check.generation else check


def known_ledger_bytes(status: NetworkStatus) -> int:
    """Return a lower bound for the size of the ledger that joiners receive, or 0 if it is unknown.

    The bound comes from the nodes that are not stopping and, outside a recovery, from every volume of the service.
    Other volumes do not count, because they may hold a longer ledger that a recovery did not choose.
    """
    sizes = [0]
    for record in status.live_nodes():
        if record.stop is not None or (volume := status.volume(record.volume)) is None:
            continue
        measured = last_measurement(volume)
        if measured is not None and measured.generation == record.generation:
            sizes.append(measured.ledger_bytes or 0)
        sizes.append(record.least_ledger_bytes or 0)  # A node that copies or backfills the ledger starts empty.
    for volume in status.volumes if status.attempt is None else ():
        check = volume.check
        if (
            check is not None
            and volume.service == status.service.public_key
            and check.generation in volume.lineage[-1:]
        ):
            sizes.append(check.ledger_bytes or 0)
    return max(sizes)


def volumes_in_use(context: ReadOnlyContext) -> dict[str, VolumeUse | None]:
    """Return the disk usage of the serving nodes' volumes, keyed by volume name."""
    names = sorted({record.volume for record in context.status.live_nodes() if record.serving})
    records = (context.status.volume(name) for name in names)
    return {it.name: volume_use(context, it) for it in records if it is not None}


def transactions_left(check: LedgerCheck) -> int | None:
    """Return how many more transactions of average size fit on a volume, or None if that is unknown."""
    if not check.ledger_bytes or check.free_bytes is None or check.committed is None:
        return None
    return check.free_bytes * check.committed.seqno // check.ledger_bytes


def snapshot_spacing(snapshots_spec: Snapshots, check: LedgerCheck | None, divisor: int) -> int:
    """Return the number of transactions between snapshots: `txCount`, or fewer if the transactions are large."""
    return min(snapshots_spec.tx_count, growth_step(check, divisor) or snapshots_spec.tx_count)


def growth_step(check: LedgerCheck | None, divisor: float = 1) -> int | None:
    """Return how many transactions of average size add enough bytes to justify a snapshot and a scrub, if known.

    That is `LEAST_GROWTH` divided by `divisor`, at any ledger size, or four times the size of a snapshot if that is
    more. Frequent snapshots of a large state would save no time and fill the volumes.
    """
    if check is None or check.up_to is None or not check.ledger_bytes:
        return None
    growth = max(int(LEAST_GROWTH / divisor), 4 * (check.snapshot_bytes or 0))
    return max(1, growth * check.up_to.seqno // check.ledger_bytes)
