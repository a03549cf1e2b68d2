"""The operator uses the watch cache only to confirm that a network is idle."""

import json

import pytest

from ccf_operator.domain.quorum.service import MARK_INTERVAL
from integration.objects import until
from integration.steady_state import about_network, until_network_idle
from integration.world.api import Raw
from integration.world.proxy import Call
from integration.world.world import World


def reads_of_one_network(calls: list[Call]) -> list[str]:
    """Return the requests about a network, except the lists of watches (limit 100) and permission checks (1)."""
    return [str(call) for call in calls if about_network(call) and call.query.get("limit") not in ("1", "100")]


async def open_idle_network(world: World) -> None:
    """Open a network, and kill its operator when the status is up to date, including the last signature."""
    first = await world.operator()
    await world.open(nodes=1, deletionProtection=False)  # The probe of the protection would be a write.
    await until_network_idle(first)
    view, seqno = world.node(world.watch.nodes()[0]["name"]).committed()
    first.clock.advance(MARK_INTERVAL.total_seconds())
    await world.trigger_reconcile()
    await world.watch.until("the last commit", lambda s: s.status["highWaterMark"]["txID"] == f"{view}.{seqno}")
    await first.until_idle()
    await first.kill()


async def test_restarted_operator_sends_no_requests_for_an_idle_network_but_repairs_drift(world: World) -> None:
    await open_idle_network(world)

    second = await world.operator()
    await until("that it has observed the network", second.has_observed)
    await second.until_idle()

    assert reads_of_one_network(second.proxy.calls) == []
    service = f"/api/v1/namespaces/{world.namespace}/services/bank"
    await world.api.ask("DELETE", service)
    await second.proxy.until(lambda call: (call.method, call.path) == ("PATCH", service))


@pytest.mark.extended
async def test_incorrect_cache_causes_fresh_reads_but_no_writes(world: World) -> None:
    """The initial list of the pod watch falsely reports that the only node has terminated."""

    async def report_false_termination(call: Call) -> None:
        if call.path.endswith("/pods") and call.query.get("limit") == "100":
            listed: Raw = json.loads(call.answer)
            [container] = listed["items"][0]["status"]["containerStatuses"]
            container["state"] = {"terminated": {"exitCode": 1, "reason": "Error"}}
            call.answer = json.dumps(listed).encode()

    await open_idle_network(world)

    second = await world.operator(after=report_false_termination)
    await until("that it has observed the network", second.has_observed)
    await second.until_idle()

    assert f"GET /api/v1/namespaces/{world.namespace}/pods" in reads_of_one_network(second.proxy.calls)
    assert [str(call) for call in second.proxy.calls if call.writes and about_network(call)] == []
