"""The open networks whose power the histories cut."""

import copy
from functools import cache

from ccf_operator.api.node_status import NodePlatform
from histories.service.power_events import UNSYNCED
from model.history import HOST_DATA, History
from model.steps.scenarios import heal_and_assert_healthy, kill

_CONFIDENTIAL = {
    "platform": "AKSVirtualNodes",
    "securityPolicy": {"configMapKeyRef": {"name": "policy", "key": "rego"}, "hostData": HOST_DATA},
}


_STANDING = {"allVolumesVerified": True, "outOfService": {"rpo": "2m"}}


@cache
def _network(durability: str, platform: str, standing: bool) -> History:
    history = History(
        1 if platform == "single node" else 3,
        ccfVersion="7.0.22",
        storage={"durability": durability},
        recovery={"startDeadline": "10s", "standingApproval": _STANDING if standing else None},
        confidential=_CONFIDENTIAL if platform == "confidential" else None,
    )
    history.cluster.platform, history.cluster.cached_in_vms = NodePlatform.SEV_SNP, UNSYNCED
    history.cluster.has_shared_storage = platform == "shared storage"
    history.settle()
    history.open()
    history.settle()
    if platform == "zfs":  # No new service opens on such volumes, but a recovery does.
        history.cluster.supports_synchronous_writes = False
        kill(history)
        heal_and_assert_healthy(history)
    history.write()
    history.settle()
    assert history.is_healthy(), history.status.message
    return history


def network(durability: str, platform: str = "local disks", *, standing: bool = False) -> History:
    return copy.deepcopy(_network(durability, platform, standing))
