"""Tests the settings of the Services, and a name conflict, against a real API server."""

from integration.objects import until
from integration.steady_state import until_network_idle
from integration.world.world import World

BALANCER = {
    "type": "LoadBalancer",
    "annotations": {"example.com/scheme": "internal", "example.com/team": "a"},
    "externalTrafficPolicy": "Local",
    "loadBalancerSourceRanges": ["192.0.2.0/24"],
    "loadBalancerClass": "example.com/internal",
}


async def test_load_balancer_that_loses_its_address_is_reported_and_does_not_block_a_recovery(world: World) -> None:
    async def set_addresses(ingress, reason):
        path = f"/api/v1/namespaces/{world.namespace}/services/bank-governance/status"
        await world.api.patch(path, {"status": {"loadBalancer": {"ingress": ingress}}})
        await world.watch.until(
            reason, lambda s: any((it["type"], it["reason"]) == ("Ready", reason) for it in s.status["conditions"])
        )

    operator = await world.operator()
    await world.open(
        1,
        recovery={"standingApproval": {"allVolumesVerified": True}},
        services={"governance": {"type": "LoadBalancer"}},
    )
    await world.write()
    await set_addresses([{"ip": "192.0.2.7"}], "Running")
    await until_network_idle(operator)
    await set_addresses(None, "ServiceUnavailable")

    world.kubelet.kill(*world.majority())
    await world.until_awaiting_members()
    assert "Service bank-governance has no address" in world.watch.status["message"]
    assert world.watch.status["requiredAction"]["actor"] == "Members"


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
