"""A service that should run on SEV-SNP is offered to its members only if all of its nodes report that platform."""

import pytest

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import NodePlatform
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.api.status import Phase
from model.governed import GovernedHistory
from model.history import History
from model.steps.scenarios import (
    assert_healthy_without_loss,
    heal_and_assert_healthy,
    is_awaiting_members,
    kill,
    names,
    reconcile_until,
)

SNP = {"attestation": {"snpSecurityPolicyFile": "/policy"}}


def created(platform, kind=History, nodes=3):
    history = kind(nodes, **SNP)
    history.cluster.platform = platform
    history.settle()
    return history


def opened(platform, kind=History):
    history = created(platform, kind)
    history.open()
    history.settle()
    history.write()
    return history


def condition(history):
    [found] = [one for one in history.status.conditions if one.type == "SevSnpReported"]
    return found.status, found.reason


def assert_blocked(history):
    status = history.status
    assert (status.phase, status.reason) == (Phase.BLOCKED, Reason.PLATFORM_MISMATCH)
    assert status.opening_hold == Reason.PLATFORM_MISMATCH
    assert (status.required_action.actor, status.governance) == (Actor.PERSON, None)


def recovered_on_virtual(kind=History):
    history = opened(NodePlatform.SEV_SNP, kind)
    history.cluster.platform = NodePlatform.VIRTUAL
    kill(history)
    history.settle()
    return history


def test_a_new_service_on_snp_is_offered_to_the_members():
    history = created(NodePlatform.SEV_SNP)
    assert history.requires_action(ActionKind.OPEN_SERVICE)
    assert condition(history) == ("True", "Reported")


@pytest.mark.parametrize("platform", [NodePlatform.VIRTUAL, NodePlatform.OTHER])
def test_a_new_service_on_another_platform_is_blocked(platform, wording):
    history = created(platform, nodes=1)
    assert_blocked(history)
    assert all(status.phase is not Phase.AWAITING_OPEN for status in history.statuses)
    assert f"{history.status.message}\n{history.status.next_step}" == wording


def test_an_unreadable_report_does_not_count_as_snp():
    history = created(None)
    assert (history.status.reason, condition(history)) == (Reason.CHECKING_NODES, ("Unknown", "NotReported"))
    history.pass_time(61)
    history.settle()
    assert_blocked(history)


def test_one_virtual_joiner_blocks_the_service():
    history = created(NodePlatform.SEV_SNP, nodes=1)
    history.cluster.platform = NodePlatform.VIRTUAL
    history.spec = history.spec.model_copy(update={"nodes": 2})
    history.settle()
    assert_blocked(history)
    assert history.status.required_action.targets == names(history)[1:]


def test_a_blocked_new_service_can_be_recreated_on_snp():
    history = created(NodePlatform.VIRTUAL)
    history.cluster.platform = NodePlatform.SEV_SNP
    history.delete_and_apply()
    history.settle()
    history.decide(Action.IGNORE, token=history.status.orphaned_volumes.token)
    history.settle()
    assert history.requires_action(ActionKind.OPEN_SERVICE)


def test_an_open_service_on_virtual_gets_only_a_warning():
    history = opened(NodePlatform.VIRTUAL)
    before = names(history)
    for record in history.status.nodes:  # as a previous operator release left them
        record.platform = None
    history.settle()
    assert_healthy_without_loss(history)
    assert (names(history), history.status.opening_hold) == (before, None)
    assert condition(history) == ("False", "PlatformMismatch")


def test_a_recovery_on_virtual_is_blocked_until_a_new_attempt_runs_on_snp(wording):
    history = recovered_on_virtual(GovernedHistory)
    assert_blocked(history)
    assert (history.status.attempt.phase, history.consortium.made) == (AttemptPhase.JOINING, 0)
    assert history.status.next_step == wording
    history.cluster.platform = NodePlatform.SEV_SNP
    history.decide(Action.ABORT)
    history.settle()
    history.decide(Action.RESUME)
    heal_and_assert_healthy(history)
    assert condition(history) == ("True", "Reported")


def test_a_blocked_recovery_that_was_accepted_anyway_restarts_after_its_pods_are_deleted():
    history = recovered_on_virtual()
    history.accept()
    history.settle()
    assert_blocked(history)
    history.cluster.platform = NodePlatform.SEV_SNP
    history.delete_pods_as_advised()
    reconcile_until(history, lambda: is_awaiting_members(history))
    heal_and_assert_healthy(history)


def test_a_blocked_recovery_continues_if_the_snp_settings_are_removed():
    history = recovered_on_virtual()
    history.spec = History().spec
    history.settle()
    assert history.requires_action(ActionKind.ACCEPT_SERVICE)
    heal_and_assert_healthy(history)
    assert (history.status.recoveries, condition(history)) == (1, ("False", "Virtual"))


def test_the_operator_member_withdraws_its_proposal_if_a_node_turns_out_to_be_virtual():
    history = opened(NodePlatform.SEV_SNP, GovernedHistory)
    kill(history)
    reconcile_until(history, lambda: history.consortium.open)
    history.status.node(names(history)[-1]).platform = NodePlatform.VIRTUAL
    reconcile_until(history, lambda: not history.consortium.open)
    assert_blocked(history)
