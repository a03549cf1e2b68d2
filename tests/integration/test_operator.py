"""Tests what the operator creates and preserves on a real API server, and that it continues after a crash.

No kubelet runs here, so pods stay as they were created and no node responds.
"""

import json
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import httpx
import pytest

from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from integration.control_plane import ControlPlane
from integration.manifests import minimal
from integration.objects import Raw, first_pod, provide, settled, until
from integration.operator_process import OperatorProcess, operator

Create = Callable[[Raw], Raw]


@pytest.fixture
def running(operator_kubeconfig: Path, namespace: str, tmp_path: Path) -> Iterator[OperatorProcess]:
    with operator(operator_kubeconfig, namespace, tmp_path / "operator.log") as started:
        yield started


@pytest.mark.quick
async def test_new_network_gets_a_pod_a_config_map_a_pvc_and_services(
    running: OperatorProcess, gateway: Gateway, namespace: str, create_network: Create
) -> None:
    await provide(gateway, namespace)
    network = create_network(minimal())
    uid = network["metadata"]["uid"]

    pod = await first_pod(gateway, namespace)

    name = pod["metadata"]["name"]
    assert pod["metadata"]["ownerReferences"][0]["uid"] == uid
    assert labels.POD_FINALIZER in pod["metadata"]["finalizers"]
    configuration = await gateway.get_config_map(namespace, name)
    assert configuration is not None
    assert json.loads(configuration["data"]["config.json"])["command"]["type"] == "Start"
    [claim] = await gateway.list_claims(namespace, "bank")
    assert "ownerReferences" not in claim["metadata"]
    for wanted in ("bank", "bank-nodes"):
        made = await until(f"Service {wanted}", partial(gateway.find, "Service", namespace, wanted))
        assert made["metadata"]["ownerReferences"][0]["uid"] == uid


async def test_operator_adds_only_one_finalizer_to_the_network_metadata(
    running: OperatorProcess, gateway: Gateway, namespace: str, create_network: Create
) -> None:
    await provide(gateway, namespace)
    create_network(minimal())
    await first_pod(gateway, namespace)

    network = await settled(gateway, namespace)

    assert network["metadata"]["finalizers"] == [labels.NETWORK_FINALIZER]
    assert not network["metadata"].get("annotations")
    assert not network["metadata"].get("labels")


@pytest.mark.quick
async def test_reapplying_the_manifest_changes_nothing_while_the_operator_runs(
    running: OperatorProcess, gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    await provide(gateway, namespace)
    manifest = json.dumps({**minimal(), "metadata": {"name": "bank", "namespace": namespace}})
    assert control_plane.kubectl("apply", "--server-side", "-f", "-", stdin=manifest).returncode == 0
    await first_pod(gateway, namespace)
    before = await settled(gateway, namespace)

    again = control_plane.kubectl("apply", "--server-side", "-f", "-", stdin=manifest)
    difference = control_plane.kubectl("diff", "--server-side", "-f", "-", stdin=manifest)

    assert again.returncode == 0, again.stderr
    assert difference.returncode == 0, difference.stdout
    after = await settled(gateway, namespace)
    assert _without_status(after) == _without_status(before)


def _without_status(network: Raw) -> Raw:
    """Return the object without the results of the operator's status writes."""
    metadata = {key: value for key, value in network["metadata"].items() if key != "resourceVersion"}
    metadata["managedFields"] = [one for one in metadata["managedFields"] if one.get("subresource") != "status"]
    return {**network, "metadata": metadata, "status": None}


@pytest.mark.quick
async def test_missing_config_map_is_reported_and_the_network_starts_when_it_appears(
    running: OperatorProcess, gateway: Gateway, namespace: str, create_network: Create
) -> None:
    create_network(minimal())

    async def blocked() -> Raw | None:
        network = await gateway.get_network(namespace, "bank")
        status = (network or {}).get("status") or {}
        return status if "bank-constitution" in json.dumps(status) else None

    status = await until("a status that names the missing ConfigMap", blocked)
    assert status["reason"] == "InputsMissing"
    assert await gateway.list_pods(namespace, "bank") == []

    await provide(gateway, namespace)

    assert await first_pod(gateway, namespace)


@pytest.mark.quick
async def test_restarted_operator_creates_no_duplicate_pod_or_pvc(
    operator_kubeconfig: Path, gateway: Gateway, namespace: str, create_network: Create, tmp_path: Path
) -> None:
    await provide(gateway, namespace)
    create_network(minimal())
    with operator(operator_kubeconfig, namespace, tmp_path / "first.log") as first:
        pod = await first_pod(gateway, namespace)
        first.kill()
    with operator(operator_kubeconfig, namespace, tmp_path / "second.log"):
        await settled(gateway, namespace)
        pods, claims = await gateway.list_pods(namespace, "bank"), await gateway.list_claims(namespace, "bank")

    assert [p["metadata"]["uid"] for p in pods] == [pod["metadata"]["uid"]]
    assert len(claims) == 1


@pytest.mark.quick
async def test_deletion_removes_the_pods_and_keeps_the_pvcs(
    running: OperatorProcess, gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    await provide(gateway, namespace)
    create_network(minimal())
    await first_pod(gateway, namespace)

    control_plane.kubectl("delete", "ccf", "bank", "--namespace", namespace, "--wait=false")

    await until("the end of the network object", lambda: _gone(gateway, namespace))
    assert await gateway.list_pods(namespace, "bank") == []
    assert len(await gateway.list_claims(namespace, "bank")) == 1


async def test_operator_finishes_a_deletion_that_began_while_it_was_down(
    control_plane: ControlPlane,
    operator_kubeconfig: Path,
    gateway: Gateway,
    namespace: str,
    create_network: Create,
    tmp_path: Path,
) -> None:
    await provide(gateway, namespace)
    create_network(minimal())
    with operator(operator_kubeconfig, namespace, tmp_path / "first.log"):
        pod = await first_pod(gateway, namespace)
    control_plane.kubectl("delete", "ccf", "bank", "--namespace", namespace, "--wait=false")
    assert not await _gone(gateway, namespace)

    with operator(operator_kubeconfig, namespace, tmp_path / "second.log"):
        await until("the end of the network object", lambda: _gone(gateway, namespace))

    assert await gateway.get_pod(namespace, pod["metadata"]["name"]) is None


async def test_foreign_service_with_the_same_name_is_reported_and_not_changed(
    running: OperatorProcess, gateway: Gateway, namespace: str, create_network: Create, control_plane: ControlPlane
) -> None:
    theirs = control_plane.kubectl("create", "service", "clusterip", "bank", "--tcp=80", "--namespace", namespace)
    assert theirs.returncode == 0
    before = await gateway.find("Service", namespace, "bank")
    await provide(gateway, namespace)
    create_network(minimal())

    async def reason() -> bool:
        network = await gateway.get_network(namespace, "bank")
        return ((network or {}).get("status") or {}).get("reason") == "NameTaken"

    await until("the reason NameTaken", reason)
    after = await gateway.find("Service", namespace, "bank")
    assert before is not None
    assert after is not None
    assert after["metadata"]["resourceVersion"] == before["metadata"]["resourceVersion"]

    control_plane.kubectl("delete", "service", "bank", "--namespace", namespace)

    async def ours() -> Raw | None:
        service = await gateway.find("Service", namespace, "bank")
        return service if service and service["metadata"].get("ownerReferences") else None

    await until("our Service once the name is free", ours)


@pytest.mark.quick
async def test_operator_reports_its_health_and_exits_cleanly_on_sigterm(
    running: OperatorProcess, gateway: Gateway, namespace: str, create_network: Create
) -> None:
    await provide(gateway, namespace)
    create_network(minimal())
    await first_pod(gateway, namespace)

    async with httpx.AsyncClient() as client:
        answer = await client.get(f"http://127.0.0.1:{running.health_port}/healthz")
    assert answer.json()["networks"] == 1

    assert running.stop() == 0


async def test_every_controller_log_line_names_its_network(
    running: OperatorProcess, gateway: Gateway, namespace: str, create_network: Create
) -> None:
    await provide(gateway, namespace)
    create_network(minimal())
    name = (await first_pod(gateway, namespace))["metadata"]["name"]

    async def log_lines() -> list[Raw]:
        lines = [json.loads(line) for line in running.log.read_text().splitlines(keepends=True) if line.endswith("\n")]
        return lines if name in {line["node"] for line in lines} else []

    lines = await until("a line about the pod", log_lines)
    for line in lines:
        assert {"namespace", "network", "attempt", "node", "level", "timestamp", "logger"} <= set(line)
        if line["logger"].startswith("ccf_operator.controller."):
            assert (line["namespace"], line["network"]) == (namespace, "bank")


async def _gone(gateway: Gateway, namespace: str) -> bool:
    return await gateway.get_network(namespace, "bank") is None
