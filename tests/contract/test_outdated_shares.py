"""Shares that a proposal issues after a rekey, and wrong shares. The nodes are real if CCF_EXECUTABLE is set."""

import base64
import json
import time

import pytest

from ccf_operator.ccf.governance import actions, messages
from ccf_operator.ccf.governance.gov_api import SHARES_RUNBOOK, GovernanceError, Refusal
from ccf_operator.cli.errors import Exit
from contract.agent_setup import agent_for, in_process, poll_until, recover_in_place, service_status
from contract.governed_service import FILES
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import CONSTITUTION, Sandbox, until
from contract.url_members import Members, save, write_signature
from contract.versions import LATEST
from simulator.versions import Build
from support.consortium.member_messages import recovery_share
from support.consortium.members import generate_member
from support.docs.pages import ROOT

ALICE, BOB, CAROL = map(generate_member, ("alice", "bob", "carol"))
REKEY, THRESHOLD = actions.trigger_ledger_rekey(), actions.set_recovery_threshold(1)
REFRESH = actions.trigger_recovery_shares_refresh()
BUILT_IN = pytest.mark.parametrize("constitution", [[str(file) for file in FILES]], ids=["built-in"])


@pytest.fixture
def constitution(tmp_path):
    """The files of a constitution that, like CCF's sample, issues shares for each action."""
    refresh = tmp_path / "refresh.js"
    refresh.write_text("handlers.trigger_recovery_shares_refresh = () => ccf.node.triggerRecoverySharesRefresh();")
    return [*CONSTITUTION, str(refresh)]


@pytest.fixture
async def sandbox(tmp_path, monkeypatch, constitution):
    monkeypatch.setattr("contract.sandbox.CONSTITUTION", constitution)
    made = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, [ALICE, BOB, CAROL], threshold=2, build=Build.of(LATEST))
    yield made
    await made.close()


@pytest.fixture
async def node(sandbox):
    started = await sandbox.start(worker_threads=0)
    await sandbox.activate(started)
    await sandbox.open(started)
    return started


@pytest.fixture
async def members(sandbox, node, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("CCF_KNOWN_SERVICE", "service_cert.pem")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    for one in sandbox.members:
        save(f"{one.name}_cert.pem", one.certificate_pem)
        save(f"{one.name}_key.pem", one.key_pem)
        save(f"{one.name}_enc.pem", one.encryption_key_pem)
    save("service_cert.pem", await node.service_certificate())
    save("trap.json", json.dumps({"actions": [REKEY, THRESHOLD]}))
    made = Members(sandbox, capsys)
    made.use(node)
    return made


async def awaiting_shares(sandbox, old):
    previous = await old.service_certificate()
    await sandbox.propose(old, actions.trigger_ledger_chunk())
    recovered = await recover_in_place(sandbox, old)
    await sandbox.open(recovered, previous=previous)
    return recovered


async def wait_until_open(node):
    async def is_open():
        return await service_status(node) == "Open"

    await until(is_open)


async def test_no_set_of_shares_recovers_after_shares_that_follow_a_rekey(sandbox, node):
    await sandbox.propose(node, REKEY, THRESHOLD)
    recovered = await awaiting_shares(sandbox, node)
    async with await sandbox.client(recovered) as client:
        for member in sandbox.members:
            with pytest.raises(GovernanceError) as failed:
                await client.submit_share(member)
            assert (failed.value.status, failed.value.refusal) == (500, Refusal.SHARES_FAILED)


@pytest.mark.parametrize(
    "proposals",
    [[[THRESHOLD, REKEY]], [[REKEY], [THRESHOLD]], [[REKEY, REKEY]], [[REKEY, THRESHOLD], [REFRESH]]],
    ids=["rekey last", "two proposals", "two rekeys", "repaired by a refresh"],
)
async def test_service_is_recovered(sandbox, node, proposals):
    for proposal in proposals:
        await sandbox.propose(node, *proposal)
    recovered = await awaiting_shares(sandbox, node)
    async with await sandbox.client(recovered) as client:
        if not (await client.submit_share(ALICE)).complete:
            await client.submit_share(BOB)
    await wait_until_open(recovered)


@BUILT_IN
async def test_built_in_constitution_allows_any_order(members, sandbox, node):
    save("trap.json", json.dumps({"actions": [actions.remove_member(CAROL.member_id), REKEY, THRESHOLD, REFRESH]}))
    await members.sign("alice", "propose trap.json")
    [proposal] = await members.read("proposals")
    await members.sign("bob", f"vote {proposal['proposalId']} yes")
    assert "accepted and applied" in members.err
    recovered = await awaiting_shares(sandbox, node)
    await members.sign("bob", "submit-share --enc-key bob_enc.pem")
    await wait_until_open(recovered)


async def test_plugin_supports_no_proposal_with_shares_after_a_rekey(members, sandbox, node):
    async with await sandbox.client(node) as client:
        proposal = (await client.propose(ALICE, [REKEY, THRESHOLD])).proposal_id
    save("ballot.json", json.dumps({"ballot": "export function vote(proposal) { return proposal.length > 0; }"}))
    for line in ("propose trap.json", f"vote {proposal} yes", f"vote {proposal} ballot.json"):
        assert await members.attempt("bob", line) == Exit.UNSAFE, line
        assert "two proposals" in " ".join(members.err.split())
        assert await members.run(f"prepare {line} --cert bob_cert.pem --out message") == Exit.UNSAFE, line
    assert await members.sign("bob", f"vote {proposal} no") == ["ballot"]
    assert await members.sign("alice", f"withdraw {proposal}") == ["withdrawal"]
    assert await members.sign("alice", "member remove carol --recovery-threshold 1") == ["proposal", "ballot"]


async def test_finish_refuses_a_message_that_was_prepared_without_the_check(members, monkeypatch):
    with monkeypatch.context() as earlier_plugin:
        earlier_plugin.setattr("ccf_operator.cli.governance.share_order.issues_shares_once", lambda _: True)
        assert await members.run("prepare propose trap.json --cert bob_cert.pem --out message") == Exit.DONE
    write_signature("bob", "message")
    assert await members.run("finish message --signature message.sig") == Exit.UNSAFE
    assert await members.read("proposals") == []


async def test_other_members_recover_after_a_wrong_share(members, sandbox, node):
    async with await sandbox.client(node) as client:
        earlier = messages.decrypt_share(ALICE.encryption_key_pem, await client.encrypted_share(ALICE))
    save("earlier_share", base64.b64encode(earlier).decode())
    await sandbox.propose(node, REFRESH)
    recovered = await awaiting_shares(sandbox, node)

    await members.sign("alice", "submit-share --share earlier_share")
    assert await members.attempt("bob", "submit-share --enc-key bob_enc.pem") == Exit.REFUSED
    assert SHARES_RUNBOOK in members.err
    assert (ROOT / SHARES_RUNBOOK).exists()
    await members.sign("carol", "submit-share --enc-key carol_enc.pem")
    assert "1/2" in members.err, "CCF discards all shares after the failure"
    await members.sign("bob", "submit-share --enc-key bob_enc.pem")
    await wait_until_open(recovered)


async def test_agent_names_the_runbook_until_the_service_opens(sandbox, node):
    async with await sandbox.client(node) as client:
        earlier = await client.encrypted_share(ALICE)
    await sandbox.propose(node, REFRESH)
    running = await in_process(await agent_for(sandbox, node, BOB))
    await poll_until(running, lambda status: status["selfTestedAt"])
    recovered = await awaiting_shares(sandbox, node)
    async with await sandbox.client(recovered) as client:
        await client.post(recovery_share(ALICE, earlier, created_at=int(time.time())))
        await poll_until(running, lambda status: "Shares" in status["problems"])
        # CCF accepts the repeated share, which proves nothing.
        await poll_until(running, lambda _: running.report.signed[messages.MessageType.RECOVERY_SHARE] > 1)
        assert SHARES_RUNBOOK in running.report.document()["problems"]["Shares"]
        await client.submit_share(CAROL)
    await poll_until(running, lambda status: (status["verdict"], *status["problems"]) == ("Witnessing",))
