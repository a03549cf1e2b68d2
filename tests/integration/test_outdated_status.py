"""Tests a status that is older than the volumes and pods, with the real operator, API server and running nodes."""

from typing import Any

from ccf_operator.model import labels
from integration.world.network_watch import NetworkWatch
from integration.world.world import NETWORK, World


async def test_restoring_an_old_status_after_a_recovery_loses_no_data(world: World) -> None:
    """After a recovery and more writes, the test restores the earlier status and tries to start a recovery."""
    await world.operator()
    await world.open()
    await world.write()
    before = dict(world.watch.status)
    world.kubelet.kill(*world.majority())
    await world.recovered()
    for _ in range(5):
        await world.write()
    running = {one["name"] for one in world.watch.nodes(serving=True)}
    certificate = world.certificate()
    volume_annotations, identity = await _annotations(world), await _identity(world)

    await _put_back(world, before)
    answer = await world.decide("Start", before["recoveryToken"])

    await world.running()
    assert answer["state"] == "Refused"
    assert {one["name"] for one in world.watch.nodes(serving=True)} == running
    assert {name for name in running if "deletionTimestamp" in world.watch.pods[name]["metadata"]} == set()
    assert world.certificate() == certificate
    assert (await _annotations(world)).keys() == volume_annotations.keys()
    assert (await _identity(world)) == identity
    assert world.watch.status["counters"]["nextAttempt"] > before["counters"]["nextAttempt"]
    await world.assert_no_data_loss()
    world.kubelet.kill(*world.majority())
    await world.recovered()
    await world.assert_no_data_loss()


async def _put_back(world: World, status: dict[str, Any]) -> None:
    patch = [{"op": "add", "path": "/status", "value": status}]
    written = await world.api.ask("PATCH", f"{world.path}/status", patch, content_type="application/json-patch+json")
    await _forget_until(world, written["metadata"]["resourceVersion"])


async def _forget_until(world: World, version: str) -> None:
    """Wait for this resource version, then discard it and all earlier versions from the test's watch."""

    def versions(watch: NetworkWatch) -> list[str]:
        return [one["metadata"]["resourceVersion"] for one in watch.versions]

    await world.watch.until("that it is written", lambda s: version in versions(s))
    del world.watch.versions[: versions(world.watch).index(version) + 1]


async def _annotations(world: World) -> dict[str, str]:
    path = f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims?labelSelector={labels.selector_of(NETWORK)}"
    claims = (await world.api.get(path))["items"]
    return {
        one["metadata"]["name"]: one["metadata"]["annotations"][labels.VOLUME_ANNOTATION]
        for one in claims
        if labels.VOLUME_ANNOTATION in one["metadata"].get("annotations", {})
    }


async def _identity(world: World) -> dict[str, str]:
    found = await world.api.get(f"/api/v1/namespaces/{world.namespace}/configmaps/{NETWORK}-service-identity")
    return dict(found["data"])
