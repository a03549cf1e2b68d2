"""A test namespace with a working network: the API server, Kubernetes nodes, members and the operators under test."""

import asyncio
import hashlib
import ssl
import time
import uuid
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from unittest.mock import patch

from ccf_operator.model import labels
from ccf_operator.runtime.cancellation import cancel_and_wait
from ccf_operator.stage.synchronous_writes import why_unsupported
from integration.control_plane import ControlPlane
from integration.manifests import member, minimal, without_share
from integration.world.api import Api, Raw
from integration.world.audit import audit, unrecorded_pod_changes
from integration.world.cluster_dns import ClusterDns
from integration.world.consortium import Consortium, Written
from integration.world.kubelet import Kubelet
from integration.world.network_watch import PATIENCE, NetworkWatch
from integration.world.operators import RunningOperator
from integration.world.proxy import Call, Hook, nothing
from integration.world.receivers import receivers_ended
from simulator.node import SimulatedNode
from support.consortium.members import GeneratedMember

NETWORK = "bank"
_DONE = range(200, 300)
_QUICK = {"recovery": {"quorumLossWindow": "1s"}, "certificates": {"curveId": "Secp256R1"}}
"""Tests use P-256, because a signature or TLS handshake on CCF's default curve, P-384, takes ten times the CPU time."""
MILESTONES = [
    "Creating",
    "AwaitingOpen",
    "ServiceOpened",
    "QuorumLost",
    "RecoveryStarted",
    "WinnerChosen",
    "AwaitingMembers",
    "RecoverySucceeded",
]
"""The event reasons, in order, for a network that opens, loses quorum and recovers."""


@dataclass
class World:
    """Everything that a test can control and observe."""

    control_plane: ControlPlane
    namespace: str
    directory: Path
    api: Api
    kubelet: Kubelet
    consortium: Consortium
    watch: NetworkWatch
    operators: list[RunningOperator] = field(default_factory=list)
    unrecorded_pod_changes: list[str] = field(default_factory=list)
    """Messages about pod creations and deletions that an operator requested without recording them in the status."""

    @property
    def path(self) -> str:
        return f"/apis/ccf.dev/v1alpha1/namespaces/{self.namespace}/ccfnetworks/{NETWORK}"

    async def decide(self, action: str, token: str) -> Raw:
        """Create a recovery decision, and return its record after it appears in the network's status."""
        path = f"/apis/{labels.API_VERSION}/namespaces/{self.namespace}/{labels.DECISION_PLURAL}"
        made = await self.api.ask(
            "POST",
            path,
            {
                "apiVersion": labels.API_VERSION,
                "kind": labels.DECISION_KIND,
                "metadata": {"generateName": f"{action.lower()}-"},
                "spec": {"network": NETWORK, "token": token, "action": action},
            },
        )
        name = made["metadata"]["name"]
        await self.watch.until(
            f"{name} is on record", lambda s: name in [one["name"] for one in s.status.get("decisions") or []]
        )
        (record,) = (one for one in self.watch.status["decisions"] if one["name"] == name)
        return Raw(record)

    async def operator(
        self, *, before: Hook = nothing, after: Hook = nothing, cluster_domain: str = "cluster.local"
    ) -> RunningOperator:
        """Start an operator. It is killed when the world is torn down."""

        async def check_first(call: Call) -> None:
            self.unrecorded_pod_changes += await unrecorded_pod_changes(self.api, self.path, call)
            await before(call)

        started = await RunningOperator.start(
            self.control_plane,
            self.namespace,
            self.directory,
            before=check_first,
            after=after,
            cluster_domain=cluster_domain,
        )
        self.operators.append(started)
        return started

    def forbidden(self) -> list[str]:
        """Return the operators' requests that the chart's RBAC permissions do not allow.

        A request that also succeeded is ignored, because a restarted API server denies everything until it loads RBAC.
        """
        calls = [call for one in self.operators for call in one.proxy.calls]
        allowed = {str(call) for call in calls if call.status in _DONE}
        return [f"{call} is forbidden" for call in calls if call.status == 403 and str(call) not in allowed]

    async def until_events_published(self) -> None:
        """Wait until the status has no pending events."""
        await self.watch.until("that all is told", lambda s: not s.status.get("pendingEvents"))

    async def milestones(self) -> list[str]:
        """Return the reasons of the network's events that are in MILESTONES, oldest first."""
        listed = await self.api.get(f"/apis/events.k8s.io/v1/namespaces/{self.namespace}/events")
        told = sorted(listed["items"], key=lambda one: str(one["eventTime"]))
        return [one["reason"] for one in told if one["reason"] in MILESTONES]

    def kind_of(self, call: Call) -> str:
        """Describe a write by its method, target and phases, omitting details that vary between networks."""
        body = call.json if call.body else {}
        name = body.get("metadata", {}).get("name", "") if isinstance(body, dict) and call.method == "POST" else ""
        if "events" in call.path:
            name = ""
        status = body.get("status", {}) if isinstance(body, dict) and call.path.endswith("/status") else {}
        phases = f"{status.get('phase', '')} {(status.get('attempt') or {}).get('phase', '')}".strip()
        return f"{call.method} {call.path.removeprefix('/apis').removeprefix('/api')} {name} {phases}".strip()

    async def provide(self) -> None:
        """Create the ConfigMaps that the network's manifest refers to."""
        for config_map in self.consortium.config_maps(NETWORK):
            await self.api.ask("POST", f"/api/v1/namespaces/{self.namespace}/configmaps", config_map)

    async def create(self, nodes: int = 3, **spec: Any) -> None:
        """Create the network and the ConfigMaps that its manifest refers to."""
        await self.provide()
        if not _supports_synchronous_writes(self.directory):
            # The default durability would hold the opening on this computer, for example if /tmp is a tmpfs.
            spec["storage"] = {"durability": "Periodic", **spec.get("storage", {})}
        manifest = minimal(
            NETWORK,
            nodes=nodes,
            constitution={
                "configMapRef": {"name": f"{NETWORK}-constitution"},
                "files": list(self.consortium.constitution),
            },
            consensus={"messageTimeout": "100ms", "electionTimeout": "2000ms"},
            ledgerSignatures={"delay": "100ms"},
            **{"members": self.members(), **_QUICK, **spec},
        )
        await self.api.ask("POST", self.path.rpartition("/")[0], manifest)

    def members(self) -> list[dict[str, Any]]:
        """Return `spec.members` for the network's manifest."""
        operator = self.consortium.operator
        data = {"is_operator": True}
        listed = [member(one.name) for one in self.consortium.members]
        return [*listed, *([without_share(operator.name, data=data)] if operator is not None else [])]

    async def open(self, nodes: int = 3, **spec: Any) -> None:
        """Create the network, have the members open it, and wait until all nodes are ready."""
        await self.create(nodes, **spec)
        await self.watch.until("members are asked to open", lambda s: s.status.get("phase") == "AwaitingOpen")
        await self.watch.until("the joiners have joined", lambda s: len(joined(s)) == nodes)
        await self.consortium.open(self.node(joined(self.watch)[0]), self.certificate())
        await self.running(nodes)

    async def delete(self) -> None:
        """Request the deletion of the network."""
        await self.api.ask("DELETE", self.path)

    async def trigger_reconcile(self) -> None:
        """Trigger a reconcile by changing an annotation that has no meaning."""
        await self.api.patch(self.path, {"metadata": {"annotations": {"looked": uuid.uuid4().hex}}})

    def machine(self, pod: str) -> str:
        """Return the Kubernetes node that a pod runs on."""
        return str(self.watch.pods[pod]["spec"]["nodeName"])

    async def running(self, nodes: int = 3) -> None:
        """Wait until the network is Running and all its nodes are ready."""
        await self.watch.until(
            "the network runs",
            lambda s: s.status.get("phase") == "Running" and s.status.get("readyNodes") == f"{nodes}/{nodes}",
        )

    async def recovered(self, nodes: int = 3) -> None:
        """Have the members accept the recovered service, and wait until the network is Running with all its nodes."""
        await self.until_awaiting_members()
        winner = self.watch.attempt["winner"]
        await self.consortium.accept_recovery(self.node(winner["node"]), winner["serviceCertificate"])
        await self.running(nodes)

    async def until_awaiting_members(self) -> None:
        """Wait until the recovery attempt reaches AwaitingMembers."""
        await self.watch.until("members are asked", lambda s: s.attempt.get("phase") == "AwaitingMembers")

    async def write(self) -> Written:
        """Write a journal entry through any serving node."""
        [node, *_] = [one["name"] for one in self.watch.nodes(serving=True)]
        return await self.consortium.write(self.node(node), self.certificate())

    async def until_replicated(self) -> None:
        """Wait until all serving nodes hold the same ledger and have committed all of it."""
        nodes = [self.node(one["name"]) for one in self.watch.nodes(serving=True)]
        async with asyncio.timeout(PATIENCE):
            while len({(*node.committed(), *node.store.current) for node in nodes}) > 1 or any(  # noqa: ASYNC110
                node.committed() != node.store.current for node in nodes
            ):
                await asyncio.sleep(0.02)  # poll the nodes

    async def assert_no_data_loss(self) -> None:
        """Assert that every serving node eventually has all the entries that were reported as committed."""
        for one in self.watch.nodes(serving=True):
            node, ends_at = self.node(one["name"]), time.monotonic() + PATIENCE
            while lost := await self.consortium.missing(node, self.certificate()):
                assert time.monotonic() < ends_at, lost
                await asyncio.sleep(0.05)  # a backup learns of a commit from the primary's next message

    def node(self, name: str) -> SimulatedNode:
        """Return the simulated node that runs in a pod."""
        node = self.kubelet.runs[name].node
        assert node is not None, f"{name} has no process"
        return node

    def certificate(self) -> str:
        """Return the service certificate from the status."""
        return str(self.watch.status["service"]["certificate"])

    def majority(self) -> list[str]:
        """Return the primary and enough other serving nodes that the rest cannot form a quorum."""
        running_world = sorted(self.watch.nodes(serving=True), key=lambda one: not self.leads(one["name"]))
        return [one["name"] for one in running_world[: len(running_world) // 2 + 1]]

    def files(self) -> dict[str, str]:
        """Return the digest of every file on every volume."""
        root = self.kubelet.root / "volumes"
        return {
            str(file.relative_to(root)): hashlib.sha256(file.read_bytes()).hexdigest()
            for file in sorted(root.rglob("*"))
            if file.is_file()
        }

    def leads(self, name: str) -> bool:
        """Return whether a node considers itself the primary."""
        node = self.node(name)
        return node.consensus is not None and node.consensus.is_primary


def joined(watch: NetworkWatch) -> list[str]:
    """Return the names of the nodes that have joined the service."""
    return [one["name"] for one in watch.status.get("nodes") or [] if one.get("joinedAt")]


def _supports_synchronous_writes(directory: Path) -> bool:
    existing = next(path for path in (directory, *directory.parents) if path.exists())
    return why_unsupported(Path("/proc/self/mountinfo").read_text(), existing.stat().st_dev) is None


@asynccontextmanager
async def running_world(
    control_plane: ControlPlane, namespace: str, directory: Path, members: Sequence[GeneratedMember]
) -> AsyncIterator[World]:
    """Yield a world with three Kubernetes nodes and no operator yet. Check the invariants on exit."""
    dns = ClusterDns()
    async with Api(control_plane) as api:
        machines = tuple(f"{namespace}-m{number}" for number in range(3))
        kubelet = Kubelet(api, namespace, directory, dns, machines)
        watch = NetworkWatch(api, namespace, NETWORK)
        world = World(control_plane, namespace, directory, api, kubelet, Consortium(members), watch)
        await kubelet.register()
        # No server here has a public certificate. Loading the system's CAs takes most of an operator's startup time.
        with dns.serving(), receivers_ended(), patch.object(ssl.SSLContext, "load_default_certs"):
            tasks = [asyncio.create_task(kubelet.run()), asyncio.create_task(watch.follow())]
            try:
                yield world
                assert not (broken := [*audit(watch, kubelet), *world.unrecorded_pod_changes, *world.forbidden()]), (
                    broken
                )
            finally:
                for operator in world.operators:
                    await operator.kill()
                await cancel_and_wait(*tasks)
                ended = await asyncio.gather(*tasks, return_exceptions=True)
        failed = [error for error in ended if isinstance(error, Exception)] + kubelet.failures()
        assert not failed, failed
