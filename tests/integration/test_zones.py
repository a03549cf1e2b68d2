"""Under the real kube-scheduler, rollouts keep one node in each zone."""

import pytest

from integration.operator_member import SECRET, usable
from integration.rollouts import complete
from integration.world.network_watch import PATIENCE
from integration.world.zones import scheduled_in_zones


def zones_of_trusted_nodes(status):
    trusted = status["configuration"]["nodes"]
    return sorted(one["machine"]["zone"] for one in status["nodes"] if one.get("nodeId") in trusted)


@pytest.mark.extended
async def test_every_step_of_several_rollouts_has_a_node_in_each_zone(governed):
    world = governed
    async with scheduled_in_zones(world, "aabbcc") as spec:
        await world.operator()
        await world.open(
            governance={"operatorMember": {"secretRef": {"name": SECRET}}},
            pods={**spec["pods"], "zoneSpread": "Required"},
            storage=spec["storage"],
            recovery={"quorumLossWindow": "30s"},  # The election after a primary's removal is not a quorum loss.
        )
        await world.watch.until("the operator's member is active", usable)
        version = len(world.watch.versions)

        # The first rollout creates volumes, and the second one has to choose among them.
        for spread in ("Required", "Preferred"):
            old = {one["name"] for one in world.watch.nodes()}
            change = {"env": [{"name": "ROLLOUT", "value": spread}], "pods": {"zoneSpread": spread}}
            await world.api.patch(world.path, {"spec": change})
            await world.watch.until(
                "all nodes are replaced",
                lambda watch, old=old: complete(watch) and not old & {one["name"] for one in watch.nodes(serving=True)},
                within=3 * PATIENCE,
            )
            seen = {"".join(zones_of_trusted_nodes(status)) for status in world.watch.statuses()[version:]}
            assert seen <= {"abc", "aabc", "abbc", "abcc"}  # The primary's replacement is trusted before it leaves.
            assert zones_of_trusted_nodes(world.watch.status) == ["a", "b", "c"]
        assert len(world.watch.status["volumes"]) == 6
