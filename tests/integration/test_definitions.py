"""Tests the operator with CRDs that are late, outdated, missing fields or deleted. It uses a separate API server."""

import asyncio
import json
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx
import pytest
import pytest_asyncio

from ccf_operator.api import crd
from ccf_operator.kube.gateway import Gateway
from integration.control_plane import ControlPlane
from integration.control_plane import running as control_plane_running
from integration.manifests import minimal
from integration.objects import first_pod, provide, settled, until
from integration.operator_process import OperatorProcess, operator
from integration.plain_http import plain_client
from integration.world.proxy import ApiProxy, kubeconfig

Raw = dict[str, Any]
NETWORKS, DECISIONS, BACKUPS, SCHEDULES, _ = KINDS = [made["metadata"]["name"] for made in crd.definitions()]


@pytest.fixture(scope="module")
def plane(binaries: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ControlPlane]:
    with control_plane_running(binaries, tmp_path_factory.mktemp("definitions"), "operator") as started:
        yield started


@pytest_asyncio.fixture
async def gateway(plane: ControlPlane) -> AsyncIterator[Gateway]:
    async with await Gateway.connect(str(plane.kubeconfig)) as connected:
        yield connected


@dataclass
class Cluster:
    """An API server, an operator, and the proxy that records the operator's requests."""

    plane: ControlPlane
    process: OperatorProcess
    proxy: ApiProxy

    def install(self, *definitions: Raw) -> None:
        install(self.plane, *definitions)

    async def readiness(self) -> Raw:
        """Return the operator's `/readyz` response, or an empty dict if it is unreachable."""
        async with plain_client() as client:
            try:
                answer = await client.get(f"http://127.0.0.1:{self.process.health_port}/readyz")
            except httpx.TransportError:
                return {}
            assert (answer.status_code == 200) == answer.json()["ready"]
            said: Raw = answer.json()
            return said

    async def ready(self) -> None:
        async def probe() -> bool:
            return bool((await self.readiness()).get("ready"))

        await until("an operator that is ready", probe)

    async def not_ready(self, named: str) -> None:
        async def probe() -> bool:
            said = await self.readiness()
            return said.get("ready") is False and named in " ".join(said["problems"])

        await until(f"an operator that misses {named}", probe)
        async with plain_client() as client:
            assert (await client.get(f"http://127.0.0.1:{self.process.health_port}/healthz")).status_code == 200

    async def event_note(self, namespace: str, reason: str) -> str:
        """Wait for the only event with this reason, and return its note."""

        async def probe() -> list[str]:
            listed = self.plane.kubectl("get", "events.events.k8s.io", "--namespace", namespace, "-o", "json")
            return [one["note"] for one in json.loads(listed.stdout)["items"] if one["reason"] == reason]

        [note] = await until(f"an event {reason}", probe)
        return str(note)


@pytest_asyncio.fixture
async def cluster(plane: ControlPlane, namespace: str, tmp_path: Path) -> AsyncIterator[Cluster]:
    proxy = ApiProxy(plane)
    config = kubeconfig(tmp_path / "operator.kubeconfig", await proxy.start(), plane.token)
    with operator(config, namespace, tmp_path / "operator.log") as process:
        yield Cluster(plane, process, proxy)
        assert process.process.poll() is None, "it has ended"
    await proxy.close()


@pytest.fixture
def namespace(plane: ControlPlane, request: pytest.FixtureRequest) -> str:
    name = f"test-{abs(hash(request.node.name)):x}"
    assert plane.kubectl("create", "namespace", name).returncode == 0
    return name


def install(plane: ControlPlane, *definitions: Raw) -> None:
    for definition in definitions:
        done = plane.kubectl("apply", "--server-side", "--force-conflicts", "-f", "-", stdin=json.dumps(definition))
        assert done.returncode == 0, done.stderr


def crd_without(path: str) -> Raw:
    """Return the CCFNetwork CRD without one status field."""
    made = crd.definition()
    [version] = made["spec"]["versions"]
    place = version["schema"]["openAPIV3Schema"]
    *above, last = path.split(".")
    for name in above:
        place = place["properties"][name] if not name.endswith("[]") else place["properties"][name[:-2]]["items"]
    del place["properties"][last]
    return made


async def create(plane: ControlPlane, namespace: str) -> None:
    async def made() -> bool:
        done = plane.kubectl("create", "--namespace", namespace, "-f", "-", stdin=json.dumps(minimal()))
        return done.returncode == 0

    await until("a network", made)


@pytest.fixture
def no_crds(no_finalizers: None, plane: ControlPlane) -> None:
    """Delete the CRDs, and with them all networks."""
    plane.kubectl("delete", "crd", *KINDS, "--ignore-not-found")


@pytest.fixture
def all_crds(plane: ControlPlane) -> None:
    install(plane, *crd.definitions())


@pytest.fixture
def no_finalizers(all_crds: None, plane: ControlPlane) -> None:
    """Remove the finalizers from other tests' networks, because no operator is left to remove them."""
    listed = plane.kubectl("get", "ccf", "--all-namespaces", "-o", "json")
    for network in json.loads(listed.stdout)["items"]:
        name, place = network["metadata"]["name"], f"--namespace={network['metadata']['namespace']}"
        plane.kubectl("patch", "ccf", name, place, "--type=merge", "-p", '{"metadata": {"finalizers": null}}')


async def test_operator_becomes_ready_when_the_crds_are_installed_late(
    no_crds: None, cluster: Cluster, gateway: Gateway, namespace: str
) -> None:
    await cluster.not_ready(NETWORKS)
    cluster.install(crd.definition())
    await cluster.not_ready(DECISIONS)
    cluster.install(crd.decision_definition())
    await cluster.not_ready(BACKUPS)
    cluster.install(crd.backup_definition())
    await cluster.not_ready(SCHEDULES)
    cluster.install(crd.schedule_definition())
    await cluster.ready()

    await provide(gateway, namespace)
    await create(cluster.plane, namespace)
    await first_pod(gateway, namespace)


async def test_outdated_crd_pauses_the_operator_and_the_missing_field_is_named(
    all_crds: None, plane: ControlPlane, gateway: Gateway, namespace: str, tmp_path: Path
) -> None:
    install(plane, crd_without("status.counters.nextNode"))
    await provide(gateway, namespace)
    await create(plane, namespace)
    with operator(plane.kubeconfig, namespace, tmp_path / "operator.log") as process:
        cluster = Cluster(plane, process, ApiProxy(plane))
        await cluster.not_ready(".status.counters.nextNode")
        assert ".status.counters.nextNode" in await cluster.event_note(namespace, "DefinitionOutdated")
        assert await gateway.list_pods(namespace, "bank") == []
        assert await gateway.list_claims(namespace, "bank") == []

        cluster.install(crd.definition())
        await cluster.ready()
        await first_pod(gateway, namespace)


@pytest.mark.parametrize("field", [pytest.param("status.nodes", marks=pytest.mark.extended), "status.nodes[].podUid"])
async def test_removing_a_crd_field_pauses_a_running_operator_without_losing_nodes(
    all_crds: None, cluster: Cluster, gateway: Gateway, namespace: str, field: str
) -> None:
    await cluster.ready()
    await provide(gateway, namespace)
    await create(cluster.plane, namespace)
    pod = await first_pod(gateway, namespace)
    before = await settled(gateway, namespace)

    cluster.install(crd_without(field))
    await trigger_reconcile(cluster.plane, namespace, "first")
    await cluster.not_ready(f".{field}")
    asked = len(cluster.proxy.calls)
    for number in range(20):
        await trigger_reconcile(cluster.plane, namespace, str(number))

    assert await gateway.get_pod(namespace, pod["metadata"]["name"]) is not None
    assert sum(call.writes and call.path.endswith("/status") for call in cluster.proxy.calls[asked:]) <= 1
    cluster.install(crd.definition())
    await cluster.ready()

    async def restored() -> bool:
        found = await gateway.get_network(namespace, "bank")
        return found is not None and _nodes(found) == _nodes(before)

    await until("the nodes on record again", restored)
    assert _nodes(await settled(gateway, namespace)) == _nodes(before)
    [still] = await gateway.list_pods(namespace, "bank")
    assert still["metadata"]["uid"] == pod["metadata"]["uid"]


async def test_operator_continues_after_the_crds_are_deleted_and_reinstalled(
    no_finalizers: None, cluster: Cluster, gateway: Gateway, namespace: str
) -> None:
    await cluster.ready()
    await provide(gateway, namespace)
    await create(cluster.plane, namespace)
    await first_pod(gateway, namespace)

    deleted = await asyncio.to_thread(cluster.plane.kubectl, "delete", "crd", *KINDS, "--timeout=60s")
    assert deleted.returncode == 0, deleted.stderr
    await cluster.not_ready(NETWORKS)
    cluster.install(*crd.definitions())
    await cluster.ready()
    await create(cluster.plane, namespace)
    fresh = await gateway.get_network(namespace, "bank")
    assert fresh is not None

    async def begun() -> bool:
        pods = await gateway.list_pods(namespace, "bank")
        return any(fresh["metadata"]["uid"] in str(pod["metadata"]["ownerReferences"]) for pod in pods)

    await until("a pod of the new network", begun)


def _nodes(network: Raw) -> list[str]:
    return [node["name"] for node in network["status"].get("nodes", [])]


async def trigger_reconcile(plane: ControlPlane, namespace: str, word: str) -> None:
    """Trigger a reconcile by changing an annotation that has no meaning."""
    done = await asyncio.to_thread(
        plane.kubectl, "annotate", "ccf", "bank", f"looked={word}", "--overwrite", "--namespace", namespace
    )
    assert done.returncode == 0, done.stderr
