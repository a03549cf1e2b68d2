"""Records which generations of each volume hold the ledger of the open service (rule 17)."""

from collections.abc import Set

from ccf_operator.api.node_status import Command
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.volumes.dropped import kept_after_reuse


def updated_volumes(status: NetworkStatus) -> list[VolumeRecord]:
    """Return the volume records, updated with the generations that hold the open service's ledger.

    A joiner's generation is a complete copy. A winner's generation is complete only with the generations before it.
    Nodes of pending configurations count too, because their acknowledgements may have committed transactions.
    """
    service, known = status.service, status.configuration
    if service.opened_at is None or known is None:
        return status.volumes
    trusted = set(known.nodes).union(*known.pending)
    return [_with_ledger(status, volume, trusted) for volume in status.volumes]


def _with_ledger(status: NetworkStatus, volume: VolumeRecord, trusted: Set[str]) -> VolumeRecord:
    key = status.service.public_key
    for record in status.nodes_on_volume(volume.name):
        if record.node_id not in trusted or record.generation <= max(volume.lineage, default=-1):
            continue
        holds_a_copy = bool(volume.lineage) and volume.service == key
        if record.command is Command.RECOVER or (holds_a_copy and record.joined_at is None):
            continue
        kept = kept_after_reuse(volume, key)
        volume = volume.model_copy(update={"lineage": [record.generation], "service": key, "kept_generations": kept})
    return volume
