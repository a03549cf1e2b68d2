"""A recovery does not wait for one bad joiner, and the status says how to replace that joiner."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.api.node_status import Command
from histories.search import SEARCH
from histories.service.events import apply_events, event_sequence, events
from histories.service.joiner_events import ARRIVALS
from histories.service.recovery_steps import BOTH, joined, replace_as_advised, set_nodes, wait, with_candidates
from model.governed import GovernedHistory
from model.history import History
from model.joiner_logs import TIMED_OUT
from model.steps.scenarios import heal_and_assert_healthy, is_awaiting_members, kill, opened, reconcile_until

EVERYTHING = 10**6


def joiners(history):
    return [record for record in history.status.live_nodes() if record.command is Command.JOIN and record.stop is None]


def with_trusted_joiner_behind(kind):
    """One joiner has dropped the primary's handshake. Return when the other has caught up."""
    history = with_candidates(kind)
    history.ccf.next_joiners_get = [EVERYTHING, 0]
    reconcile_until(history, lambda: joined(history) == 2)
    return history


@BOTH
def test_members_are_asked_while_a_trusted_joiner_is_behind(kind):
    history = with_trusted_joiner_behind(kind)
    began = history.now
    reconcile_until(history, lambda: is_awaiting_members(history))
    assert (joined(history), (history.now - began).total_seconds() < 5) == (2, True)
    heal_and_assert_healthy(history)


def test_members_are_not_asked_while_a_configuration_cannot_commit_without_that_joiner():
    history = with_candidates()
    history.ccf.next_joiners_get = [0, EVERYTHING]  # The first joiner forms a configuration of two with the winner.
    wait(history, 40)
    assert (len(joiners(history)), is_awaiting_members(history)) == (2, False)


@BOTH
def test_recovery_finishes_if_that_joiner_dies_after_the_acceptance(kind):
    history = with_trusted_joiner_behind(kind)
    reconcile_until(history, lambda: is_awaiting_members(history))
    history.accept()
    [behind] = (record for record in joiners(history) if record.joined_at is None)
    history.kill(behind.name)
    for _ in range(8):
        history.settle()
        history.accept()
        history.submit_shares()
        history.pass_time(20)
    assert history.status.attempt is None, f"{history.status.message}\n{history.status.next_step}"
    heal_and_assert_healthy(history)


def test_majority_waits_one_minute_for_a_joiner_that_never_arrives():
    history = with_candidates()
    history.ccf.next_joiners_arrive = [True, False]
    reconcile_until(history, lambda: joined(history) == 2)
    wait(history, 45)
    assert not is_awaiting_members(history)
    wait(history, 30)
    assert (is_awaiting_members(history), joined(history)) == (True, 2)
    heal_and_assert_healthy(history)


def test_two_of_five_nodes_wait_for_a_majority_until_the_candidate_deadline():
    history = with_candidates(nodes=5)
    history.ccf.next_joiners_arrive = [True, False, False, False]
    reconcile_until(history, lambda: joined(history) == 2)
    wait(history, history.spec.recovery.candidate_deadline.total_seconds() - 30)
    assert not is_awaiting_members(history)
    wait(history, 60)
    assert (is_awaiting_members(history), joined(history)) == (True, 2)


def in_recovery():
    return with_candidates()


def in_new_service():
    return History()


def in_open_service():
    history = opened(1)
    set_nodes(history, 3)
    return history


def watch(history, seconds):
    for _ in range(seconds // 10):
        history.settle()
        history.pass_time(10)
    history.settle()


def with_stuck_joiners(begin):
    """Return the history once the status reports two joiners that never arrive, and their names."""
    history = begin()
    history.ccf.next_joiners_arrive = [False, False]
    watch(history, 30)
    return history, {record.name for record in joiners(history) if record.unregistered_since is not None}


@pytest.mark.parametrize("begin", [in_recovery, in_new_service, in_open_service])
def test_status_quotes_the_error_once_and_its_command_replaces_the_joiners(begin, wording):
    history, stuck = with_stuck_joiners(begin)
    assert (len(stuck), history.status.message.count(TIMED_OUT)) == (2, 1)
    assert f"{history.status.message}\n{history.status.next_step}" == wording
    replace_as_advised(history)
    watch(history, 90)
    assert [record.unregistered_since for record in joiners(history)] == [None, None]
    assert stuck.isdisjoint(record.name for record in joiners(history))
    assert [volume.name for volume in history.status.volumes if volume.set_aside] == []
    heal_and_assert_healthy(history)


@pytest.mark.parametrize("delay", ["the operator has not seen the join", "the service is open"])
def test_command_for_stuck_joiners_causes_no_second_recovery_after_a_repair(delay):
    history, _ = with_stuck_joiners(lambda: with_candidates(GovernedHistory))
    watch(history, 60)
    advice = history.status.next_step
    for process in history.ccf.processes.values():
        process.never_arrives = False
    history.pass_time(2)
    if delay == "the service is open":
        reopen(history)

    for pod in " ".join(re.findall(r" delete pod (.+)", advice)).split():
        history.delete_by_hand(pod)
    replace_as_advised(history, advice)
    reopen(history)
    watch(history, 120)

    assert history.is_healthy()
    assert (history.status.recoveries, len(history.status.history)) == (1, 1)


def reopen(history):
    watch(history, 20)
    history.accept()
    history.submit_shares()
    history.settle()


@pytest.mark.parametrize("begin", [in_new_service, in_open_service])
def test_spec_change_replaces_joiners_that_have_not_arrived_for_a_minute(begin):
    history, stuck = with_stuck_joiners(begin)
    history.request_memory("600Mi")
    since = min(record.unregistered_since for record in joiners(history))
    while not stuck.isdisjoint(record.name for record in joiners(history)):
        assert (history.now - since).total_seconds() < 70
        history.pass_time(1)
        history.reconcile()
    assert (history.now - since).total_seconds() >= 60
    assert history.status.join_failures is None
    heal_and_assert_healthy(history)


@pytest.mark.parametrize("doubt", ["same spec", "no answer", "listed by the primary", "no primary"])
def test_stuck_joiner_stays_without_that_evidence(doubt):
    history, stuck = with_stuck_joiners(in_open_service)
    for name, process in history.ccf.processes.items():
        process.mute = doubt == ("no answer" if name in stuck else "no primary")
        process.never_arrives &= doubt != "listed by the primary"
    if doubt != "same spec":
        history.request_memory("600Mi")
    watch(history, 90)
    assert stuck <= {record.name for record in joiners(history)}


@SEARCH
@given(
    kind=st.sampled_from([History, GovernedHistory]),
    nodes=st.sampled_from([3, 3, 5]),
    arriving=st.integers(0, 6),
    victims=st.integers(1, 5),
    sequence=events(
        *ARRIVALS, "wait for joiners", "passes", "kill", "delete", "mute", "accept", "shares", "trust", most=25
    ),
)
def test_network_recovers_although_joiners_never_arrive(kind, nodes, arriving, victims, sequence):
    history = kind(nodes, storage={"durability": "Synchronous"})
    history.settle()
    history.open()
    history.settle()
    history.write()
    apply_events(history, event_sequence(("joiners never arrive", 0, arriving)))
    kill(history, *(pod.name for pod in history.processes()[:victims]))
    apply_events(history, sequence)
    heal_and_assert_healthy(history)
