"""How full the volumes of the nodes are, as the file systems themselves said when their ledgers were last read,
or their nodes were staged.

A node whose volume is full ends (CCF facts §14.6), so people are told while a fifth is left.
"""

from __future__ import annotations

from dataclasses import dataclass

from ccf_operator.api.ccf_settings import Snapshots
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck, StagedRoom, VolumeRecord
from ccf_operator.contract.stage_report import parse_report
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.model.quantities import readable_size

FILLING = 5
"""A volume is filling when less than such a part of it is free."""

NEARLY_FULL = 20
"""It is nearly full when less than such a part is."""

LEAST_GROWTH = 64 << 20
"""Bytes of the ledger between two snapshots that are never too many: a joiner copies them in a second or two."""


@dataclass(frozen=True)
class VolumeUse:
    """Room on a volume, in bytes."""

    volume: str
    free: int
    size: int

    @property
    def is_filling(self) -> bool:
        """Whether somebody should see to it."""
        return self.free * FILLING < self.size

    @property
    def is_nearly_full(self) -> bool:
        """Whether its node may end soon."""
        return self.free * NEARLY_FULL < self.size

    @property
    def used_percent(self) -> int:
        """How much of it is used, rounded down."""
        return (self.size - self.free) * 100 // self.size


def volume_use(context: ReadOnlyContext, volume: VolumeRecord) -> VolumeUse | None:
    """Room on a volume; None where nobody has measured it, or it has grown since."""
    check = volume.check
    if check is None or check.free_bytes is None or not check.size_bytes or has_grown_since(context, volume, check):
        return None
    return VolumeUse(volume.name, check.free_bytes, check.size_bytes)


def is_measured_without_node(volume: VolumeRecord) -> bool:
    """Return whether a scrubber has measured a volume since its last node terminated."""
    check = volume.check
    if check is None or check.failure is not None:
        return False
    return bool(check.without_node) and check.generation in volume.lineage[-1:]


def has_started_since_measured(record: NodeRecord, volume: VolumeRecord | None) -> bool:
    """Return whether the volume was measured before this node existed. Its init container has found enough space."""
    check = volume.check if volume is not None else None
    return check is not None and bool(check.without_node) and check.generation != record.generation


def describe_use(use: VolumeUse) -> str:
    """Describe how full a volume is."""
    return f"{use.volume} is {use.used_percent}% full, with {readable_size(use.free)} free"


def capacity_of(context: ReadOnlyContext, volume: VolumeRecord) -> str | None:
    """The size that a volume's claim has, as a Kubernetes quantity; None where Kubernetes does not say."""
    claim = context.claim(volume.name)
    return (claim.capacity or None) if claim is not None else None


def has_grown_since(context: ReadOnlyContext, volume: VolumeRecord, check: LedgerCheck | StagedRoom) -> bool:
    """Whether the claim of a volume has got another size since it was measured."""
    return check.capacity is not None and capacity_of(context, volume) not in (None, check.capacity)


def updated_room(context: ReadOnlyContext, volume: VolumeRecord) -> StagedRoom | None:
    """The room that the last node on a volume has found whose `stage` has ended well."""
    known = volume.room
    for record in context.status.nodes_on_volume(volume.name):
        pod = context.pod(record)
        if pod is None or pod.stage.terminated is None or (known is not None and known.generation >= record.generation):
            continue
        report = parse_report(pod.stage.terminated.message)
        if report is not None and report.room is not None:
            known = StagedRoom(
                at=context.now,
                generation=record.generation,
                ledger_bytes=report.room.ledger_bytes,
                free_bytes=report.room.free_bytes,
                capacity=capacity_of(context, volume),
            )
    return known


def last_measurement(volume: VolumeRecord) -> LedgerCheck | StagedRoom | None:
    """What is known last of the room on a volume and the size of its ledger: a node is staged, and then scrubbed."""
    check, room = volume.check, volume.room
    if check is None or check.free_bytes is None:
        return room
    return room if room is not None and room.generation > check.generation else check


def known_ledger_bytes(status: NetworkStatus) -> int:
    """How large the ledger is at least that joiners are given; 0: nobody knows.

    It is known by the nodes that stay, and outside a recovery by every volume of the service. Other volumes may hold a
    longer one that was not chosen.
    """
    sizes = [0]
    for record in status.live_nodes():
        if record.stop is not None or (volume := status.volume(record.volume)) is None:
            continue
        measured = last_measurement(volume)
        if measured is not None and measured.generation == record.generation:
            sizes.append(measured.ledger_bytes or 0)
        sizes.append(record.least_ledger_bytes or 0)  # one that copies, or is backfilled, has begun with nothing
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
    """Room on the volumes of the nodes that serve, by their names."""
    names = sorted({record.volume for record in context.status.live_nodes() if record.serving})
    records = (context.status.volume(name) for name in names)
    return {it.name: volume_use(context, it) for it in records if it is not None}


def transactions_left(check: LedgerCheck) -> int | None:
    """How many more transactions like those of its ledger a volume has room for; None where nobody can say."""
    if not check.ledger_bytes or check.free_bytes is None or check.committed is None:
        return None
    return check.free_bytes * check.committed.seqno // check.ledger_bytes


def snapshot_spacing(snapshots_spec: Snapshots, check: LedgerCheck | None) -> int:
    """After how many transactions like those of a ledger a snapshot is due: `txCount`, or fewer where they are large.

    So many as make a twentieth of the ledger, `LEAST_GROWTH`, or four snapshots, whichever is the most: where the state
    is as large as the ledger, snapshots spare nobody anything, and fill the volumes.
    """
    if check is None or check.up_to is None or not check.ledger_bytes:
        return snapshots_spec.tx_count
    growth = max(LEAST_GROWTH, check.ledger_bytes // 20, 4 * (check.snapshot_bytes or 0))
    return min(snapshots_spec.tx_count, max(1, growth * check.up_to.seqno // check.ledger_bytes))
