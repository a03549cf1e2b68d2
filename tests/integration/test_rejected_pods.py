"""Kubelets that reject the pods they run: `Failed`, no word of their containers, and the processes run on."""

from __future__ import annotations

from integration.world import impostors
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


async def test_rejected_nodes_that_do_not_answer_are_suspected_and_nothing_is_started_beside_them(world: World) -> None:
    await world.operator()
    await world.open()
    await world.write()
    lost = world.majority()

    async with impostors.hung(*[world.node(pod) for pod in lost]):
        world.kubelet.reject(*lost)
        await world.watch.until("a suspicion", lambda s: s.status["quorum"]["verdict"] == "Suspected")
        await world.watch.until(
            "what is seen of them",
            lambda s: sum("NodeAffinity" in one["observation"] for one in s.status["quorum"]["evidence"]) == len(lost),
        )
        assert not world.watch.attempt
        for pod in lost:
            await world.api.ask("DELETE", world.kubelet.runs[pod].path)
        await world.recovered()
    await world.nothing_is_missing()
