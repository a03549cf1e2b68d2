"""The same manifest is applied on the first day, and again after everything but the backups was lost."""

import pytest

from integration.backups import unlabel_volumes
from integration.gitops_replay import KEPT, flux_apply, network, opened, resource, showing
from integration.orphaned_volumes import adoptable_volumes, collect_garbage


async def back_up(world, name):
    for _ in range(12):
        await world.write()
    await flux_apply(world, resource("CCFBackup", name, network="bank", destination=KEPT))
    assert not (await showing(world, f"ccfbackups/{name}", "Whole")).get("failures")


async def lose_network(world):
    await world.delete()
    await world.watch.until("the network is deleted", lambda s: s.gone)
    await unlabel_volumes(world)
    await collect_garbage(world)
    world.watch.versions.clear()


@pytest.mark.quick
async def test_one_manifest_creates_the_service_and_later_restores_it(world):
    restore = {"source": KEPT, "ifEmpty": "Create"}
    await world.operator()
    await world.provide()
    for named in ({"backup": "first"}, {"source": {"volumeSnapshot": {"name": "first"}}}):
        assert "Remove ifEmpty" in (await flux_apply(world, network(restore=restore | named))).stderr
    await flux_apply(world, network(restore=restore))
    await opened(world)
    await back_up(world, "before")
    first = world.watch.status
    assert len((await world.api.get(f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims"))["items"]) == 1
    await lose_network(world)

    await flux_apply(world, network(restore=restore))
    found = await world.watch.until("the backup is restored", adoptable_volumes)
    await world.decide("Adopt", found["token"])
    await world.watch.until("approval is required", lambda s: s.status.get("reason") == "ApprovalRequired")
    await world.decide("Approve", world.watch.status["attempt"]["token"])
    await world.recovered(nodes=1)
    await back_up(world, "after")
    assert world.watch.status["service"]["firstPublicKey"] == first["service"]["publicKey"]
    for status in (first, world.watch.status):
        assert "spec.restore" not in status["message"]
        assert "backupSearches" not in status
