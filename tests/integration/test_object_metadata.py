"""A running operator gives all objects of a network `spec.objectMetadata`, and a change replaces no node."""

import asyncio
import json

from integration.objects import until
from integration.steady_state import until_network_idle
from integration.world.world import World
from support.docs.pages import Reading
from support.docs.terminal import Terminal

TEAM = "example.com/team"
LIST = "kubectl get pods,pvc,configmaps,services,pdb,networkpolicies --selector ccf.dev/network=bank --output json"


async def test_new_objects_are_labeled_and_the_page_labels_existing_ones(world: World, terminal: Terminal) -> None:
    page = Reading("operate/restricted-namespaces.md", __file__)

    async def teams() -> set[tuple[str, str | None]]:
        objects = json.loads(await asyncio.to_thread(terminal.run, LIST))["items"]
        return {(one["kind"], one["metadata"]["labels"].get(TEAM)) for one in objects}

    async def services_have_changed() -> bool | None:
        return ("Service", "first") not in await teams() or None

    operator = await world.operator()
    await world.open(1, objectMetadata={"labels": {TEAM: "first"}})
    nodes = [one["name"] for one in world.watch.nodes()]
    kinds = ("Pod", "PersistentVolumeClaim", "ConfigMap", "Service", "PodDisruptionBudget")
    assert await teams() >= {(kind, "first") for kind in kinds}
    assert {team for _, team in await teams()} == {"first"}

    await world.api.patch(world.path, {"spec": {"objectMetadata": {"labels": {TEAM: "payments"}}}})
    await until("the Services have the new label", services_have_changed)
    await until_network_idle(operator)
    assert {kind for kind, team in await teams() if team == "first"} == {"Pod", "PersistentVolumeClaim", "ConfigMap"}
    assert [one["name"] for one in world.watch.nodes()] == nodes

    await asyncio.to_thread(terminal.follow, page.section("Label existing objects"))
    page.finish()
    assert {team for _, team in await teams()} == {"payments"}
