"""Kills the operator after every kind of write, and in every phase of a recovery."""

import asyncio

import pytest

from integration.crashes import CrashingOperator
from integration.world.audit import reused_pod_names
from integration.world.world import MILESTONES, World


@pytest.mark.extended
async def test_recovery_completes_although_the_operator_is_killed_repeatedly(world: World) -> None:
    crashing = CrashingOperator(world)
    living = asyncio.create_task(crashing.live())
    try:
        await world.open()
        await world.write()
        world.kubelet.kill(*world.majority())
        await world.recovered()
        await world.assert_no_data_loss()
        await world.until_events_published()
    finally:
        living.cancel()

    assert not living.done() or living.cancelled(), living
    assert reused_pod_names(world.watch) == []
    assert [past["number"] for past in world.watch.status["history"]] == [1]
    assert len(crashing.crashes) >= 20, crashing.crashes
    died_in = {phase for phase in PHASES if any(phase in death for death in crashing.crashes)}
    assert died_in == PHASES, crashing.crashes
    assert await world.milestones() == MILESTONES


PHASES = {"Fencing", "Recovering", "Joining", "AwaitingMembers"}
