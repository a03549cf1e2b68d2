"""Members rekey the ledger with --url. The tests of one node use real ones if CCF_EXECUTABLE is set."""

import asyncio
import json
import shlex
import threading
from contextlib import asynccontextmanager

import pytest

from ccf_operator.ccf.governance import actions
from ccf_operator.ccf.governance.gov_api import GovernanceClient
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.sessions import commit_wait
from contract.governed_service import FILES
from contract.proxies import forwarder
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from contract.url_members import Members, save, write_signature
from contract.versions import LATEST
from simulator.versions import Build
from support.consortium.members import generate_member
from support.docs.pages import Reading

ALICE, BOB, CAROL = map(generate_member, ("alice", "bob", "carol"))
REMOVE, ROTATE = "member remove carol", "propose rekey.json"


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("CCF_KNOWN_SERVICE", "service_cert.pem")
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
    monkeypatch.setattr("contract.sandbox.CONSTITUTION", [str(file) for file in FILES])
    for one in (ALICE, BOB, CAROL):
        save(f"{one.name}_cert.pem", one.certificate_pem)
        save(f"{one.name}_key.pem", one.key_pem)
    save("rekey.json", json.dumps({"actions": [actions.trigger_ledger_rekey()]}))


@asynccontextmanager
async def service(kind, directory, capsys, nodes, founders=(ALICE, BOB, CAROL)):
    """Yield the members of an open service. Their address leads to the first node in `sandbox.nodes`."""
    sandbox = kind(directory, founders, threshold=len(founders) // 2 + 1, election_timeout=3, build=Build.of(LATEST))
    try:
        first = await sandbox.start()
        await sandbox.activate(first)
        for number in range(1, nodes):
            await sandbox.serving(await sandbox.join(f"n{number}", first))
        await sandbox.open(first)
        save("service_cert.pem", await first.service_certificate())
        async with forwarder(lambda: next(iter(sandbox.nodes.values())).node.address("primary")) as url:
            yield Members(sandbox, capsys, url)
    finally:
        await sandbox.close()


@pytest.fixture
async def alone(tmp_path, capsys):
    async with service(RealSandbox if EXECUTABLE else Sandbox, tmp_path, capsys, nodes=1) as members:
        yield members


@pytest.fixture
async def members(tmp_path, capsys):
    async with service(Sandbox, tmp_path, capsys, nodes=3) as made:
        yield made


async def share_of_alice(members):
    async with await members.sandbox.client(next(iter(members.sandbox.nodes.values()))) as client:
        return await client.encrypted_share(ALICE)


async def test_plugin_supports_no_rekey_of_a_sole_node_that_may_have_several_workers(alone):
    async with await alone.sandbox.client(alone.sandbox.nodes["n0"]) as client:
        proposal = (await client.propose(ALICE, [actions.trigger_ledger_rekey()])).proposal_id
    for line in (ROTATE, REMOVE, f"vote {proposal} yes"):
        assert await alone.attempt("bob", line) == Exit.UNSAFE, line
        assert "replace the node" in " ".join(alone.err.split())
        assert await alone.run(f"prepare {line} --cert bob_cert.pem --out message") == Exit.UNSAFE, line
    assert await alone.sign("bob", f"vote {proposal} no") == ["ballot"]
    assert await alone.sign("alice", f"withdraw {proposal}") == ["withdrawal"]


@pytest.mark.parametrize("change", ["opening", "removal"])
async def test_plugin_judges_a_rekey_by_the_service_that_its_proposal_leaves(change, tmp_path, capsys):
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, [ALICE], election_timeout=3, build=Build.of(LATEST))
    try:
        first = await sandbox.start()
        await sandbox.activate(first)
        save("service_cert.pem", certificate := await first.service_certificate())
        earlier = actions.transition_service_to_open(certificate)
        if change == "removal":
            await sandbox.serving(second := await sandbox.join("n1", first))
            await sandbox.open(first)
            earlier = actions.remove_node(second.node.node_id)
        save("rekey.json", json.dumps({"actions": [earlier, actions.trigger_ledger_rekey()]}))
        members = Members(sandbox, capsys)
        members.use(first)
        assert await members.attempt("alice", ROTATE) == Exit.UNSAFE, members.out
        assert "separate proposal" in " ".join(members.err.split())
    finally:
        await sandbox.close()


async def test_finish_refuses_a_rekey_that_was_prepared_for_more_nodes(alone, monkeypatch):
    with monkeypatch.context() as earlier:
        earlier.setattr("ccf_operator.cli.governance.sole_node.may_commit_bad_entry", lambda *_, **__: False)
        assert await alone.run(f"prepare {ROTATE} --cert bob_cert.pem --out message") == Exit.DONE, alone.err
    write_signature("bob", "message")
    assert await alone.run("finish message --signature message.sig") == Exit.UNSAFE
    assert await alone.read("proposals") == []


async def test_members_can_rekey_after_the_sole_node_is_replaced_with_one_that_has_one_worker(alone):
    sandbox = alone.sandbox
    old = sandbox.nodes["n0"]
    new = await sandbox.join("n1", old, worker_threads=0)
    await sandbox.trust(old, new)
    await sandbox.serving(new)
    await sandbox.propose(old, actions.remove_node(old.node.node_id))
    await until(lambda: sandbox.primary_of([new]))
    await sandbox.nodes.pop("n0").node.stop()

    before = await share_of_alice(alone)
    await alone.sign("alice", REMOVE)
    await alone.sign_externally("bob", REMOVE, "message")
    assert "accepted and applied" in alone.out
    assert await share_of_alice(alone) != before


async def test_documented_commands_rotate_the_ledger_secret(members):
    page, before = Reading("operate/member-tasks.md", __file__), await share_of_alice(members)
    propose, vote = page.section("Rotate the ledger secret")
    page.finish()
    write, command = propose.text.splitlines()
    _, content, _, file = shlex.split(write)
    save(file, content)
    await members.sign("alice", command.removeprefix("kubectl ccf "))
    [proposal] = await members.read("proposals")
    await members.sign("bob", vote.text.removeprefix("kubectl ccf ").replace("3f2a91", proposal["proposalId"]))
    assert "accepted and applied" in members.err
    assert await share_of_alice(members) != before


class Stall:
    """Keeps the backups from receiving the next ballot, as if they could not decrypt it."""

    def __init__(self, members, monkeypatch):
        self.members, self._has_begun = members, threading.Event()
        self.primary, *self.backups = members.sandbox.nodes.values()
        post = GovernanceClient.post

        async def post_unreplicated(client, message):
            if "/ballots/" not in message.path or self._has_begun.is_set():
                return await post(client, message)
            for backup in self.backups:
                backup.node.links.cut.add(self.primary.node.node_id)
            answer = await post(client, message)
            self._has_begun.set()
            return answer

        monkeypatch.setattr(GovernanceClient, "post", post_unreplicated)
        monkeypatch.setattr(commit_wait, "SLOW_COMMIT", 0.1)

    async def ended_by_a_stop(self, command):
        """Stop the primary while the command waits, as the operator does. Return the command's exit code."""
        running = asyncio.create_task(command)
        assert await asyncio.to_thread(self._has_begun.wait, 60)
        await self.members.sandbox.nodes.pop(self.primary.name).node.stop()
        return await running


async def test_member_learns_that_its_removal_was_rolled_back_and_repeats_it(members, monkeypatch):
    await members.sign("alice", REMOVE)
    assert await Stall(members, monkeypatch).ended_by_a_stop(members.attempt("bob", REMOVE)) == Exit.REFUSED
    assert "accepted and applied" not in members.out
    assert "rolled back" in members.err
    assert len(await members.read("members")) == 3

    assert await members.sign("bob", REMOVE) == ["ballot"]
    assert [one["name"] for one in await members.read("members")] == ["alice", "bob"]


async def test_same_signature_can_be_sent_again_after_a_rollback(members, monkeypatch):
    await members.sign("alice", REMOVE)
    assert await members.run(f"prepare {REMOVE} --cert bob_cert.pem --out message") == Exit.DONE
    write_signature("bob", "message")
    finish = "finish message --signature message.sig"
    assert await Stall(members, monkeypatch).ended_by_a_stop(members.run(finish)) == Exit.REFUSED
    assert await members.run(finish) == Exit.DONE, members.err
    assert "accepted and applied" in members.out


async def test_repeated_propose_votes_for_the_proposal_whose_ballot_was_rolled_back(tmp_path, capsys, monkeypatch):
    async with service(Sandbox, tmp_path, capsys, nodes=3, founders=[ALICE]) as members:
        before = await share_of_alice(members)
        assert await Stall(members, monkeypatch).ended_by_a_stop(members.attempt("alice", ROTATE)) == Exit.REFUSED
        assert await share_of_alice(members) == before
        assert await members.sign("alice", ROTATE) == ["ballot"]
        assert await members.read("proposals") == []
        assert await share_of_alice(members) != before
        assert await members.sign("alice", ROTATE) == ["proposal", "ballot"]


async def test_no_command_reports_a_change_that_has_not_committed(members, monkeypatch):
    primary, add_user = members.sandbox.nodes["n0"], "user add dave --user-cert carol_cert.pem"
    for who in ("alice", "bob"):
        await members.sign(who, add_user)
    await members.sign("alice", REMOVE)
    with monkeypatch.context() as patch, primary.without_signatures():
        patch.setattr(commit_wait, "SLOW_COMMIT", 0.1)
        patch.setattr(commit_wait, "COMMIT_TIMEOUT", 0.1)
        assert await members.attempt("bob", REMOVE) == Exit.UNREACHABLE
        assert "accepted and applied" not in members.out
        assert await members.attempt("bob", REMOVE) == Exit.NOT_NOW
        assert await members.attempt("alice", add_user) == Exit.NOT_NOW
    assert await members.attempt("bob", REMOVE) == Exit.NOT_FOUND
    assert await members.sign("alice", add_user) == []
