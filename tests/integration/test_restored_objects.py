"""Tests restored objects that have no owner reference, or that refer to a deleted CCFNetwork."""

from typing import Any

import pytest

from ccf_operator.model import labels
from integration.objects import until
from integration.orphaned_volumes import adoptable_volumes, create_again
from integration.world.api import Raw
from integration.world.network_watch import NetworkWatch
from integration.world.world import NETWORK, World
from support.required_actions import required

KINDS = {
    "Pod": "api/v1/{}/pods",
    "Service": "api/v1/{}/services",
    "ConfigMap": "api/v1/{}/configmaps",
    "PodDisruptionBudget": "apis/policy/v1/{}/poddisruptionbudgets",
}


async def network_objects(world: World) -> dict[str, Raw]:
    """Return the network's objects that need an owner reference, by API path."""
    found: dict[str, Raw] = {}
    for kind in KINDS.values():
        path = "/" + kind.format(f"namespaces/{world.namespace}")
        listed = await world.api.get(f"{path}?labelSelector={labels.selector_of(NETWORK)}")
        found |= {f"{path}/{one['metadata']['name']}": one for one in listed["items"]}
    return found


def uids(objects: dict[str, Raw]) -> dict[str, str]:
    return {path: one["metadata"]["uid"] for path, one in objects.items()}


async def owned_by(world: World, uid: str) -> None:
    async def probe() -> bool:
        found = await network_objects(world)
        return all(
            [one.get("uid") for one in raw["metadata"].get("ownerReferences") or [] if one.get("controller")] == [uid]
            for raw in found.values()
        )

    await until("owner references on everything", probe)


async def test_running_network_adopts_its_objects_that_lost_their_owner_references(world: World) -> None:
    operator = await world.operator()
    await world.open()
    await world.write()
    await operator.kill()
    before = await network_objects(world)
    for path in before:
        await world.api.patch(path, {"metadata": {"ownerReferences": None}})
    uid = (await world.api.get(world.path))["metadata"]["uid"]

    await world.operator()
    await owned_by(world, uid)

    await world.running()
    await world.assert_no_data_loss()
    assert uids(await network_objects(world)) == uids(before)
    world.kubelet.kill(*world.majority())
    await world.recovered()
    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_recreated_network_adopts_the_objects_of_the_deleted_network(world: World) -> None:
    """No garbage collector runs here, so the objects still exist and refer to the deleted CCFNetwork."""
    await world.operator()
    await world.open()
    await world.write()
    await world.delete()
    await world.watch.until("the end of the network", lambda s: s.gone)
    left = {path: raw for path, raw in (await network_objects(world)).items() if not path.endswith("recovery")}
    assert len(left) >= 4

    await create_again(world)
    found = await world.watch.until("it can be decided", adoptable_volumes)
    await world.decide("Adopt", found["token"])
    await world.recovered()

    uid = (await world.api.get(world.path))["metadata"]["uid"]
    fixed = {
        path for path in left if path.rpartition("/")[2].startswith(("bank-nodes", "bank-trusted", "bank-service"))
    }
    now = await network_objects(world)
    for path in (*fixed, f"/api/v1/namespaces/{world.namespace}/services/bank"):
        assert now[path]["metadata"]["uid"] == left[path]["metadata"]["uid"]
        assert [one["uid"] for one in now[path]["metadata"]["ownerReferences"]] == [uid]
    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_all_name_conflicts_are_reported_together(world: World) -> None:
    path = f"/api/v1/namespaces/{world.namespace}"
    port: dict[str, Any] = {"spec": {"ports": [{"port": 80}]}}
    for name in ("bank", "bank-nodes"):
        await world.api.ask("POST", f"{path}/services", {"metadata": {"name": name}, **port})
    await world.api.ask("POST", f"{path}/configmaps", {"metadata": {"name": "bank-service-identity"}})
    await world.operator()
    await world.create()

    def blocked(watch: NetworkWatch) -> bool:
        return watch.status.get("reason") == "NameTaken"

    await world.watch.until("it is blocked", blocked)
    for name in ("Service bank", "Service bank-nodes", "ConfigMap bank-service-identity"):
        assert name in required(world.watch.status, "targets")
        assert name.lower().replace(" ", "/") in required(world.watch.status, "command")

    for one in ("services/bank", "services/bank-nodes", "configmaps/bank-service-identity"):
        await world.api.ask("DELETE", f"{path}/{one}")
    await world.watch.until("members are asked to open", lambda s: s.status.get("phase") == "AwaitingOpen")
