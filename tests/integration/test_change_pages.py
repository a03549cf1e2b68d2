"""Follows the pages about applications, users and members on a network with the default constitution."""

from __future__ import annotations

import asyncio

from integration.world.world import running_world
from support.consortium.members import generate_member
from support.docs.pages import ROOT, Reading
from support.docs.terminal import Terminal

ACCEPTED = "accepted and applied"
CONSTITUTION = "\n".join(
    file.read_text() for file in sorted((ROOT / "operator/ccf_operator/constitution/default").glob("*.js"))
)


def follow_pages(terminal):
    page = Reading("operate/deploy-an-application.md", __file__)
    assert ACCEPTED in terminal.follow(page.section("Deploy"))
    page.finish()

    page = Reading("operate/manage-users.md", __file__)
    assert '"hello"' in terminal.follow(page.section("Add a user with a new key"))
    assert ACCEPTED in terminal.follow(page.section("Add a user who has a certificate"))
    assert ACCEPTED in terminal.follow(page.section("Remove a user"))
    page.finish()

    page = Reading("operate/manage-members.md", __file__)
    assert "now an active member" in terminal.follow(page.section("Add a member"))
    [remove] = page.section("Remove a member")
    assert ACCEPTED not in terminal.run(remove.text)
    assert ACCEPTED in terminal.run(f"CCF_MEMBER_CERT=erin_cert.pem CCF_MEMBER_KEY=erin_privk.pem {remove.text}")
    page.finish()


async def test_documented_commands_change_the_application_users_and_members(
    control_plane, operator_kubeconfig, namespace, personal_environment, tmp_path, monkeypatch
):
    monkeypatch.setenv("KUBECONFIG", str(operator_kubeconfig))
    alice = generate_member("alice")
    (tmp_path / "examples").symlink_to(ROOT / "examples")
    (tmp_path / "alice.pem").write_text(alice.certificate_pem + alice.key_pem)
    (tmp_path / "dave_cert.pem").write_text(generate_member("dave").certificate_pem)
    keys = {"CCF_MEMBER_CERT": "alice.pem", "CCF_MEMBER_KEY": "alice.pem", "XDG_CONFIG_HOME": str(tmp_path)}
    async with running_world(control_plane, namespace, tmp_path, [alice]) as world:
        unused = dict.fromkeys(world.consortium.constitution, "// See actions.js.\n")
        world.consortium.constitution = unused | {"actions.js": CONSTITUTION}
        await world.operator()
        await world.open(nodes=1)
        with Terminal(tmp_path, personal_environment | keys) as terminal:
            await asyncio.to_thread(follow_pages, terminal)
