"""When a network can be backed up, and from which node's volume."""

from __future__ import annotations

from ccf_operator.api.backup import BackupReason, CCFBackupStatus
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Participation
from ccf_operator.api.spec import AccessMode
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.backups.conditions import may_try, set_incomplete
from ccf_operator.domain.backups.plan import BackupView

SERVING = (Phase.RUNNING, Phase.DEGRADED)


def begin_try(status: CCFBackupStatus, view: BackupView) -> NodeRecord | None:
    """The node of the next try, if one begins now; it is written into `status`, or else what is waited for."""
    if (obstacle := find_obstacle(view)) is not None:
        set_incomplete(status, *obstacle, view.now)
        return None
    if view.network is None or not may_try(status, view.now):
        return None
    node = choose_node(view.network, status.node if status.failures else None)
    if node is None:
        set_incomplete(status, BackupReason.NO_NODE, "no node serves whose volume can be read", view.now)
        return None
    status.attempts, status.node = status.attempts + 1, node.name
    set_incomplete(status, BackupReason.STARTING, f"the volume of {node.name} is to be copied", view.now)
    return node


def find_obstacle(view: BackupView) -> tuple[BackupReason, str] | None:
    """Reason and message of what a copy has to wait for."""
    network = view.network
    if network is None or view.network_spec is None:
        return BackupReason.NO_NETWORK, f"there is no CCFNetwork {view.spec.network} here"
    exclusive = view.network_spec.storage.access_mode is AccessMode.READ_WRITE_ONCE_POD
    if exclusive and view.spec.destination.volume_snapshot is None:
        why = "its volumes are ReadWriteOncePod: no second pod can read them; use destination.volumeSnapshot"
        return BackupReason.VOLUMES_NOT_SHARED, why
    busy = network.attempt is not None or network.start is not None or network.quorum.unseen_since is not None
    if busy or network.phase not in SERVING:
        return BackupReason.WAITING, f"until the network serves; it is {network.phase}, and a recovery comes first"
    return None


def choose_node(network: NetworkStatus, failed: str | None = None) -> NodeRecord | None:
    """The node beside which to read: never the primary if another will do, nor a volume that is known as damaged, nor
    the node beside which it has just `failed`."""
    primary = primary_of(network)

    def burden(record: NodeRecord) -> tuple[bool, bool, bool, str]:
        return is_known_as_damaged(network, record.volume), record.name == failed, record is primary, record.name

    staying = (it for it in network.nodes if it.stop is None and it.ended is None and it.machine)
    return min((it for it in staying if it.serves_whole_ledger), key=burden, default=None)


def recovery_seqno(network: NetworkStatus) -> int | None:
    """Where the service that was recovered last begins; None of one that never was.

    CCF closes that chunk as the service opens (CCF facts §5, §8.2), but its backups do so some time after the primary:
    a copy that has waited for the recovery would hold nothing but the service of before.
    """
    service = network.service
    return service.create_tx_id.seqno if service.recovery_count and service.create_tx_id is not None else None


def primary_of(network: NetworkStatus) -> NodeRecord | None:
    """The node that was last seen to lead."""
    return next((network.node(it.node) for it in network.quorum.evidence if it.state is Participation.PRIMARY), None)


def is_known_as_damaged(network: NetworkStatus, volume: str) -> bool:
    """Whether the status of a network says so of a volume's ledger."""
    found = network.volume(volume)
    return found is not None and found.check is not None and found.check.damage is not None
