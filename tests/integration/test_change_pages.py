"""Follows the pages about applications, users and members on a network with the default constitution."""

import asyncio
import json

from integration.world.world import running_world
from support.consortium.members import generate_member
from support.docs.member_changes import FOUNDERS, agree, follow_change, run_as, shares, write_keys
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


async def test_documented_commands_change_the_application_and_users(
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


def follow_members_page(terminal):
    page, seen = Reading("operate/manage-members.md", __file__), []
    listed = follow_change(terminal, page.section("Add a member"), lambda: seen.append(shares(terminal)))
    assert "even if any one member is unavailable" in listed
    tested = follow_change(terminal, page.section("Rotate a member's keys"), lambda: seen.append(shares(terminal)))
    assert "share: passed" in tested
    assert seen == [(2, [*FOUNDERS])] * 2 + [(3, [*FOUNDERS, "erin"])] * 4

    [remove] = page.section("Remove a member")
    agree(terminal, remove.text)
    [lower] = page.section("Change the threshold")
    run_as(terminal, "alice", lower.text)
    [proposal] = json.loads(terminal.run("kubectl ccf proposals bank -o json 2>/dev/null"))
    assert ACCEPTED in run_as(terminal, "bob", f"kubectl ccf vote bank {proposal['proposalId']} yes")
    assert shares(terminal) == (2, [*FOUNDERS])
    page.finish()


async def test_documented_changes_of_members_keep_a_majority_threshold_and_one_share_for_each_party(
    control_plane, operator_kubeconfig, namespace, personal_environment, tmp_path, monkeypatch
):
    monkeypatch.setenv("KUBECONFIG", str(operator_kubeconfig))
    founders = [generate_member(name) for name in FOUNDERS]
    write_keys(founders, tmp_path)
    async with running_world(control_plane, namespace, tmp_path, founders) as world:
        unused = dict.fromkeys(world.consortium.constitution, "// See actions.js.\n")
        world.consortium.constitution = unused | {"actions.js": CONSTITUTION}
        await world.operator()
        await world.open(nodes=1, recoveryThreshold=2)
        with Terminal(tmp_path, personal_environment | {"XDG_CONFIG_HOME": str(tmp_path)}) as terminal:
            await asyncio.to_thread(follow_members_page, terminal)
