"""`--known-txid` passes only if the node shows that its ledger contains the transaction."""

from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace

import httpx
import pytest

from ccf_operator.ccf.governance.gov_api import GovernanceClient
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.sessions import catching_up
from ccf_operator.cli.sessions.knowledge import Knowledge
from ccf_operator.cli.sessions.member_checks import with_knowledge_checks, with_opening_checks
from ccf_operator.cli.sessions.service import Expected, ServiceFinding
from ccf_operator.member.agent_state import Stage, State, Successor
from ccf_operator.member.findings import CheckName
from ccf_operator.member.records import Witnessed
from ccf_operator.model.txid import TxID
from support.consortium import views
from support.consortium.members import generate_operator_member
from unit.cli.sessions import cluster_session

pytestmark = pytest.mark.component

SERVICE = generate_operator_member("service").certificate_pem
GOOD, DOUBT, BAD = ServiceFinding.GOOD, ServiceFinding.DOUBT, ServiceFinding.BAD
VIEWS = [2] * 50 + [6] * 50 + [8] * 10
"""The view of each seqno. The ledger was recovered up to 6.100, and the new service has committed ten transactions."""


def reporting_primary(node_id, view=VIEWS[-1]):
    network = {"service_status": "Open", "service_certificate": SERVICE, "recovery_count": 1, "primary_id": node_id}
    return httpx.Response(200, json=network | {"current_view": view})


def ledger(request):
    if request.url.path == "/node/network":
        return reporting_primary("a" * 64)
    assert request.url.path == "/node/tx"
    requested = TxID.parse(request.url.params["transaction_id"])
    if requested.seqno <= len(VIEWS):
        status = "Committed" if VIEWS[requested.seqno - 1] == requested.view else "Invalid"
    else:
        status = "Invalid" if requested.view < VIEWS[-1] else "Unknown"
    return httpx.Response(200, json={"transaction_id": str(requested), "status": status})


async def checked(known, node=ledger, *, recovering=True, created=TxID(8, 101)):  # noqa: B008
    client = GovernanceClient("node:8080", SERVICE, transport=httpx.MockTransport(node))
    expected = Expected(SERVICE, "b" * 64, "c" * 64 if recovering else None)
    session = cluster_session(SimpleNamespace(name="bank"), expected, client=client)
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
        httpx.Response(200, json={}),
        httpx.Response(200, text="Committed"),
        httpx.Response(404),
        httpx.Response(503, json={"error": {"code": "FrontendNotOpen", "message": "KV store is not ready."}}),
    ],
)
async def test_an_answer_that_decides_nothing_is_neither_an_alarm_nor_a_pass(answer, monkeypatch):
    monkeypatch.setattr(catching_up, "CATCH_UP_TIMEOUT", 0)
    with pytest.raises(Failure) as failed:
        await checked("2.50", lambda _: answer)
    assert failed.value.code in (Exit.NOT_NOW, Exit.REFUSED)


async def test_a_status_that_the_plugin_does_not_know_is_refused():
    assert (await checked("2.50", lambda _: httpx.Response(200, json={"status": "Archived"}))).finding is BAD


def reporting_in_turn(statuses, primary, view=VIEWS[-1]):
    """Return a node that names this primary and view, and reports these statuses in turn."""
    left = list(statuses)

    def answer(request):
        is_status = request.url.path == "/node/tx"
        return httpx.Response(200, json={"status": left.pop(0)}) if is_status else reporting_primary(primary, view)

    return answer


def backup(*statuses):
    return reporting_in_turn(statuses, primary="d" * 64)


async def test_a_backup_gets_time_to_reach_the_transaction():
    assert (await checked("2.50", backup("Unknown", "Pending", "Committed"))).finding is GOOD


def primary_of_view_7(*statuses):
    return reporting_in_turn(statuses, primary="a" * 64, view=7)


async def test_a_deposed_primary_gets_time_to_learn_of_a_later_view():
    node = primary_of_view_7("Unknown", "Committed")
    assert (await checked("8.111", node, recovering=False, created=TxID(8, 200))).finding is GOOD


async def test_a_primary_that_stays_in_an_earlier_view_proves_the_loss(monkeypatch):
    monkeypatch.setattr(catching_up, "CATCH_UP_TIMEOUT", 0)
    assert (await checked("8.111", primary_of_view_7("Unknown"), recovering=False)).finding is BAD


async def test_a_backup_proves_a_loss_only_if_the_recovered_ledger_ends_earlier(monkeypatch):
    monkeypatch.setattr(catching_up, "CATCH_UP_TIMEOUT", 0)
    assert (await checked("8.111", backup("Unknown"))).finding is BAD
    with pytest.raises(Failure) as failed:
        await checked("8.111", backup("Unknown"), recovering=False)
    assert failed.value.code is Exit.NOT_NOW


async def test_a_node_that_does_not_report_the_start_of_its_service_is_refused():
    assert (await checked("2.50", created=None)).finding is BAD


OLD, MIDDLE = views.witnessed(), views.identity("middle")
VERIFIED = State(OLD, (Successor(MIDDLE, frozenset({OLD.identity.key}), Stage.VERIFIED),))


@pytest.mark.parametrize(
    ("tx_id", "known", "during_recovery", "once_open"),
    [
        ("6.60", Knowledge(), DOUBT, DOUBT),
        ("6.60", Knowledge(OLD, accepted=frozenset({CheckName.LINEAGE})), BAD, DOUBT),
        ("6.60", Knowledge(OLD, agent=VERIFIED), BAD, DOUBT),
        ("2.50", Knowledge(OLD, agent=VERIFIED), GOOD, GOOD),
        ("6.60", Knowledge(Witnessed(MIDDLE)), GOOD, GOOD),
    ],
)
async def test_a_service_between_two_recoveries_can_reuse_the_txid(tx_id, known, during_recovery, once_open):
    """The middle service was recovered up to 2.50, and wrote the transactions of view 6."""
    client = GovernanceClient("node:8080", SERVICE, transport=httpx.MockTransport(ledger))
    for recovered_from, expected in ((MIDDLE.key, during_recovery), (None, once_open)):
        session = cluster_session(None, Expected(SERVICE, "b" * 64, recovered_from), client=client)
        session = replace(session, known=replace(known, tx_id=TxID.parse(tx_id)))
        session = await with_knowledge_checks(session, previous=MIDDLE.key, create_tx_id=TxID(8, 101), recovery_count=2)
        assert [one.finding for one in session.checks if one.name is CheckName.NO_ROLLBACK] == [expected]


@pytest.mark.parametrize(("agent", "expected"), [(State(OLD), BAD), (VERIFIED, GOOD)])
async def test_the_witnessed_txid_counts_only_if_the_agent_verified_the_middle_service(monkeypatch, agent, expected):
    async def read_view(*_):
        return views.view(previous="middle", summary=views.summary(recovery_count=2))

    session = cluster_session(None, Expected(SERVICE, "b" * 64, MIDDLE.key))
    monkeypatch.setattr(type(session.access), "connected", lambda *_: nullcontext())
    monkeypatch.setattr("ccf_operator.member.reading.read_view", read_view)
    session = await with_opening_checks(replace(session, known=Knowledge(OLD, agent=agent)), None)
    assert [one.finding for one in session.checks if one.name is CheckName.NO_ROLLBACK] == [expected]
