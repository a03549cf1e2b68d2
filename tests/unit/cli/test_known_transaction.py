"""`--known-txid` passes only if the node shows that its ledger contains the transaction."""

from __future__ import annotations

from dataclasses import replace

import httpx
import pytest

from ccf_operator.ccf.governance.gov_api import GovernanceClient
from ccf_operator.cli import session
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.service import KnownService, ServiceFinding, expected_service
from ccf_operator.model.txid import TxID
from members import generate_operator_member
from unit.cli import phases
from unit.cli.phases import observe

pytestmark = pytest.mark.component

SERVICE = generate_operator_member("service").certificate_pem
GOOD, DOUBT, BAD = ServiceFinding.GOOD, ServiceFinding.DOUBT, ServiceFinding.BAD
VIEWS = [2] * 50 + [6] * 50 + [8] * 10
"""The view of each seqno. The ledger was recovered up to 6.100, and the new service has committed ten transactions."""


def ledger(request):
    assert request.url.path == "/node/tx"
    asked = TxID.parse(request.url.params["transaction_id"])
    if asked.seqno <= len(VIEWS):
        status = "Committed" if VIEWS[asked.seqno - 1] == asked.view else "Invalid"
    else:
        status = "Invalid" if asked.view < VIEWS[-1] else "Unknown"
    return httpx.Response(200, json={"transaction_id": str(asked), "status": status})


@pytest.fixture
def checked(monkeypatch):
    async def checked(known, node=ledger, *, recovering=True, created=TxID(8, 101)):  # noqa: B008
        async def client(*_):
            return GovernanceClient("node:8080", SERVICE, transport=httpx.MockTransport(node))

        monkeypatch.setattr(session, "_client", client)
        observed = observe(phases.awaiting_members())
        expected, winner = expected_service(observed.network), observed.network.status.attempt.winner
        winner.tx_id, winner.create_tx_id = TxID(6, 100), TxID(8, 101)
        answers = observed.node_answers[winner.node]
        answers = {winner.node: replace(answers, network=replace(answers.network, create_tx_id=created))}
        expected = expected if recovering else replace(expected, recovered_from=None)
        known_service = KnownService(tx_id=TxID.parse(known))
        async with session.connect_session(None, observed.network, expected, answers, known=known_service) as at:
            *_, found = [one for one in at.checks if known in one.what]
            if found.finding is BAD:
                with pytest.raises(Failure) as refused:
                    at.require_safe()
                assert refused.value.code is Exit.UNSAFE
            else:
                at.require_safe()
            return found

    return checked


@pytest.mark.parametrize(
    ("known", "during_recovery", "once_open"),
    [
        ("2.50", GOOD, GOOD),
        ("6.100", GOOD, GOOD),
        ("4.1207", BAD, BAD),  # sorts before 6.100
        ("2.51", BAD, BAD),  # lower in both view and seqno, but on another branch
        ("6.101", BAD, BAD),
        ("8.101", BAD, DOUBT),  # the new service has reused the TxID
        ("8.111", BAD, BAD),
    ],
)
async def test_the_ledger_must_contain_the_transaction(checked, wording, known, during_recovery, once_open):
    found = [await checked(known), await checked(known, recovering=False)]
    assert [one.finding for one in found] == [during_recovery, once_open]
    assert [one.what for one in found] == wording


@pytest.mark.parametrize(
    "answer",
    [
        httpx.Response(200, json={"status": "Pending"}),
        httpx.Response(200, json={"status": "Archived"}),
        httpx.Response(200, json={}),
        httpx.Response(200, text="Committed"),
        httpx.Response(404),
        httpx.Response(503, json={"error": {"code": "FrontendNotOpen", "message": "KV store is not ready."}}),
    ],
)
async def test_any_answer_other_than_committed_is_refused(checked, answer):
    assert (await checked("2.50", lambda _: answer)).finding is BAD


async def test_a_node_that_does_not_report_the_start_of_its_service_is_refused(checked):
    assert (await checked("2.50", created=None)).finding is BAD
