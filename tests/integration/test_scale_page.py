"""Follows docs/operate/scale.md on a running network with one member."""

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest

from integration.world.world import World
from support.docs.pages import Reading
from support.docs.terminal import Terminal
from support.required_actions import node_ids_to_remove, nodes_to_trust


@pytest.fixture
def terminal(world: World, personal_environment: dict[str, str], tmp_path: Path) -> Iterator[Terminal]:
    """Open a terminal with the keys of the only member."""
    [alice] = world.consortium.members
    (tmp_path / "cert.pem").write_text(alice.certificate_pem)
    (tmp_path / "key.pem").write_text(alice.key_pem)
    keys = {"CCF_MEMBER_CERT": "cert.pem", "CCF_MEMBER_KEY": "key.pem"}
    with Terminal(tmp_path, {**personal_environment, **keys}) as opened:
        yield opened


@pytest.mark.extended
async def test_documented_commands_scale_a_network_and_replace_its_nodes(world: World, terminal: Terminal) -> None:
    page = Reading("operate/scale.md", __file__)

    async def run(text: str) -> str:
        return await asyncio.to_thread(terminal.run, text)

    def serving() -> set[str]:
        return {one["name"] for one in world.watch.nodes(serving=True)}

    def backup() -> str:
        return min(serving() - {world.majority()[0]})

    await world.operator()
    await world.open(pods={"hostSpread": "Preferred"}, recovery={"quorumLossWindow": "30s"})
    await world.write()

    scale, vote, check = page.section("Change the number of nodes")
    await run(scale.text)
    await world.watch.until("both new nodes wait to be trusted", lambda s: len(nodes_to_trust(s.status)) == 2)
    await run(vote.text)
    assert "5/5" in await run(check.text)
    await world.running(5)

    failed = backup()
    world.kubelet.kill(failed)
    await world.watch.until("a replacement waits to be trusted", lambda s: nodes_to_trust(s.status))
    status, vote, check = page.section("Replace a failed node")
    assert "NodesEnded" in await run(status.text)
    await run(vote.text)
    await run(check.text)
    await world.running(5)
    assert failed not in serving()

    old = backup()
    replace, vote, check = page.section("Replace a running node")
    await run(f"NODE={old}")
    await run(replace.text)
    await world.watch.until("members are asked to replace it", lambda s: node_ids_to_remove(s.status))
    await run(vote.text)
    await run(check.text)
    await world.watch.until("five other nodes serve", lambda _: old not in serving() and len(serving()) == 5)

    await world.assert_no_data_loss()
    page.finish()
