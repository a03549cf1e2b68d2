"""Tests deleting networks under difficult conditions. The operator's finalizers must never block it permanently."""

import asyncio

import pytest

from ccf_operator.model import labels
from integration.world.proxy import Call
from integration.world.world import World


@pytest.mark.extended
async def test_pod_on_an_unreachable_kubernetes_node_does_not_block_network_deletion(world: World) -> None:
    """After a power failure, the operator waits for the pod until its Kubernetes node is reported as not ready."""
    await world.operator()
    await world.open()
    [unreachable, *others] = [one["name"] for one in world.watch.nodes(serving=True)]
    world.kubelet.lose(unreachable)

    await world.delete()
    await world.watch.until("the end of the others", lambda s: not set(others) & set(s.pods))
    assert not world.watch.gone
    assert set(world.watch.pods) == {unreachable}

    await world.kubelet.set_ready(world.machine(unreachable), "Unknown")
    await world.watch.until("the end of the network", lambda s: s.gone)
    assert await _pods_with_finalizer(world) == []


@pytest.mark.quick
async def test_network_deleted_during_a_recovery_is_removed_and_keeps_its_pvcs(world: World) -> None:
    await world.operator()
    await world.open()
    world.kubelet.kill(*world.majority())
    await world.watch.until("candidates", lambda s: s.nodes(command="Recover"))

    await world.delete()

    await world.watch.until("the end of the network", lambda s: s.gone)
    assert await _pods_with_finalizer(world) == []
    claims = await world.api.get(f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims")
    assert len(claims["items"]) == 3
    assert not any(claim["metadata"].get("deletionTimestamp") for claim in claims["items"])


@pytest.mark.extended
async def test_foreign_pod_finalizer_is_kept_and_does_not_block_network_deletion(world: World) -> None:
    await world.operator()
    await world.open()
    name = next(iter(world.watch.pods))
    path = world.kubelet.runs[name].path
    finalizers = [*world.watch.pods[name]["metadata"]["finalizers"], "example.com/mine"]
    await world.api.patch(path, {"metadata": {"finalizers": finalizers}})

    await world.delete()

    await world.watch.until("the end of the network", lambda s: s.gone)
    assert await _pods_with_finalizer(world) == []
    assert (await world.api.get(path))["metadata"]["finalizers"] == ["example.com/mine"]


@pytest.mark.extended
async def test_pods_are_released_after_the_network_is_deleted_without_its_finalizer(world: World) -> None:
    """The pods then have no reconcile loop, but their finalizers must not block garbage collection.

    The test delays the operator's attempt to add the network's finalizer again.
    """
    may_write = asyncio.Event()
    may_write.set()

    async def delay_write(call: Call) -> None:
        if call.writes and call.path == world.path:
            await may_write.wait()

    await world.operator(before=delay_write)
    await world.open()
    may_write.clear()
    await world.api.patch(world.path, {"metadata": {"finalizers": []}})
    await world.delete()
    await world.watch.until("the end of the network", lambda s: s.gone)
    may_write.set()

    await asyncio.gather(*(world.api.ask("DELETE", world.kubelet.runs[name].path) for name in world.watch.pods))

    await world.watch.until("the end of the pods", lambda s: not s.pods)


@pytest.mark.extended
async def test_pods_are_released_if_the_network_was_force_deleted_while_the_operator_was_down(world: World) -> None:
    operator = await world.operator()
    await world.open()
    await operator.kill()
    await world.api.patch(world.path, {"metadata": {"finalizers": []}})
    await world.delete()
    await asyncio.gather(*(world.api.ask("DELETE", world.kubelet.runs[name].path) for name in world.watch.pods))
    await world.watch.until("the end of the network", lambda s: s.gone)

    await world.operator()

    await world.watch.until("the end of the pods", lambda s: not s.pods)


async def _pods_with_finalizer(world: World) -> list[str]:
    """Return the pods that still have the operator's finalizer. Query the API server, because the watch may lag."""
    pods = (await world.api.get(f"/api/v1/namespaces/{world.namespace}/pods"))["items"]
    return [
        pod["metadata"]["name"] for pod in pods if labels.POD_FINALIZER in (pod["metadata"].get("finalizers") or [])
    ]
