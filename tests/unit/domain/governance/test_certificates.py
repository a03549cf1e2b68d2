from __future__ import annotations

import json
from dataclasses import replace
from datetime import datetime, timedelta
from functools import cache
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import NameOID

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus, ProposalStatus
from ccf_operator.api.operator_member_status import OperatorMemberStatus
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.governance.certificates import (
    Expiring,
    certificate_ends,
    describe_expiry,
    early_renewals,
    expiring_certificates,
    renewals,
)
from ccf_operator.domain.presentation.conditions import updated_conditions
from ccf_operator.domain.steps.records import update_records
from support.domain.given import (
    NEW,
    START,
    answers,
    attempt,
    chosen_node,
    configuration,
    context,
    quorum,
    record,
    service,
    spec,
    status,
    terminated,
)

DAY = timedelta(days=1)
SERVICE, NODES = ActionName.SET_SERVICE_CERTIFICATE_VALIDITY, ActionName.SET_ALL_NODES_CERTIFICATE_VALIDITY


@cache
def certificate(end_at: datetime) -> str:
    """Return a self-signed certificate that expires at `end_at`."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "CCF")])
    made = x509.CertificateBuilder(name, name, key.public_key(), 1, START - 400 * DAY, end_at)
    return made.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM).decode()


def open_until(service_ends: datetime, *nodes: tuple[str, datetime], **fields: Any) -> NetworkStatus:
    records = [record(name, certificate_expires_at=ends) for name, ends in nodes]
    known: dict[str, Any] = {"configuration": configuration(*[name for name, _ in nodes] or ["a"])}
    return status(*records, service=service(certificate=certificate(service_ends)), **{**known, **fields})


def actions(ctx: Draft) -> list[str]:
    return [one.action for one in expiring_certificates(ctx)]


@pytest.mark.parametrize(
    ("days", "left", "due"),
    [
        (365, 31 * DAY, False),
        (365, 30 * DAY, True),
        (365, -DAY, True),
        (1, timedelta(hours=9), False),
        (1, timedelta(hours=8), True),
    ],
)
def test_certificate_is_expiring_in_its_last_30_days_or_last_third_of_validity(
    days: int, left: timedelta, due: bool
) -> None:
    of = open_until(START + left)
    found = actions(context(of, spec=spec(certificates={"serviceValidityDays": days})))
    assert found == ([SERVICE] if due else [])


def test_expiring_node_certificates_are_grouped_under_the_earliest_expiry() -> None:
    ctx = context(
        open_until(START + 300 * DAY, ("a", START + 9 * DAY), ("b", START + 8 * DAY), ("c", START + 90 * DAY))
    )
    assert expiring_certificates(ctx) == (Expiring("a, b", START + 8 * DAY, NODES, 365),)


def test_service_expiry_and_earliest_node_expiry_are_reported() -> None:
    of = open_until(START + 300 * DAY, ("a", START + 9 * DAY), ("b", START + 8 * DAY))
    assert certificate_ends(context(of)) == {"service": START + 300 * DAY, "nodes": START + 8 * DAY}


def test_certificates_of_terminated_and_pending_nodes_are_ignored() -> None:
    # A terminated node needs no certificate, and a pending node gets one when the members trust it.
    soon = START + DAY
    gone = record("a", certificate_expires_at=soon, ended=terminated())
    pending = record("b", certificate_expires_at=soon)
    of = status(
        gone, pending, service=service(certificate=certificate(START + 300 * DAY)), configuration=configuration("a")
    )
    assert not actions(context(of))


def test_certificate_from_the_primary_takes_precedence_over_the_status() -> None:
    of = open_until(START + DAY, ("a", START + 300 * DAY))
    responses = quorum("a")["a"]
    assert responses.network is not None
    renewed = replace(responses.network, service_certificate=certificate(START + 300 * DAY))
    assert actions(context(of)) == [SERVICE]
    assert actions(context(of, answers={"a": replace(responses, network=renewed)})) == []


def test_recovered_service_certificates_are_checked_while_awaiting_members() -> None:
    winner = chosen_node("r-a", service_certificate=certificate(START + DAY))
    network = configuration("r-a").model_copy(update={"service": NEW})
    of = open_until(START + 300 * DAY)
    of.nodes = [record("r-a", attempt=1, certificate_expires_at=START - DAY)]
    of.attempt = attempt(winner=winner, network=network, phase=AttemptPhase.AWAITING_MEMBERS)
    assert actions(context(of)) == [SERVICE, NODES]


def test_unparsable_certificate_is_not_reported_as_expiring() -> None:
    assert not actions(context(status(service=service(certificate="PEM"), configuration=configuration("a"))))


def test_renewal_proposal_is_identical_throughout_the_day() -> None:
    of = open_until(START + DAY, ("a", START + DAY))
    morning, evening = context(of, after=1), context(of, after=80_000)
    assert renewals(morning) == renewals(evening)
    assert list(renewals(morning)) == [
        {"name": SERVICE, "args": {"valid_from": "251231000000Z", "validity_period_days": 365}},
        {"name": NODES, "args": {"valid_from": "251231000000Z", "validity_period_days": 365}},
    ]
    assert json.dumps({"actions": renewals(morning)}) in describe_expiry(morning, expiring_certificates(morning))


def test_message_distinguishes_expired_from_expiring_certificates(wording) -> None:
    ctx = context(open_until(START - DAY, ("a", START + DAY)))
    reported = describe_expiry(ctx, expiring_certificates(ctx))
    assert "2025-12-31 00:00" in reported
    assert "2026-01-02 00:00" in reported
    assert SERVICE in reported
    assert reported == wording


@pytest.mark.parametrize(
    ("left", "status", "reason"), [(300, "False", "Valid"), (1, "True", "RunOutSoon"), (-1, "True", "Expired")]
)
def test_condition_reports_valid_expiring_and_expired_certificates(left: int, status: str, reason: str) -> None:
    ctx = context(open_until(START + left * DAY))
    found = next(c for c in updated_conditions(ctx, None) if c.type == "CertificatesExpiring")
    assert (found.status, found.reason) == (status, reason)


def test_unresponsive_node_keeps_its_last_observed_expiry() -> None:
    observed = replace(answers("a"), certificate_expires_at=START + DAY)
    first = context(status(record("a")), answers={"a": observed})
    update_records(first)
    second = context(first.status)
    update_records(second)
    assert second.status.nodes[0].certificate_expires_at == START + DAY


def test_a_certificate_of_one_day_is_renewed_for_a_day_from_now() -> None:
    of = open_until(START + 300 * DAY, ("a", START + timedelta(hours=26)))
    ctx = context(of, after=20 * 3600, spec=spec(certificates={"nodeValidityDays": 1}))
    assert renewals(ctx) == ({"name": NODES, "args": {"valid_from": "260101190000Z", "validity_period_days": 1}},)


@pytest.mark.parametrize(("left", "due"), [(122, False), (121, True), (31, True), (-1, True)])
def test_operator_member_renews_after_two_thirds_of_the_validity(left: int, due: bool) -> None:
    ctx = context(open_until(START + left * DAY))
    assert [one["name"] for one in early_renewals(ctx)] == ([SERVICE] if due else [])


def test_condition_includes_the_renew_command() -> None:
    found = next(
        c for c in updated_conditions(context(open_until(START + DAY)), None) if c.type == "CertificatesExpiring"
    )
    assert "kubectl ccf renew bank -n default" in found.message


@pytest.mark.parametrize(
    ("fields", "ballots", "members_renew"),
    [
        pytest.param({}, [], False, id="no ballot"),
        pytest.param({}, ["alice"], False, id="a ballot"),
        pytest.param({"reason": Reason.LOSS_DOUBTED}, [], True, id="loss doubted"),
        pytest.param({"phase": AttemptPhase.JOINING}, [], True, id="joining"),
    ],
)
def test_renew_command_is_shown_in_a_recovery_only_if_the_operator_will_not_renew(
    fields: dict[str, Any], ballots: list[str], members_renew: bool, wording
) -> None:
    winner = chosen_node("r-a", service_certificate=certificate(START + DAY))
    opening = ProposalStatus(id="1", state="Open", actions=[], opens=True, proposer="the operator", ballots=ballots)
    of = open_until(
        START + 300 * DAY,
        attempt=attempt(**{"winner": winner, "phase": AttemptPhase.AWAITING_MEMBERS, **fields}),
        operator_member=OperatorMemberStatus(usable=True),
        governance=GovernanceStatus(service=NEW, members=MembersStatus(active=2, total=2), proposals=[opening]),
    )
    found = next(c for c in updated_conditions(context(of), None) if c.type == "CertificatesExpiring")
    assert ("kubectl ccf renew" in found.message) is members_renew
    assert found.message == wording
