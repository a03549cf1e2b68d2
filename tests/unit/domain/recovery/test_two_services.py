from __future__ import annotations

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
from unit.domain.given import (
    NEW,
    OLD,
    UID,
    at,
    end,
    observation,
    quorum,
)
from unit.domain.recovery.both_services import both, both_lost, seen_both


def reconcile(of: NetworkStatus, *decisions: DecisionView, **observed: Any) -> Plan:
    return decide(replace(seen_both(of, **observed), decisions=decisions))


def decided(action: Action, token: str) -> DecisionView:
    made = CCFRecoveryDecisionSpec(network="bank", token=token, action=action)
    return DecisionView("word", "uid-word", at(0), made)


def ending(plan: Plan) -> list[str]:
    return sorted(effect.pod for effect in plan.effects if isinstance(effect, DeletePod))


def answer(plan: Plan) -> str:
    return next(effect.state.value for effect in plan.effects if isinstance(effect, AnswerDecision))


def token(plan: Plan) -> str:
    assert plan.status.attempt is not None
    return plan.status.attempt.token


def test_where_both_have_come_up_a_person_is_shown_both_and_nothing_is_ended() -> None:
    plan = reconcile(both())
    assert (plan.status.phase, plan.status.reason) == (Phase.BLOCKED, "TwoServices")
    assert ending(plan) == []
    assert "2.24" in plan.status.next_step
    for action in (Action.APPROVE, Action.ABORT):
        assert f'"token": "{token(plan)}", "action": "{action.value}"' in plan.status.next_step


def test_what_was_not_accepted_gives_way_by_itself() -> None:
    offered = {"key": NEW, "status": "Recovering", "state": "PartOfPublicNetwork", "recovery_count": 1}
    plan = reconcile(both(accepted=False), new=offered)
    assert plan.status.history[0].result is AttemptResult.ABANDONED


def test_what_may_have_been_accepted_unseen_does_not() -> None:
    heard = quorum("a", "b", members="abc")
    plan = decide(observation(both(accepted=False), answers=heard, after=10))
    assert plan.status.reason == "TwoServices"
    assert ending(plan) == []


def test_a_service_that_is_open_is_not_taken_for_the_only_one_while_the_other_leads() -> None:
    opened = {"key": NEW, "status": "Open", "recovery_count": 1, "created": "4.21"}
    assert reconcile(both(), new=opened).status.reason == "TwoServices"
    assert reconcile(both(), new=opened, old=False).status.attempt is not None


def test_the_recovered_one_goes_on_when_the_other_has_provably_ended() -> None:
    asked = reconcile(both())
    plan = reconcile(asked.status, decided(Action.APPROVE, token(asked)), after=11)
    assert answer(plan) == "Applied"
    assert ending(plan) == ["a", "b"]
    assert plan.status.attempt is not None
    assert plan.status.attempt.approval is not None
    gone = plan.status.model_copy(deep=True)
    for name in "ab":
        node = gone.node(name)
        assert node is not None
        node.ended = end()
    opened = {"key": NEW, "status": "Open", "recovery_count": 1, "created": "4.21"}
    done = reconcile(gone, old=False, new=opened, after=20)
    assert done.status.history[0].result is AttemptResult.SUCCEEDED
    assert "2.24" in (done.status.service.approved_loss or "")


def test_the_other_goes_on_when_the_recovered_one_is_given_up() -> None:
    asked = reconcile(both())
    plan = reconcile(asked.status, decided(Action.ABORT, token(asked)), after=11)
    assert answer(plan) == "Applied"
    assert plan.status.history[0].result is AttemptResult.ABANDONED
    assert plan.status.prior_network(Opening.POSSIBLE) is None
    assert ending(plan) == ["r-a"]
    assert (plan.status.service.public_key, plan.status.paused) == (OLD, None)


@pytest.mark.parametrize("action", [Action.APPROVE, Action.ABORT])
def test_a_token_from_before_does_not_choose_between_them(action: Action) -> None:
    asked = reconcile(both())
    assert asked.status.attempt is not None
    plan = reconcile(asked.status, decided(action, attempt_token(UID, asked.status.attempt)), after=11)
    assert answer(plan) == "Refused"
    assert ending(plan) == []


def test_there_is_no_choice_any_more_once_the_other_is_gone() -> None:
    asked = reconcile(both())
    plan = reconcile(asked.status, old=False, after=11)
    assert plan.status.reason == "TwoServices"
    gone = asked.status.model_copy(deep=True)
    for name in "ab":
        node = gone.node(name)
        assert node is not None
        node.ended = end()
    plan = reconcile(gone, old=False, after=12)
    assert plan.status.reason != "TwoServices"
    assert "-" not in token(plan).partition("-")[2]


def test_what_was_given_up_does_not_come_back_by_itself_because_it_takes_its_time_to_end() -> None:
    silent = decide(observation(both(accepted=False), answers=quorum("a", "b", members="abc"), after=10))
    chosen = decide(
        replace(
            observation(silent.status, answers=quorum("a", "b", members="abc"), after=11),
            decisions=(decided(Action.APPROVE, token(silent)),),
        )
    )
    assert ending(chosen) == ["a", "b"]
    offered = {"key": NEW, "status": "Recovering", "state": "PartOfPublicNetwork", "recovery_count": 1}
    plan = reconcile(chosen.status, new=offered, after=12)
    assert plan.status.attempt is not None
    assert "r-a" not in ending(plan)


def test_what_a_service_has_committed_that_came_back_for_a_while_is_given_up_by_a_person_only() -> None:
    world = both_lost("2.9999")
    attempt = world.status.attempt
    assert (world.phase(), world.status.reason) == (Phase.BLOCKED, "TwoServices")
    assert attempt is not None
    assert attempt.base_attempt is not None
    assert "2.9999" in " ".join(attempt.possible_loss)
    assert "trustMachineDisks" not in world.status.message
    world.decide(Action.APPROVE, attempt.token)
    world.settle()
    world.accept()
    world.settle()
    assert world.phase() is Phase.RUNNING
    assert "2.9999" in (world.status.service.approved_loss or "")


def test_or_it_is_recovered_and_what_the_recovered_one_has_committed_is_given_up(wording) -> None:
    world = both_lost("2.9999")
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


def test_nobody_is_asked_about_a_service_that_has_not_come_back() -> None:
    world = both_lost("2.1")
    assert world.status.attempt is not None
    assert (world.status.attempt.winner is not None, world.status.prior_networks) == (True, [])
