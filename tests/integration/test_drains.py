"""A machine is drained by the real kubectl, under the real disruption controller: its node is replaced first."""

from __future__ import annotations

import asyncio
from contextlib import suppress

import httpx
import pytest

from ccf_operator.ccf.governance.gov_api import NotCommitted
from integration.control_plane import ControlPlane
from integration.operator_member import SECRET, usable
from integration.rollouts import complete
from integration.world.consortium import NotWritten
from integration.world.world import World

pytestmark = pytest.mark.usefixtures("controllers")


async def test_the_primarys_machine_is_drained_under_writes(governed: World, control_plane: ControlPlane) -> None:
    world = governed
    await world.operator()
    await world.open(
        governance={"operatorMember": {"secretRef": {"name": SECRET}}},
        pods={"hostSpread": "Preferred"},
        rollout={"evictions": "AfterReplacement"},  # kubectl evicts sooner than anybody can see the mark
        recovery={"quorumLossWindow": "30s"},  # the election that follows a primary's removal is no loss
    )
    await world.watch.until("the operator's member is active", usable)
    [primary, *_] = world.majority()
    machine, version = world.machine(primary), len(world.watch.versions)

    drain = ("drain", machine, "--delete-emptydir-data", "--timeout=90s")
    done = asyncio.create_task(asyncio.to_thread(control_plane.kubectl, *drain))
    while not done.done():
        with suppress(httpx.TransportError, NotCommitted, NotWritten):  # the node that it has asked is being stopped
            await world.write()
    drained = await done

    assert drained.returncode == 0, drained.stderr
    assert "disruption budget" in drained.stderr
    await world.watch.until("that its node is replaced", complete)
    await world.running()
    statuses = world.watch.statuses()[version:]
    assert {tuple(one["rollout"]["drainedMachines"]) for one in statuses if one.get("rollout")} == {(machine,)}
    assert min(len(one["configuration"]["nodes"]) for one in statuses) == 3
    assert {one["quorum"]["verdict"] for one in statuses} <= {"Healthy", "Suspected"}  # an election may be seen
    assert machine not in {world.machine(one["name"]) for one in world.watch.nodes(serving=True)}
    await world.nothing_is_missing()
