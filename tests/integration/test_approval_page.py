"""Runs the commands of the runbooks README.md, quorum-suspected.md and approval-required.md on a running network."""

import asyncio
import shutil

from integration.world.world import World
from support.docs.pages import Reading
from support.docs.terminal import Terminal


async def test_runbook_commands_assess_pause_and_approve_a_recovery(world: World, terminal: Terminal) -> None:
    page = Reading("runbooks/approval-required.md", __file__)

    async def follow(section: str) -> str:
        return await asyncio.to_thread(terminal.follow, page.section(section))

    async def until_awaiting_approval(again: str) -> None:
        await world.watch.until(again, lambda s: s.attempt.get("phase") == "AwaitingApproval")

    await world.operator()
    await world.open()
    await world.write()
    survivor, *gone = [one["name"] for one in world.watch.nodes(serving=True)]
    right, worthless = (world.kubelet.runs[pod].volume for pod in (survivor, gone[0]))
    for pod in gone:
        shutil.rmtree(world.kubelet.runs[pod].volume / "gen-0" / "ledger")
    world.kubelet.kill(*gone)
    await until_awaiting_approval("a person is asked")

    triage = Reading("runbooks/README.md", __file__)
    with_plugin, without_plugin = triage.section("Find the reason")
    assert f"docs/{page.page}" in await asyncio.to_thread(terminal.run, with_plugin.text)
    output = await asyncio.to_thread(terminal.run, without_plugin.text)
    assert f"{world.watch.status['reason']}: {world.watch.status['message']}" in output
    assert world.watch.status["nextStep"] in output
    triage.finish()

    suspected = Reading("runbooks/quorum-suspected.md", __file__)
    status = await asyncio.to_thread(terminal.follow, suspected.section("Find out why the nodes do not respond"))
    assert world.watch.status["reason"] in status
    settings = suspected.section("Check what the standing approval would do")
    assert '"mode":' in await asyncio.to_thread(terminal.follow, settings)
    suspected.finish()

    assert "kubectl ccf recovery approve bank" in await follow("Approval is required (ApprovalRequired)")
    seen = await follow("1. Assess the possible loss")
    assert str(world.watch.attempt["possibleLoss"][0]) in seen
    [best] = [one for one in world.watch.attempt["candidates"] if one["volume"] == right.name]
    assert f"{right.name} Recovered {best['txID']}" in seen

    abort, resume = page.section("3. Optionally pause the recovery")
    await asyncio.to_thread(terminal.run, abort.text)
    await world.watch.until("nothing is tried", lambda s: s.status.get("reason") == "RecoveryPaused")
    await asyncio.to_thread(terminal.run, resume.text)
    await until_awaiting_approval("a person is asked again")

    terminal.run(f"export STALE_VOLUME={worthless.name} CORRECT_VOLUME={right.name}")
    await follow("4. Optionally exclude or pin a volume")
    await until_awaiting_approval("a person is asked about the one that is insisted on")
    assert "kind: CCFRecoveryDecision" in await follow("5. Approve the recovery")
    await world.until_awaiting_members()
    assert world.watch.attempt["winner"]["volume"] == right.name
    await world.recovered()

    output = await follow("Check")
    assert "Two disks are destroyed" in output
    assert str(world.watch.status["service"]["approvedLoss"]) in output
    page.finish()
