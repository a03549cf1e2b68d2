"""Follows docs/operate/operator-member.md on a running network that uses the default constitution."""

import asyncio
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from ccf_operator.ccf.governance.messages import member_id
from integration.conftest import OPERATOR_NAMESPACE
from integration.operator_member import condition, gone, kill_one_node, usable
from integration.rollouts import NEW_IMAGE, complete
from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from support.docs.pages import ROOT, Reading
from support.docs.terminal import Terminal


@pytest.fixture
def terminal(world: World, personal_environment: dict[str, str], tmp_path: Path) -> Iterator[Terminal]:
    """Open a terminal with the keys of the only member."""
    keys = tmp_path / "keys"
    keys.mkdir()
    [alice] = world.consortium.members
    (keys / "alice_cert.pem").write_text(alice.certificate_pem)
    (keys / "alice_privk.pem").write_text(alice.key_pem)
    hers = {"CCF_MEMBER_CERT": "alice_cert.pem", "CCF_MEMBER_KEY": "alice_privk.pem"}
    with Terminal(keys, {**personal_environment, **hers}) as opened:
        yield opened


def is_member(certificate: Path) -> Callable[[NetworkWatch], bool]:
    """Return a check that the operator can sign as the member with this certificate."""
    wanted = member_id(certificate.read_text())
    return lambda s: usable(s) and (s.status.get("operatorMember") or {}).get("memberId") == wanted


@pytest.mark.extended
async def test_documented_commands_enable_rotate_and_disable_the_operator_member(
    world: World, terminal: Terminal, tmp_path: Path
) -> None:
    page = Reading("operate/operator-member.md", __file__)

    async def follow(section: str) -> list[str]:
        return [await asyncio.to_thread(terminal.run, block.text) for block in page.section(section)]

    files = sorted((ROOT / "operator/ccf_operator/constitution/default").glob("*.js"))
    world.consortium.constitution = {file.name: file.read_text() for file in files}
    await world.operator()
    await world.open()

    await follow("Create the member")
    [allow] = page.section("Allow the operator to read the key")
    await asyncio.to_thread(terminal.run, allow.text.replace("=ccf-operator:", f"={OPERATOR_NAMESPACE}:"))
    *_, shown = await follow("Enable the member")
    assert member_id((tmp_path / "keys/operator_cert.pem").read_text()) in shown
    assert '"lastSigned"' in shown
    await world.watch.until("the first key is used", is_member(tmp_path / "keys/operator_cert.pem"))

    victim, _ = await kill_one_node(world)
    await world.watch.until("it is no part of the service any more", gone(victim))
    await world.running()

    await follow("Approve a whole rollout with one proposal")
    await world.api.patch(world.path, {"spec": {"image": NEW_IMAGE}})
    await world.watch.until("all nodes are replaced", complete)
    await world.running()
    await kill_one_node(world)
    await world.watch.until("the permission has ended", lambda s: s.status["operatorMember"].get("proposal"))

    add, switch, remove = page.section("Rotate the key")
    await asyncio.to_thread(terminal.run, add.text + switch.text)
    await world.watch.until("the next key is used", is_member(tmp_path / "keys/next_cert.pem"))
    await asyncio.to_thread(terminal.run, remove.text)
    assert len(await _members(terminal)) == 2
    await follow("Disable the member")
    await world.watch.until("the condition is removed", lambda s: not condition(s.status))
    page.finish()


async def _members(terminal: Terminal) -> list[str]:
    listed = await asyncio.to_thread(terminal.run, "kubectl ccf members bank -o json 2>&1 | grep memberId")
    return listed.splitlines()
