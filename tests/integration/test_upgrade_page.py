"""Follows docs/operate/upgrade-ccf.md on a running network with one member."""

import asyncio
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.api.rollout_status import RolloutPhase
from integration.rollouts import NEW_IMAGE, complete
from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from support.docs.pages import Block, Reading
from support.docs.terminal import Terminal


@pytest.fixture
def terminal(world: World, personal_environment: dict[str, str], tmp_path: Path) -> Iterator[Terminal]:
    """Open a terminal with the keys of the only member."""
    [alice] = world.consortium.members
    (tmp_path / "cert.pem").write_text(alice.certificate_pem)
    (tmp_path / "key.pem").write_text(alice.key_pem)
    hers = {"CCF_MEMBER_CERT": "cert.pem", "CCF_MEMBER_KEY": "key.pem", "NEW_IMAGE": NEW_IMAGE}
    with Terminal(tmp_path, {**personal_environment, **hers}) as opened:
        yield opened


@pytest.mark.extended
async def test_documented_commands_run_pause_and_resume_a_rollout(world: World, terminal: Terminal) -> None:
    page = Reading("operate/upgrade-ccf.md", __file__)

    async def run(text: str) -> str:
        return await asyncio.to_thread(terminal.run, text)

    await world.operator()
    await world.open(recovery={"quorumLossWindow": "30s"})
    await world.write()

    begin, step, over = page.section("Roll out the new image")
    assert NEW_IMAGE in await run(begin.text)
    rollout = await world.watch.until("the rollout has begun", lambda s: s.status.get("rollout"))
    assert (rollout["done"], rollout["total"]) == (0, 3)
    await _follow_until_complete(world, terminal, step)
    assert (await run(over.text)).count(NEW_IMAGE) >= 3
    await world.running()

    old = next(one["name"] for one in world.watch.nodes(serving=True))
    await run(f"kubectl ccf replace bank {old}")
    await world.watch.until("it is to be replaced", lambda s: not complete(s))

    [pause] = page.section("Pause and resume")
    first, second = pause.text.splitlines()
    await run(first)
    await world.watch.until("it is paused", lambda s: s.status["rollout"]["phase"] == RolloutPhase.PAUSED)
    await run(second)
    await _follow_until_complete(world, terminal, step)
    await world.watch.until("the node is gone", lambda s: old not in [one["name"] for one in s.nodes(serving=True)])
    await world.assert_no_data_loss()
    page.finish()


async def _follow_until_complete(world: World, terminal: Terminal, step: Block) -> None:
    """Run the voting step whenever the status asks for it, until the rollout is complete."""
    asked: Any = None

    def is_asked(watch: NetworkWatch) -> bool:
        return complete(watch) or bool(watch.status.get("requiredAction"))

    def is_done(watch: NetworkWatch) -> bool:
        return complete(watch) or watch.status.get("requiredAction") != asked

    await world.watch.until("members are asked", is_asked)
    while not complete(world.watch):
        asked = world.watch.status["requiredAction"]
        await asyncio.to_thread(terminal.run, step.text)
        await world.watch.until("it is done", is_done)
        await world.watch.until("members are asked again, or all is done", is_asked)
