"""Kubelets that reject the pods they run: `Failed`, no word of their containers, and the processes run on."""

from __future__ import annotations

from integration.world.world import World
from required_actions import required


async def test_nodes_whose_pods_are_rejected_go_on_and_their_end_is_what_their_kubelets_report(world: World) -> None:
    await world.operator()
    await world.open()
    await world.write()
    lost = world.majority()

    world.kubelet.reject(*lost)
    await world.watch.until(
        "that they are heard all the same",
        lambda s: required(s.status) == "EndNodes" and set(required(s.status, "targets")) == set(lost),
    )
    await world.consortium.write(world.node(lost[0]), world.certificate())
    await world.trigger_pass()
    assert not [one for one in world.watch.statuses() if one.get("attempt")]
    assert not [one["name"] for one in world.watch.nodes() if one.get("ended")]

    for pod in lost:
        await world.api.ask("DELETE", world.kubelet.runs[pod].path)
    await world.recovered()
    await world.nothing_is_missing()
