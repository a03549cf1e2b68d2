"""Decides whether a network can be backed up now, and which node's volume to copy."""

from __future__ import annotations

from ccf_operator.api.backup import BackupReason, CCFBackupStatus
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import AccessMode, CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.backups.conditions import is_backoff_over, set_incomplete
from ccf_operator.domain.backups.plan import BackupView
from ccf_operator.domain.helper_pods.long_reads import is_recovery_near, must_stop_long_reads
from ccf_operator.domain.nodes.ledger_sources import is_known_as_damaged, primary_of, uncompared_volumes
from ccf_operator.domain.volumes.snapshots import supports_snapshot_requests

SERVING = (Phase.RUNNING, Phase.DEGRADED)


def begin_backup_attempt(status: CCFBackupStatus, view: BackupView) -> NodeRecord | None:
    """Start the next attempt if possible, and return its node. Record that node, or the reason to wait, in `status`."""
    if (obstacle := find_obstacle(view)) is not None:
        set_incomplete(status, *obstacle, view.now)
        return None
    if view.network is None or not is_backoff_over(status, view.now):
        return None
    node = choose_node(view.network, status.node if status.failures else None)
    if node is None:
        set_incomplete(
            status,
            BackupReason.NO_NODE,
            "The backup is waiting for a serving node that has the complete ledger on its volume.",
            view.now,
        )
        return None
    status.attempts, status.node = status.attempts + 1, node.name
    set_incomplete(
        status, BackupReason.STARTING, f"The operator is starting to back up the volume of node {node.name}.", view.now
    )
    return node


def find_obstacle(view: BackupView, *, is_under_way: bool = False) -> tuple[BackupReason, str] | None:
    """Return the reason and the message if the backup cannot start now, or cannot continue if it `is_under_way`."""
    network = view.network
    if network is None or view.network_spec is None:
        return BackupReason.NO_NETWORK, f"CCFNetwork {view.spec.network} does not exist in this namespace."
    exclusive = view.network_spec.storage.access_mode is AccessMode.READ_WRITE_ONCE_POD
    if exclusive and view.spec.destination.volume_snapshot is None:
        why = (
            "The network's volumes are ReadWriteOncePod, so a copier pod cannot mount them. Create a backup with "
            "spec.destination.volumeSnapshot instead."
        )
        return BackupReason.VOLUMES_NOT_SHARED, why
    busy = must_stop_long_reads(network) if is_under_way else is_recovery_near(network)
    if busy or network.phase not in SERVING:
        why = (
            "The backup is waiting until the network is serving and no recovery is pending. The network's phase is "
            f"{network.phase}."
        )
        return BackupReason.WAITING, why
    return None


def choose_node(network: NetworkStatus, failed: str | None = None) -> NodeRecord | None:
    """Return the best node to copy from, or None if no node is eligible.

    In order of priority, avoid a node with a damaged volume, the node where the last attempt `failed`, a node with
    files that a recovery skipped, and the primary.
    """
    primary = primary_of(network)
    uncompared = uncompared_volumes(network)

    def rank(record: NodeRecord) -> tuple[bool, bool, bool, bool, str]:
        is_damaged = is_known_as_damaged(network, record.volume)
        return is_damaged, record.name == failed, record.volume in uncompared, record is primary, record.name

    live = (it for it in network.nodes if it.stop is None and it.ended is None and it.machine)
    return min((it for it in live if it.serves_complete_ledger), key=rank, default=None)


def can_close_chunk(spec: CCFNetworkSpec, network: NetworkStatus) -> bool:
    """Return whether a backup is expected to include the open ledger chunk.

    A snapshot closes that chunk. Before CCF 7.0.0, the operator can trigger one only through an operator member.
    """
    primary = primary_of(network)
    return spec.governance.operator_member is not None or primary is None or supports_snapshot_requests(primary)


def recovery_seqno(network: NetworkStatus) -> int | None:
    """Return the first seqno of the most recently recovered service, or None if there was no recovery.

    A copier must wait until the ledger chunk with this seqno is closed on the volume that it copies. CCF closes that
    chunk when the service opens (CCF facts §5, §8.2), but the other nodes close it later than the primary. Without the
    wait, a backup right after a recovery would contain only the previous service.
    """
    service = network.service
    return service.create_tx_id.seqno if service.recovery_count and service.create_tx_id is not None else None
