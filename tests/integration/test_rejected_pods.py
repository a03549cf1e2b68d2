"""Tests running pods that a kubelet rejects. They are `Failed` without container statuses, but keep running."""

from integration.world.world import World
from support.required_actions import required


async def test_rejected_pods_do_not_count_as_terminated_until_the_kubelet_reports_their_exit(world: World) -> None:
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
    await world.trigger_reconcile()
    assert not [one for one in world.watch.statuses() if one.get("attempt")]
    assert not [one["name"] for one in world.watch.nodes() if one.get("ended")]

    for pod in lost:
        await world.api.ask("DELETE", world.kubelet.runs[pod].path)
    await world.recovered()
    await world.assert_no_data_loss()
