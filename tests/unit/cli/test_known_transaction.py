"""`--known-txid` passes only if the node shows that its ledger contains the transaction."""

from __future__ import annotations

from dataclasses import replace

import httpx
import pytest

from ccf_operator.ccf.governance.gov_api import GovernanceClient
from ccf_operator.cli.knowledge import Knowledge
from ccf_operator.cli.member_checks import with_knowledge_checks
from ccf_operator.cli.service import Expected, ServiceFinding
from ccf_operator.member.findings import CheckName
from ccf_operator.model.txid import TxID
from members import generate_operator_member
from unit.cli.sessions import cluster_session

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


async def checked(known, node=ledger, *, recovering=True, created=TxID(8, 101)):  # noqa: B008
    client = GovernanceClient("node:8080", SERVICE, transport=httpx.MockTransport(node))
    session = cluster_session(None, Expected(SERVICE, "b" * 64, "c" * 64 if recovering else None), client=client)
    session = replace(session, known=Knowledge(tx_id=TxID.parse(known)))
    [found] = (await with_knowledge_checks(session, previous="c" * 64, create_tx_id=created, recovery_count=1)).checks
    assert found.name is CheckName.NO_ROLLBACK
    return found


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
async def test_the_ledger_must_contain_the_transaction(known, during_recovery, once_open):
    found = [await checked(known), await checked(known, recovering=False)]
    assert [one.finding for one in found] == [during_recovery, once_open]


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
async def test_any_answer_other_than_committed_is_refused(answer):
    assert (await checked("2.50", lambda _: answer)).finding is BAD


async def test_a_node_that_does_not_report_the_start_of_its_service_is_refused():
    assert (await checked("2.50", created=None)).finding is BAD
