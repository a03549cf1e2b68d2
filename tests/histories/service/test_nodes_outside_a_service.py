"""Waiting joiners and replaying candidates, which refuse `/node/state` from CCF 7.0.11."""

import pytest

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.reasons import Reason
from model.steps.scenarios import assert_writes_commit, heal_and_assert_healthy, kill, names, opened

pytestmark = pytest.mark.filterwarnings("error::RuntimeWarning")


def wait(history, minutes):
    """Let time pass, with a reconcile more often than `candidateDeadline`."""
    for _ in range(minutes // 5):
        history.pass_time(300)
        history.reconcile()


@pytest.mark.parametrize("always_reports_state", [False, True])
def test_waiting_joiners_do_not_prevent_the_proof_of_a_quorum_loss(always_reports_state):
    history = opened(5)
    history.ccf.always_reports_state = always_reports_state
    *_, third, second, first = names(history)
    kill(history, first, second)
    history.settle()
    assert len([pod for pod in history.processes() if not pod.process.log]) == 2
    kill(history, third)
    wait(history, 10)
    assert history.status.attempt is not None, history.status.message
    heal_and_assert_healthy(history)


def replaying(snapshot=None):
    """Return a history in which all nodes have died and their candidates are replaying."""
    history = opened(3)
    history.ccf.replays_slowly, history.cluster.snapshot = True, snapshot
    kill(history)
    history.settle()
    history.pass_time(130)
    history.settle()
    assert [pod.process.replaying for pod in history.processes()] == [True] * 3
    return history


def finish(history, nodes):
    for node in nodes:
        history.process(node).replaying = False
    history.settle()


def results(history):
    return [candidate.result for candidate in history.status.attempt.candidates]


@pytest.mark.parametrize("snapshot", [None, 2])
def test_a_long_replay_is_not_abandoned(snapshot):
    history = replaying(snapshot)
    candidates = names(history)
    assert {candidate.snapshot for candidate in history.status.attempt.candidates} == {snapshot}
    wait(history, 45)
    assert (results(history), names(history)) == ([None] * 3, candidates)
    history.cluster.snapshot = None
    finish(history, candidates)
    assert history.status.attempt.winner.node in candidates


def test_the_status_reports_a_replay_that_takes_over_two_minutes(wording):
    history = replaying()
    assert history.status.required_action is None
    assert f"{history.status.message}\n{history.status.next_step}" == wording


def test_a_candidate_that_stops_answering_times_out_after_the_usual_deadline():
    history = replaying()
    wait(history, 20)
    history.process(history.status.attempt.candidates[0].node).mute = True
    wait(history, 5)
    assert results(history) == [None] * 3
    wait(history, 10)
    assert results(history) == [CandidateResult.TIMED_OUT, None, None]


def test_a_hung_replay_times_out_and_its_transactions_are_not_dropped_without_approval():
    history = opened(3)
    behind = next(name for name in names(history) if not history.process(name).leads)
    history.process(behind).slow = True
    assert_writes_commit(history)
    volume = history.status.node(behind).volume
    history.ccf.replays_slowly = True
    kill(history)
    history.settle()
    history.pass_time(130)
    history.settle()
    finish(history, [one.node for one in history.status.attempt.candidates if one.volume == volume])
    wait(history, 70)
    assert results(history).count(CandidateResult.TIMED_OUT) == 2
    assert (history.status.reason, history.status.attempt.winner) == (Reason.APPROVAL_REQUIRED, None)
    finish(history, names(history))
    heal_and_assert_healthy(history)
