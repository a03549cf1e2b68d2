"""A new or recovered service that trusts a node which the operator did not start is never offered to the members."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.api.attempt_status import AttemptResult
from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import Command
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import Phase
from ccf_operator.ccf.node_responses import ConsensusConfig
from ccf_operator.domain.governance.endpoint import service_for_members
from ccf_operator.domain.membership.unknown_nodes import KEY_WAIT
from histories.search import SEARCH
from histories.service.events import HARMLESS, Event, apply_events, events
from model.ccf_model import Generation, service_of
from model.foreign_joiners import ExposedHistory
from model.history import History
from model.steps.late_joiners import without_third_node
from model.steps.scenarios import (
    assert_healthy_without_loss,
    has_winner,
    heal_and_assert_healthy,
    is_awaiting_members,
    kill,
    names,
    reconcile_until,
)


def opened(nodes=3):
    history = ExposedHistory(nodes, storage={"durability": "Synchronous"})
    history.settle()
    history.open()
    history.settle()
    history.write()
    return history


def recovering(until=is_awaiting_members, nodes=3):
    history = opened(nodes)
    kill(history)
    reconcile_until(history, lambda: until(history))
    return history


def stopping(history):
    return [record.name for record in history.status.live_nodes() if record.stop is not None]


def assert_reopens_without_foreign_node(history):
    heal_and_assert_healthy(history)
    assert not history.trusts_foreign_node(history.leader())
    assert (history.decisions, history.status.unknown_nodes) == ([], None)


def joiner_that_was_never_reached(history):
    """Return a joiner that the service trusts, and that does not respond to the operator. Its log is unreadable."""
    history.joiner_logs.are_readable = False
    joiner = history.process(names(history)[-1])
    joiner.mute = True
    reconcile_until(history, lambda: history.status.unknown_nodes)
    assert [node.node_id for node in history.status.unknown_nodes] == [joiner.node_id]
    return joiner


@pytest.mark.parametrize("until", [has_winner, is_awaiting_members])
@pytest.mark.parametrize(("nodes", "foreign"), [(3, 1), (3, 3), (1, 1)])
def test_recovered_service_with_a_foreign_node_is_replaced_without_a_person(until, nodes, foreign):
    history = recovering(until, nodes)
    reconcile_until(history, history.recovering_leader)
    discarded = history.status.attempt.number
    for _ in range(foreign):
        history.join_foreign_node()
    assert_reopens_without_foreign_node(history)
    [past] = [one for one in history.status.history if one.number == discarded]
    assert past.result is AttemptResult.SUPERSEDED
    assert "foreign-0.bank-nodes" in past.message


@pytest.mark.parametrize(("nodes", "foreign"), [(1, 3), (3, 4)])
def test_foreign_majority_is_discarded_and_its_possible_opening_needs_an_approval(nodes, foreign):
    history = recovering(nodes=nodes)
    for _ in range(foreign):
        history.join_foreign_node()
    history.run_to_completion()
    assert history.status.reason == Reason.MAY_HAVE_OPENED
    history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)
    assert not history.trusts_foreign_node(history.leader())


def test_request_to_the_members_is_withdrawn_in_the_reconcile_that_sees_the_node(wording):
    history = recovering()
    history.join_foreign_node()
    history.reconcile()
    status = history.status
    assert (status.phase, status.reason, status.opening_hold) == (Phase.RECOVERING, *[Reason.FOREIGN_NODE] * 2)
    assert (service_for_members(status), status.required_action) == (None, None)
    assert len(stopping(history)) == 3
    assert f"{status.message}\n{status.next_step}" == wording


def test_service_is_discarded_although_the_members_have_accepted_it():
    history = recovering()
    history.join_foreign_node()
    history.accept()
    assert_reopens_without_foreign_node(history)


def test_service_is_discarded_although_the_foreign_node_has_left():
    history = recovering(has_winner)
    joiner = joiner_that_was_never_reached(history)
    foreign, leader = history.join_foreign_node(), history.recovering_leader()
    history.reconcile()
    history.ccf.change_nodes(leader, leader.nodes() - {foreign.node_id})
    foreign.alive, joiner.mute = False, False
    history.reconcile()
    assert history.status.reason == Reason.FOREIGN_NODE
    assert_reopens_without_foreign_node(history)


@pytest.mark.parametrize("is_joiner_reached", [False, True])
def test_foreign_node_that_claims_the_name_of_a_joiner_is_found(is_joiner_reached):
    history = recovering(has_winner)
    joiner = history.process(names(history)[-1])
    joiner.target, joiner.mute = None, not is_joiner_reached  # The foreign node joins instead.
    history.join_foreign_node().claims_name = joiner.pod
    history.settle()
    history.pass_time(KEY_WAIT.total_seconds())
    history.settle()
    assert_reopens_without_foreign_node(history)


def test_own_joiner_that_responds_late_only_delays_the_members():
    history = recovering(has_winner)
    joiner = joiner_that_was_never_reached(history)
    history.pass_time(KEY_WAIT.total_seconds() - 1)
    history.settle()
    assert (history.status.opening_hold, service_for_members(history.status)) == (Reason.CHECKING_NODES, None)
    joiner.mute = False
    heal_and_assert_healthy(history)
    assert [past.result for past in history.status.history] == [AttemptResult.SUCCEEDED]


def test_wait_for_the_key_of_a_joiner_ends():
    history = recovering(has_winner)
    joiner_that_was_never_reached(history)
    history.pass_time(history.spec.recovery.candidate_deadline.total_seconds())
    history.reconcile()
    assert history.status.reason == Reason.FOREIGN_NODE
    assert_reopens_without_foreign_node(history)


def test_recovery_completes_although_every_joiner_is_busy_for_minutes_after_its_join():
    history = opened()
    history.joiner_logs.are_readable = False
    kill(history)
    started = {}
    while not is_awaiting_members(history):
        for pod in history.processes():
            age = history.now - started.setdefault(pod.name, history.now)
            pod.process.mute = pod.record.command is Command.JOIN and age.total_seconds() < 200
        history.reconcile()
        history.pass_time(2)
        assert (history.status.history, history.asked < 200) == ([], True), history.status.message
    assert_reopens_without_foreign_node(history)


def test_restarted_operator_waits_for_its_first_poll_of_a_joiner():
    history = recovering(has_winner)
    joiner = joiner_that_was_never_reached(history)
    history.pass_time(history.spec.recovery.candidate_deadline.total_seconds())
    joiner.mute, joiner.answers_after = False, 3.0
    history.reconcile()
    history.pass_time(3)
    history.reconcile()
    assert history.status.unknown_nodes is None


def test_recovery_pauses_after_three_services_until_it_is_resumed(wording):
    history = opened()
    kill(history)
    for _ in range(3):
        history.pass_time(300)
        for _ in range(5):
            history.settle()
            if not is_awaiting_members(history):
                history.pass_time(300)
        history.join_foreign_node()
        history.settle()
    history.run_to_completion()
    status = history.status
    assert (status.phase, status.reason, status.attempt) == (Phase.BLOCKED, Reason.FOREIGN_NODE, None)
    assert status.required_action.decision is Action.RESUME
    assert len(history.exposed) == 3
    assert f"{status.message}\n{status.next_step}" == wording

    history.make_requested_decision()
    heal_and_assert_healthy(history)


def test_service_is_discarded_if_a_foreign_node_becomes_primary_before_the_joiners_are_seen_to_catch_up():
    history = recovering(has_winner)
    winner = history.recovering_leader()
    reconcile_until(history, lambda: sum(pod.record.command is Command.JOIN for pod in history.processes()) == 2)
    history.pass_time(1)
    assert len(winner.nodes()) == 3
    foreign = history.join_foreign_node()
    history.pass_time(1)
    history.kill(winner.pod)
    history.pass_time(1)
    assert history.recovering_leader() is foreign
    history.reconcile()
    assert history.status.opening_hold == Reason.FOREIGN_NODE
    history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)
    assert not history.trusts_foreign_node(history.leader())


def test_new_service_with_a_foreign_majority_is_not_mistaken_for_an_outdated_status():
    history = ExposedHistory(1)
    history.settle()
    history.join_foreign_node()
    history.join_foreign_node()
    history.run_to_completion()
    assert (history.status.reason, names(history)) == (Reason.FOREIGN_NODE, [])
    assert history.status.required_action.kind is ActionKind.RECREATE_NETWORK


def test_new_service_with_a_foreign_node_is_stopped_and_must_be_recreated(wording):
    history = ExposedHistory()
    history.settle()
    history.join_foreign_node()
    history.run_to_completion()
    status = history.status
    assert (status.phase, status.reason, names(history)) == (Phase.BLOCKED, Reason.FOREIGN_NODE, [])
    assert status.required_action.kind is ActionKind.RECREATE_NETWORK
    assert f"{status.message}\n{status.next_step}" == wording

    history.recreate_and_ignore_volumes()
    heal_and_assert_healthy(history)
    assert not history.trusts_foreign_node(history.leader())


@pytest.mark.parametrize("is_status_behind", [False, True], ids=["current status", "status from before the opening"])
def test_open_service_with_a_foreign_node_is_never_stopped(is_status_behind):
    history = History()
    history.settle()
    before, leader, running = history.status, history.leader(), names(history)
    history.ccf.join("by-hand", leader.pod, f"PEM {service_of(leader.log)}", Generation(0))
    history.ccf.tick()
    history.open()
    history.settle()
    if is_status_behind:
        history.restore_status(before)
        for name in running[1:]:
            history.process(name).mute = True
    history.settle()
    history.pass_time(600)
    history.settle()
    assert (names(history), stopping(history)) == (running, [])


@pytest.mark.parametrize("first_poll_seconds", [0, 1.5])
def test_discarded_service_that_opens_before_its_pods_are_deleted_is_not_stopped(first_poll_seconds):
    history = recovering()
    history.join_foreign_node()
    history.reconcile(stop_after=0)
    running = names(history)
    assert stopping(history) == running

    History.accept(history)  # These members do not wait to be asked.
    History.submit_shares(history)
    history.exposed.clear()
    history.write()
    for name in running:
        history.process(name).answers_after = first_poll_seconds
    history.reconcile()
    history.heal()
    history.settle()
    assert (names(history), stopping(history), history.status.phase) == (running, [], Phase.RUNNING)


@pytest.mark.parametrize("fault", [None, "policy not enforced", "no synchronous writes"])
def test_open_service_whose_quorum_needs_a_foreign_node_is_not_held(fault):
    """The members need their address to remove that node."""
    history = ExposedHistory(1, storage={"durability": "Synchronous"})
    history.enforces_policies = fault != "policy not enforced"
    history.cluster.supports_synchronous_writes = fault != "no synchronous writes"
    history.settle()
    history.join_foreign_node()
    History.open(history)
    history.settle()
    assert (history.status.phase, history.status.opening_hold) == (Phase.RUNNING, None)
    assert service_for_members(history.status) == history.status.service.public_key


def test_recovery_ends_when_a_service_opens_whose_quorum_needs_a_foreign_node():
    history = recovering(nodes=1)
    history.join_foreign_node()
    history.accept()
    History.submit_shares(history)
    history.settle()
    assert (history.status.phase, history.status.attempt) == (Phase.RUNNING, None)


def open_without_being_asked(history):
    """Agents check no keys, and can outrun the operator."""
    History.accept(history)
    History.submit_shares(history)
    history.exposed.clear()
    history.settle()


def exposure(history):
    [condition] = [one for one in history.status.conditions if one.type == "JoinProtected"]
    return history.status.service.exposed_to, condition.reason == "PrivateDataExposed"


@pytest.mark.parametrize("was_judged_foreign", [False, True])
def test_status_says_that_a_foreign_node_can_read_the_private_data(was_judged_foreign, wording):
    history = recovering()
    foreign = history.join_foreign_node()
    if was_judged_foreign:
        history.reconcile(stop_after=0)
    open_without_being_asked(history)
    assert foreign.decrypted
    assert exposure(history) == ([foreign.node_id], True)
    assert history.status.message == wording


def test_exposure_is_reported_although_the_foreign_node_claims_the_name_of_an_earlier_node():
    history = opened()
    earlier = names(history)[0]
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    foreign = history.join_foreign_node()
    foreign.claims_name = earlier
    open_without_being_asked(history)
    assert exposure(history) == ([foreign.node_id], True)


@pytest.mark.parametrize("disguise", ["claims its name", "names are not read"])
def test_exposure_is_reported_although_an_own_joiner_has_not_started(disguise):
    history = without_third_node(opened())
    history.invariants.rule_18_node_id_never_changes = lambda _: None  # An open service believes a published name.
    [late] = [record for record in history.status.live_nodes() if record.node_id is None]
    foreign = history.join_foreign_node()
    if disguise == "claims its name":
        foreign.claims_name = late.name
    history.lists_nodes = disguise != "names are not read"
    open_without_being_asked(history)
    assert exposure(history) == ([foreign.node_id], True)


def test_exposure_is_reported_if_the_shares_arrive_just_before_the_discarded_nodes_stop():
    history = recovering()
    foreign = history.join_foreign_node()
    history.reconcile(stop_after=0)
    History.accept(history)
    History.submit_shares(history)
    assert foreign.decrypted
    kill(history)
    history.run_to_completion(decides=True)
    assert (history.status.recoveries, exposure(history)) == (2, ([foreign.node_id], True))


def test_exposure_of_a_new_service_ends_only_with_a_recovery_that_an_administrator_starts():
    history = ExposedHistory(storage={"durability": "Synchronous"})
    history.settle()
    foreign = history.join_foreign_node()
    History.open(history)
    history.settle()
    history.ccf.change_nodes(history.leader(), history.leader().nodes() - {foreign.node_id})
    foreign.alive = False
    history.settle()
    kill(history)
    heal_and_assert_healthy(history)
    assert (history.status.recoveries, exposure(history)) == (1, ([foreign.node_id], True))
    history.start_recovery()
    heal_and_assert_healthy(history)
    assert exposure(history) == (None, False)


@pytest.mark.parametrize("lists_nodes", [True, False])
@pytest.mark.parametrize("is_dead", [True, False], ids=["dead", "silent"])
def test_own_joiner_that_was_never_reached_is_not_reported_as_an_exposure(is_dead, lists_nodes):
    history = recovering(has_winner)
    joiner = joiner_that_was_never_reached(history)
    history.pass_time(1)
    if is_dead:
        history.kill(joiner.pod)
    history.lists_nodes = lists_nodes
    open_without_being_asked(history)
    assert (history.status.recoveries, exposure(history)) == (1, (None, False))


def test_nodes_of_the_previous_service_in_a_late_answer_of_a_joiner_are_not_foreign(monkeypatch):
    """The joiner answered before it committed the recovery, and the primary after the joiner had caught up."""
    history = recovering()
    joiner, answers = history.process(names(history)[-1]), history.ccf.answers
    current = answers(joiner)
    previous = ConsensusConfig(1, 1, frozenset({"0" * 64}))
    late = replace(current, consensus=replace(current.consensus, configs=(previous, *current.consensus.configs)))
    monkeypatch.setattr(history.ccf, "answers", lambda process: late if process is joiner else answers(process))
    history.reconcile()
    assert (history.status.unknown_nodes, stopping(history)) == (None, [])


def _join_foreign_node(history, pick, how):
    if (foreign := history.join_foreign_node()) is not None and how % 3 == 0:
        foreign.alive = False
    elif foreign is not None and how % 3 == 1:
        foreign.claims_name = history.status.nodes[pick % len(history.status.nodes)].name


def _lose_new_joiners(history, pick, how):
    """Let the operator work until a joiner is trusted that it has not reached. That joiner stays silent, or dies."""
    for _ in range(12):
        history.reconcile()
        joined = (pod for pod in history.processes() if pod.record.command is Command.JOIN and pod.process.joined)
        unreached = [pod for pod in joined if (it := history.status.node(pod.name)) and it.node_id is None]
        if unreached:
            pod = unreached[pick % len(unreached)]
            pod.process.mute = True
            if how % 2:
                history.kill(pod.name)
            return


def _change_policies(history, pick, how):
    history.enforces_policies, history.probes_finish = how % 2 == 1, pick % 4 > 0


def _change_logs(history, pick, how):
    history.joiner_logs.are_readable = how % 2 == 1


OPENING_EVENTS = {
    "foreign": _join_foreign_node,
    "unreached joiner": _lose_new_joiners,
    "policies": _change_policies,
    "logs": _change_logs,
}


def apply_opening_events(history, sequence):
    for event in sequence:
        if event.kind in OPENING_EVENTS:
            OPENING_EVENTS[event.kind](history, event.pick, event.how)
        else:
            apply_events(history, [event])


def assert_recovers_after_repairs(history):
    history.enforces_policies = history.probes_finish = history.joiner_logs.are_readable = True
    history.run_to_completion()
    if history.needs_approval() or history.status.reason == Reason.FOREIGN_NODE:
        history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)
    assert not history.trusts_foreign_node(history.leader())


@SEARCH
@given(sequence=events(*HARMLESS, *OPENING_EVENTS, "foreign", "foreign", most=40), nodes=st.sampled_from([1, 3, 3]))
def test_network_recovers_although_foreign_nodes_join(sequence: list[Event], nodes: int) -> None:
    history = recovering(has_winner, nodes)
    apply_opening_events(history, sequence)
    assert_recovers_after_repairs(history)


@SEARCH
@given(
    sequence=events(*HARMLESS, "logs", *["unreached joiner", "policies"] * 5, most=30),
    nodes=st.sampled_from([1, 3, 3, 4]),
    enforces_policies=st.booleans(),
)
def test_network_recovers_with_unreached_joiners_and_open_join_ports(
    sequence: list[Event], nodes: int, enforces_policies: bool
) -> None:
    history = opened(nodes)
    history.enforces_policies = enforces_policies
    kill(history)
    reconcile_until(history, lambda: has_winner(history))
    apply_opening_events(history, sequence)
    assert_recovers_after_repairs(history)
