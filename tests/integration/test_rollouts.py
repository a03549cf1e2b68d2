"""Tests image rollouts, in which running nodes are replaced while clients keep writing."""

import asyncio
from contextlib import suppress

import httpx
import pytest

from ccf_operator.ccf.governance.gov_api import NotCommitted
from integration.operator_member import SECRET, Grant, secret_of, usable
from integration.rollouts import NEW_IMAGE, complete
from integration.world.consortium import NotWritten
from integration.world.network_watch import PATIENCE
from integration.world.world import World
from simulator.quote import host_data
from simulator.versions import Build
from support.consortium.members import generate_operator_member
from support.required_actions import required

LAST_OF_6, BRIDGE, NEWEST_OF_7 = (
    f"registry.example/ccf-simulator:{version}" for version in ("6.0.28", "7.0.24", "7.0.34")
)
MEMBER = {"operatorMember": {"secretRef": {"name": SECRET}}}


@pytest.fixture
async def governed(world: World, grant: Grant) -> World:
    """A world with a running operator and an operator member."""
    grant()
    world.consortium.operator = generate_operator_member("operator")
    await world.api.ask("POST", f"/api/v1/namespaces/{world.namespace}/secrets", secret_of(world.consortium.operator))
    await world.operator()
    return world


async def replace_all(world: World, image: str) -> int:
    """Change the image, and write until all nodes are replaced. Return the number of successful writes."""
    await world.api.patch(world.path, {"spec": {"image": image}})
    done = asyncio.create_task(world.watch.until("all three nodes are replaced", complete, within=3 * PATIENCE))
    written = 0
    while not done.done():
        # The node that receives a write may be stopping. The client then uses another node.
        with suppress(httpx.TransportError, NotCommitted, NotWritten):
            await world.write()
            written += 1
    await done
    await world.running()
    return written


async def test_three_nodes_are_upgraded_automatically_while_clients_write(governed: World) -> None:
    world = governed
    await world.open(
        governance=MEMBER,
        recovery={"quorumLossWindow": "30s"},  # the election after a primary's removal is not a quorum loss
    )
    await world.watch.until("the operator's member is active", usable)
    before, version = {one["name"] for one in world.watch.nodes()}, len(world.watch.versions)

    assert await replace_all(world, NEW_IMAGE) > 3
    assert not before & {one["name"] for one in world.watch.nodes(serving=True)}
    assert {one["image"] for one in world.watch.nodes(serving=True)} == {NEW_IMAGE}
    assert not [status["requiredAction"] for status in world.watch.statuses()[version:] if status.get("requiredAction")]
    assert max(len(status["configuration"]["nodes"]) for status in world.watch.statuses()[version:]) <= 4
    await world.until_replicated()
    await world.assert_no_data_loss()


async def test_rollout_waits_until_the_members_allow_the_new_code(governed: World) -> None:
    world = governed
    await world.open(1, image="registry.example/ccf-simulator:7.0.0", ccfVersion=None, governance=MEMBER)
    [first] = world.watch.nodes(serving=True)
    await world.api.patch(world.path, {"spec": {"image": NEWEST_OF_7}})
    await world.watch.until("members are asked", lambda s: required(s.status) == "AllowCode")
    await world.watch.until(
        "with its value", lambda s: host_data(Build.of("7.0.34")) in (required(s.status, "command") or "")
    )
    assert "add_virtual_host_data" in required(world.watch.status, "command")
    await world.consortium.allow_code(world.node(first["name"]), world.certificate(), NEWEST_OF_7)
    await world.watch.until("the node is replaced", complete)


@pytest.mark.extended
async def test_network_is_upgraded_from_6_0_to_7_0_and_then_recovered(governed: World) -> None:
    world = governed
    await world.open(
        image=LAST_OF_6,
        ccfVersion=None,
        governance=MEMBER,
        storage={"scrubInterval": "1s"},
        recovery={"quorumLossWindow": "10s"},
    )
    await world.watch.until("the operator's member is active", usable)
    await world.write()

    [first, *_] = world.watch.nodes(serving=True)
    for image in (BRIDGE, NEWEST_OF_7):
        await world.consortium.allow_code(world.node(first["name"]), world.certificate(), image)
    for image, version in ((BRIDGE, "7.0.24"), (NEWEST_OF_7, "7.0.34")):
        await world.api.patch(world.path, {"spec": {"image": image}})
        await world.watch.until(
            "it begins though no client writes", lambda s, image=image: s.nodes(image=image), within=2 * PATIENCE
        )
        await replace_all(world, image)
        nodes, versions = world.watch.nodes(serving=True), world.watch.status["service"]["versions"]
        assert {one["ccfVersion"] for one in nodes} == {f"ccf-{version}"}
        assert all(one["history"]["required"] for one in nodes), "none has copied what 6.0 has written"
        assert (versions["oldest"], versions["running"]) == ("6.0.28", version)

    world.kubelet.kill(*world.majority())
    await world.recovered()
    await world.until_replicated()
    await world.assert_no_data_loss()
