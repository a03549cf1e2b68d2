"""What the watches have shown is enough to let a network be, and for nothing else."""

from __future__ import annotations

import json

import pytest

from ccf_operator.domain.quorum.service import MARK_INTERVAL
from integration.objects import until
from integration.steady_state import about_network, rested
from integration.world.api import Raw
from integration.world.proxy import Call
from integration.world.world import World


def reads_of_one_network(calls: list[Call]) -> list[str]:
    """Those that are not the lists that watches begin with, which ask for a hundred at a time."""
    return [str(call) for call in calls if about_network(call) and call.query.get("limit") != "100"]


async def left_at_rest(world: World) -> None:
    """Open a network, and end its operator once the status lacks nothing, not even the last signature."""
    first = await world.operator()
    await world.open(nodes=1)
    await rested(first)
    view, seqno = world.node(world.watch.nodes()[0]["name"]).committed()
    first.clock.advance(MARK_INTERVAL.total_seconds())
    await world.trigger_pass()
    await world.watch.until("the last commit", lambda s: s.status["highWaterMark"]["txID"] == f"{view}.{seqno}")
    await first.at_rest()
    await first.kill()


async def test_an_operator_that_starts_asks_nothing_about_a_network_at_rest_and_sees_drift(world: World) -> None:
    await left_at_rest(world)

    second = await world.operator()
    await until("that it has observed the network", second.has_observed)
    await second.at_rest()

    assert reads_of_one_network(second.proxy.calls) == []
    service = f"/api/v1/namespaces/{world.namespace}/services/bank"
    await world.api.ask("DELETE", service)
    await second.proxy.until(lambda call: (call.method, call.path) == ("PATCH", service))


@pytest.mark.extended
async def test_a_cache_that_is_wrong_leads_to_fresh_reads_and_to_nothing_else(world: World) -> None:
    """The list that the watch of pods begins with says that the only node has ended."""

    async def tell_of_an_end(call: Call) -> None:
        if call.path.endswith("/pods") and call.query.get("limit") == "100":
            listed: Raw = json.loads(call.answer)
            [container] = listed["items"][0]["status"]["containerStatuses"]
            container["state"] = {"terminated": {"exitCode": 1, "reason": "Error"}}
            call.answer = json.dumps(listed).encode()

    await left_at_rest(world)

    second = await world.operator(after=tell_of_an_end)
    await until("that it has observed the network", second.has_observed)
    await second.at_rest()

    assert f"GET /api/v1/namespaces/{world.namespace}/pods" in reads_of_one_network(second.proxy.calls)
    assert [str(call) for call in second.proxy.calls if call.writes and about_network(call)] == []
