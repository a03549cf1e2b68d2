import json
from dataclasses import replace
from datetime import datetime, timedelta
from types import SimpleNamespace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus, ProposalStatus
from ccf_operator.api.operator_member_status import AwaitedProposal, OperatorMemberStatus
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.state import GovernanceState, ValidityLimits
from ccf_operator.cli.governance.proposal_messages import renewal
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.governance.certificates import Expiring, certificate_ends, expiring_certificates
from ccf_operator.domain.governance.members import governance_target
from ccf_operator.domain.governance.renewals import early_renewals, renewals
from ccf_operator.domain.governance.replaced_certificates import replaced_ends
from ccf_operator.domain.presentation.certificate_summary import describe_expiry, summarize_certificates
from ccf_operator.domain.presentation.conditions import updated_conditions
from ccf_operator.domain.steps.records import update_records
from ccf_operator.domain.steps.service import update_service
from ccf_operator.kube.parsing.objects import identity_view
from ccf_operator.render.service_identity import identity_config_map
from support.domain.certificates import certificate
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
    view,
)
from support.specs.orders import NETWORK

DAY = timedelta(days=1)
SERVICE, NODES = ActionName.SET_SERVICE_CERTIFICATE_VALIDITY, ActionName.SET_ALL_NODES_CERTIFICATE_VALIDITY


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


def condition(ctx):
    return next(one for one in updated_conditions(ctx, None) if one.type == "CertificatesExpiring")


def serving(pem, node_valid_from=None):
    """Return the answers of a primary that reports this service certificate."""
    said = quorum("a")["a"]
    network = replace(said.network, service_certificate=pem)
    return {"a": replace(said, network=network, certificate_valid_from=node_valid_from)}


def healthy(**fields):
    return open_until(START + 300 * DAY, ("a", START + 300 * DAY), **fields)


@pytest.mark.parametrize("which", [SERVICE, NODES])
@pytest.mark.parametrize(
    ("ahead", "reason", "is_renewed"),
    [
        pytest.param(timedelta(minutes=5), "Valid", False, id="clock skew"),
        pytest.param(timedelta(minutes=6), "NotYetValid", True, id="minutes"),
        pytest.param(121 * DAY, "NotYetValid", True, id="months"),
        pytest.param(122 * DAY, "NotYetValid", False, id="the operator's clock may be far behind"),
    ],
)
def test_certificate_that_is_not_valid_yet_is_reported_and_renewed(which, ahead, reason, is_renewed):
    begins = START + ahead
    pem = certificate(begins + 365 * DAY, begins if which is SERVICE else START)
    of = healthy(operator_member=OperatorMemberStatus(usable=True))
    ctx = context(of, answers=serving(pem, begins if which is NODES else START))
    found = condition(ctx)
    assert found.reason == reason
    assert [one["name"] for one in early_renewals(ctx)] == ([which] if is_renewed else [])
    if reason == "NotYetValid":
        assert found.status == "True"
        assert f"{begins:%Y-%m-%d %H:%M}" in found.message
        assert ("kubectl ccf renew" in found.message) is not is_renewed


@pytest.mark.parametrize(("left", "days"), [(31, []), (30, [90]), (10, [90, 30])])
def test_renewal_keeps_to_the_maximum_validity_of_the_service(left, days):
    of = open_until(START + left * DAY, ("a", START + left * DAY))
    ctx = context(of, governance=GovernanceState(validity_limits=ValidityLimits(service=90, node=30)))
    assert [one["args"]["validity_period_days"] for one in early_renewals(ctx)] == days
    assert renewals(ctx) == early_renewals(ctx)


@pytest.mark.parametrize(("left", "is_read"), [(31, False), (30, True)])
def test_maximum_validity_is_read_without_an_operator_member_when_a_renewal_is_due(left, is_read):
    said = serving(certificate(START + left * DAY))
    said["a"] = replace(said["a"], ready_gov=True)
    assert (governance_target(context(healthy(), answers=said).observation) is not None) is is_read


def test_condition_asks_for_the_votes_that_the_operators_renewal_needs():
    waiting = AwaitedProposal(id="ab" * 32, what=["renew the service's certificate"], ballots=0)
    of = open_until(START + DAY, operator_member=OperatorMemberStatus(usable=True, proposal=waiting))
    assert "kubectl ccf vote bank abababab yes" in condition(context(of)).message


def published(service_status, ends=()):
    return identity_view(identity_config_map(NETWORK, service_status, ends))


def observe_certificate(of, expires_on_day, day):
    """`of` is a status, or the result of an earlier call."""
    earlier, ends = (of.status, replaced_ends(of)) if isinstance(of, Draft) else (of, ())
    reported = serving(certificate(START + expires_on_day * DAY))
    identity = published(earlier.service, ends)
    ctx = context(earlier, after=(day * DAY).total_seconds(), answers=reported, identity=identity)
    update_service(ctx, view(ctx))
    return ctx


def test_expiry_of_each_replaced_certificate_is_reported_until_it_has_passed(wording):
    first = observe_certificate(open_until(START + 100 * DAY, ("a", START + 900 * DAY)), 365, day=0)
    assert [event.reason for event in first.status.pending_events] == ["CertificateRenewed"]
    assert (condition(first).status, condition(first).reason) == ("False", "Renewed")
    assert condition(first).message == wording

    second = observe_certificate(first, 400, day=35)
    assert certificate_ends(second)["replaced"] == START + 100 * DAY

    later = observe_certificate(second, 400, day=100)
    assert later.effects == []
    assert certificate_ends(later)["replaced"] == START + 365 * DAY

    last = observe_certificate(later, 800, day=400)
    assert condition(last).reason == "Valid"


def test_copies_of_the_previous_service_are_not_reported():
    before = open_until(START + 100 * DAY)
    recovered = status(service=service(certificate=certificate(START + 365 * DAY), public_key=NEW))
    assert replaced_ends(context(recovered, identity=published(before.service))) == ()


def test_copy_that_outlasts_the_new_certificate_is_not_reported():
    assert condition(observe_certificate(healthy(), 200, day=0)).reason == "Valid"


@pytest.mark.parametrize(("subject", "expected"), [("Bank", [SERVICE, NODES]), ("prod/bank", [NODES])])
def test_nobody_is_asked_for_a_renewal_that_would_change_the_subject(subject, expected):
    due = open_until(START + DAY, ("a", START + DAY))
    due.service.certificate = certificate(START + DAY, subject=subject)
    draft = context(due)
    session = SimpleNamespace(now=START.timestamp, expected=due.service)
    for actions in (renewals(draft), early_renewals(draft), renewal(session, None)):
        assert [action["name"] for action in actions] == expected
    message = summarize_certificates(draft).message
    assert ("plan a recovery" in message, SERVICE in message) == (SERVICE not in expected, SERVICE in expected)
