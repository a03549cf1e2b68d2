"""Under the real kube-scheduler, an idle network uses a zone that becomes available."""

import pytest

from integration.operator_member import SECRET, usable
from integration.rollouts import complete
from integration.world.zones import scheduled_in_zones


def reason(watch):
    return next(one["reason"] for one in watch.status["conditions"] if one["type"] == "FailureTolerant")


@pytest.mark.extended
async def test_a_network_notices_a_new_zone_and_rebalances_on_request(governed):
    world = governed
    async with scheduled_in_zones(world, "aabc") as spec:
        # No pod of the network uses this Kubernetes node, so only the watch on all of them can report its change.
        last = f"/api/v1/nodes/{world.namespace}-c3"
        await world.api.patch(last, {"spec": {"unschedulable": True}})
        await world.operator()
        member = {"operatorMember": {"secretRef": {"name": SECRET}}}
        await world.open(governance=member, rollout={"rebalance": "Manual"}, **spec)
        await world.watch.until("the operator's member is active", usable)
        await world.watch.until("two zones are too few", lambda watch: reason(watch) == "TooFewZones")

        await world.api.patch(last, {"spec": {"unschedulable": False}})
        await world.watch.until("the third zone is noticed", lambda watch: reason(watch) == "RebalancePossible")
        assert "rollout" not in world.watch.status

        await world.api.patch(world.path, {"spec": {"rollout": {"rebalanceRequestedAt": "now"}}})
        await world.watch.until("the nodes are spread", lambda watch: reason(watch) == "Spread" and complete(watch))
        assert sorted(one["machine"]["zone"] for one in world.watch.nodes(serving=True)) == ["a", "b", "c"]
        assert world.watch.status["counters"]["nextNode"] == 4
