"""Kills the operator after every kind of write, and in every phase of a recovery."""

from __future__ import annotations

import asyncio

import pytest

from integration.crashes import Mortal
from integration.world.audit import pods_made_twice
from integration.world.world import MILESTONES, World


@pytest.mark.extended
async def test_recovery_completes_although_the_operator_is_killed_repeatedly(world: World) -> None:
    mortal = Mortal(world)
    living = asyncio.create_task(mortal.live())
    try:
        await world.open()
        await world.write()
        world.kubelet.kill(*world.majority())
        await world.recovered()
        await world.nothing_is_missing()
        await world.told()
    finally:
        living.cancel()

    assert not living.done() or living.cancelled(), living
    assert pods_made_twice(world.watch) == []
    assert [past["number"] for past in world.watch.status["history"]] == [1]
    assert len(mortal.deaths) >= 20, mortal.deaths
    died_in = {phase for phase in PHASES if any(phase in death for death in mortal.deaths)}
    assert died_in == PHASES, mortal.deaths
    assert await world.milestones() == MILESTONES


PHASES = {"Fencing", "Recovering", "Joining", "AwaitingMembers"}
