"""An agent meets a node that is overloaded or behind.

The node is a mock behind the agent's real reads, retries and decisions. While it is overloaded, it admits five
governance requests, and then refuses all of them for 1.3 seconds.
"""

import base64
from contextlib import asynccontextmanager
from types import SimpleNamespace
from unittest.mock import AsyncMock

import httpx
import pytest

from ccf_operator.agent import observing
from ccf_operator.agent.decide import decide
from ccf_operator.agent.memory import Memory
from ccf_operator.agent.settings import Mode, Settings
from ccf_operator.agent.sites import Sites
from ccf_operator.ccf import overload
from ccf_operator.ccf.dialing import Route
from ccf_operator.ccf.governance.gov_api import GovernanceClient
from ccf_operator.member import reading
from ccf_operator.member.agent_state import initial_state
from ccf_operator.member.connection import Connection, Peers
from ccf_operator.member.responses import parse_summary
from ccf_operator.model.txid import TxID
from support.consortium.views import HOST_DATA, NOW, POLICY, id_of, identity, virtual

URL, NODE = "https://bank.example", id_of("node-0")
SETTINGS = Settings(Mode.ACT, POLICY, id_of("alice"), old_service_down_for=0.0)
SERVICES = ["first", "second", "third"]


def encoded(data):
    return base64.b64encode(data).decode()


class Node:
    """Each service was recovered from the one before it, and has all of its commits."""

    def __init__(self, name, status):
        self.number, self.status, self.is_overloaded = SERVICES.index(name), status, False
        self.created = TxID(2 + 2 * self.number, 1 + 1000 * self.number)
        self.commit = TxID(self.created.view, self.created.seqno + 20)
        self.admitted, self.refuses_until, self.now = 0, 0.0, 0.0
        self.rekeys, self.transaction_status = 0, "Committed"

    def _refuses(self):
        """Return whether a request is refused. Time passes only here."""
        self.now += 0.1
        if self.admitted == 5:
            self.admitted, self.refuses_until = 0, self.now + 1.3
        is_refused = self.now < self.refuses_until
        self.admitted += not is_refused
        return is_refused

    def answer(self, request):
        path = request.url.path
        if path.startswith("/gov/") and self.is_overloaded and self._refuses():
            return httpx.Response(503, json={"error": {"code": "TooManyPendingTransactions", "message": "busy"}})
        if path.startswith("/gov/recovery/encrypted-shares/"):
            issuer = SERVICES[self.number - (self.status != "Open")]  # Each opening issues new shares.
            return httpx.Response(200, json={"encryptedShare": encoded(f"{issuer} {self.rekeys}".encode())})
        if (body := self._bodies().get(path)) is None:
            return httpx.Response(404, json={"error": {"code": "ResourceNotFound", "message": path}})
        return httpx.Response(200, json=body, headers={"x-ms-ccf-transaction-id": str(self.commit)})

    def _bodies(self):
        evidence = virtual("node-0")
        members = [
            {"memberId": id_of(it), "status": "Active", "publicEncryptionKey": it, "recoveryRole": "Participant"}
            for it in ("alice", "bob", "carol")
        ]
        quote = {"node_id": NODE, "format": evidence.format, "raw": encoded(evidence.report), "endorsements": ""}
        return {
            "/node/network": {
                "service_status": self.status,
                "service_certificate": identity(SERVICES[self.number]).certificate,
                "current_view": self.commit.view,
                "primary_id": NODE,
                "recovery_count": self.number,
                "current_service_create_txid": str(self.created),
            },
            "/node/service/previous_identity": {
                "previous_service_identity": identity(SERVICES[self.number - 1]).certificate
            },
            "/node/commit": {"transaction_id": str(self.commit), "view_history": [str(self.created)]},
            "/node/tx": {"status": self.transaction_status},
            "/node/network/nodes": {"nodes": [{"node_id": NODE, "status": "Trusted", "primary": True}]},
            "/node/quotes": {"quotes": [quote]},
            "/gov/service/constitution": "constitution",
            "/gov/service/members": {"value": members},
            "/gov/service/info": {"status": self.status, "configuration": {"recoveryThreshold": 2}},
            "/gov/service/join-policy": {"virtual": {"hostData": [HOST_DATA.hex()]}},
            "/gov/members/proposals": {"value": []},
        }


class Agent:
    def __init__(self):
        self.state, self.memory, self.node = initial_state(identity("first")), Memory(), None

    @asynccontextmanager
    async def connect(self, url, *, patience=overload.BRIEF, **_):
        peers = Peers()
        peers.node_id, peers.admitted = NODE, frozenset({NODE})
        transport = httpx.MockTransport(self.node.answer)
        async with GovernanceClient("bank.example", None, transport=transport, patience=patience) as client:
            yield Connection(url, parse_summary(await client.get("/node/network"), NODE), client, peers, Route())

    async def polls(self, node):
        self.node, sites = node, Sites([URL], [])
        sites.choose = AsyncMock(return_value=URL)
        async with observing.observe(sites, self.state, SETTINGS, None, lambda _: None) as (found, _):
            decision = decide(self.state, found, SETTINGS, NOW, self.memory)
        await sites.close()
        self.state, self.memory = decision.state, decision.memory
        return decision


@pytest.fixture
def agent(monkeypatch):
    made = Agent()
    monkeypatch.setattr(observing, "connect", made.connect)
    monkeypatch.setattr(reading, "is_answering", AsyncMock(return_value=False))
    monkeypatch.setattr(overload, "time", SimpleNamespace(monotonic=lambda: made.node.now))
    monkeypatch.setattr(overload, "random", SimpleNamespace(uniform=lambda *_: 0))
    return made


@pytest.mark.parametrize("quiet_polls", [1, 0], ids=["later", "at the opening"])
async def test_agent_follows_an_overloaded_service_that_it_reopened_and_supports_its_recovery(agent, quiet_polls):
    assert (await agent.polls(Node("first", "Open"))).verdict == "Witnessing"
    assert (await agent.polls(Node("second", "WaitingForRecoveryShares"))).action == "SubmitShare"
    second = Node("second", "Open")
    for poll in range(3):
        second.is_overloaded = poll >= quiet_polls
        second.commit = TxID(second.commit.view, second.commit.seqno + 100)
        await agent.polls(second)
    assert agent.state.witnessed.tx_id == second.commit
    decision = await agent.polls(Node("third", "WaitingForRecoveryShares"))
    assert (decision.action, decision.failed_checks) == ("SubmitShare", ())


async def test_agent_learns_the_shares_of_a_rekey_during_an_overload(agent):
    first, second = Node("first", "Open"), Node("second", "WaitingForRecoveryShares")
    await agent.polls(first)
    first.is_overloaded, first.rekeys, second.rekeys = True, 1, 1
    for _ in range(2):
        first.commit = TxID(first.commit.view, first.commit.seqno + 100)
        await agent.polls(first)
        assert agent.state.witnessed.tx_id == first.commit
    decision = await agent.polls(second)
    assert (decision.action, decision.failed_checks) == ("SubmitShare", ())


@pytest.mark.parametrize(
    ("status", "verdict"), [("Pending", "Unreadable"), ("Unknown", "Unreadable"), ("Invalid", "Refused")]
)
async def test_agent_retries_a_node_that_has_not_committed_the_recovered_ledger(agent, status, verdict):
    await agent.polls(Node("first", "Open"))
    second = Node("second", "WaitingForRecoveryShares")
    second.transaction_status = status
    decision = await agent.polls(second)
    assert (decision.verdict, decision.action) == (verdict, "Nothing")
