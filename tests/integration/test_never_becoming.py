"""Tests the deadlines for pods that do not finish starting."""

import threading
from typing import Any

import pytest

from ccf_operator.domain.nodes.pod_progress import UNHEARD
from ccf_operator.stage.reading import Reading
from integration.objects import until
from integration.world.network_watch import NetworkWatch
from integration.world.world import World


def candidates(watch: NetworkWatch) -> list[dict[str, Any]]:
    return list(watch.attempt.get("candidates") or [])


@pytest.mark.extended
async def test_stage_container_does_not_time_out_while_it_reports_progress(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The test holds the stage containers, and moves their progress and the operator's clock in turn."""
    operator = await world.operator()
    await world.open(recovery={"quorumLossWindow": "1s", "startDeadline": "20m", "candidateDeadline": "20m"})
    await world.write()
    await world.until_replicated()
    held: list[Reading] = []
    released, enter = threading.Event(), Reading.enter

    def hold(reading: Reading, file: str) -> None:
        held.append(reading)
        released.wait()
        enter(reading, file)

    async def all_are_held() -> bool:
        return len(held) == 3

    async def report_progress(done: int) -> None:
        for reading in held:
            reading.reach(done)
        await world.trigger_reconcile()
        await world.watch.until(
            f"all candidates have read {done} bytes",
            lambda s: [(one.get("read") or {}).get("done") for one in candidates(s)] == [done] * 3,
        )

    monkeypatch.setattr(Reading, "enter", hold)
    try:
        world.kubelet.kill(*[one["name"] for one in world.watch.nodes(serving=True)])
        await until("three stage containers that read", all_are_held)
        await report_progress(1)
        nodes = {one["node"] for one in candidates(world.watch)}
        # Two steps fit into one deadline, because a reconcile may have read the clock just before a step.
        # All steps together exceed even the deadline of a pod that reports no progress.
        for step in range(3 * UNHEARD):
            operator.clock.advance(7 * 60)
            await report_progress(2 + step)
    finally:
        released.set()

    await world.until_awaiting_members()
    assert world.watch.attempt["winner"]["node"] in nodes
    assert {(one["tries"], one.get("unstarted", 0)) for one in candidates(world.watch)} == {(0, 0)}
    await world.recovered()
    await world.assert_no_data_loss()
