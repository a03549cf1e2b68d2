"""The real kube-scheduler, with Kubernetes nodes in zones and volumes that can be used only in their zone."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager

from ccf_operator.model.labels import HOSTNAME, ZONE
from ccf_operator.runtime.cancellation import cancel_and_wait
from integration.control_plane import Program
from integration.world.api import Raw
from integration.world.world import World

POOL = "example.com/pool"


@asynccontextmanager
async def scheduled_in_zones(world: World, zones: str) -> AsyncIterator[Raw]:
    """Add a Kubernetes node for each letter in `zones`, and yield the spec fields with which a network uses them.

    The Kubernetes nodes are tainted, so that the scheduler gives them no pods that other tests have left behind.
    """
    api, pool, plane = world.api, world.namespace, world.control_plane
    machines = {f"{pool}-{zone}{number}": zone for number, zone in enumerate(zones)}
    taint = {"key": POOL, "value": pool, "effect": "NoSchedule"}
    for name, zone in machines.items():
        await world.kubelet.add_machine(name)
        labels = {ZONE: zone, HOSTNAME: name, POOL: pool}
        await api.patch(f"/api/v1/nodes/{name}", {"metadata": {"labels": labels}, "spec": {"taints": [taint]}})
        room = {"cpu": "8", "memory": "16Gi", "pods": "110"}
        await api.patch(f"/api/v1/nodes/{name}/status", {"status": {"capacity": room, "allocatable": room}})
    zonal = {"metadata": {"name": pool}, "provisioner": "example.com/disk", "volumeBindingMode": "WaitForFirstConsumer"}
    await api.ask("POST", "/apis/storage.k8s.io/v1/storageclasses", zonal)
    options = [f"--kubeconfig={plane.kubeconfig}", "--leader-elect=false", "--secure-port=0"]
    scheduler = Program(
        "kube-scheduler", world.directory / "scheduler.log", [str(plane.binaries / "kube-scheduler"), *options]
    )
    world.kubelet.schedules = False
    scheduler.start()
    provisioner = asyncio.create_task(_provision(world, machines))
    try:
        yield {"pods": {"nodeSelector": {POOL: pool}, "tolerations": [taint]}, "storage": {"storageClassName": pool}}
    finally:
        await cancel_and_wait(provisioner)
        scheduler.kill()
        await api.ask("DELETE", f"/apis/storage.k8s.io/v1/storageclasses/{pool}")


async def _provision(world: World, zones: Mapping[str, str]) -> None:
    """Create each PVC's volume in the zone of the Kubernetes node that the scheduler has selected."""
    path, done = f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims", set()
    async for change in world.api.watch(path):
        for claim in change.items:
            name, annotations = claim["metadata"]["name"], claim["metadata"].get("annotations", {})
            if name not in done and (machine := annotations.get("volume.kubernetes.io/selected-node")):
                done.add(name)
                term = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zones[machine]]}]}
                affinity = {"required": {"nodeSelectorTerms": [term]}}
                await world.kubelet.provision(f"{path}/{name}", claim, nodeAffinity=affinity)
                bound = {"metadata": {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}}
                await world.api.patch(f"{path}/{name}", bound)
