"""Pods that never become: each wait for one ends, and what a corrected spec would make otherwise is made anew."""

from __future__ import annotations

from typing import Any

from integration.world.network_watch import NetworkWatch
from integration.world.world import World


def candidates(watch: NetworkWatch) -> list[dict[str, Any]]:
    return list(watch.attempt.get("candidates") or [])


async def test_an_image_that_is_not_to_be_had_in_a_recovery_is_had_from_elsewhere_and_all_comes_back(
    world: World,
) -> None:
    await world.operator()
    await world.open()
    await world.write()
    world.kubelet.trouble.unpullable.add((await world.api.get(world.path))["spec"]["image"])

    world.kubelet.kill(*world.majority())
    await world.watch.until(
        "every candidate waits for its image",
        lambda s: {one["stage"] for one in candidates(s)} == {"Pulling"},
    )
    stuck = {one["node"] for one in candidates(world.watch)}
    await world.api.patch(world.path, {"spec": {"image": "mirror.example/ccf-app:7.0.0"}})
    await world.recovered()

    await world.nothing_is_missing()
    await world.watch.until("those that waited are forgotten", lambda s: not stuck & {one["name"] for one in s.nodes()})


async def test_stage_that_reads_beyond_every_deadline_is_waited_for_as_long_as_it_comes_further(world: World) -> None:
    await world.operator()
    await world.open(recovery={"quorumLossWindow": "1s", "startDeadline": "1s", "candidateDeadline": "2s"})
    for _ in range(10):
        await world.write()
    await world.at_rest()
    world.kubelet.trouble.cpu = 0.001

    world.kubelet.kill(*[one["name"] for one in world.watch.nodes(serving=True)])
    await world.watch.until(
        "a candidate is seen to come further",
        lambda s: any((one.get("read") or {}).get("done") for one in candidates(s)),
    )
    await world.members_asked()
    world.kubelet.trouble.cpu = None
    assert {one["tries"] for one in candidates(world.watch)} == {0}
    # With such deadlines members are asked before the joiners are there, and who comes after their vote is not trusted.
    await world.watch.until(
        "the joiners have joined", lambda s: sum(bool(it.get("joinedAt")) for it in s.nodes(attempt=1)) == 3
    )
    await world.recovered()
    await world.nothing_is_missing()
