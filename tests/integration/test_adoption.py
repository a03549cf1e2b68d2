"""Tests recovering a network from only its volumes, with the real operator and running nodes."""

from integration.orphaned_volumes import adoptable_volumes, collect_garbage, create_again
from integration.world.network_watch import NetworkWatch
from integration.world.world import World


async def test_a_network_deleted_and_created_again_is_recovered_from_its_volumes(world: World) -> None:
    """The ledger has COSE signatures only. `test_restored_objects.py` adopts one with both kinds of signature."""
    await world.operator()
    await world.open(image="registry.example/ccf-simulator:7.0.34_CoseOnly", ccfVersion=None)
    for _ in range(3):
        await world.write()
    await world.delete()
    await world.watch.until("the end of the network and its pods", lambda s: s.gone and not s.pods)
    await collect_garbage(world)
    before = world.files()

    await create_again(world)
    found = await world.watch.until("it can be decided", adoptable_volumes)
    assert len(found["volumes"]) == 3
    assert world.watch.pods == {}
    await world.decide("Adopt", found["token"])
    await world.recovered()

    await world.assert_no_data_loss()
    [past] = world.watch.status["history"]
    assert "approval" not in past, "the operator saw all nodes end: nothing can be missing"
    after = world.files()
    assert {name: after.get(name) for name in before} == before


async def test_running_network_continues_automatically_after_its_status_is_lost(world: World) -> None:
    operator = await world.operator()
    await world.open()
    await world.write()
    running = {one["name"] for one in world.watch.nodes(serving=True)}
    certificate = world.certificate()
    await operator.kill()
    await _wipe_status(world)

    await world.operator()
    await world.running()
    assert {one["name"] for one in world.watch.nodes(serving=True)} == running
    assert set(world.watch.pods) == running
    assert world.watch.status["service"]["certificate"] == certificate
    await world.assert_no_data_loss()
    world.kubelet.kill(*world.majority())
    await world.recovered()
    await world.assert_no_data_loss()


async def _wipe_status(world: World) -> None:
    wiped = (await world.api.patch(f"{world.path}/status", {"status": None}))["metadata"]["resourceVersion"]

    def versions(watch: NetworkWatch) -> list[str]:
        return [one["metadata"]["resourceVersion"] for one in watch.versions]

    await world.watch.until("that it is wiped", lambda s: wiped in versions(s))
    del world.watch.versions[: versions(world.watch).index(wiped) + 1]  # discard the earlier versions
