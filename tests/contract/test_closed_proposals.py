"""CCF closes and deletes proposals while a member reads or votes. The nodes are real if CCF_EXECUTABLE is set."""

import asyncio
from contextlib import asynccontextmanager

import pytest

from ccf_operator.ccf.governance import reader
from ccf_operator.ccf.governance.gov_api import GovernanceClient
from ccf_operator.cli.errors import Exit
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox
from contract.url_members import KNOWN, Members, save
from support.consortium.members import generate_member


class Service:
    """An open service in which alice and bob decide, while carol runs the plugin."""

    def __init__(self, members, node):
        self.members, self.node, self._proposed = members, node, 0
        self._deciders = members.sandbox.members[:2]

    @asynccontextmanager
    async def _client(self):
        async with await self.members.sandbox.client(self.node) as client:
            yield client

    async def propose(self):
        self._proposed += 1  # Equal actions within one second would be a replay.
        async with self._client() as client:
            actions = [{"name": "trigger_snapshot", "args": None}] * self._proposed
            return (await client.propose(self._deciders[0], actions)).proposal_id

    async def accept(self, proposal):
        async with self._client() as client:
            for member in self._deciders:
                await client.vote(member, proposal)

    async def delete(self, proposal):
        await self.accept(proposal)
        await self.accept(await self.propose())

    async def vote(self, proposal, choice="yes"):
        return await self.members.attempt("carol", f"vote {proposal} {choice} {KNOWN}")


@pytest.fixture
async def service(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    people = [generate_member(name) for name in ("alice", "bob", "carol")]
    save("carol_cert.pem", people[2].certificate_pem)
    save("carol_key.pem", people[2].key_pem)
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, members=people)
    try:
        node = await sandbox.start()
        await sandbox.activate(node)
        await sandbox.open(node)
        members = Members(sandbox, capsys)
        members.use(node)
        save("service_cert.pem", await node.service_certificate())
        yield Service(members, node)
    finally:
        await sandbox.close()


def before_request(monkeypatch, method, part, change):
    """Run `change` once, just before the plugin's first request for such a path. Return a list of pending changes."""
    loop, original, pending = asyncio.get_running_loop(), getattr(GovernanceClient, method), [change]

    async def delayed(client, target, **query):
        if pending and part in getattr(target, "path", target):
            await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(pending.pop()(), loop))
        return await original(client, target, **query)

    monkeypatch.setattr(GovernanceClient, method, delayed)
    return pending


async def test_vote_and_listing_succeed_while_ccf_deletes_another_proposal(service, monkeypatch):
    wanted, other = await service.propose(), await service.propose()
    pending = before_request(monkeypatch, "read", "/actions", lambda: service.delete(other))
    assert await service.vote(wanted) == Exit.DONE, service.members.err
    assert not pending

    other = await service.propose()
    pending = before_request(monkeypatch, "read", f"{other}/actions", lambda: service.delete(other))
    assert [one["proposalId"] for one in await service.members.read("proposals")] == [wanted]
    assert not pending


async def test_late_ballot_has_one_exit_code_whenever_the_proposal_closes(service, monkeypatch):
    codes = {}
    for change in (service.accept, service.delete):
        proposal = await service.propose()
        await change(proposal)
        codes[change.__name__, "before the command"] = await service.vote(proposal)
        for method, part in (("read", "/actions"), ("post", ":submit")):
            proposal = await service.propose()
            before_request(monkeypatch, method, part, lambda change=change, proposal=proposal: change(proposal))
            codes[change.__name__, part] = await service.vote(proposal)
    assert codes == dict.fromkeys(codes, Exit.NOT_FOUND)


async def test_ambiguous_prefix_does_not_look_like_a_late_ballot(service):
    prefixes = set()
    while (prefix := (await service.propose())[0]) not in prefixes:
        prefixes.add(prefix)
    assert (await service.vote(prefix), "More than one proposal" in service.members.err) == (Exit.USAGE, True)


async def test_operator_reads_the_other_proposals_while_ccf_deletes_one(service, monkeypatch):
    kept, deleted = await service.propose(), await service.propose()
    read_proposals = reader.read_proposals

    async def list_and_delete(records):
        rows = await read_proposals(records)
        await service.delete(deleted)
        return rows

    monkeypatch.setattr(reader, "read_proposals", list_and_delete)
    node = service.node.node
    host, _, port = node.address("operator").rpartition(":")
    state = await reader.ask_governance(host, int(port), expected_node_id=node.node_id, timeout=60)
    assert (state.problem, [one.proposal_id for one in state.proposals]) == ("", [kept])
