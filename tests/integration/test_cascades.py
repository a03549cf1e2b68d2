"""Tests deleting a network with different cascade modes, with the real garbage collector."""

import asyncio

import pytest

from integration.world.world import World

pytestmark = pytest.mark.usefixtures("controllers")


@pytest.mark.extended
@pytest.mark.parametrize("cascade", ["foreground", "orphan"])
async def test_deleting_a_network_stops_its_pods_and_keeps_its_pvcs(world: World, cascade: str) -> None:
    await world.operator()
    await world.open()
    await world.write()
    claims = f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims"
    before = {one["metadata"]["uid"] for one in (await world.api.get(claims))["items"]}

    deletion = ("-n", world.namespace, "delete", "ccfnetwork", "bank", f"--cascade={cascade}", "--timeout=60s")
    done = await asyncio.to_thread(world.control_plane.kubectl, *deletion)

    assert done.returncode == 0, done.stderr
    assert not [name for name, run in world.kubelet.runs.items() if run.running]
    await world.watch.until("the end of the pods", lambda s: not s.pods)
    left = (await world.api.get(claims))["items"]
    assert {one["metadata"]["uid"] for one in left} == before
    assert not [one for one in left if "deletionTimestamp" in one["metadata"] or one["status"]["phase"] != "Bound"]
