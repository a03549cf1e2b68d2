"""Tests nodes that run but are unreachable. The operator reports the problem and stops no node."""

from __future__ import annotations

import pytest

from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from required_actions import required

DESTROYS = ("kubectl taint", "delete pod", "delete ccf", '"Start"')


def _obstacles(watch: NetworkWatch, reason: str) -> list[dict[str, str]]:
    return [one for one in watch.status.get("obstacles") or [] if one["reason"] == reason]


async def test_operator_reports_an_unreachable_open_service_and_stops_no_node(world: World) -> None:
    operator = await world.operator()
    await world.open()
    before = {name: raw["metadata"]["uid"] for name, raw in world.watch.pods.items()}
    seen = len(world.watch.versions)

    operator.firewall.closed = True
    await world.watch.until("it is suspected", lambda s: s.status["quorum"]["verdict"] == "Suspected")
    operator.clock.advance(60)
    await world.trigger_pass()
    await world.watch.until("the silence is told", lambda s: _obstacles(s, "Refused"))
    told = world.watch.status
    assert (required(told), required(told, "command")) == ("FixNetwork", None)
    assert set(required(told, "targets")) == {one["name"] for one in world.watch.nodes()}
    assert {one["source"] for one in told["obstacles"]} == {"Network"}
    await world.write()

    operator.firewall.closed = False
    await world.running()
    await world.watch.until("nothing is in the way any more", lambda s: not s.status.get("obstacles"))
    assert {name: raw["metadata"]["uid"] for name, raw in world.watch.pods.items()} == before
    statuses = [version.get("status") or {} for version in world.watch.versions[seen:]]
    assert not [one for one in statuses if one.get("attempt")]
    assert not [node for one in statuses for node in one["nodes"] if node.get("stop") or node.get("ended")]
    await world.nothing_is_missing()


@pytest.mark.extended
async def test_wrong_cluster_domain_is_reported(world: World) -> None:
    operator = await world.operator(cluster_domain="wrong.invalid")
    await world.create()
    await world.watch.until("a joiner answers", lambda s: [one for one in s.nodes(command="Join") if one.get("nodeId")])
    operator.clock.advance(15)
    await world.trigger_pass()
    await world.watch.until(
        "it is noted that nobody has heard of it",
        lambda s: [one for one in s.nodes(command="Join") if one.get("unregisteredSince")],
    )
    operator.clock.advance(30)
    await world.trigger_pass()
    await world.watch.until("it is told", lambda s: _obstacles(s, "NotHeardOf"))
    await world.watch.until("names are suspected", lambda s: "clusterDomain" in s.status["nextStep"])
    told = world.watch.status
    assert (told["phase"], told["reason"]) == ("Creating", "Joining")
    assert ".svc.wrong.invalid:8444" in told["message"]
    assert required(told) == "FixNetwork"
    assert not [command for command in DESTROYS if command in told["nextStep"]]
