"""The network of `init --unattended` survives rekeys while clients write."""

import json
import re

import pytest

from ccf_operator.ccf.governance.actions import trigger_ledger_rekey
from ccf_operator.cli.errors import Exit
from e2e.harness.documentation_reader import open_terminal
from e2e.harness.recommended_setup import open_recommended
from e2e.harness.rekeys import busy_clients, needs_real_ccf, rekey
from e2e.harness.running_agents import documented_settings, running_agents, wait_until_witnessed
from support.docs.member_changes import run_as, shares, write_keys
from support.docs.pages import Reading

pytestmark = [pytest.mark.alone, pytest.mark.ccf_release, needs_real_ccf]

REKEYS = 20


def wait_for_all_nodes(bank):
    bank.writer.wait_for_more(1, within=90)
    bank.wait_for(
        "every node is back",
        lambda status: (status["reason"], status["readyNodes"], len(status["nodes"])) == ("Running", "3/3", 3),
        within=300,
    )


def repeat_until_applied(bank, terminal, member, command):
    """Cast the deciding vote as the manual says, and return how often it was rolled back."""
    for rollbacks in range(REKEYS):
        wait_for_all_nodes(bank)
        output = run_as(terminal, member, f'{command} || echo "exit $?"', within=180)
        if "accepted and applied" in output:
            return rollbacks
        assert ("Your message was rolled back" in output, f"exit {Exit.REFUSED:d}" in output) == (True, True), output
    raise AssertionError("Every vote was rolled back.")


@pytest.mark.extended
def test_rekeys_and_a_removal_need_no_recovery_and_no_administrator(setting, tmp_path):
    bank = open_recommended(setting)
    bank.writer.start()
    write_keys(bank.consortium.members, tmp_path)
    (tmp_path / "rekey.json").write_text(json.dumps({"actions": [trigger_ledger_rekey()]}))
    stalls = 0
    with open_terminal(setting, tmp_path) as terminal, busy_clients(bank):
        for _ in range(REKEYS):
            proposal = re.search(
                r"Proposal ([0-9a-f]+)", run_as(terminal, "alice", "kubectl ccf propose bank rekey.json")
            )
            stalls += repeat_until_applied(bank, terminal, "bob", f"kubectl ccf vote bank {proposal[1]} yes")
        run_as(terminal, "alice", "kubectl ccf member remove bank carol")
        stalls += repeat_until_applied(bank, terminal, "bob", "kubectl ccf member remove bank carol")
        assert shares(terminal) == (2, ["alice", "bob"])
    print(f"{stalls} votes stalled the commits. The client's longest gap was {bank.writer.longest_pause():.1f} s.")
    stops = [event for event in bank.events() if event["reason"] == "RekeyStalled"]
    assert (len(stops), bank.status()["recoveries"], bank.kubectl.list("ccfrecoverydecisions")) == (stalls, 0, [])
    bank.check_nothing_is_missing()


def rekey_until_a_stall(bank, agents):
    with busy_clients(bank):
        for _ in range(3 * REKEYS):
            if not rekey(bank):
                return
            bank.writer.wait_for_more(5)
            wait_until_witnessed(bank, agents)  # Otherwise, they would also refuse the shares of this rekey.
    raise AssertionError("CCF no longer has the race.")


def decide_with_the_plugin(terminal, agent, command, *accepted):
    """Run a command of docs/runbooks/agent-refused.md with the state, the policy and the keys of an agent."""
    files, flags = agent.directory, " ".join(f"--accept-failed-check {check}" for check in accepted)
    return terminal.run(
        f"CCF_MEMBER_CERT={files}/cert.pem CCF_MEMBER_KEY={agent.key_file} "
        f"CCF_MEMBER_ENC_KEY={agent.encryption_key_file} "
        f"kubectl ccf {command} --url {agent.url} --witness {agent.state_dir}/state.json --policy {files}/policy.json "
        f"{flags} --yes"
    )


@pytest.mark.extended
def test_network_that_loses_its_majority_during_a_stall_reopens_by_the_runbook(setting, tmp_path):
    page = Reading("runbooks/ledger-undecryptable.md", __file__)
    bank = open_recommended(setting)
    bank.writer.start()
    with running_agents(bank, **documented_settings(bank)) as agents, open_terminal(setting, tmp_path) as terminal:
        primary, backups = bank.primary(), bank.backups()
        bad_volume = next(record["volume"] for record in bank.records() if record["name"] == primary)
        rekey_until_a_stall(bank, agents)
        bank.kill(*backups)

        # The primary's ledger wins. It has shares that never committed, so the agents refuse to submit theirs.
        status = bank.wait_for("the members accept", lambda it: it["reason"] == "RecoveryShares", within=180)
        certificate, (*refusing, third) = tmp_path / "service_cert.pem", agents
        third.stop()  # Whether it continues depends on whether it saw the proposal before the stall.
        certificate.write_text(status["attempt"]["winner"]["serviceCertificate"])
        for agent in refusing:
            agent.wait_for_refusal("Governance")
            assert agent.run("reserve-share", str(certificate)).returncode == 0
            decide_with_the_plugin(terminal, agent, "submit-share", "Governance")

        bank.wait_for("the operator asks for a pin", lambda it: it["reason"] == "LedgerUndecryptable", within=400)
        [plan] = [terminal.run(block.text) for block in page.section("1. Read the plan")]
        volume = re.search(r"kubectl ccf recovery pin bank (\S+)", plan)[1]
        assert volume != bad_volume
        terminal.run(f"VOLUME={volume}")
        for block in page.section("2. Pin a ledger"):
            terminal.run(block.text)
        bank.wait_for_phase("AwaitingMembers", within=180)
        [history] = [terminal.run(block.text) for block in page.section("3. Reopen the service")]
        assert "The service of attempt 1 was never opened" in " ".join(history.split())
        page.finish()

        for agent in refusing:
            agent.wait_for_refusal("OneSuccessor")
            agent.stop()
        for agent in refusing:
            if bank.status()["reason"] == "AcceptService":
                decide_with_the_plugin(terminal, agent, "open", "OneSuccessor", "Proposals")
        for agent in refusing:
            if bank.status()["phase"] == "AwaitingMembers":
                decide_with_the_plugin(terminal, agent, "submit-share", "OneSuccessor", "Proposals")
        bank.wait_for_recovered(within=180)

        certificate.write_text(bank.identity()["service_cert.pem"])
        for agent in refusing:
            agent.start().wait_for_refusal("OneSuccessor")
            assert agent.run("trust", str(certificate)).returncode == 0
        bank.writer.wait_for_more(5)
        wait_until_witnessed(bank, refusing)
    bank.check_nothing_is_missing()
