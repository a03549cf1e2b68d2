"""Simulates the scheduler, volumes and kubelets of a few Kubernetes nodes in the test process."""

import asyncio
import itertools
import os
import socket
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from random import Random

import httpx

from ccf_operator.model import labels
from ccf_operator.model.labels import Role
from ccf_operator.runtime.cancellation import cancel_and_wait
from integration.world.api import Api, ApiError, Raw
from integration.world.cluster_dns import ClusterDns
from integration.world.kubelet_logs import serve_logs
from integration.world.pod_run import PodRun
from integration.world.trouble import Trouble
from simulator.faults import Faults

_subnets = itertools.count(os.getpid() * 7)
_claims: list[socket.socket] = []
"""Sockets that reserve subnets. They stay bound until the process exits."""


@dataclass
class Kubelet:
    """Runs every pod in one namespace.

    A PVC is assigned to the next Kubernetes node when it is first used, and stays there. A cordoned Kubernetes node
    accepts no new pods.
    """

    api: Api
    namespace: str
    root: Path
    dns: ClusterDns
    machines: tuple[str, ...]
    faults_of: Callable[[Raw], Faults] = field(default=lambda _: Faults())
    trouble: Trouble = field(default_factory=Trouble)
    reclaim_policy: str = "Retain"
    """The reclaim policy of the volumes that it provisions."""
    schedules: bool = True
    """Whether it assigns pods to Kubernetes nodes itself. If not, it waits for the real scheduler."""
    runs: dict[str, PodRun] = field(default_factory=dict)
    """The latest pod of each name."""
    shared_volumes: list[str] = field(default_factory=list)
    """A message for each process that started on a volume that another process was still using."""
    random: Random = field(default_factory=lambda: Random(11))
    _tasks: dict[str, asyncio.Task[None]] = field(default_factory=dict)
    _homes: dict[str, str] = field(default_factory=dict)
    _roots: dict[str, Path] = field(default_factory=dict)
    """The directories of the provisioned volumes, by PVC UID."""

    _logs: asyncio.Server | None = None

    def __post_init__(self) -> None:
        self._addresses = (f"{subnet}.{host}" for subnet in iter(_claim_subnet, None) for host in range(1, 254))

    async def register(self) -> None:
        """Start the server for container logs, and register the Kubernetes nodes."""
        self._logs = await serve_logs("127.0.0.1", self._printed, self.root)
        for machine in self.machines:
            await self.add_machine(machine)

    async def add_machine(self, machine: str) -> None:
        """Create a Ready Kubernetes node."""
        assert self._logs is not None
        [socket, *_] = self._logs.sockets
        here = {
            "addresses": [{"type": "InternalIP", "address": "127.0.0.1"}],
            "daemonEndpoints": {"kubeletEndpoint": {"Port": socket.getsockname()[1]}},
        }
        await self.api.ask("POST", "/api/v1/nodes", {"metadata": {"name": machine}})
        info = {"bootID": str(uuid.uuid4()), **dict.fromkeys(_INFO, "")}
        await self.api.patch(f"/api/v1/nodes/{machine}/status", {"status": {"nodeInfo": info, **here}})
        await self.set_ready(machine, "True")

    async def set_ready(self, machine: str, status: str) -> None:
        """Set a Kubernetes node's Ready condition to `True`, or to `Unknown` for an unreachable kubelet."""
        condition = {"type": "Ready", "status": status, "reason": "Test", "message": ""}
        await self.api.patch(f"/api/v1/nodes/{machine}/status", {"status": {"conditions": [condition]}})

    async def run(self) -> None:
        """Watch and run the pods until the task is cancelled."""
        try:
            async for change in self.api.watch(f"/api/v1/namespaces/{self.namespace}/pods"):
                for raw in change.items:
                    if change.kind != "DELETED":
                        self._see(raw)
        finally:
            await cancel_and_wait(*self._tasks.values())
            if self._logs is not None:
                self._logs.close()

    def _printed(self, pod: str, container: str) -> str | None:
        run = self.runs.get(pod)
        return run.printed.get(container) if run is not None else None

    def kill(self, *pods: str) -> None:
        """Kill the processes of these pods at the same moment."""
        for pod in pods:
            node = self.runs[pod].node
            assert node is not None, f"{pod} has no process"
            node.kill()

    def lose(self, pod: str) -> None:
        """Simulate a power failure for a pod: its process dies, and its kubelet reports nothing."""
        self.runs[pod].reports = False
        self.kill(pod)

    def reject(self, *pods: str) -> None:
        """Reject pods whose processes still run, as a kubelet does when it restarts after its node was relabelled."""
        for pod in pods:
            self.runs[pod].reject()

    def volume(self, claim: str) -> Path:
        """Return the directory of a PVC's volume."""
        return self.root / "volumes" / claim

    def failures(self) -> list[BaseException]:
        """Return the exceptions that the simulated kubelet itself raised."""
        ended = [task for task in self._tasks.values() if task.done() and not task.cancelled()]
        return [error for task in ended if (error := task.exception()) is not None]

    def _see(self, raw: Raw) -> None:
        uid = raw["metadata"]["uid"]
        if raw["spec"].get("schedulingGates"):
            return
        if uid not in self._tasks and (self.schedules or raw["spec"].get("nodeName")):
            self._tasks[uid] = asyncio.create_task(self._host(raw), name=f"pod {raw['metadata']['name']}")
        run = self.runs.get(raw["metadata"]["name"])
        if raw["metadata"].get("deletionTimestamp") and run is not None and run.uid == uid:
            run.delete()

    async def _host(self, raw: Raw) -> None:
        name, uid = raw["metadata"]["name"], raw["metadata"]["uid"]
        if raw["metadata"].get("deletionTimestamp") and not raw["spec"].get("nodeName"):
            return  # the pod was never scheduled, so there is nothing to stop
        if self.trouble.unscheduled:
            return
        directory = self.root / "pods" / uid
        directory.mkdir(parents=True)
        volume, machine = await self._place(raw, directory)
        run = self.runs[name] = PodRun(
            api=self.api,
            dns=self.dns,
            raw=raw,
            address=next(self._addresses),
            directory=directory,
            volume=volume,
            random=Random(self.random.random()),
            on_process=self._note_shared_volume,
            faults=self.faults_of(raw),
            trouble=self.trouble,
        )
        if raw["metadata"].get("deletionTimestamp"):
            run.delete()
        binding = {
            "apiVersion": "v1",
            "kind": "Binding",
            "metadata": {"name": name, "uid": uid},
            "target": {"apiVersion": "v1", "kind": "Node", "name": machine},
        }
        if self.schedules:
            await self.api.request_with_retries("POST", f"{run.path}/binding", binding)
        await run.run()

    async def _place(self, raw: Raw, directory: Path) -> tuple[Path, str]:
        """Return a pod's volume directory and its Kubernetes node. A pod without a PVC can run on any of them."""
        claims = [
            one["persistentVolumeClaim"] for one in raw["spec"].get("volumes", ()) if "persistentVolumeClaim" in one
        ]
        if not claims:
            return directory, self.machines[0]
        claim = claims[0]["claimName"]
        if next(one["name"] for one in raw["spec"]["volumes"] if "persistentVolumeClaim" in one) == "store":
            return self.volume(claim), self.machines[0]  # All Kubernetes nodes share the backup directory.
        volume = await self._bind_claim(claim)
        return volume, await self._home_of(claim)

    async def _home_of(self, claim: str) -> str:
        """Return the Kubernetes node of a PVC, waiting while that node is cordoned."""
        while True:
            nodes = [await self._found(f"/api/v1/nodes/{machine}") for machine in self.machines]
            cordoned = {node["metadata"]["name"] for node in nodes if node and node["spec"].get("unschedulable")}
            first = len(self._homes) % len(self.machines)
            free = [one for one in (*self.machines[first:], *self.machines[:first]) if one not in cordoned]
            if claim not in self._homes and free:
                self._homes[claim] = free[0]
            if self._homes.get(claim) in free:
                return self._homes[claim]
            await asyncio.sleep(0.05)

    def _note_shared_volume(self, run: PodRun) -> None:
        self.shared_volumes += [
            f"{run.name} was started on {run.claim} while {other.name} ran on it"
            for other in self.runs.values()
            if other.volume == run.volume and other.running and not _joins_beside_loser(run.raw, other.raw)
        ]

    async def _bind_claim(self, claim: str) -> Path:
        """Return the directory of a PVC's volume, and provision it if necessary. The PVC can be created after its pod.

        A PVC that names a volume waits for that volume. No pod is scheduled on a PVC that is being deleted.
        """
        path = f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/{claim}"
        while True:
            found = await self._found(path)
            if found is None or found["metadata"].get("deletionTimestamp"):
                await asyncio.sleep(0.05)
            elif found["status"].get("phase") == "Bound":
                return await self._root_of(found["spec"]["volumeName"])
            elif found["spec"].get("volumeName") or self._is_unprovisioned(found):
                await asyncio.sleep(0.05)
            else:
                await self.provision(path, found)

    def _is_unprovisioned(self, claim: Raw) -> bool:
        return claim["spec"].get("storageClassName") in self.trouble.unprovisioned

    async def _found(self, path: str) -> Raw | None:
        try:
            return await self.api.get(path)
        except httpx.TransportError:
            return None
        except ApiError as error:
            if error.status != 404 and error.status < 500:
                raise
            return None

    async def _root_of(self, volume: str) -> Path:
        while (found := await self._found(f"/api/v1/persistentvolumes/{volume}")) is None:  # noqa: ASYNC110
            await asyncio.sleep(0.05)
        return Path(found["spec"]["hostPath"]["path"])

    def _root_for(self, claim: str, uid: str) -> Path:
        """Return the directory for a PVC. A new PVC never gets the directory of an earlier PVC with the same name."""
        if uid not in self._roots:
            root = self.volume(claim)
            taken = root in self._roots.values()
            self._roots[uid] = root.with_name(f"{claim}-{uid[:5]}") if taken else root
        return self._roots[uid]

    async def provision(self, path: str, claim: Raw, **more: object) -> None:
        """Create a volume and bind the PVC at `path` to it. `more` holds further fields of the volume's spec."""
        uid = claim["metadata"]["uid"]
        root = self._root_for(claim["metadata"]["name"], uid)
        root.mkdir(parents=True, exist_ok=True)
        name, size = f"{self.namespace}-{root.name}", claim["spec"]["resources"]["requests"]
        volume = {
            "metadata": {"name": name},
            "spec": {
                **more,
                "capacity": size,
                "accessModes": claim["spec"]["accessModes"],
                "persistentVolumeReclaimPolicy": self.reclaim_policy,
                "hostPath": {"path": str(root)},
                "claimRef": {
                    "apiVersion": "v1",
                    "kind": "PersistentVolumeClaim",
                    "namespace": self.namespace,
                    "name": claim["metadata"]["name"],
                    "uid": uid,
                },
            },
        }
        merge = "application/merge-patch+json"
        await self.api.request_with_retries("POST", "/api/v1/persistentvolumes", volume)
        bound = {"metadata": {"uid": uid}, "spec": {"volumeName": name}}
        await self.api.request_with_retries("PATCH", path, bound, content_type=merge)
        status = {"metadata": {"uid": uid}, "status": {"phase": "Bound", "capacity": size}}
        await self.api.request_with_retries("PATCH", f"{path}/status", status, content_type=merge)


def _claim_subnet() -> str:
    """Reserve a loopback /24 subnet that no kubelet in any process uses, and return its first three octets."""
    while True:
        number = next(_subnets)
        subnet = f"127.{200 + number // 250 % 50}.{number % 250}"
        claim = socket.socket()
        try:
            claim.bind((f"{subnet}.254", 61999))  # above the ephemeral port range
        except OSError:
            claim.close()
            continue
        _claims.append(claim)
        return subnet


def _joins_beside_loser(pod: Raw, other: Raw) -> bool:
    """Return whether a joiner runs alongside a losing candidate.

    That is safe, because the joiner writes a generation that no other process reads.
    """
    return bool(_role(pod) == Role.NODE.value and _role(other) == Role.CANDIDATE.value)


def _role(pod: Raw) -> str:
    return str(pod["metadata"]["labels"][labels.ROLE])


_INFO = (
    "machineID", "systemUUID", "kernelVersion", "osImage", "containerRuntimeVersion", "kubeletVersion",
    "kubeProxyVersion", "operatingSystem", "architecture",
)  # fmt: skip
