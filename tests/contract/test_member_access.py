"""What a member reads from a service at a URL (CCF facts §15). Set CCF_EXECUTABLE to use real nodes."""

import asyncio
import base64
import hashlib
import json
import shutil
import time
from collections.abc import AsyncIterator, Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.governance import gov_api
from ccf_operator.ccf.governance.actions import (
    add_virtual_host_data,
    certificate_time,
    remove_node,
    set_service_certificate_validity,
    transition_service_to_open,
    trigger_ledger_chunk,
    trigger_snapshot,
)
from ccf_operator.ccf.governance.gov_api import Answer, GovernanceError, Refusal
from ccf_operator.ccf.ledger.receipts import proven_transaction
from ccf_operator.inputs import limits
from ccf_operator.member import reading, receipts
from ccf_operator.member.checks import check_recovered
from ccf_operator.member.connection import Connection, connect
from ccf_operator.member.errors import Incomplete, Lagging, RolledBack, Unreachable, Untrusted
from ccf_operator.member.reading import is_answering, read_view, witness
from ccf_operator.member.records import Witnessed
from ccf_operator.member.witness_file import from_document, to_document
from ccf_operator.model.txid import TxID
from contract.proxies import load_balancer, self_signed, serve
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox, until
from contract.versions import LATEST, LTS
from simulator.versions import Build, LedgerSignMode
from support.consortium import views
from support.consortium.members import generate_member

simulator_only = pytest.mark.skipif(EXECUTABLE is not None, reason="the test controls the simulator")


async def probe(address):
    """Return the service that responds at an address, or None if there is none."""
    try:
        async with connect(address) as connection:
            return connection.summary
    except Unreachable:
        return None


@pytest.fixture
async def sandbox(tmp_path: Path) -> AsyncIterator[Sandbox]:
    made = (RealSandbox if EXECUTABLE else Sandbox)(
        tmp_path, election_timeout=30, signature_delay=0.05, build=Build.of(LATEST)
    )
    yield made
    await made.close()


def address(node: RunningNode) -> str:
    return node.node.address("primary")


def url(node: RunningNode) -> str:
    return f"https://{address(node)}"


async def idle(*nodes: RunningNode) -> TxID:
    """Wait until the nodes have committed everything, and return that TxID."""
    found: set[str] = set()

    async def committed() -> bool:
        found.clear()
        for node in nodes:
            found.add((await node.ask("/node/network")).headers["x-ms-ccf-transaction-id"])
            found.add((await node.get("/node/commit"))["transaction_id"])
        return len(found) == 1

    await until(committed)
    return TxID.parse(found.pop())


async def open_service(sandbox: Sandbox, size: int = 1) -> list[RunningNode]:
    nodes = [await sandbox.start()]
    await sandbox.activate(nodes[0])
    for number in range(1, size):
        nodes.append(await sandbox.join(f"n{number}", nodes[0]))
        await sandbox.serving(nodes[-1])
    await sandbox.open(nodes[0])
    await idle(*nodes)
    return nodes


async def write(sandbox: Sandbox, connection: Connection) -> TxID:
    """Commit a transaction that does not change the governance."""
    answer = await connection.client.post(gov_api.state_digest_update(sandbox.members[0], created_at=int(time.time())))
    assert answer.transaction_id is not None
    await connection.client.wait_for_commit(answer.transaction_id)
    return TxID.parse(answer.transaction_id)


async def first_witness(connection: Connection) -> Witnessed:
    return await witness(connection, Witnessed(connection.summary.identity))


def intercept(patch: pytest.MonkeyPatch, connection: Connection, change: Callable[[str, Answer], Answer]) -> None:
    """Pass each successful response of the connection through `change`."""
    read = connection.client.read

    async def changed(path: str, **query: str) -> Answer:
        return change(path, await read(path, **query))

    patch.setattr(connection.client, "read", changed)


def replacing(wanted: str, body: Any, status: int = 200) -> Callable[[str, Answer], Answer]:
    forged = Answer(status, body, None, json.dumps(body).encode())
    return lambda path, answer: forged if path == wanted else answer


@pytest.mark.parametrize(
    "build",
    [
        pytest.param(Build.of(LATEST), id="latest"),
        pytest.param(Build.of(LTS), id="6.0", marks=simulator_only),
        pytest.param(replace(Build.of(LATEST), sign_mode=LedgerSignMode.COSE_ONLY), id="cose", marks=simulator_only),
    ],
)
async def test_witness_follows_commits_and_governance(sandbox, build, monkeypatch):
    sandbox.build = build
    [node] = await open_service(sandbox)
    async with connect(url(node)) as connection:
        written = await write(sandbox, connection)
        commit = await idle(node)
        first = await first_witness(connection)
        assert (first.tx_id, first.receipt_tx_id) == (commit, written)
        assert first.receipt is not None
        assert first.governance is not None
        is_cose = build.sign_mode is LedgerSignMode.COSE_ONLY
        receipt = base64.b64decode(first.receipt) if is_cose else first.receipt.encode()
        assert proven_transaction(receipt, first.identity.certificate) == written
        constitution = (await node.ask("/gov/service/constitution?api-version=2024-07-01")).content
        assert first.governance.constitution == hashlib.sha256(constitution).hexdigest()
        assert [one.member_id for one in first.governance.members] == [sandbox.members[0].member_id]
        assert from_document(json.loads(json.dumps(to_document(first)))) == first

        paths = []
        intercept(monkeypatch, connection, lambda path, answer: paths.append(path) or answer)
        assert await witness(connection, first) is first
        assert paths == ["/node/commit"]

        renewal = set_service_certificate_validity(certificate_time(time.time() - 60), 20)
        await sandbox.propose(node, add_virtual_host_data("ab" * 32), renewal)
        proposal = await connection.client.propose(sandbox.members[0], [trigger_snapshot()])
        commit = await idle(node)
        second = await witness(connection, first)
        assert second.governance is not None
        assert (second.tx_id, second.open_proposals) == (commit, {proposal.proposal_id})
        assert second.governance.join_policy - first.governance.join_policy == {f"virtual.hostData:{'ab' * 32}"}
        assert second.identity.certificate == await node.service_certificate() != first.identity.certificate


async def test_witness_rejects_forged_receipts_and_never_goes_backwards(sandbox, monkeypatch):
    [node] = await open_service(sandbox)
    other = await sandbox.start("other")
    await sandbox.activate(other)
    await sandbox.open(other)
    async with connect(url(other)) as connection:
        await idle(other)
        stranger = await first_witness(connection)
        assert stranger.tx_id is not None
    async with connect(url(node)) as connection:
        last = await first_witness(connection)
        await write(sandbox, connection)
        commit = await idle(node)
        genuine, earlier, foreign = (
            json.loads(one.receipt or "") for one in (await witness(connection, last), last, stranger)
        )
        moved = {**earlier["leaf_components"], "commit_evidence": genuine["leaf_components"]["commit_evidence"]}
        for forged in (
            earlier,
            {**earlier, "leaf_components": moved},
            {**genuine, "signature": earlier["signature"]},
            {**genuine, "cert": foreign["cert"], "node_id": foreign["node_id"]},
            {**genuine, "proof": [{"left": "00" * 32}]},
            {**genuine, "leaf_components": None},
        ):
            with monkeypatch.context() as patch:
                intercept(patch, connection, replacing("/node/receipt", forged))
                with pytest.raises(Untrusted):
                    await witness(connection, last)

        with monkeypatch.context() as patch:  # a valid receipt for the same TxID, from another service
            intercept(patch, connection, replacing("/node/receipt", foreign))
            with pytest.raises(Untrusted):
                await receipts.latest_receipt(connection.client, connection.summary, stranger.tx_id, wait=True)
        with pytest.raises(Untrusted):
            await witness(connection, stranger)
        with pytest.raises(RolledBack):
            await witness(connection, replace(last, tx_id=TxID(commit.view + 1, commit.seqno)))
        ahead = replace(last, tx_id=TxID(commit.view, commit.seqno + 10))
        with pytest.raises(Lagging):
            await witness(connection, ahead)

        with monkeypatch.context() as patch:
            patch.setattr(receipts, "RETRY_DELAYS", (0,))
            intercept(patch, connection, replacing("/node/receipt", "not available", 202))
            unproven = await witness(connection, last)
        assert (unproven.tx_id, unproven.receipt) == (commit, None)
        assert (await witness(connection, unproven)).receipt is not None

        delays = [Answer(202, None, None)] * 2
        intercept(monkeypatch, connection, lambda path, it: delays.pop() if delays and "receipt" in path else it)
        assert (await witness(connection, last)).receipt is not None


@simulator_only
async def test_witness_ignores_governance_that_is_not_committed(sandbox, monkeypatch):
    monkeypatch.setattr(reading, "COMMIT_TIMEOUT", 0.05)
    [node] = await open_service(sandbox)
    async with connect(url(node)) as connection:
        last = await first_witness(connection)
        await write(sandbox, connection)
        commit = await idle(node)
        with node.without_signatures():
            proposal = await connection.client.propose(sandbox.members[0], [trigger_snapshot()])
            last = await witness(connection, last)
            assert (last.tx_id, last.open_proposals) == (commit, frozenset())
            with pytest.raises(Incomplete):
                await first_witness(connection)
        await idle(node)
        assert (await witness(connection, last)).open_proposals == {proposal.proposal_id}


async def test_a_load_balanced_connection_reaches_only_admitted_nodes(sandbox):
    nodes = await open_service(sandbox, 3)
    stranger = await sandbox.start("stranger")
    await sandbox.serving(stranger)
    ids = [one.node.node_id for one in nodes]
    order = [nodes[1], stranger, nodes[2], nodes[0]]
    async with load_balancer([address(one) for one in order]) as balanced, connect(balanced) as connection:

        async def reached() -> str:
            return str((await connection.client.get("/node/state"))["node_id"])

        assert connection.summary.node_id == ids[1]
        for _ in range(2):
            await write(sandbox, connection)  # each message uses a new connection
            assert await asyncio.gather(reached(), reached()) == [ids[1], ids[1]]
        assert set((await read_view(connection)).nodes) == set(ids)

        connection.admit_only([ids[0], stranger.node.node_id])
        assert await reached() == ids[0]
        assert (await read_view(connection)).summary.node_id == ids[0]
        connection.admit_only([stranger.node.node_id])
        with pytest.raises(Unreachable):
            await read_view(connection)
        foreign = await probe(url(stranger))
        assert foreign is not None
        for _ in range(2):
            assert await is_answering(balanced, foreign.identity)
        assert not await is_answering(url(nodes[0]), foreign.identity)


async def test_witness_continues_after_an_election(sandbox):
    sandbox.election_timeout = 1
    primary, backup, third = await open_service(sandbox, 3)
    async with connect(url(backup)) as connection:
        await write(sandbox, connection)
        before = await idle(primary, backup, third)
        last = await first_witness(connection)
        primary.node.kill()

        async def elected() -> bool:
            return TxID.parse((await backup.get("/node/commit"))["transaction_id"]).view > before.view

        await until(elected)
        commit = await idle(backup, third)
        after = await witness(connection, last)
        assert (after.tx_id, after.receipt_tx_id) == (commit, last.receipt_tx_id)
        written = await write(sandbox, connection)
        assert (await witness(connection, after)).receipt_tx_id == written


async def test_a_proxy_that_terminates_tls_is_untrusted(sandbox, tmp_path):
    node = await sandbox.start()
    await sandbox.serving(node)
    summary = await probe(url(node))
    assert summary is not None
    async with load_balancer([address(node)], self_signed(tmp_path)) as proxy:
        with pytest.raises(Untrusted):
            await probe(proxy)
        assert not await is_answering(proxy, summary.identity)
    with pytest.raises(Untrusted):
        await probe(f"https://{node.node.address('operator')}")
    node.node.kill()
    assert not await is_answering(url(node), summary.identity)
    with pytest.raises(Unreachable) as raised:
        async with connect(url(node)):
            pass
    assert not raised.value.answered


@pytest.mark.parametrize("behavior", ["redirect", "not CCF", "not HTTP", "too large", "endless"])
async def test_a_server_that_is_not_a_node_is_unreachable(tmp_path, behavior):
    requests = []

    async def respond(reader, writer):
        requests.append(await reader.readuntil(b"\r\n\r\n"))
        heads = {
            "redirect": b"HTTP/1.1 307 Redirect\r\nlocation: /elsewhere\r\ncontent-length: 0\r\n\r\n",
            "not CCF": b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}",
            "not HTTP": b"hello\r\n\r\n",
        }
        writer.write(heads.get(behavior, b"HTTP/1.1 200 OK\r\ncontent-length: 99999999\r\n\r\n"))
        if behavior == "too large":
            writer.write(bytes(limits.NODE_ANSWER.maximum + 1))
            await reader.read()
        while behavior == "endless":  # each byte arrives well within the timeout
            writer.write(b" ")
            await asyncio.sleep(0.05)

    async with serve(respond, self_signed(tmp_path)) as server:
        with pytest.raises(Unreachable) as raised:
            async with connect(server, timeout=1 if behavior == "endless" else 30):
                pass
    assert raised.value.answered
    assert isinstance(raised.value.__cause__, gov_api.AnswerRejected) == (behavior == "too large")
    assert len(requests) == 1


async def test_a_view_is_read_again_if_the_status_changes_and_is_never_partial(sandbox, monkeypatch):
    [node] = await open_service(sandbox)
    async with connect(url(node)) as connection:
        for _ in range(2):
            await connection.client.propose(sandbox.members[0], [trigger_snapshot() | {"x": time.time()}])
        stale = [{**await node.get("/node/network"), "service_status": "Opening"}]
        with monkeypatch.context() as patch:
            intercept(patch, connection, lambda _, it: replace(it, body=stale.pop()) if stale else it)
            assert (await read_view(connection)).summary.status == "Open"
        with monkeypatch.context() as patch:
            intercept(patch, connection, replacing("/node/quotes", {"quotes": []}))
            assert (await read_view(connection)).nodes == {node.node.node_id: None}
        for path in ("/node/quotes", "/gov/service/members", "/gov/service/join-policy", "/gov/members/proposals"):
            with monkeypatch.context() as patch:
                intercept(patch, connection, replacing(path, {}))
                with pytest.raises(Incomplete):
                    await read_view(connection)
        half = bytes(limits.PROPOSAL.maximum // 2 + 1)
        intercept(monkeypatch, connection, lambda path, it: replace(it, content=half) if "actions" in path else it)
        with pytest.raises(Incomplete):
            await read_view(connection)


async def test_a_removed_node_is_listed_as_retired(sandbox):
    node, removed = await open_service(sandbox, 2)
    await sandbox.propose(node, remove_node(removed.node.node_id))
    async with connect(url(node)) as connection:
        view = await read_view(connection)
    assert (view.nodes.keys(), view.retired_nodes) == ({node.node.node_id}, {removed.node.node_id})


async def test_recovered_service_passes_the_member_checks_at_each_stage(sandbox, tmp_path):
    alice, bob = members = [sandbox.members[0], generate_member("member1")]
    sandbox = replace(sandbox, members=members, threshold=2)  # shares `nodes`, so the fixture still stops them
    [old] = await open_service(sandbox)
    async with connect(url(old)) as connection:
        inherited = await connection.client.propose(bob, [trigger_ledger_chunk()])
        await idle(old)
        known = await first_witness(connection)
        shutil.copytree(old.ledger, tmp_path / "truncated")
        lost = await write(sandbox, connection)
    old.node.kill()
    assert known.tx_id is not None
    previous, other_view = known.identity.certificate, TxID(known.tx_id.view + 1, known.tx_id.seqno)

    abandoned = await sandbox.recover("abandoned", previous, ledger=tmp_path / "truncated")
    await sandbox.serving(abandoned)
    await sandbox.open(abandoned, previous=previous)
    first = await probe(url(abandoned))
    abandoned.node.kill()

    node = await sandbox.recover("recovered", previous, ledger=abandoned.ledger)
    await sandbox.serving(node)
    joiner = await sandbox.join("joiner", node)
    await sandbox.serving(joiner)
    await idle(node, joiner)
    async with connect(url(node)) as connection, await sandbox.client(node) as client:
        summary = connection.summary
        assert first is not None
        assert (summary.recovery_count, summary.create_tx_id) == (first.recovery_count, first.create_tx_id)

        async def check(status: str, *open_proposals: gov_api.Proposal) -> None:
            assert known.tx_id is not None
            view = await read_view(connection, [known.tx_id, lost, other_view])
            assert (view.summary.status, view.previous, view.governance) == (status, known.identity, known.governance)
            assert view.transactions == {known.tx_id: "Committed", lost: "Invalid", other_view: "Invalid"}
            assert {one.proposal_id for one in view.proposals} == {one.proposal_id for one in open_proposals}
            formats = {node_id: evidence and evidence.format for node_id, evidence in view.nodes.items()}
            assert formats == dict.fromkeys([node.node.node_id, joiner.node.node_id], "Insecure_Virtual")
            host_data = bytes.fromhex(json.loads(view.nodes[node.node.node_id].report)["host_data"])
            policy = replace(views.POLICY, host_data=frozenset([host_data]))
            assert views.not_passed(check_recovered(view, known, policy, views.NOW)) == {}
            receipt = await node.ask(f"/node/receipt?transaction_id={known.receipt_tx_id}")
            assert receipt.status_code in ((200, 202) if status == "Open" else (404,))

        async def refusal(request: Any) -> Refusal | None:
            with pytest.raises(GovernanceError) as raised:
                await request
            return raised.value.refusal

        await check("Recovering", inherited)
        with pytest.raises(Incomplete):
            await first_witness(connection)
        assert await refusal(client.submit_share(alice)) == Refusal.NOT_WAITING_FOR_SHARES

        opening = [transition_service_to_open(summary.identity.certificate, previous)]
        chosen, duplicate = [await client.propose(member, opening) for member in members]
        assert [(await client.vote(one, chosen.proposal_id)).ballots for one in (alice, alice, bob)] == [1, 1, 2]
        assert await refusal(client.vote(bob, chosen.proposal_id)) == Refusal.PROPOSAL_NOT_OPEN
        await check("WaitingForRecoveryShares", inherited, duplicate)

        assert [(await client.submit_share(one)).submitted for one in (alice, alice, bob)] == [1, 1, 2]

        async def is_open() -> bool:
            return await node.status("/node/ready/app") == 204

        await until(is_open)
        assert await refusal(client.submit_share(alice)) == Refusal.NOT_WAITING_FOR_SHARES
        await check("Open", inherited, duplicate)
        assert (await first_witness(connection)).receipt is not None
