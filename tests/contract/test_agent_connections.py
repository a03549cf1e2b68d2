"""Members behind a load balancer with a dead backend, and behind a CONNECT proxy."""

import asyncio
import itertools
import socket
from base64 import b64encode
from types import SimpleNamespace
from unittest.mock import AsyncMock

import httpx
import pytest

from ccf_operator.agent import loop as loop_module
from ccf_operator.ccf import dialing
from ccf_operator.ccf.governance.gov_api import GovernanceClient, GovernanceError
from ccf_operator.cli.connections.user_requests import UserRequest, send_to_url, tls_context
from ccf_operator.member import reading
from ccf_operator.member.connection import Unreachable, connect
from contract.agent_setup import agent_for, in_process, member, poll_until, recover_in_place
from contract.proxies import forwarder, load_balancer, relay, self_signed, serve
from contract.sandbox import Sandbox, until
from contract.services import open_service

GOVERNANCE, CLIENTS = "governance.bank.example", "clients.bank.example"


@pytest.fixture
async def sandbox(tmp_path):
    made = Sandbox(tmp_path, members=[member(0)], threshold=1)
    yield made
    await made.close()


@pytest.fixture
async def old(sandbox):
    return await open_service(sandbox, 1)


@pytest.fixture
def dns(monkeypatch):
    """Return the addresses of each name in .example. These names never reach a real resolver."""
    names, real = {}, socket.getaddrinfo

    def resolve(host, *rest, **options):
        name = host.decode() if isinstance(host, bytes) else host
        if name.endswith(".example") and name not in names:
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return [one for address in names.get(name, [name]) for one in real(address, *rest, **options)]

    monkeypatch.setattr(socket, "getaddrinfo", resolve)
    monkeypatch.setattr(dialing, "_bypassed", set())
    for variable in ("NO_PROXY", "no_proxy", "HTTPS_PROXY", "https_proxy"):
        monkeypatch.delenv(variable, raising=False)
    return names


@pytest.fixture
async def proxy(old, dns, monkeypatch):
    """Set HTTPS_PROXY to a proxy that leads to the node, unless `faults` has a status or a handler for the host."""
    state, address = SimpleNamespace(faults={}), old.node.address("primary")

    async def tunnel(reader, writer):
        head = await reader.readuntil(b"\r\n\r\n")
        fault = state.faults.get(head.split()[1].decode().split(":")[0]) if b64encode(b"me:s@cret") in head else 407
        if callable(fault):
            await fault(reader, writer)
        elif fault:
            writer.write(b"HTTP/1.1 %d Error\r\ncontent-length: 0\r\n\r\n" % fault)
        else:
            writer.write(b"HTTP/1.1 200 OK\r\n\r\n")
            await relay(reader, writer, address)

    async with serve(tunnel) as url:
        monkeypatch.setenv("HTTPS_PROXY", url.replace("https://", "http://me:s%40cret@"))
        yield state


async def reset(_reader, writer):
    writer.transport.abort()


async def hang(reader, _writer):
    await reader.read()


async def unavailable(reader, writer):
    await reader.readuntil(b"\r\n\r\n")
    writer.write(b"HTTP/1.1 503 Unavailable\r\ncontent-length: 0\r\n\r\n")


async def witnessing(agent):
    loop = await in_process(agent)
    await poll_until(loop, lambda status: status["verdict"] == "Witnessing")
    return loop


async def follow_recovery(loop):
    previous = loop.report.witnessed.identity.key
    await poll_until(loop, lambda status: status["witnessed"]["service"] != previous)


async def call(url, node):
    context = tls_context(None)
    context.load_verify_locations(cadata=await node.service_certificate())
    return (await send_to_url(url, context, UserRequest("GET", "/node/commit", httpx.Headers(), b"", 30)))[1]


async def test_dead_backends_fail_no_probe_and_no_message_of_a_recovery(sandbox, old, tmp_path, monkeypatch):
    monkeypatch.setattr(dialing, "ATTEMPT_TIMEOUT", 0.2)
    agent = await agent_for(sandbox, old, member(0))
    async with serve(reset) as first, serve(hang) as second, serve(unavailable, self_signed(tmp_path)) as third:
        dead = [one.removeprefix("https://") for one in (first, second, third)]
        async with load_balancer([*dead, old.node.address("primary")]) as agent.url:
            loop = await witnessing(agent)
            assert await reading.is_answering(agent.url, loop.report.witnessed.identity)
            assert (await call(agent.url, old)).is_success
            monkeypatch.setattr(reading, "PROBE_TIMEOUT", 0.1)
            await recover_in_place(sandbox, old)
            await follow_recovery(loop)
    assert [one["message"] for one in agent.audit("Sent")][:3] == ["proposal", "ballot", "recovery_share"]
    assert "Unreachable" not in [one["verdict"] for one in agent.audit("Decision")]


async def test_a_dead_dns_address_is_skipped(old, dns, monkeypatch):
    monkeypatch.setattr(dialing.random, "sample", lambda addresses, _: addresses)
    host, port = old.node.address("primary").split(":")
    dns[GOVERNANCE] = [dead := host.rpartition(".")[0] + ".250", host]
    async with await asyncio.start_server(reset, dead, port), connect(f"https://{GOVERNANCE}:{port}") as connection:
        assert connection.node_id == old.node.node_id


async def test_the_next_poll_avoids_a_node_that_failed(sandbox, monkeypatch):
    first = await sandbox.start()
    await sandbox.activate(first)
    await sandbox.serving(second := await sandbox.join("second", first))
    await sandbox.open(first)
    await until(lambda: second.caught_up_with(first))
    agent, witness = await agent_for(sandbox, first, member(0)), reading.witness

    async def fail_on_first(connection, *rest):
        if connection.node_id == first.node.node_id:
            raise reading.Incomplete("503")
        return await witness(connection, *rest)

    monkeypatch.setattr(reading, "witness", fail_on_first)
    async with forwarder(lambda: next(turns).node.address("primary")) as agent.url:
        loop, errors = await in_process(agent), []
        for _ in range(3):
            turns = itertools.cycle([first, second])
            await loop.poll()
            errors.append(loop.report.error == "503")
    assert errors == [True, False, False]


@pytest.mark.parametrize("cause", ["Sending", "Reading", "Internal", "Refused"])
async def test_an_alert_lasts_through_failed_polls_until_its_cause_is_gone(sandbox, old, monkeypatch, cause):
    broken = {
        "Sending": (GovernanceClient, "post", GovernanceError("POST", 0, "ConnectError", "no answer")),
        "Reading": (reading, "read_view", reading.Incomplete("503")),
        "Internal": (reading, "read_view", KeyError()),
        "Refused": (reading, "read_view", reading.Untrusted("another service")),
    }
    agent = await agent_for(sandbox, old, member(0))
    target = node = old.node.address("primary")
    async with serve(reset) as gone, forwarder(lambda: target) as agent.url:
        loop = await witnessing(agent)
        await recover_in_place(sandbox, old)
        with monkeypatch.context() as patch:
            patch.setattr(*broken[cause][:2], AsyncMock(side_effect=broken[cause][2]))
            patch.setattr(loop_module, "PATIENCE", 0)
            await poll_until(loop, lambda status: cause in (*status["problems"], status["verdict"]))
            for target in [gone.removeprefix("https://"), node] * 5:
                await loop.poll()
                assert loop.report.needs_member, target
        assert [one["verdict"] for one in agent.audit("Decision")].count("Unreachable") <= 3
        await follow_recovery(loop)
    assert not loop.report.needs_member


async def test_a_refusal_lasts_while_the_address_alternates_between_two_services(sandbox, old, monkeypatch):
    await sandbox.serving(stranger := await sandbox.start("stranger"))
    agent, target = await agent_for(sandbox, old, member(0)), old
    async with forwarder(lambda: target.node.address("primary")) as agent.url:
        loop = await witnessing(agent)
        for target in (stranger, old):
            await loop.poll()
            assert loop.report.failed_checks == ("Lineage",), target.name
        monkeypatch.setattr("ccf_operator.agent.report._SHARED_ADDRESS_TIME", 0)
        await loop.poll()
    assert not loop.report.needs_member


async def test_a_recovery_through_a_proxy_waits_while_the_proxy_hides_an_address(sandbox, old, proxy, monkeypatch):
    agent = await agent_for(sandbox, old, member(0), otherUrls=[f"https://{CLIENTS}"])
    agent.url = f"https://{GOVERNANCE}:8080"
    loop = await witnessing(agent)
    assert (await call(agent.url, old)).is_success
    proxy.faults = {GOVERNANCE: 503}
    assert await reading.is_answering(agent.url, loop.report.witnessed.identity) is None
    await recover_in_place(sandbox, old)
    with monkeypatch.context() as patch:
        patch.setattr(loop_module, "PATIENCE", 0)
        patch.setattr(reading, "PROBE_TIMEOUT", 0.5)
        for fault in (403, 407, 500, reset):
            proxy.faults = {CLIENTS: fault}
            await poll_until(loop, lambda status: status["findings"])
            assert loop.report.decision.verdict == "WaitingForOldService"
        assert "Reading" in loop.report.problems
    assert agent.audit("Signing") == []
    proxy.faults = {CLIENTS: 503}
    await follow_recovery(loop)


async def test_an_agent_with_direct_access_recovers_despite_a_proxy_that_refuses(sandbox, old, proxy, dns):
    host, port = old.node.address("primary").split(":")
    dns[GOVERNANCE] = dns[CLIENTS] = [host]
    proxy.faults = {GOVERNANCE: 403, CLIENTS: 403}
    agent = await agent_for(sandbox, old, member(0), otherUrls=[f"https://{CLIENTS}:{port}"])
    agent.url = f"https://{GOVERNANCE}:{port}"
    loop = await witnessing(agent)
    await recover_in_place(sandbox, old)
    await follow_recovery(loop)


@pytest.mark.parametrize("url", ["socks5://me:secret@a.example", "http://me:secret", "me:secret@a.example:99999"])
async def test_an_invalid_proxy_is_reported_without_its_password(dns, monkeypatch, url):
    monkeypatch.setenv("HTTPS_PROXY", url)
    with pytest.raises(Unreachable, match="HTTPS_PROXY is not a valid") as raised:
        async with connect(f"https://{GOVERNANCE}"):
            pass
    assert "secret" not in str(raised.value)


async def test_a_proxy_refusal_names_what_to_correct(proxy):
    for status, advice in {401: "password", 407: "password", 403: "allows CONNECT", 503: "status 503$"}.items():
        proxy.faults = {GOVERNANCE: status}
        with pytest.raises(Unreachable, match=advice):
            async with connect(f"https://{GOVERNANCE}:8080"):
                pass


async def unable_to_connect(_reader, writer):
    """Respond as tinyproxy does."""
    writer.write(b"HTTP/1.1 500 Unable to connect\r\nConnection: close\r\n\r\n")


@pytest.mark.parametrize("fault", [unable_to_connect, hang])
async def test_a_dead_address_counts_as_down_only_while_the_proxy_works(old, proxy, monkeypatch, fault):
    async with connect(f"https://{GOVERNANCE}:8080") as connection:
        identity = connection.summary.identity
    monkeypatch.setattr(reading, "PROBE_TIMEOUT", 0.5)
    proxy.faults = {CLIENTS: fault}
    assert await reading.is_answering(f"https://{CLIENTS}", identity) is None
    assert await reading.is_answering(f"https://{CLIENTS}", identity, proxy_works=True) is False
