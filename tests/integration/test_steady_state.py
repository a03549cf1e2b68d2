"""An idle network causes no API requests, but the operator still detects changes."""

from itertools import takewhile

from integration.steady_state import until_network_idle
from integration.world import impostors
from integration.world.world import World

DETECTION_TIMEOUT = 30.0
"""The timeout in seconds for detecting a change. It is much shorter than the interval between periodic reconciles."""


async def test_idle_network_causes_no_api_requests_and_changes_are_still_detected(world: World) -> None:
    operator = await world.operator()
    await world.open()
    await until_network_idle(operator)

    await world.api.patch(f"{world.path}/status", {"status": {"phase": "Blocked"}})
    await world.watch.until("the change", lambda s: any(one.get("phase") == "Blocked" for one in s.statuses()))
    await world.watch.until("that it is undone", lambda s: s.status["phase"] == "Running", within=DETECTION_TIMEOUT)

    await until_network_idle(operator)
    asked = len(operator.proxy.calls)
    names = [one["name"] for one in world.watch.nodes()]
    async with impostors.hung(*[world.node(name) for name in names[:2]]):
        await world.watch.until(
            "that no quorum is seen", lambda s: s.status["quorum"].get("unseenSince"), within=DETECTION_TIMEOUT
        )
    reads = list(takewhile(lambda call: not call.writes, operator.proxy.calls[asked:]))
    assert {"pods", "persistentvolumeclaims", "configmaps"} <= {call.path.rpartition("/")[2] for call in reads}
    assert not [str(call) for call in reads if "resourceVersion" in call.query], "what is acted on is read anew"

    for name in names[:2]:
        world.node(name).open_interface(impostors.OPERATOR)
    await world.running()
