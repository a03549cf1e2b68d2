from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import AttemptPhase, AttemptResult, AttemptSummary, Paused, Start
from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.api.restore_status import Adopted
from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.decide import Plan, decide
from ccf_operator.domain.effects import AnswerDecision, DeletePod
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.recovery.tokens import numbered_token, recovery_token
from ccf_operator.model import labels
from ccf_operator.model.txid import TxID
from model.world import World
from support.domain.given import (
    OLD,
    UID,
    answers,
    at,
    attempt,
    candidate,
    claim,
    config,
    configuration,
    ended_container,
    observation,
    pod,
    quorum,
    record,
    service,
    spec,
    status,
    terminated,
)

TOKEN = recovery_token(UID, 1, OLD)
NO_RESPONSES: Mapping[str, NodeAnswers] = {}


def healthy(**fields: Any) -> NetworkStatus:
    """Return the status of an open service with the nodes a, b and c."""
    nodes = [record(name) for name in "abc"]
    return status(*nodes, **{"configuration": configuration("a", "b", "c"), **fields})


def dead() -> NetworkStatus:
    nodes = [record(name, ended=terminated()) for name in "abc"]
    return status(*nodes, configuration=configuration("a", "b", "c"))


ABORT_TOKEN = numbered_token(UID, 1, OLD)


def start_record(**fields: Any) -> Start:
    known = {"token": ABORT_TOKEN, "attempt": 1, "decision": "drill", "at": "2026-01-01T00:00:00Z"}
    return Start.model_validate({**known, **fields})


def new_decision(action: Action = Action.START, token: str = TOKEN, **fields: Any) -> DecisionView:
    made = CCFRecoveryDecisionSpec(network="bank", token=token, action=action, **fields)
    return DecisionView("drill", "uid-drill", observation(healthy()).now, made)


def reconcile(
    of: NetworkStatus, *decisions: DecisionView, heard: Mapping[str, NodeAnswers] | None = None, **observed: Any
) -> Plan:
    responses = quorum("a", "b", "c") if heard is None else heard
    return decide(observation(of, answers=responses, decisions=decisions, **observed))


def result_of(plan: Plan) -> tuple[str, str]:
    (answer,) = [effect for effect in plan.effects if isinstance(effect, AnswerDecision)]
    return answer.state.value, answer.message


def with_result(decision: DecisionView, plan: Plan) -> DecisionView:
    """Return the decision with the result from `plan` in its status."""
    [answer] = [e for e in plan.effects if isinstance(e, AnswerDecision) and e.uid == decision.uid]
    return replace(decision, state=answer.state.value, message=answer.message)


def deleted_pods(plan: Plan) -> list[str]:
    return sorted(effect.pod for effect in plan.effects if isinstance(effect, DeletePod))


def test_recovery_token_is_shown_only_for_an_open_service_without_a_recovery() -> None:
    assert reconcile(healthy()).status.recovery_token == TOKEN
    assert reconcile(healthy(), new_decision()).status.recovery_token is None
    assert reconcile(healthy(service=service(opened_at=None)), heard=NO_RESPONSES).status.recovery_token is None


def test_token_differs_by_attempt_service_and_network() -> None:
    assert len({TOKEN, recovery_token(UID, 2, OLD), recovery_token(UID, 1, "2" * 64), recovery_token("x", 1, OLD)}) == 4


def test_start_is_recorded_before_any_node_is_stopped() -> None:
    plan = reconcile(healthy(), new_decision(reason="drill of March"))
    assert result_of(plan)[0] == "Applied"
    start = plan.status.start
    assert start is not None
    assert (start.decision, start.attempt, start.reason, start.ending_since) == ("drill", 1, "drill of March", None)
    assert deleted_pods(plan) == []
    assert plan.status.attempt is None
    assert plan.status.phase is Phase.RECOVERING
    assert start.token in plan.status.next_step
    assert not any(node.serving for node in plan.status.nodes)


def test_nodes_are_stopped_only_after_they_stop_receiving_traffic() -> None:
    clients = {n: pod(n, labels={labels.TRAFFIC: "true"} if n == "b" else {}) for n in "abc"}
    assert deleted_pods(reconcile(healthy(start=start_record()), pods=clients)) == []
    going = {**clients, "b": pod("b", labels={labels.TRAFFIC: "true"}, deleting=True)}
    assert deleted_pods(reconcile(healthy(start=start_record()), pods=going)) != [], (
        "Services lead nobody to a pod that is being deleted"
    )
    plan = reconcile(healthy(start=start_record()))
    assert deleted_pods(plan) == ["a", "b", "c"]
    assert plan.status.start is not None
    assert plan.status.start.ending_since is not None


def test_high_water_mark_is_updated_when_nodes_are_stopped() -> None:
    known = healthy(
        start=start_record(), high_water_mark={"txID": "2.20", "service": OLD, "seenAt": "2026-01-01T00:00:00Z"}
    )
    plan = reconcile(known, heard=quorum("a", "b", "c", commit="2.25"), after=1)
    assert plan.status.high_water_mark is not None
    assert plan.status.high_water_mark.tx_id == TxID(2, 25)


def test_start_also_stops_joiners_and_creates_no_new_nodes() -> None:
    nodes = [record(name) for name in "abcj"]
    known = status(
        *nodes, configuration=configuration("a", "b", "c"), start=start_record(endingSince="2026-01-01T00:00:00Z")
    )
    plan = reconcile(known, after=1, spec=spec(nodes=5))
    assert deleted_pods(plan) == ["a", "b", "c", "j"]
    assert len(plan.status.nodes) == 4


def test_attempt_begins_only_after_terminations_prove_the_quorum_loss() -> None:
    started = start_record(endingSince="2026-01-01T00:00:00Z")
    pods = {n: pod(n, deleting=True) for n in "abc"}
    one = {**pods, "a": pod("a", deleting=True, ccf=ended_container(0))}
    first = reconcile(healthy(start=started), pods=one, heard=NO_RESPONSES, after=1)
    assert first.status.attempt is None
    two = {**one, "b": pod("b", deleting=True, ccf=ended_container(0))}
    second = reconcile(first.status, pods=two, heard=NO_RESPONSES, after=2)
    found = second.status.attempt
    assert found is not None
    assert (found.number, found.phase) == (1, AttemptPhase.FENCING)
    assert found.start is not None
    assert found.start.decision == "drill"
    assert second.status.start is None


def test_unresponsive_nodes_are_stopped_but_not_assumed_terminated() -> None:
    plan = reconcile(healthy(start=start_record()), heard=NO_RESPONSES)
    assert deleted_pods(plan) == ["a", "b", "c"]
    later = reconcile(plan.status, heard=NO_RESPONSES, pods={n: pod(n, deleting=True) for n in "abc"}, after=300)
    assert later.status.attempt is None
    assert "out-of-service" in later.status.next_step


def test_start_after_a_proven_loss_begins_an_attempt_even_if_recovery_is_disabled() -> None:
    disabled = spec(recovery={"mode": "Disabled"})
    waiting = reconcile(dead(), heard=NO_RESPONSES, spec=disabled)
    assert waiting.status.attempt is None
    assert TOKEN in waiting.status.next_step
    plan = reconcile(waiting.status, new_decision(), heard=NO_RESPONSES, spec=disabled, after=1)
    assert plan.status.attempt is not None
    assert plan.status.attempt.number == 1
    assert reconcile(plan.status, heard=NO_RESPONSES, spec=disabled, after=2).status.attempt is not None


def test_start_after_a_proven_loss_clears_the_pause() -> None:
    paused = Paused(token="paused-1", attempt=0, decision="stop", at=observation(healthy()).now)
    known = dead()
    known.paused = paused
    plan = reconcile(known, new_decision(), heard=NO_RESPONSES)
    assert plan.status.paused is None
    assert plan.status.attempt is not None


def test_started_recovery_is_retried_in_disabled_mode_until_it_is_aborted() -> None:
    world = World(recovery={"mode": "Disabled"}).running()
    committed = world.write(3)
    world.kill(*world.living())
    world.settle()
    assert world.status.recovery_token is not None
    decision = world.decide(Action.START, world.status.recovery_token)
    while world.status.attempt is None or world.status.attempt.winner is None:
        world.step()
    world.kill(*world.living())
    world.settle()
    assert world.status.history[0].result is AttemptResult.SUPERSEDED
    again = world.status.attempt
    assert again is not None
    assert again.winner is not None
    assert again.winner.tx_id >= committed
    assert (again.number, again.start is not None and again.start.decision) == (2, decision)
    world.decide(Action.ABORT, again.token)
    world.settle()
    assert world.status.attempt is None
    assert world.status.reason == "RecoveryDisabled"


@pytest.mark.parametrize(("lost_at", "goes_on"), [(0, True), (2, False)])
def test_start_decision_does_not_apply_to_a_later_quorum_loss(lost_at: float, goes_on: bool) -> None:
    known = dead()
    known.quorum = QuorumStatus(verdict=Verdict.LOST, since=at(lost_at))
    led_nowhere = AttemptSummary(number=1, result=AttemptResult.SUPERSEDED, start=start_record(), ended_at=at(1))
    known.history = [led_nowhere]
    plan = reconcile(known, heard=NO_RESPONSES, spec=spec(recovery={"mode": "Disabled"}), after=3)
    assert (plan.status.attempt is not None) is goes_on


@pytest.mark.parametrize("ends", ["called off", "withdrawn"])
def test_cancelled_start_keeps_the_existing_pause(ends: str) -> None:
    paused = Paused(token="paused-1", attempt=0, decision="stop", at=observation(healthy()).now)
    started = reconcile(healthy(paused=paused), new_decision(), heard=NO_RESPONSES)
    assert started.status.start is not None
    started.status.decisions = []
    if ends == "called off":
        plan = reconcile(started.status, new_decision(Action.ABORT, started.status.start.token), heard=NO_RESPONSES)
    else:
        plan = reconcile(started.status, heard=NO_RESPONSES, claims={"v-a": claim("v-a")})
    assert plan.status.start is None
    assert plan.status.paused == paused


@pytest.mark.parametrize(
    ("of", "token", "data"),
    [
        (healthy(), recovery_token(UID, 2, OLD), TOKEN),
        (healthy(), recovery_token("another", 1, OLD), TOKEN),
        (healthy(attempt=attempt(candidate("a", node=None, generation=None), phase="Fencing")), TOKEN, ""),
        (healthy(start=start_record()), TOKEN, "drill"),
        (healthy(service=service(opened_at=None)), TOKEN, ""),
        (healthy(configuration=None), TOKEN, "status.configuration"),
    ],
    ids=["later", "another network", "attempt", "started", "not open", "unknown"],
)
def test_start_with_a_wrong_token_or_in_a_wrong_state_is_refused(
    of: NetworkStatus, token: str, data: str, wording
) -> None:
    before = of.start
    plan = reconcile(of, new_decision(token=token), heard=NO_RESPONSES)
    state, message = result_of(plan)
    assert state == "Refused"
    assert data in message
    assert message == wording
    assert plan.status.start is None or before is not None


@pytest.mark.parametrize(
    "claims",
    [
        {"v-a": claim("v-a")},
        {"v-a": claim("v-a"), "v-b": claim("v-b", deleting=True)},
        {n: claim(n, phase="Pending" if n == "v-c" else "Bound") for n in ("v-a", "v-b", "v-c")},
    ],
    ids=["gone", "going", "unbound"],
)
def test_start_stops_no_node_if_the_pvcs_do_not_allow_a_recovery(claims: dict[str, Any], wording) -> None:
    state, message = result_of(reconcile(healthy(), new_decision(), claims=claims))
    assert state == "Refused"
    assert message == wording
    late = reconcile(healthy(start=start_record()), claims=claims)
    assert deleted_pods(late) == []
    assert late.status.start is None
    assert not any(node.stop for node in late.status.nodes)


TWO_PVCS_MISSING: dict[str, Any] = {"claims": {"v-a": claim("v-a")}}


@pytest.mark.parametrize("heard_of", [True, False], ids=["answered before", "not answered yet"])
@pytest.mark.parametrize(("ends", "state"), [("withdrawn", "Refused"), ("called off", "Applied")])
def test_decision_result_is_updated_when_the_start_is_cancelled(ends: str, state: str, heard_of: bool, wording) -> None:
    made = new_decision()
    first = reconcile(healthy(), made, heard=NO_RESPONSES)
    begun = first.status.start
    assert begun is not None
    known = with_result(made, first) if heard_of else made
    if ends == "called off":
        enough = replace(new_decision(Action.ABORT, begun.token), name="enough", uid="uid-enough")
        second = reconcile(first.status, known, enough, heard=NO_RESPONSES, after=1)
        others = [with_result(enough, second)]
    else:
        second, others = reconcile(first.status, known, heard=NO_RESPONSES, after=1, **TWO_PVCS_MISSING), []
    assert second.status.start is None
    known = known if heard_of else with_result(made, second)
    third = reconcile(second.status, known, *others, heard=NO_RESPONSES, after=2, **TWO_PVCS_MISSING)
    assert result_of(third)[0] == state
    assert result_of(third)[1] != result_of(first)[1]
    assert result_of(third)[1] == wording
    assert third.status.decisions[-1].message == result_of(third)[1]
    last = reconcile(third.status, with_result(known, third), *others, heard=NO_RESPONSES, after=3, **TWO_PVCS_MISSING)
    assert not [effect for effect in last.effects if isinstance(effect, AnswerDecision)]


def test_processed_decision_without_a_status_record_is_ignored() -> None:
    made = new_decision()
    earlier = with_result(made, reconcile(healthy(), made))
    plan = reconcile(healthy(), earlier)
    assert not [effect for effect in plan.effects if isinstance(effect, AnswerDecision)]
    assert plan.status.start is None


def test_start_warns_if_the_recovery_will_require_approval(wording) -> None:
    unknown = status(*[record(n, machine=None) for n in "abc"], configuration=configuration("a", "b", "c"))
    warned = result_of(reconcile(unknown, new_decision(), machines=None))[1]
    assert warned == wording
    message = result_of(reconcile(healthy(), new_decision(), machines=None))[1]
    assert len(message) < len(warned), "the warning about approval is left out"
    assert message == wording


def test_start_is_accepted_with_two_of_three_volumes() -> None:
    assert result_of(reconcile(healthy(), new_decision(), claims={n: claim(n) for n in ("v-a", "v-b")}))[0] == "Applied"


def test_start_can_be_aborted_only_before_nodes_are_stopped() -> None:
    plan = reconcile(healthy(start=start_record()), new_decision(Action.ABORT, ABORT_TOKEN))
    assert result_of(plan)[0] == "Applied"
    assert plan.status.start is None
    assert deleted_pods(plan) == []
    late = reconcile(
        healthy(start=start_record(endingSince="2026-01-01T00:00:00Z")), new_decision(Action.ABORT, ABORT_TOKEN)
    )
    assert result_of(late)[0] == "Refused"
    wrong = reconcile(healthy(start=start_record()), new_decision(Action.ABORT, "2-abc"))
    assert result_of(wrong)[0] == "Refused"


def test_token_of_an_aborted_start_cannot_be_reused() -> None:
    started = reconcile(healthy(), new_decision())
    assert started.status.start is not None
    off = reconcile(started.status, new_decision(Action.ABORT, started.status.start.token), heard=NO_RESPONSES)
    off.status.decisions = []
    assert result_of(reconcile(off.status, new_decision()))[0] == "Refused"


def test_start_on_an_adopted_network_begins_an_attempt_immediately() -> None:
    adopted = Adopted(decision="adopt", at=observation(healthy()).now)
    known = status(configuration=configuration("a", "b", "c"), adopted=adopted)
    plan = reconcile(known, new_decision(), heard=NO_RESPONSES, spec=spec(recovery={"mode": "Disabled"}))
    assert plan.status.attempt is not None


def test_start_keeps_stopping_nodes_while_the_quorum_is_healthy() -> None:
    started = start_record(endingSince="2026-01-01T00:00:00Z")
    responses = {n: answers(n, configs=(config("a", "b", "c"),), primary="a") for n in "abc"}
    assert deleted_pods(reconcile(healthy(start=started), heard=responses)) == ["a", "b", "c"]
