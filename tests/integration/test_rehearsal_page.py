"""Follows docs/operate/rehearse-a-recovery.md on a running network."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest

from integration.world.world import World
from support.docs.pages import Reading
from support.docs.terminal import Terminal


@pytest.fixture
def terminal(personal_environment: dict[str, str], tmp_path: Path) -> Iterator[Terminal]:
    with Terminal(tmp_path, personal_environment) as opened:
        yield opened


async def test_documented_commands_run_a_recovery_drill_without_data_loss(world: World, terminal: Terminal) -> None:
    page = Reading("operate/rehearse-a-recovery.md", __file__)

    async def follow(section: str) -> str:
        return await asyncio.to_thread(terminal.follow, page.section(section))

    await world.operator()
    await world.open()
    await world.write()
    nodes = [one["name"] for one in world.watch.nodes(serving=True)]
    await follow("Prerequisites")

    shown = await follow("Run the rehearsal")
    assert all(node in shown for node in nodes)
    assert shown.count("action: Start") == 2
    assert "members" in shown
    assert not any(world.kubelet.runs[node].running for node in nodes if node in world.kubelet.runs)

    await world.recovered()
    told = await follow("Check the result")
    assert "Quarterly rehearsal" in told
    page.finish()
    await world.assert_no_data_loss()
