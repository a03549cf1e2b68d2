"""Tests nodes that run but are unreachable. The operator reports the problem and stops no node."""

import re

import pytest

from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from support.required_actions import required

DESTRUCTIVE_COMMANDS = ("kubectl taint", "delete pod", "delete ccf", '"Start"')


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
    await world.trigger_reconcile()
    await world.watch.until("the silence is told", lambda s: _obstacles(s, "Refused"))
    status = world.watch.status
    assert (required(status), required(status, "command")) == ("FixNetwork", None)
    assert set(required(status, "targets")) == {one["name"] for one in world.watch.nodes()}
    assert {one["source"] for one in status["obstacles"]} == {"Network"}
    await world.write()

    operator.firewall.closed = False
    await world.running()
    await world.watch.until("nothing is in the way any more", lambda s: not s.status.get("obstacles"))
    assert {name: raw["metadata"]["uid"] for name, raw in world.watch.pods.items()} == before
    statuses = [version.get("status") or {} for version in world.watch.versions[seen:]]
    assert not [one for one in statuses if one.get("attempt")]
    assert not [node for one in statuses for node in one["nodes"] if node.get("stop") or node.get("ended")]
    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_wrong_cluster_domain_is_reported(world: World) -> None:
    operator = await world.operator(cluster_domain="wrong.invalid")
    await world.create()
    await world.watch.until("a joiner answers", lambda s: [one for one in s.nodes(command="Join") if one.get("nodeId")])
    operator.clock.advance(15)
    await world.trigger_reconcile()
    await world.watch.until(
        "it is noted that nobody has heard of it",
        lambda s: [one for one in s.nodes(command="Join") if one.get("unregisteredSince")],
    )
    operator.clock.advance(30)
    await world.trigger_reconcile()
    await world.watch.until("it is told", lambda s: _obstacles(s, "NotHeardOf"))
    await world.watch.until("names are suspected", lambda s: "clusterDomain" in s.status["nextStep"])
    status = world.watch.status
    assert (status["phase"], status["reason"]) == ("Creating", "Joining")
    assert ".svc.wrong.invalid:8444" in status["message"]
    assert required(status) == "FixNetwork"
    assert not [command for command in DESTRUCTIVE_COMMANDS if command in status["nextStep"]]
    replaced = re.findall(r"kubectl ccf replace \S+ (\S+)", status["nextStep"])
    assert set(replaced) <= {one["name"] for one in world.watch.nodes(command="Join")}
