"""A majority was wrongly declared lost, and the operator saw it run. Only its confirmed end allows a second service."""

import copy
import json
import shlex
from functools import cache

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec
from ccf_operator.api.reasons import Reason
from ccf_operator.cli.cluster import decisions
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.views.recovery_plan import plan
from ccf_operator.domain.decide import decide
from ccf_operator.domain.nodes.signs_of_life import describe_signs_of_life
from histories.search import SEARCH
from histories.service.events import Event, apply_events, events
from model.history import History
from model.signs_of_life import DECISIONS, abort_naming, flap, seen_alive, stop, stop_and_name_as_advised
from model.steps.returned_majority import declared_lost, seen_running
from model.steps.running_service import run_for
from model.steps.scenarios import is_awaiting_members, opened, reconcile_until


def network_of(history: History) -> Network:
    return Network("bank", "default", history.cluster.network_uid, {}, history.status, {})


def answer(history: History) -> tuple[str | None, str]:
    history.reconcile()
    return history.decisions[-1].state, history.decisions[-1].message


def abort_and_resume(history: History) -> None:
    for action in (Action.ABORT, Action.RESUME):
        history.decide(action)
        state, message = answer(history)
        assert state == "Applied"
        assert describe_signs_of_life(history.status) in message


def assert_no_second_service(history: History) -> None:
    old = history.status.service.public_key
    run_for(history, 900, pause=28)
    assert history.ccf.leader(old) is not None
    assert history.status.attempt is None or history.status.attempt.winner is None


@pytest.mark.parametrize("deleted", [False, True], ids=["tainted", "deleted"])
def test_abort_and_resume_offer_no_second_service(deleted):
    history = seen_running(deleted=deleted)
    abort_and_resume(history)
    assert_no_second_service(history)
    assert history.status.attempt is None


def test_repeated_taint_offers_no_second_service():
    history = seen_running()
    flap(history, 0, 3)
    assert_no_second_service(history)


def test_nodes_that_answered_in_their_pods_offer_no_second_service():
    history = declared_lost(lingers=True)
    history.reconcile(lost_update=True)
    flap(history, 0, 0)
    assert_no_second_service(history)


def test_evidence_is_in_the_status_and_the_plan_from_its_first_reconcile():
    history = declared_lost()
    run_for(history, 40, pause=2)
    for host in history.cluster.machines:
        history.cluster.reconnect_nodes(host)
    reconcile_until(history, lambda: bool(seen_alive(history)))
    shown, names = plan(network_of(history)), seen_alive(history)
    evidence = describe_signs_of_life(history.status)
    assert all(name in evidence for name in names)
    assert evidence in history.status.message
    assert history.status.next_step.count("recovery abort bank --stopped-node") == 1
    for name in names:
        record = history.status.node(name)
        assert record.note == record.alive_evidence
        assert [line for line in shown.why if line.startswith(f"{name}:")] == [f"{name}: {record.alive_evidence}"]
    assert any("--stopped-node" in choice.command for choice in shown.choices)


@pytest.mark.parametrize("earlier", [(), (Action.ABORT,), (Action.ABORT, Action.RESUME), (Action.ABORT, Action.START)])
def test_advice_to_stop_and_name_the_nodes_leads_to_a_recovery(earlier):
    history = seen_running()
    run_for(history, 900, pause=28)
    for action in earlier:
        history.decide(action, token=history.status.recovery_token if action is Action.START else None)
        assert answer(history)[0] == "Applied"
    run_for(history, 120)
    assert stop_and_name_as_advised(history), history.status.next_step
    assert seen_alive(history) == []
    for _ in range(4):
        run_for(history, 300, pause=28)
        history.make_requested_decision()
    assert is_awaiting_members(history), history.status.message


def test_manifest_in_the_status_is_the_plugins_decision():
    history = seen_running()
    run_for(history, 900, pause=28)
    network, command = network_of(history), history.status.required_action.command
    decision = decisions.stopped_nodes_decision(network, seen_alive(history), None)
    spec = json.loads(shlex.split(command)[1])["spec"]
    assert spec == decisions.manifest(network, decision)["spec"]
    assert CCFRecoveryDecisionSpec.model_validate(spec).stopped_nodes == seen_alive(history)
    assert command in history.status.next_step


def test_abort_whose_names_an_older_crd_dropped_is_refused():
    history = seen_running()
    token = decisions.stopped_nodes_decision(network_of(history), seen_alive(history), None).token
    history.decide(Action.ABORT, token=token)
    assert answer(history)[0] == "Refused"


def test_only_the_named_node_counts_as_terminated():
    history = seen_running()
    named, other = seen_alive(history)
    stop(history, [named])
    abort_naming(history, [named])
    assert answer(history)[0] == "Applied"
    assert history.status.paused is not None
    history.reconcile()
    assert history.status.node(named).ended is not None
    assert seen_alive(history) == [other]


@pytest.mark.parametrize("mistake", ["unknown name", "other node", "token", "action", "responds"])
def test_wrong_confirmation_is_refused_and_changes_nothing(mistake):
    history = seen_running()
    names = seen_alive(history)
    match mistake:
        case "unknown name":
            abort_naming(history, [*names, "typo"])
        case "other node":
            abort_naming(history, [history.status.nodes[-1].name])
        case "token":
            history.decide(Action.ABORT, token="stopped-00000000", stopped_nodes=names)
        case "action":
            history.decide(Action.APPROVE, stopped_nodes=names)
        case "responds":
            history.cluster.reconnect_nodes(history.status.node(names[0]).machine.name)
            history.reconcile()
            abort_naming(history, names)
    state, message = answer(history)
    expected = {"token": "current token", "action": "Only the action Abort", "responds": "still responded"}
    assert state == "Refused"
    assert expected.get(mistake, ", ".join(names)) in message
    assert seen_alive(history) == names
    assert history.status.attempt is not None


def test_named_nodes_that_respond_again_stop_the_next_attempt():
    history = seen_running()
    abort_naming(history, seen_alive(history))
    assert answer(history)[0] == "Applied"
    history.decide(Action.RESUME)
    run_for(history, 40, pause=2)
    assert history.status.attempt is not None
    flap(history, 0, 0)
    assert len(seen_alive(history)) == 2
    assert_no_second_service(history)


def test_nodes_can_be_named_after_the_recovered_service_was_chosen():
    history = declared_lost()
    run_for(history, 900, pause=28)
    assert is_awaiting_members(history)
    history.accept()
    flap(history, 0, 0)
    assert history.status.reason == Reason.TWO_SERVICES
    assert "--stopped-node" not in history.status.next_step + str(plan(network_of(history)).choices)
    abort_naming(history, seen_alive(history))
    assert answer(history)[0] == "Refused"
    history.decide(Action.APPROVE)
    run_for(history, 10, pause=2)
    assert stop_and_name_as_advised(history), history.status.next_step
    history.submit_shares()
    reconcile_until(history, lambda: history.status.recoveries == 1)
    assert [past.number for past in history.status.history] == [1]


def test_outdated_status_with_evidence_is_replaced_only_after_the_nodes_are_named():
    history = seen_running()
    history.decide(Action.ABORT)
    run_for(history, 30)
    history.edit_status(volumes=[])
    run_for(history, 120)
    assert history.status.reason == Reason.STATUS_OUTDATED
    history.decide(Action.ADOPT, token="any")
    state, message = answer(history)
    assert state == "Refused"
    assert describe_signs_of_life(history.status) in message
    assert stop_and_name_as_advised(history), history.status.next_step
    assert seen_alive(history) == []


def test_status_that_is_rebuilt_from_nodes_on_tainted_hosts_has_the_evidence():
    history = declared_lost(lingers=True)
    history.reconcile()
    history.edit_status(volumes=[])
    flap(history, 0, 0)
    assert history.status.outdated is None
    assert len(seen_alive(history)) == 2
    assert_no_second_service(history)


def test_nodes_that_respond_while_the_status_is_outdated_prevent_an_adoption():
    history = declared_lost()
    for _ in range(12):
        history.reconcile()
    history.edit_status(volumes=[])
    flap(history, 0, 0)
    assert history.status.reason == Reason.STATUS_OUTDATED
    assert len(seen_alive(history)) == 2
    history.decide(Action.ADOPT, token="any")
    assert describe_signs_of_life(history.status) in answer(history)[1]
    assert stop_and_name_as_advised(history), history.status.next_step
    history.reconcile()
    assert seen_alive(history) == []


def test_rebuilt_status_keeps_the_evidence_about_a_node_without_a_pod():
    history = seen_running()
    known = history.status.node(seen_alive(history)[0]).model_copy(update={"name": "gone", "node_id": "f" * 64})
    history.run_to_completion(decides=True)
    history.edit_status(nodes=[known], volumes=[])
    rebuilt = decide(history.observe()).status
    assert rebuilt.outdated is None
    assert rebuilt.node("gone").alive_evidence == known.alive_evidence


def test_evidence_ends_when_a_mistaken_taint_is_removed_from_a_working_host():
    history = opened()
    history.cluster.declare_host_lost("m0", deleted=False, lingers=True)
    history.reconcile()
    assert len(seen_alive(history)) == 1
    history.cluster.readmit_host("m0")
    history.reconcile()
    assert seen_alive(history) == []


_declared_lost = cache(declared_lost)
_MEANWHILE = (*DECISIONS, "decide", "nodes answer briefly", "passes", "time", "write", "accept", "shares", "came back")


@SEARCH
@given(
    deleted=st.booleans(),
    passes=st.integers(0, 7),
    sequence=events(*_MEANWHILE, least=3, most=12),
    of_two=st.sampled_from([Action.APPROVE, Action.ABORT]),
)
def test_abort_and_resume_at_any_moment_forget_no_running_node(deleted, passes, sequence, of_two):
    history = copy.deepcopy(_declared_lost(deleted=deleted))
    history.of_two = of_two
    apply_events(history, [Event("passes", 0, passes), Event("nodes answer briefly"), *sequence])
    history.run_to_completion(decides=True)
    assert history.is_healthy(), (history.status.reason, history.status.message)
    history.check_nothing_is_lost()
