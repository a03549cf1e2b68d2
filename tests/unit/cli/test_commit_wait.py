"""The result of a transaction comes from whichever node of the service knows it."""

import asyncio
from contextlib import asynccontextmanager, nullcontext
from dataclasses import replace
from types import SimpleNamespace

import httpx
import pytest

from ccf_operator.ccf.governance.gov_api import GovernanceClient
from ccf_operator.ccf.governance.messages import Message
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed
from ccf_operator.cli.connections import cluster_access, url_access
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions import commit_wait
from ccf_operator.cli.sessions.service import Expected, expected_service
from ccf_operator.member.errors import Untrusted
from support.cli import phases
from support.consortium import views
from unit.cli.sessions import cluster_session

BALLOT = Message("/gov/members/proposals/1/ballots/2:submit", b"")


@pytest.fixture(autouse=True)
def no_pauses(monkeypatch):
    for name in ("SLOW_COMMIT", "RECONNECT_SECONDS", "POLL_SECONDS"):
        monkeypatch.setattr(commit_wait, name, 0.001)


def node(status):
    """Return a client whose node accepts a message as 2.50, and then reports a status, exits or hangs."""

    async def answer(request):
        if request.method == "POST":
            return httpx.Response(200, json={}, headers={"x-ms-ccf-transaction-id": "2.50"})
        if status == "exits":
            raise httpx.ConnectError("refused")
        if status == "hangs":
            await asyncio.Event().wait()
        return httpx.Response(200, json={"status": status})

    return GovernanceClient("node:8080", None, transport=httpx.MockTransport(answer))


async def exit_code(monkeypatch, own, others):
    """Send a ballot through a port forward. New forwards reach only the last pod, whose node reports `others`."""
    network = phases.observe(phases.running()).network

    @asynccontextmanager
    async def forward(_, pod, port):
        if pod != max(network.pods):
            raise KubectlFailed(f"pod {pod} was deleted")
        yield f"{pod}:{port}"

    monkeypatch.setattr(Kubectl, "forward", forward)
    monkeypatch.setattr(cluster_access, "_client", lambda *_: node(others))
    try:
        await cluster_session(network, expected_service(network), client=node(own)).post(BALLOT)
    except Failure as failure:
        return failure.code
    return Exit.DONE


@pytest.mark.parametrize("own", ["exits", "hangs", "Pending"])
@pytest.mark.parametrize(("others", "expected"), [("Committed", Exit.DONE), ("Invalid", Exit.REFUSED)])
async def test_another_pod_reports_what_the_own_node_cannot(monkeypatch, own, others, expected):
    assert await exit_code(monkeypatch, own, others) is expected


async def test_the_wait_ends_without_a_result_if_no_node_knows(monkeypatch):
    monkeypatch.setattr(commit_wait, "COMMIT_TIMEOUT", 0.05)
    assert await exit_code(monkeypatch, "Pending", "Unknown") is Exit.UNREACHABLE


async def test_a_recovered_service_at_the_same_address_is_not_asked(monkeypatch):
    own = SimpleNamespace(url="https://bank.example", summary=views.summary("old"), client=node("exits"))
    successor = SimpleNamespace(summary=replace(own.summary, identity=views.identity("new")), client=node("Committed"))
    monkeypatch.setattr(url_access, "connect", lambda *_, **__: nullcontext(successor))
    [connect] = url_access.UrlAccess(None, own).connections(Expected("", own.summary.identity.key))
    with pytest.raises(Untrusted):
        async with connect():
            pass
