"""A real operator with its own member, and a node that an administrator joins by hand."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest

from integration.operator_member import SECRET, gone
from integration.world.network_watch import PATIENCE
from integration.world.world import World
from simulator.config import parse
from simulator.node import SimulatedNode


@asynccontextmanager
async def joined_by_hand(world: World, primary: SimulatedNode) -> AsyncIterator[str]:
    """Run a node outside Kubernetes, on spare ports of the primary's address. Trust it, and yield its ID."""
    directory, host = world.directory / "manual", primary.config.n2n_bind.host
    directory.mkdir()
    (directory / "service.pem").write_text(world.certificate())
    join = {"target_rpc_address": primary.config.interfaces["join"].published}
    config = {
        "network": {
            "node_to_node_interface": {"bind_address": f"{host}:9081"},
            "rpc_interfaces": {"client": {"bind_address": f"{host}:9080"}},
        },
        "command": {"type": "Join", "service_certificate_file": "service.pem", "join": join},
    }
    node = SimulatedNode(parse(json.dumps(config), directory, primary.config.build))
    await node.start()
    exited = asyncio.create_task(node.wait())
    try:
        async with world.consortium.client(primary, world.certificate()) as client, asyncio.timeout(PATIENCE):
            while node.node_id not in json.dumps(await client.get("/gov/service/nodes")):
                assert not exited.done(), exited.result()
                await asyncio.sleep(0.05)
        await world.consortium.trust(primary, world.certificate(), node.node_id)
        yield node.node_id
    finally:
        await node.stop()
        await exited


@pytest.mark.extended
async def test_a_foreign_node_stays_while_the_operator_member_replaces_a_failed_node(governed: World) -> None:
    world = governed
    await world.operator()
    await world.open(governance={"operatorMember": {"secretRef": {"name": SECRET}}})
    primary, victim = world.majority()
    async with joined_by_hand(world, world.node(primary)) as foreign:
        await world.trigger_reconcile()
        await world.watch.until("the foreign node is reported", lambda s: foreign in s.status["message"])
        world.kubelet.kill(victim)
        await world.watch.until("the failed node is removed", gone(victim))
        await world.running()
        await world.write()
        trusted = world.watch.status["configuration"]["nodes"]
        assert set(trusted) == {foreign, *(one["nodeId"] for one in world.watch.nodes(serving=True))}
