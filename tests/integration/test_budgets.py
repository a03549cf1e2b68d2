"""Tests PodDisruptionBudgets with the real disruption controller. Only one Kubernetes node can drain at a time."""

import json

import pytest

from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.disruption_budgets import recovery_budget
from ccf_operator.render.metadata import owned_metadata
from integration.budgets import allowed, settled
from integration.manifests import minimal
from integration.world.api import ApiError
from integration.world.world import World

pytestmark = pytest.mark.usefixtures("controllers")


@pytest.mark.quick
async def test_healthy_network_allows_one_eviction_and_blocks_a_second(world: World) -> None:
    await world.operator()
    await world.open()
    await world.write()
    await allowed(world, 1)
    [first, second, _] = sorted(world.watch.pods)

    await evict(world, first)
    with pytest.raises(ApiError, match="disruption budget"):
        await evict(world, second)
    await world.watch.until("another in its place", lambda s: first not in s.pods and len(s.pods) == 3)
    await allowed(world, 0)
    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_recovery_blocks_evictions_and_each_pod_matches_one_disruption_budget(world: World) -> None:
    await world.operator()
    await world.open()
    await world.write()
    world.kubelet.kill(*world.majority())
    await world.until_awaiting_members()
    winner = world.watch.attempt["winner"]["node"]
    assert await budgets_of(world, winner) == ["bank-recovery"]
    await settled(world)
    with pytest.raises(ApiError, match="disruption budget"):
        await evict(world, winner)

    await world.recovered()
    await allowed(world, 1)
    await world.watch.until("that only its nodes are left", lambda s: len(s.pods) == 3)
    for pod in list(world.watch.pods):
        assert await budgets_of(world, pod) == ["bank-trusted"]


def test_no_candidate_is_evicted_when_there_are_more_than_spec_nodes(control_plane, namespace, create_network):
    def kubectl(*arguments, manifest=None):
        return control_plane.kubectl("--namespace", namespace, *arguments, stdin=json.dumps(manifest))

    network = NetworkRef("bank", namespace, create_network(minimal(nodes=3))["metadata"]["uid"])
    for number, ready in enumerate(["False", "True", "True", "True", "True"]):
        metadata = owned_metadata(network, f"candidate-{number}", {labels.ROLE: "candidate"})
        spec = {"schedulerName": "none", "containers": [{"name": "ccf", "image": "ccf"}]}
        kubectl("create", "-f", "-", manifest={"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
        running = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": ready}]}}
        kubectl("patch", "pod", metadata["name"], "--subresource=status", "--type=merge", "-p", json.dumps(running))
    kubectl("create", "-f", "-", manifest=recovery_budget(network))
    counted = kubectl("wait", "pdb/bank-recovery", "--for=jsonpath={.status.currentHealthy}=4")
    assert counted.returncode == 0, counted.stderr

    for pod in ("candidate-0", "candidate-1"):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        path = f"/api/v1/namespaces/{namespace}/pods/{pod}/eviction"
        assert "disruption budget" in kubectl("create", "--raw", path, "-f", "-", manifest=eviction).stderr


async def evict(world: World, pod: str) -> None:
    """Evict a pod as `kubectl drain` does. Raises ApiError."""
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod, "namespace": world.namespace}}
    await world.api.ask("POST", f"/api/v1/namespaces/{world.namespace}/pods/{pod}/eviction", eviction)


async def budgets_of(world: World, pod: str) -> list[str]:
    """Return the names of the PodDisruptionBudgets whose selectors match a pod, according to the API server."""
    found = []
    for budget in await settled(world):
        selector = budget["spec"]["selector"]
        said = [f"{key}={value}" for key, value in selector.get("matchLabels", {}).items()]
        said += [
            f"{one['key']} {one['operator'].lower()} ({','.join(one['values'])})"
            for one in selector.get("matchExpressions", [])
        ]
        path = f"/api/v1/namespaces/{world.namespace}/pods"
        listed = await world.api.ask("GET", path, query={"labelSelector": ",".join(said)})
        if pod in [one["metadata"]["name"] for one in listed["items"]]:
            found.append(budget["metadata"]["name"])
    return found
