from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import AttemptResult, Opening
from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.decide import Plan, decide
from ccf_operator.domain.effects import AnswerDecision, DeletePod
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.recovery.tokens import attempt_token
from support.domain.both_services import (
    two_services_observation,
    two_services_status,
    world_with_both_services_lost,
)
from support.domain.given import (
    NEW,
    OLD,
    UID,
    at,
    observation,
    quorum,
    terminated,
)


def reconcile(of: NetworkStatus, *decisions: DecisionView, **observed: Any) -> Plan:
    return decide(replace(two_services_observation(of, **observed), decisions=decisions))


def decided(action: Action, token: str) -> DecisionView:
    made = CCFRecoveryDecisionSpec(network="bank", token=token, action=action)
    return DecisionView("word", "uid-word", at(0), made)


def deleted_pods(plan: Plan) -> list[str]:
    return sorted(effect.pod for effect in plan.effects if isinstance(effect, DeletePod))


def decision_state(plan: Plan) -> str:
    return next(effect.state.value for effect in plan.effects if isinstance(effect, AnswerDecision))


def token(plan: Plan) -> str:
    assert plan.status.attempt is not None
    return plan.status.attempt.token


def test_two_live_services_block_the_recovery_and_no_node_is_stopped() -> None:
    plan = reconcile(two_services_status())
    assert (plan.status.phase, plan.status.reason) == (Phase.BLOCKED, "TwoServices")
    assert deleted_pods(plan) == []
    assert "2.24" in plan.status.next_step
    for action in (Action.APPROVE, Action.ABORT):
        assert f'"token": "{token(plan)}", "action": "{action.value}"' in plan.status.next_step


def test_unaccepted_recovery_is_abandoned_when_the_old_service_returns() -> None:
    offered = {"key": NEW, "status": "Recovering", "state": "PartOfPublicNetwork", "recovery_count": 1}
    plan = reconcile(two_services_status(accepted=False), new=offered)
    assert plan.status.history[0].result is AttemptResult.ABANDONED


def test_possibly_accepted_recovery_is_not_abandoned_when_the_old_service_returns() -> None:
    responses = quorum("a", "b", members="abc")
    plan = decide(observation(two_services_status(accepted=False), answers=responses, after=10))
    assert plan.status.reason == "TwoServices"
    assert deleted_pods(plan) == []


def test_open_recovered_service_does_not_complete_the_attempt_while_the_old_one_may_run() -> None:
    opened = {"key": NEW, "status": "Open", "recovery_count": 1, "created": "4.21"}
    assert reconcile(two_services_status(), new=opened).status.reason == "TwoServices"
    assert reconcile(two_services_status(), new=opened, old=False).status.attempt is not None


def test_approval_stops_the_old_service_and_the_recovery_completes_after_it_terminates() -> None:
    asked = reconcile(two_services_status())
    plan = reconcile(asked.status, decided(Action.APPROVE, token(asked)), after=11)
    assert decision_state(plan) == "Applied"
    assert deleted_pods(plan) == ["a", "b"]
    assert plan.status.attempt is not None
    assert plan.status.attempt.approval is not None
    gone = plan.status.model_copy(deep=True)
    for name in "ab":
        node = gone.node(name)
        assert node is not None
        node.ended = terminated()
    opened = {"key": NEW, "status": "Open", "recovery_count": 1, "created": "4.21"}
    done = reconcile(gone, old=False, new=opened, after=20)
    assert done.status.history[0].result is AttemptResult.SUCCEEDED
    assert "2.24" in (done.status.service.approved_loss or "")


def test_abort_stops_the_recovered_service_and_keeps_the_old_one() -> None:
    asked = reconcile(two_services_status())
    plan = reconcile(asked.status, decided(Action.ABORT, token(asked)), after=11)
    assert decision_state(plan) == "Applied"
    assert plan.status.history[0].result is AttemptResult.ABANDONED
    assert plan.status.prior_network(Opening.POSSIBLE) is None
    assert deleted_pods(plan) == ["r-a"]
    assert (plan.status.service.public_key, plan.status.paused) == (OLD, None)


@pytest.mark.parametrize("action", [Action.APPROVE, Action.ABORT])
def test_token_from_before_the_conflict_is_refused(action: Action) -> None:
    asked = reconcile(two_services_status())
    assert asked.status.attempt is not None
    plan = reconcile(asked.status, decided(action, attempt_token(UID, asked.status.attempt)), after=11)
    assert decision_state(plan) == "Refused"
    assert deleted_pods(plan) == []


def test_conflict_ends_only_when_the_old_service_has_terminated() -> None:
    asked = reconcile(two_services_status())
    plan = reconcile(asked.status, old=False, after=11)
    assert plan.status.reason == "TwoServices"
    gone = asked.status.model_copy(deep=True)
    for name in "ab":
        node = gone.node(name)
        assert node is not None
        node.ended = terminated()
    plan = reconcile(gone, old=False, after=12)
    assert plan.status.reason != "TwoServices"
    assert "-" not in token(plan).partition("-")[2]


def test_old_service_that_is_slow_to_stop_does_not_undo_the_approval() -> None:
    silent = decide(observation(two_services_status(accepted=False), answers=quorum("a", "b", members="abc"), after=10))
    chosen = decide(
        replace(
            observation(silent.status, answers=quorum("a", "b", members="abc"), after=11),
            decisions=(decided(Action.APPROVE, token(silent)),),
        )
    )
    assert deleted_pods(chosen) == ["a", "b"]
    offered = {"key": NEW, "status": "Recovering", "state": "PartOfPublicNetwork", "recovery_count": 1}
    plan = reconcile(chosen.status, new=offered, after=12)
    assert plan.status.attempt is not None
    assert "r-a" not in deleted_pods(plan)


def test_discarding_commits_of_a_service_that_briefly_returned_requires_approval() -> None:
    world = world_with_both_services_lost("2.9999")
    attempt = world.status.attempt
    assert (world.phase(), world.status.reason) == (Phase.BLOCKED, "TwoServices")
    assert attempt is not None
    assert attempt.base_attempt is not None
    assert "2.9999" in " ".join(attempt.possible_loss)
    world.decide(Action.APPROVE, attempt.token)
    world.settle()
    world.accept()
    world.settle()
    assert world.phase() is Phase.RUNNING
    assert "2.9999" in (world.status.service.approved_loss or "")


def test_abort_recovers_the_old_service_when_both_services_are_lost(wording) -> None:
    world = world_with_both_services_lost("2.9999")
    assert world.status.attempt is not None
    old = world.status.service.public_key
    decision = world.decide(Action.ABORT, world.status.attempt.token)
    world.settle()
    assert world.answer(decision) == "Applied"
    assert decision in world.status.history[0].message
    assert world.status.prior_network(Opening.POSSIBLE) is None
    assert world.status.attempt is not None
    assert world.status.attempt.base_service == old
    assert "2.9999" in world.status.message
    assert world.status.message == wording


def test_no_approval_is_required_if_the_old_service_never_returned() -> None:
    world = world_with_both_services_lost("2.1")
    assert world.status.attempt is not None
    assert (world.status.attempt.winner is not None, world.status.prior_networks) == (True, [])
