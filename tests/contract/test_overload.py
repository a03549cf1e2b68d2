"""Members, users and agents meet a node with too many pending transactions. Set CCF_EXECUTABLE to use real nodes."""

import asyncio
import json
import random
import time
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

from ccf_operator import constitution
from ccf_operator.agent import loop as agent_loop
from ccf_operator.agent.report import Problem
from ccf_operator.ccf import overload
from ccf_operator.ccf.governance import gov_api, reader
from ccf_operator.ccf.governance.actions import trigger_ledger_chunk
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.sessions import overload as plugin_overload
from ccf_operator.controller import operator_member
from ccf_operator.domain.effects import Propose
from ccf_operator.member.connection import connect
from ccf_operator.member.errors import Incomplete
from ccf_operator.member.reading import is_answering, witness
from ccf_operator.member.records import Witnessed
from ccf_operator.model import names
from ccf_operator.model.txid import TxID
from contract.agent_group import P256, AgentGroup, kill, url_of
from contract.agent_setup import member
from contract.proxies import relay, serve
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from contract.url_members import KNOWN, Members, save
from contract.versions import LATEST
from integration.operator_member import secret_of
from simulator.versions import Build
from support.consortium.sample_app import install_journal
from support.docs.example_client import following

LIMIT = {"consensus": {"max_uncommitted_tx_count": 20}}
SIGNATURE_DELAY = 3.0 if EXECUTABLE else 0.05
"""A real node stays at its limit until its next signature. A test suspends the signatures of a simulated one."""
LONG = overload.Patience(30)
WRITE = {"key": "a", "value": "b"}
CALL = f"call /app/journal --anonymous -d '{json.dumps(WRITE)}' {KNOWN}"


@pytest.fixture
async def sandbox(tmp_path, monkeypatch):
    files = sorted(Path(constitution.__file__).with_name("default").glob("*.js"))
    monkeypatch.setattr("contract.sandbox.CONSTITUTION", list(map(str, files)))
    monkeypatch.chdir(tmp_path)
    made = (RealSandbox if EXECUTABLE else Sandbox)(
        tmp_path,
        members=[member(0)],
        threshold=1,
        election_timeout=120,
        signature_delay=SIGNATURE_DELAY,
        build=Build.of(LATEST),
    )
    yield made
    await made.close()


@pytest.fixture
async def node(sandbox):
    host = sandbox.new_host()
    interfaces = {
        "primary": {"bind_address": f"{host}:8080"},
        "operator": {"bind_address": f"{host}:{names.OPERATOR_PORT}", "endorsement": {"authority": "Node"}},
    }
    started = await sandbox.start(host=host, network={"rpc_interfaces": interfaces}, **LIMIT, **P256)
    await sandbox.activate(started)
    await sandbox.propose(started, install_journal())
    await sandbox.open(started)
    return started


@pytest.fixture
async def members(sandbox, node, capsys):
    save("service_cert.pem", await node.service_certificate())
    save("alice_cert.pem", sandbox.members[0].certificate_pem)
    save("alice_key.pem", sandbox.members[0].key_pem)
    return Members(sandbox, capsys, url_of(node))


@pytest.fixture
async def client(node):
    async with following.FollowingClient(url_of(node), node.service_certificate) as opened:
        yield opened


@pytest.fixture
def pauses(monkeypatch):
    """The pauses before retries, which all have a random length."""
    made, uniform = [], random.uniform
    monkeypatch.setattr(random, "uniform", lambda *bounds: made.append(uniform(*bounds)) or made[-1])
    return made


async def fill(sandbox, node):
    """Write until the node refuses."""
    update = gov_api.state_digest_update(sandbox.members[0], created_at=int(time.time()))
    async with await sandbox.client(node) as sender:
        while True:
            try:
                await sender.post(update)
            except gov_api.GovernanceError as error:
                if error.is_overload:
                    return
                raise


@pytest.fixture
def through_overload(sandbox, node, pauses):
    """Run a request that meets the limit, and let the node commit after the request has been refused."""

    async def run(request):
        async def has_retried():
            return bool(pauses) or task.done()

        with node.without_signatures():
            await fill(sandbox, node)
            task = asyncio.create_task(request)
            await until(has_retried)
        result = await task
        assert pauses
        return result

    return run


@asynccontextmanager
async def with_backup(sandbox, node):
    """Add a backup for the block. Afterwards, the node commits nothing and stays at its limit."""
    backup = await sandbox.join("n1", node, **LIMIT)
    await sandbox.trust(node, backup)
    await sandbox.serving(backup)
    yield backup
    await kill(backup)
    await fill(sandbox, node)


async def last_seqno(node):
    return TxID.parse((await node.ask("/node/network")).headers["x-ms-ccf-transaction-id"]).seqno


async def test_member_command_waits_until_the_node_admits_it(members, through_overload, monkeypatch):
    monkeypatch.setattr(overload, "NOTICE_AFTER", 0)
    save("proposal.json", json.dumps({"actions": [trigger_ledger_chunk()]}))
    assert await through_overload(members.attempt("alice", f"propose proposal.json {KNOWN}")) == Exit.DONE, members.err
    assert members.err.count("too many pending transactions") == 1


async def test_call_waits_until_the_node_admits_it(members, through_overload):
    assert await through_overload(members.run(f"{CALL} --wait")) == Exit.DONE, members.err


async def test_example_client_waits_until_the_node_admits_it(client, through_overload):
    response = await through_overload(client.request("POST", "/app/journal", json=WRITE))
    assert await client.wait_for_commit(response) is following.Outcome.COMMITTED


async def test_operator_member_waits_until_the_node_admits_it(sandbox, node, through_overload, monkeypatch):
    monkeypatch.setattr(operator_member, "BRIEF", LONG)
    monkeypatch.setattr(operator_member, "SIGN_SECONDS", LONG.seconds)

    async def secret(*_):
        return secret_of(sandbox.members[0])

    async def confirm():
        """Confirm that the message is still wanted."""

    to = operator_member.Recipient(node.host, node.node.node_id, await node.service_certificate())
    message = Propose("n0", sandbox.members[0].member_id, "token", actions=(trigger_ledger_chunk(),))
    outcome = await through_overload(operator_member.OperatorMember(secret).sign(message, "ns", "key", to, confirm))
    assert outcome.startswith("proposed")


async def test_operator_reads_governance_through_overload_and_reports_it(node, through_overload, monkeypatch):
    monkeypatch.setattr(reader, "BRIEF", LONG)
    ask = reader.ask_governance(node.host, names.OPERATOR_PORT, expected_node_id=node.node.node_id, timeout=30)
    state = await through_overload(ask)
    assert (state.problem, state.service_status) == ("", "Open")
    assert [one.code for one in state.unusable] == ["TooManyPendingTransactions"]


async def test_every_wait_ends_and_the_refused_requests_have_no_effect(sandbox, node, members, client, monkeypatch):
    monkeypatch.setattr(plugin_overload, "MEMBER_SECONDS", 0.1)
    monkeypatch.setattr(reader, "BRIEF", LONG)
    async with with_backup(sandbox, node):
        (await client.request("GET", "/node/commit")).raise_for_status()

    async def has_signed_everything():
        return (await node.get("/node/state"))["last_signed_seqno"] == await last_seqno(node)

    await until(has_signed_everything)
    before = await last_seqno(node)

    assert await members.attempt("alice", f"ack {KNOWN}") == Exit.REFUSED
    assert "for 0.1 s with 503 TooManyPendingTransactions. The request had no effect" in " ".join(members.err.split())
    assert await members.run(f"{CALL} --timeout 1") == Exit.REFUSED
    assert "for 1 s with 503 TooManyPendingTransactions. The request had no effect" in " ".join(members.err.split())
    client.patience = 0.2
    with pytest.raises(following.Overloaded, match="503 TooManyPendingTransactions"):
        await client.request("POST", "/app/journal", json=WRITE)
    state = await reader.ask_governance(node.host, names.OPERATOR_PORT, expected_node_id=node.node.node_id, timeout=1)
    assert "503 TooManyPendingTransactions" in state.problem
    assert await last_seqno(node) == before


async def test_write_that_a_backup_forwards_to_an_overloaded_primary_runs_once(sandbox, node, through_overload):
    backup = await sandbox.join("n1", node)
    await sandbox.trust(node, backup)
    await sandbox.serving(backup)
    # CCF would refuse a second run of this message as a replay.
    proposal = gov_api.proposal(sandbox.members[0], [trigger_ledger_chunk()], created_at=int(time.time()))
    async with connect(url_of(backup), patience=LONG) as connection:
        answer = await through_overload(connection.client.post(proposal))
    assert answer.transaction_id is not None


@pytest.fixture
async def agents(sandbox, node):
    group = AgentGroup(sandbox)
    async with serve(lambda *streams: relay(*streams, group.target.node.address("primary"))) as group.url:
        await group.start(node)
        yield group


async def test_agent_records_commits_while_governance_is_refused(sandbox, node, agents, monkeypatch):
    monkeypatch.setattr(agent_loop, "PATIENCE", 0)
    [agent] = agents.members
    before = agent.loop.report.witnessed
    async with with_backup(sandbox, node):
        committed = await agents.commit(node)
    await agents.poll_until(lambda one: one.loop.report.witnessed.receipt_tx_id == committed)
    await agents.restart()
    stored = agent.loop.report.witnessed
    assert (stored.tx_id > committed, stored.governance) == (True, before.governance)
    await agent.loop.poll()
    assert agent.status()["verdict"] == "Witnessing"
    assert "records commits" in agent.loop.report.problems[Problem.READING]


async def test_witness_reads_the_governance_that_it_missed_without_a_new_commit(sandbox, node, monkeypatch):
    async with connect(url_of(node)) as connection:
        first = await witness(connection, Witnessed(connection.summary.identity))
        await sandbox.propose(node, {"name": "set_member_data", "args": member_data(sandbox)})
        read = connection.client.read

        async def refusing(path, **query):
            if path == "/gov/members/proposals":
                raise gov_api.GovernanceError(path, 503, "TooManyPendingTransactions", "")
            return await read(path, **query)

        with monkeypatch.context() as patch:
            patch.setattr(connection.client, "read", refusing)
            missed = await witness(connection, first)
            with pytest.raises(Incomplete):
                await witness(connection, Witnessed(connection.summary.identity))
        assert (missed.tx_id > first.tx_id, missed.governance) == (True, first.governance)
        later = await witness(connection, missed)
    assert (later.tx_id, later.governance.members[0].data) == (missed.tx_id, {"role": "auditor"})


def member_data(sandbox):
    return {"member_id": sandbox.members[0].member_id, "member_data": {"role": "auditor"}}


async def test_agent_refuses_a_successor_while_the_old_service_answers_with_503(sandbox, node, agents):
    agents.policy["otherUrls"] = [url_of(node)]
    await agents.restart()
    async with with_backup(sandbox, node):
        await agents.witness()
    assert await is_answering(url_of(node), agents.members[0].loop.report.witnessed.identity)
    await agents.offer_recovery("r0", node.ledger)
    await agents.poll_until(lambda one: "OldServiceDown" in one.status()["failedChecks"])
    assert agents.members[0].files.audit("Signing") == []
