"""Runs the Cluster Autoscaler (`go/autoscaler`), which is built and started on demand.

Each zone is a node group. The autoscaler can delete every Kubernetes node but the one that the service proxy needs.
"""

import signal
from pathlib import Path

from e2e.cluster import pki
from e2e.cluster.api import Api, NotFound, wait_until
from e2e.cluster.binaries import Module, ensure_binaries
from e2e.cluster.daemons import Daemon
from e2e.cluster.layout import CGROUP, PROXY_MACHINE, SOURCE, machines

AUTOSCALER = Daemon("cluster-autoscaler")
BOOT_SECONDS = 150
"""How long a new Kubernetes node takes by default."""

_MODULE = Module("autoscaler", {"autoscaler": "ccf.dev/e2e/cluster/autoscaler"}, {})
_STATUS = "/api/v1/namespaces/kube-system/configmaps/cluster-autoscaler-status"
_KEEP = {"cluster-autoscaler.kubernetes.io/scale-down-disabled": "true"}
_SETTINGS = (
    # By default, the autoscaler waits ten minutes before it removes a Kubernetes node.
    "--scale-down-unneeded-time=30s",
    "--scale-down-delay-after-add=1m",
    "--scale-down-delay-after-failure=30s",
    "--unremovable-node-recheck-timeout=20s",
    # One CCF node requests just over half of a small host, which the default would keep.
    "--scale-down-utilization-threshold=0.7",
)


def build() -> Path:
    """Build the program unless it is cached, and return its directory. Raises ClusterError."""
    return ensure_binaries([_MODULE])


def start(api: Api, programs: Path, boot_seconds: int) -> None:
    """Start the autoscaler for the Kubernetes nodes of the current shape, unless it runs.

    It runs outside the cluster's network namespace, because it calls the command `cluster`.
    """
    api.merge(f"/api/v1/nodes/{PROXY_MACHINE.name}", {"metadata": {"annotations": _KEEP}})
    arguments = [
        f"--kubeconfig={pki.administrator_kubeconfig()}",
        f"--cluster-command={SOURCE / 'cluster'}",
        f"--boot-time={boot_seconds}s",
        *(f"--zone-of={one.name}={one.zone}" for one in machines()),
    ]
    api.delete(_STATUS)
    AUTOSCALER.start([programs / "autoscaler", *arguments, *_SETTINGS], f"{CGROUP}/control-plane")
    wait_until(lambda: _has_scanned(api), "the first scan of the autoscaler", 120)


def _has_scanned(api: Api) -> bool:
    AUTOSCALER.require_running()
    try:
        return "autoscalerStatus: Running" in api.get(_STATUS)["data"]["status"]
    except NotFound:
        return False


def stop(api: Api) -> None:
    """Stop the autoscaler, and remove its taints. The Kubernetes nodes that it has deleted stay off."""
    if AUTOSCALER.pid is None:
        return
    AUTOSCALER.stop(signal.SIGKILL)
    for node in api.get("/api/v1/nodes")["items"]:
        taints = [one for one in node["spec"].get("taints", ()) if not one["key"].endswith("ClusterAutoscaler")]
        api.merge(f"/api/v1/nodes/{node['metadata']['name']}", {"spec": {"taints": taints}})
