"""Tests failures of the winner (CCF facts §8.8) that `e2e/scenarios/test_after_the_choice.py` does not cover."""

import asyncio

import pytest

from ccf_operator.ccf.governance.actions import transition_service_to_open
from integration.world.network_watch import PATIENCE, NetworkWatch
from integration.world.proxy import Call, Severed
from integration.world.world import NETWORK, World
from support.consortium.member_client import MemberClient
from support.required_actions import required


async def recover_until_awaiting_members(world: World) -> str:
    """Open a network, kill its majority, and wait for AwaitingMembers. Return the winner's name."""
    await world.operator()
    await world.open()
    await world.write()
    world.kubelet.kill(*world.majority())
    await world.until_awaiting_members()
    return str(world.watch.attempt["winner"]["node"])


def client(world: World, name: str) -> MemberClient:
    node = world.node(name)
    host = node.config.interfaces["client"].published.rpartition(":")[0]
    certificate = world.watch.attempt["winner"]["serviceCertificate"]
    return MemberClient(node.address("client"), certificate, server_name=host, poll_interval=0.02)


async def vote(world: World, name: str) -> None:
    async with client(world, name) as talking:
        previous = (await talking.get("/node/service/previous_identity"))["previous_service_identity"]
        certificate = world.watch.attempt["winner"]["serviceCertificate"]
        opening = transition_service_to_open(certificate, previous)
        await talking.pass_proposal(world.consortium.members, [opening])


async def submit(world: World, name: str) -> None:
    async with client(world, name) as talking:
        for member in world.consortium.members:
            await talking.submit_share(member)


async def shares_requested(world: World) -> None:
    await world.watch.until("members are asked for their shares", lambda s: required(s.status) == "SubmitShares")


def running_nodes(world: World, *, besides: str = "") -> list[str]:
    """Return the names of the recovered network's running nodes."""
    names = [one["name"] for one in world.watch.nodes(attempt=world.watch.attempt["number"])]
    runs = world.kubelet.runs
    return [name for name in names if name != besides and name in runs and runs[name].running]


async def until_open(world: World, name: str) -> None:
    async with asyncio.timeout(PATIENCE):
        while not world.node(name).user_frontend_open:  # noqa: ASYNC110 - the node provides no event to wait on
            await asyncio.sleep(0.02)


async def approve(world: World) -> None:
    spec = {"network": NETWORK, "token": world.watch.attempt["token"], "action": "Approve"}
    path = f"/apis/ccf.dev/v1alpha1/namespaces/{world.namespace}/ccfrecoverydecisions"
    body = {
        "apiVersion": "ccf.dev/v1alpha1",
        "kind": "CCFRecoveryDecision",
        "metadata": {"name": "go-on"},
        "spec": spec,
    }
    await world.api.ask("POST", path, body)


async def test_members_submit_shares_to_the_new_primary_if_the_winner_dies_after_the_vote(world: World) -> None:
    winner = await recover_until_awaiting_members(world)
    await vote(world, winner)
    await shares_requested(world)
    world.kubelet.kill(winner)

    def new_primary(watch: NetworkWatch) -> str | None:
        """Return the node that leads now, once the status sends the members to it."""
        if required(watch.status) != "SubmitShares":
            return None
        leading = (name for name in running_nodes(world, besides=winner) if world.leads(name))
        return next((name for name in leading if name in watch.status["nextStep"]), None)

    through = await world.watch.until("members are sent to the new primary", new_primary)
    await submit(world, through)
    await world.watch.until("success", lambda s: [h["result"] for h in s.status.get("history", [])] == ["Succeeded"])
    await world.watch.until("two nodes serve", lambda s: len(s.nodes(serving=True)) == 2)
    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_writes_to_a_service_opened_before_awaiting_members_survive_a_second_recovery(world: World) -> None:
    """The operator crashes just before AwaitingMembers. The members open the service anyway, and all its nodes die."""
    await world.operator()
    await world.open()
    await world.write()
    await world.operators[0].kill()
    died = asyncio.Event()

    async def die_before_asking(call: Call) -> None:
        attempt = (call.json.get("status") or {}).get("attempt") if call.path.endswith("/status") else None
        if (attempt or {}).get("phase") == "AwaitingMembers":
            died.set()
            raise Severed

    await world.operator(before=die_before_asking)
    world.kubelet.kill(*world.majority())
    async with asyncio.timeout(PATIENCE):
        await died.wait()
    await world.operators[1].kill()
    winner = str(world.watch.attempt["winner"]["node"])
    certificate = world.watch.attempt["winner"]["serviceCertificate"]
    await vote(world, winner)
    await submit(world, winner)
    await until_open(world, winner)
    await world.consortium.write(world.node(winner), certificate)
    world.kubelet.kill(*running_nodes(world))

    await world.operator()
    await world.watch.until("that it was opened", lambda s: len(s.status.get("history", [])) == 2)
    await world.watch.until("the choice", lambda s: s.attempt.get("phase") in ("AwaitingApproval", "AwaitingMembers"))
    if world.watch.attempt["phase"] == "AwaitingApproval":  # joiners that were never observed provide no proof
        await approve(world)
    await world.recovered()
    await world.assert_no_data_loss()
    assert world.watch.status["recoveries"] == 2
    assert world.watch.status["history"][1]["result"] == "Superseded"
