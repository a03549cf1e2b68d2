"""The network of `init --unattended` still recovers without a manual step after the manual's changes of members."""

import json
from contextlib import ExitStack
from dataclasses import replace

import pytest

from ccf_operator.ccf.governance.messages import member_id
from e2e.harness.agents import Agent
from e2e.harness.documentation_reader import open_terminal
from e2e.harness.recommended_setup import open_recommended
from e2e.harness.running_agents import documented_settings, running_agents, wait_until_witnessed
from support.docs.member_changes import FOUNDERS, follow_change, shares, write_keys
from support.docs.pages import commands

PAGE = "operate/manage-members.md"


@pytest.mark.extended
@pytest.mark.ccf_release
def test_agents_recover_after_a_member_was_added_and_its_keys_were_rotated(setting, tmp_path):
    bank = open_recommended(setting)
    bank.writer.start()
    write_keys(bank.consortium.members, tmp_path)
    seen = []
    with ExitStack() as stack:
        alice, bob, carol = stack.enter_context(running_agents(bank, **documented_settings(bank)))
        policy = json.loads((alice.directory / "policy.json").read_text())
        terminal = stack.enter_context(open_terminal(setting, tmp_path))
        terminal.run(f"export XDG_CONFIG_HOME={tmp_path}")

        def wait_for_agents(*agents):
            bank.writer.wait_for_more(5)
            wait_until_witnessed(bank, agents)

        def check_agents():
            seen.append(shares(terminal))
            wait_for_agents(alice, bob, carol)
            assert "Threshold" not in alice.log()

        def follow(heading):
            return follow_change(terminal, [one for one in commands(PAGE) if one.section == heading], check_agents)

        def start_erins_agent(prefix):
            """Start the agent with the key files that the page generated. The state directory stays the same."""
            member = replace(
                alice.member,
                name="erin",
                certificate_pem=(tmp_path / f"{prefix}_cert.pem").read_text(),
                key_pem=(tmp_path / f"{prefix}_privk.pem").read_text(),
                encryption_key_pem=(tmp_path / f"{prefix}_enc_privk.pem").read_text(),
            )
            certificate = bank.identity()["service_cert.pem"]
            agent = stack.enter_context(Agent(tmp_path / "agent", member, alice.url, certificate, policy))
            wait_for_agents(agent)
            assert agent.status()["member"] == member_id(member.certificate_pem)
            return agent

        assert "even if any one member is unavailable" in follow("Add a member")
        erin = start_erins_agent("erin")
        assert "share: passed" in follow("Rotate a member's keys")
        erin.wait_for("the agent sees that its member was removed", lambda _: "is not a member" in erin.log())
        erin.stop()
        erin = start_erins_agent("new")
        assert seen == [(2, [*FOUNDERS])] * 2 + [(3, [*FOUNDERS, "erin"])] * 4

        carol.kill()  # The recovery now needs the vote and the share of the rotated keys.
        wait_for_agents(alice, bob, erin)
        bank.kill(*bank.trusted()[:2])
        status = bank.wait_for_recovered(within=180)
        assert ["recovery_share" in agent.signed() for agent in (alice, bob, erin)] == [True] * 3

    assert [(past["result"], past.get("approval")) for past in status["history"]] == [("Succeeded", None)]
    bank.check_nothing_is_missing()
