from dataclasses import replace

import pytest

from ccf_operator.ccf.governance.actions import remove_member
from ccf_operator.member.checks import check_old_service_down, check_opened, check_recovered
from ccf_operator.member.findings import CheckName
from support.consortium import views
from support.consortium.views import (
    NOW,
    POLICY,
    SEEN,
    governance,
    id_of,
    identity,
    not_passed,
    proposal,
    view,
    witnessed,
)


@pytest.mark.parametrize("status", ["Recovering", "WaitingForRecoveryShares"])
def test_a_good_recovery_passes_each_check_once(status, wording):
    findings = check_recovered(view(status=status, proposals=(proposal(views.opening()),)), witnessed(), POLICY, NOW)
    assert [one.check for one in findings] == [
        one for one in CheckName if one not in ("OldServiceDown", "OneSuccessor")
    ]
    assert not_passed(findings) == {}
    assert [one.message for one in findings] == wording


PROBLEMS = {
    "TrustedNodes": view(nodes={**view().nodes, id_of("stranger"): None}),
    "JoinPolicy": view(governance=governance(join_policy=governance().join_policy | {"other:value"})),
    "Proposals": view(proposals=(proposal(remove_member(id_of("bob"))),)),
    "Lineage": view(previous="foreign"),
    "NoRollback": view(transactions={SEEN: "Invalid"}),
    "Governance": view(governance=governance(constitution=id_of("other"))),
}


@pytest.mark.parametrize("check", PROBLEMS)
def test_a_problem_fails_only_its_own_check(check):
    assert not_passed(check_recovered(PROBLEMS[check], witnessed(), POLICY, NOW)) == {check: "Failed"}
    opened = replace(PROBLEMS[check], summary=views.summary(status="Open"))
    assert not_passed(check_opened(opened, witnessed(), POLICY, NOW)).keys() == {check} - {"Proposals"}


def test_a_minority_threshold_matters_only_before_the_opening():
    rules = governance(recovery_threshold=1)
    arguments = view(governance=rules), witnessed(governance=rules), POLICY, NOW
    assert not_passed(check_recovered(*arguments)) == {"Threshold": "Failed"}
    assert not_passed(check_recovered(*arguments, accept_minority_threshold=True)) == {}
    assert not_passed(check_opened(*arguments)) == {}


def test_a_renewed_certificate_of_the_previous_service_passes():
    assert not_passed(check_recovered(view(), witnessed(identity=identity("old", 1)), POLICY, NOW)) == {}


def test_a_successor_of_a_verified_successor_passes():
    second = view("second", "new", proposals=(proposal(views.opening()),))
    assert not_passed(check_recovered(second, witnessed(), POLICY, NOW)) == {"Lineage": "Failed"}
    assert not_passed(check_recovered(second, witnessed(), POLICY, NOW, also_previous=[identity("new").key])) == {}


def test_checks_are_unknown_without_witnessed_data(wording):
    unknown = dict.fromkeys(["JoinPolicy", "NoRollback", "Governance"], "Unknown")
    assert not_passed(check_recovered(view(), witnessed(tx_id=None, governance=None), POLICY, NOW)) == unknown
    findings = check_recovered(view(), None, POLICY, NOW)
    assert not_passed(findings) == unknown | {"Lineage": "Unknown"}
    assert [one.message for one in findings if one.result == "Unknown"] == wording


@pytest.mark.parametrize(
    ("answering", "silent_for", "required", "result"),
    [
        ([], 120.0, 120.0, "Passed"),
        ([], 0.0, 0.0, "Passed"),
        ([], 119.9, 120.0, "Unknown"),
        (["https://bank.example"], 500.0, 0.0, "Failed"),
    ],
)
def test_the_old_service_must_be_down_for_the_required_time(answering, silent_for, required, result, wording):
    finding = check_old_service_down(answering, silent_for, required)
    assert finding.result == result
    assert finding.message == wording
