"""Tests a recovery of a healthy service that an administrator starts. All committed entries must survive."""

import asyncio

from ccf_operator.runtime.cancellation import cancel_and_wait
from integration.world.api import Raw
from integration.world.world import NETWORK, World


async def decide(world: World, name: str, action: str, token: str) -> Raw:
    """Create a decision, and return its record after the operator answers it."""
    path = f"/apis/ccf.dev/v1alpha1/namespaces/{world.namespace}/ccfrecoverydecisions"
    body = {
        "apiVersion": "ccf.dev/v1alpha1",
        "kind": "CCFRecoveryDecision",
        "metadata": {"name": name},
        "spec": {"network": NETWORK, "token": token, "action": action, "reason": "drill of March"},
    }
    await world.api.ask("POST", path, body)

    def recorded(status: Raw) -> Raw | None:
        return next((one for one in status.get("decisions") or [] if one["name"] == name), None)

    answer: Raw = await world.watch.until(f"{name} is answered", lambda s: recorded(s.status))
    return answer


async def keep_writing(world: World) -> None:
    """Write through the same backup node until a write fails."""
    node, certificate = world.node(world.majority()[-1]), world.certificate()
    while True:
        await world.consortium.write(node, certificate)


def token(world: World) -> str:
    return str(world.watch.status["recoveryToken"])


async def start_drill(world: World) -> None:
    """Start a drill, and keep writing until it has stopped all nodes and the attempt begins."""
    used = token(world)
    client = asyncio.create_task(keep_writing(world))
    answer = await decide(world, "drill", "Start", used)
    assert answer["state"] == "Applied", answer
    await world.watch.until("the attempt begins", lambda s: s.attempt)
    await cancel_and_wait(client)


async def check_it_was_a_drill(world: World) -> None:
    await world.assert_no_data_loss()
    [past] = world.watch.status["history"]
    assert (past["result"], past["number"], past["start"]["decision"]) == ("Succeeded", 1, "drill")
    assert past["start"]["reason"] == "drill of March"
    assert "approval" not in past
    first = next(status for status in world.watch.statuses() if (status.get("start") or {}).get("endingSince"))
    assert not any(node.get("serving") for node in first["nodes"]), "clients were led away before"
    assert not any(node.get("ended") for node in first["nodes"])


async def test_drill_loses_no_data_and_its_token_cannot_be_reused(world: World) -> None:
    await world.operator()
    await world.open()
    refused = await decide(world, "stale", "Start", "start-00000000")
    assert refused["state"] == "Refused"
    assert token(world) in refused["message"]
    used = token(world)
    await world.write()
    await start_drill(world)
    await world.recovered()
    await check_it_was_a_drill(world)
    again = await decide(world, "again", "Start", used)
    assert again["state"] == "Refused"
    assert world.watch.status["phase"] == "Running"
    assert token(world) != used
