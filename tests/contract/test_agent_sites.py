"""An agent with the addresses of two sites. Set CCF_EXECUTABLE to use real nodes."""

import asyncio
import shutil
import time
from functools import partial
from types import SimpleNamespace

import pytest

from ccf_operator.agent import observing
from ccf_operator.agent import sites as sites_module
from ccf_operator.agent.sites import Sites
from ccf_operator.member import reading
from ccf_operator.member.connection import connect
from ccf_operator.model.txid import TxID
from contract.agent_group import P256, AgentGroup, key_of, kill, url_of
from contract.agent_setup import member
from contract.proxies import relay, serve
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until

HANGS = object()


@pytest.fixture
def sites():
    """The node at each site. The address of a site without an entry closes each connection."""
    return {}


@pytest.fixture
async def agents(tmp_path, sites):
    """One agent that has witnessed a service at east. `archived` is a copy of the ledger from before that."""

    async def forward(site, reader, writer):
        if sites.get(site) is HANGS:
            await reader.read()
        elif site in sites:
            await relay(reader, writer, sites[site].node.address("primary"))

    kind = RealSandbox if EXECUTABLE else Sandbox
    group = AgentGroup(kind(tmp_path, members=[member(0)], threshold=1, election_timeout=30, signature_delay=0.05))
    try:
        async with serve(partial(forward, "east")) as group.url, serve(partial(forward, "west")) as west:
            sites["east"] = await group.open_service("old")
            shutil.copytree(sites["east"].ledger, tmp_path / "archived")
            await group.start(sites["east"], siteUrls=[west])
            yield group
    finally:
        await group.sandbox.close()


async def test_agent_follows_a_switchover_and_the_way_back(agents, sites):
    for source, destination in (("east", "west"), ("west", "east")):
        old = sites.pop(source)
        agents.certificate = await old.service_certificate()
        await kill(old)
        await agents.poll_until(lambda one: one.status()["verdict"] == "Unreachable")
        sites[destination] = new = await agents.offer_recovery(destination, old.ledger)
        await agents.check_opening()

        async def has_ledger_files(node=new):
            return not list(node.ledger.glob("*.recovery"))

        await until(has_ledger_files)
        await agents.witness()
    assert "Refused" not in {entry["verdict"] for entry in agents.members[0].files.audit("Decision")}


async def test_agent_refuses_a_failover_while_the_old_site_responds(agents, sites):
    sites["west"] = await agents.offer_recovery("west", sites["east"].ledger)
    await agents.poll_until(lambda one: one.status()["failedChecks"] == ["OldServiceDown"])
    await agents.poll_until(lambda one: one.status()["verdict"] == "Witnessing")
    assert agents.members[0].status()["needsMember"]
    assert agents.members[0].files.audit("Signing") == []


async def test_site_that_hangs_is_awaited_once_and_noticed_when_it_returns(agents, sites, monkeypatch):
    [west], identity = agents.policy["siteUrls"], agents.members[0].loop.report.witnessed.identity
    sites.update(west=sites["east"], east=HANGS)
    finder = Sites([agents.url, west], [])
    is_answering = partial(finder.is_answering, agents.url, identity, proxy_works=False)
    monkeypatch.setattr(reading, "PROBE_TIMEOUT", 0.05)
    assert await is_answering() is False
    # From here on, waiting for a timeout would fail the test.
    monkeypatch.setattr(reading, "PROBE_TIMEOUT", 3600)
    monkeypatch.setattr(sites_module, "connect", partial(connect, timeout=3600))
    async with asyncio.timeout(30):
        assert [await finder.choose(), await finder.choose(), await is_answering()] == [west, west, False]
        sites["east"] = sites["west"]
        await until(is_answering)
        await finder.close()


async def test_agent_with_one_site_awaits_a_hanging_address_once_and_notices_its_return(agents, sites, monkeypatch):
    [clients], identity = agents.policy["siteUrls"], agents.members[0].loop.report.witnessed.identity
    sites["west"] = HANGS
    finder = Sites([agents.url], [clients])
    is_answering = partial(finder.is_answering, clients, identity, proxy_works=False)
    monkeypatch.setattr(reading, "PROBE_TIMEOUT", 0.05)
    assert await is_answering() is False
    # From here on, waiting for a timeout would fail the test.
    monkeypatch.setattr(reading, "PROBE_TIMEOUT", 3600)
    async with asyncio.timeout(30):
        assert await is_answering() is False
        sites["west"] = sites["east"]
        await until(is_answering)
        await finder.close()


async def begin_poll_that_cannot_connect(agent, sites, monkeypatch):
    """Return the task of a poll that waits for a site, after it has started the wait for the old service."""
    sites.update(east=HANGS, west=HANGS)
    monkeypatch.setattr(reading, "PROBE_TIMEOUT", 0.5)
    monkeypatch.setattr(sites_module, "connect", partial(connect, timeout=3600))
    poll = asyncio.create_task(agent.loop.poll())

    async def is_waiting():
        return bool(agent.loop._memory.silent_since)

    await until(is_waiting)
    assert not poll.done()
    return poll


async def test_wait_that_began_during_a_slow_connection_ends_when_the_old_service_returns(agents, sites, monkeypatch):
    [agent], old = agents.members, sites["east"]
    poll = await begin_poll_that_cannot_connect(agent, sites, monkeypatch)
    sites["east"] = old
    await poll
    assert agent.loop._memory.silent_since == {}


async def test_suspension_during_the_first_connection_does_not_count_as_waiting(agents, sites, monkeypatch):
    await kill(sites["east"])
    new = await agents.offer_recovery("new", sites["east"].ledger)
    agents.policy["oldServiceDownFor"] = "2m"
    await agents.restart()
    [agent] = agents.members
    poll = await begin_poll_that_cannot_connect(agent, sites, monkeypatch)
    monkeypatch.setattr(observing, "time", SimpleNamespace(monotonic=lambda: time.monotonic() + 600))
    sites["west"] = new
    await poll
    assert agent.status()["verdict"] == "WaitingForOldService"


async def test_loss_is_accepted_only_within_the_limit_and_also_in_a_second_attempt(agents, sites, tmp_path):
    [agent] = agents.members
    seen = agent.loop.report.witnessed.tx_id
    await kill(sites.pop("east"))
    sites["west"] = first = await agents.offer_recovery("first", tmp_path / "archived")
    await agents.check_refusal("NoRollback")
    async with connect(url_of(first)) as connection:
        end = TxID(seen.view, connection.summary.create_tx_id.seqno - 1)
        assert await reading.read_last_common(connection, TxID(seen.view + 1, seen.seqno)) is None

    lost = seen.seqno - end.seqno
    agents.policy["acceptLoss"] = {"maxTransactions": lost - 1}
    await agents.restart()
    await agents.check_refusal("NoRollback")
    agents.policy["acceptLoss"] = {"maxTransactions": lost}
    await agents.restart()
    await agents.poll_until(lambda one: one.files.audit("Sent"))

    await agents.commit(first)
    previous = await first.service_certificate()
    await kill(first)
    sites["west"] = agents.target = await agents.sandbox.recover("second", previous, ledger=first.ledger, **P256)
    await agents.sandbox.serving(agents.target)
    agents.witnessed = end
    await agents.check_opening()
    share = agent.files.audit("Signing")[-1]
    assert (share["service"], share["evidence"]["lastCommonTxId"]) == (await key_of(agents.target), str(end))
