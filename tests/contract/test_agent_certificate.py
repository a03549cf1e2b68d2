"""An Observe agent gives clients the certificate of the open service. Set CCF_EXECUTABLE to use real nodes."""

import errno
import time
from asyncio import to_thread
from dataclasses import dataclass, replace

import pytest

from ccf_operator.agent import monitoring, state_directory
from ccf_operator.agent.loop import Agent as Loop
from ccf_operator.agent.state_directory import Request, StateDirectory
from ccf_operator.ccf.governance import actions
from ccf_operator.model.txid import TxID
from contract.agent_group import AgentGroup, kill, url_of
from contract.agent_setup import in_process, member, poll_until
from contract.proxies import forwarder
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox
from e2e.harness.agents import Agent, virtual_policy
from support.docs.example_client import following


class KeylessAgent(Agent):
    """Gets neither a member's keys nor its certificate."""

    @property
    def arguments(self):
        return [word for word in super().arguments if not word.startswith(("--cert", "--key", "--enc-key"))]


@dataclass
class Observed:
    """A service that is not open yet, and an Observe agent that polls only when the test asks."""

    sandbox: Sandbox
    first: RunningNode
    target: RunningNode
    files: Agent = None
    loop: Loop = None

    def served(self):
        """Return the certificate, or the reason why there is none."""
        status, _, body = monitoring.respond("/service_cert.pem", self.loop.report)
        assert status == (200 if body.startswith(b"-----BEGIN") else 503)
        return body.decode().partition(":")[0].strip()

    async def poll_until_served(self, expected):
        await poll_until(self.loop, lambda _: self.served() == expected)

    async def poll_until_verdict(self, verdict):
        await poll_until(self.loop, lambda status: status["verdict"] == verdict)

    async def open(self):
        await self.sandbox.open(self.first)
        await self.poll_until_served(certificate := await certificate_of(self.first))
        return certificate

    async def restart_with_witnessed(self, tx_id):
        """Restart the agent with the record of a transaction that the node does not have."""
        directory = StateDirectory(self.files.state_dir)
        stored = directory.load_existing()
        witnessed = replace(stored.state.witnessed, tx_id=tx_id, receipt=None, receipt_tx_id=None)
        directory.save(replace(stored, state=replace(stored.state, witnessed=witnessed)))
        self.loop = await in_process(self.files)

    async def recover(self, previous):
        await kill(self.first)
        self.target = await self.sandbox.recover("r0", previous + "\n", ledger=self.first.ledger)
        await self.sandbox.serving(self.target)

    async def open_recovered(self, previous):
        await self.sandbox.open(self.target, previous=previous + "\n")
        await self.sandbox.submit_shares(self.target)
        return await certificate_of(self.target)


async def certificate_of(node):
    return (await node.service_certificate()).strip()


def disk_is_full(*_arguments):
    raise OSError(errno.ENOSPC, "No space left on device")


@pytest.fixture
async def observed(tmp_path):
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, members=[member(0)], election_timeout=4)
    try:
        node = await sandbox.start()
        await sandbox.activate(node)
        async with await sandbox.client(node) as client:
            policy = virtual_policy(await client.get("/gov/service/join-policy"), mode="Observe")
        observed = Observed(sandbox, node, node)
        async with forwarder(lambda: observed.target.node.address("primary")) as url:
            observed.files = KeylessAgent(tmp_path / "agent", member(0), url, await node.service_certificate(), policy)
            observed.loop = await in_process(observed.files)
            yield observed
    finally:
        await sandbox.close()


async def test_certificate_is_served_only_after_each_opening(observed):
    assert observed.served() == "NotVerified"
    await observed.poll_until_verdict("NotOpen")
    assert observed.served() == "NotVerified"
    old = await observed.open()
    await observed.recover(old)
    await observed.poll_until_verdict("WouldAct")
    assert observed.served() == old
    await observed.poll_until_served(await observed.open_recovered(old))


async def test_renewed_certificate_is_served(observed):
    old = await observed.open()
    renewal = actions.set_service_certificate_validity(actions.certificate_time(time.time() - 3600), 20)
    await observed.sandbox.propose(observed.first, renewal)
    renewed = await certificate_of(observed.first)
    assert renewed != old
    await observed.poll_until_served(renewed)


async def test_refused_successor_is_served_only_after_the_member_trusts_it(observed):
    old = await observed.open()
    observed.target = await AgentGroup(observed.sandbox).open_service("stranger")
    await observed.poll_until_verdict("Refused")
    assert observed.served() == old
    new = await certificate_of(observed.target)
    await kill(observed.first)
    stranger, observed.target = observed.target, observed.first
    StateDirectory(observed.files.state_dir).request_file(Request.TRUST).write_text(new)
    observed.loop._apply_requests()  # The poll that follows can take many seconds.
    assert observed.served() == "NotVerified"
    await observed.poll_until_verdict("Unreachable")
    assert observed.served() == "NotVerified"
    observed.target = stranger
    await observed.poll_until_served(new)


async def test_rolled_back_service_is_not_served_even_after_a_restart(observed):
    await observed.open()
    await observed.restart_with_witnessed(TxID(1, 3))
    assert observed.served() == "NotVerified"
    await observed.poll_until_served("Refused")
    await kill(observed.first)
    await observed.poll_until_verdict("Unreachable")
    assert observed.served() == "Refused"


async def test_lagging_node_does_not_verify_the_service_after_a_restart(observed):
    await observed.open()
    await observed.restart_with_witnessed(TxID(9, 100_000))
    await observed.poll_until_verdict("Witnessing")
    assert observed.served() == "NotVerified"


async def test_successor_is_not_served_until_it_is_on_the_disk(observed, monkeypatch):
    old = await observed.open()
    await observed.recover(old)
    new = await observed.open_recovered(old)
    with monkeypatch.context() as patch:
        patch.setattr(state_directory.StateDirectory, "save", disk_is_full)
        await observed.poll_until_verdict("Witnessing")
        assert observed.served() == "NotStored"
    await observed.poll_until_served(new)


async def test_example_client_gets_the_certificate_from_a_process_without_keys(observed):
    await observed.sandbox.open(observed.first)
    with observed.files as agent:
        await to_thread(agent.wait_for_witness)
        response = await to_thread(agent.get, "/service_cert.pem")
        assert response.headers["Cache-Control"] == "no-store"
        source = following.from_agent(str(response.url))
        async with following.FollowingClient(url_of(observed.first), source) as client:
            assert (await client.request("GET", "/node/network")).json()["recovery_count"] == 0
        old = response.text.strip()
        await observed.recover(old)
        await observed.open_recovered(old)
        async with following.FollowingClient(url_of(observed.target), source) as client:
            assert (await client.request("GET", "/node/network")).json()["recovery_count"] == 1
