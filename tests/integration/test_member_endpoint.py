"""Tests the settings of the Services, and a name conflict, against a real API server."""

from __future__ import annotations

from integration.objects import until
from integration.world.world import World

BALANCER = {
    "type": "LoadBalancer",
    "annotations": {"example.com/scheme": "internal", "example.com/team": "a"},
    "externalTrafficPolicy": "Local",
    "loadBalancerSourceRanges": ["192.0.2.0/24"],
    "loadBalancerClass": "example.com/internal",
}


async def test_services_follow_the_spec_and_keep_fields_that_other_controllers_own(world: World) -> None:
    path = f"/api/v1/namespaces/{world.namespace}/services"
    exposed = ("bank", "bank-governance", "bank-primary")

    async def configure(settings, is_applied):
        await world.api.patch(
            world.path, {"spec": {"services": dict.fromkeys(("client", "governance", "primary"), settings)}}
        )

        async def probe():
            found = [it for it in (await world.api.get(path))["items"] if it["metadata"]["name"] in exposed]
            return found if len(found) == 3 and all(map(is_applied, found)) else None

        return await until("the Services match the spec", probe)

    def of_type(wanted):
        return lambda service: service["spec"]["type"] == wanted

    theirs = await world.api.ask("POST", path, {"metadata": {"name": exposed[1]}, "spec": {"ports": [{"port": 80}]}})
    await world.operator()
    await world.open(nodes=1)
    await world.watch.until("the conflict is reported", lambda s: s.status.get("obstacles"))
    [obstacle] = world.watch.status["obstacles"]
    assert (obstacle["object"], obstacle["reason"]) == ("Service bank-governance", "NameTaken")
    conditions = {it["type"]: it["status"] for it in world.watch.status["conditions"]}
    assert (conditions["Ready"], conditions["Stalled"]) == ("True", "False")
    assert await world.api.get(f"{path}/{exposed[1]}") == theirs
    await world.api.ask("DELETE", f"{path}/{exposed[1]}")
    nodes = [it["name"] for it in world.watch.nodes()]

    before = await configure(BALANCER, of_type("LoadBalancer"))
    added = {"annotations": {"cloud.example/id": "7"}, "finalizers": ["cloud.example/cleanup"]}
    for name in exposed:
        await world.api.patch(f"{path}/{name}", {"metadata": added})
    after = await configure(
        {"annotations": {"example.com/team": None}}, lambda it: "example.com/team" not in it["metadata"]["annotations"]
    )
    for old, new in zip(before, after, strict=True):
        assert new["spec"] == old["spec"]
        assert new["spec"]["ports"][0]["nodePort"]
        assert new["spec"]["loadBalancerSourceRanges"] == ["192.0.2.0/24"]
        assert {"cloud.example/id", "example.com/scheme"} <= new["metadata"]["annotations"].keys()
        assert new["metadata"]["finalizers"] == added["finalizers"]

    for old, new in zip(before, await configure(None, of_type("ClusterIP")), strict=True):
        assert new["spec"]["clusterIP"] == old["spec"]["clusterIP"]
        assert "nodePort" not in new["spec"]["ports"][0]
    await configure({"type": "NodePort"}, of_type("NodePort"))
    await configure(BALANCER, of_type("LoadBalancer"))
    await configure({**dict.fromkeys(BALANCER), "type": "NodePort"}, of_type("NodePort"))
    await world.watch.until("no obstacle is left", lambda s: not s.status.get("obstacles"))
    assert [it["name"] for it in world.watch.nodes()] == nodes
