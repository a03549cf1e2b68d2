"""The same manifest is applied on the first day, and again after everything but the backups was lost."""

from integration.backups import unlabel_volumes
from integration.gitops_replay import KEPT, flux_apply, network, opened, resource, showing
from integration.orphaned_volumes import adoptable_volumes, collect_garbage


async def back_up(world, name):
    for _ in range(12):
        await world.write()
    await flux_apply(world, resource("CCFBackup", name, network="bank", destination=KEPT))
    assert not (await showing(world, f"ccfbackups/{name}", "Whole")).get("failures")


async def lose_network(world, keeps_volumes=False):
    await world.delete()
    await world.watch.until("the network is deleted", lambda s: s.gone)
    if not keeps_volumes:
        await unlabel_volumes(world)
    await collect_garbage(world)
    world.watch.versions.clear()
    world.watch.gone = False


async def test_one_manifest_creates_the_service_and_later_restores_it(world):
    restore = {"source": KEPT, "ifEmpty": "Create"}
    await world.operator()
    await world.provide()
    for named in ({"backup": "first"}, {"source": {"volumeSnapshot": {"name": "first"}}}):
        assert "Remove ifEmpty" in (await flux_apply(world, network(restore=restore | named))).stderr
        both = {"source": KEPT, "archive": {}} | named
        assert "archive cannot be used" in (await flux_apply(world, network(restore=both))).stderr
    stop = {"archive": {"txID": "2.7"}}
    assert "Remove ifEmpty" in (await flux_apply(world, network(restore=restore | stop))).stderr
    await flux_apply(world, network(restore=restore))
    await opened(world)
    await back_up(world, "before")
    first = world.watch.status
    assert len((await world.api.get(f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims"))["items"]) == 1
    await lose_network(world)

    await flux_apply(world, network())
    await world.watch.until("an empty service", lambda s: s.status.get("phase") == "AwaitingOpen")
    schedule = {"schedule": "@yearly", "retention": {"keepLast": 1}, "destination": KEPT}
    for name in ("another", "bank"):
        (await flux_apply(world, resource("CCFBackupSchedule", name, network=name, **schedule))).check_returncode()
    await world.watch.until("a warning", lambda s: "has backup before" in s.status["message"])
    assert [one["schedule"] for one in world.watch.status["backupSearches"]] == ["bank"]
    await flux_apply(world, network(restore=restore))
    await world.watch.until("a late restore", lambda s: "spec.restore has no effect" in s.status["message"])
    await lose_network(world, keeps_volumes=True)

    await flux_apply(world, network(restore=restore))
    await world.decide("Ignore", (await world.watch.until("the old volume is found", adoptable_volumes))["token"])
    found = await world.watch.until("a restore", lambda s: "-restored" in s.status["message"] and adoptable_volumes(s))
    await world.decide("Adopt", found["token"])
    await world.watch.until("approval is required", lambda s: s.status.get("reason") == "ApprovalRequired")
    await world.decide("Approve", world.watch.status["attempt"]["token"])
    await world.recovered(nodes=1)
    await back_up(world, "after")
    assert world.watch.status["service"]["firstPublicKey"] == first["service"]["publicKey"]
    for status in (first, world.watch.status):
        assert "spec.restore" not in status["message"]
        assert "backupSearches" not in status
