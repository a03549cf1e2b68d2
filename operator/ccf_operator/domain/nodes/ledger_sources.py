"""What to consider when choosing the node whose ledger a backup, the archive or a new node copies."""

from __future__ import annotations

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Participation
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import LedgerCheck, VolumeRecord


def primary_of(network: NetworkStatus) -> NodeRecord | None:
    """Return the node that was last seen as the primary."""
    return next((network.node(it.node) for it in network.quorum.evidence if it.state is Participation.PRIMARY), None)


def is_known_as_damaged(network: NetworkStatus, volume: str) -> bool:
    """Return whether the network's status reports damage to the ledger on this volume."""
    found = network.volume(volume)
    return found is not None and found.check is not None and found.check.damage is not None


def uncompared_volumes(status: NetworkStatus) -> set[str]:
    """Return the volumes of live nodes whose older files a recovery skipped, and that no scrub has read since."""
    return {
        volume.name
        for record in status.current_nodes()
        if (volume := status.volume(record.volume)) is not None and volume.deferred_generation is not None
        if volume.check is None or volume.check.generation < volume.deferred_generation or not volume.check.whole_at
    }


def present_check(status: NetworkStatus, record: NodeRecord) -> LedgerCheck | None:
    """Return the last check of a node's volume, if it covered the generation that this node writes."""
    volume = status.volume(record.volume)
    return check_of(volume, record.generation) if volume is not None else None


def check_of(volume: VolumeRecord, generation: int) -> LedgerCheck | None:
    return volume.check if volume.check is not None and volume.check.generation == generation else None
