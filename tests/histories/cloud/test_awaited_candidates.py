"""A recovery waits only briefly for nodes that cannot change its result. All times are simulated."""

from datetime import timedelta

import pytest

from ccf_operator.api.attempt_status import AttemptPhase, CandidateResult
from ccf_operator.api.node_status import PodState
from ccf_operator.api.spec import Recovery
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery.waiting import is_host_lost
from histories.service.unattended_recovery import assert_reopens
from model.cloud import production_network, time_until_winner
from model.history import History
from model.steps.scenarios import freeze_candidates, has_winner, names, opened, reconcile_until


def crash(history):
    """Crash all nodes, and return the host of the last one."""
    history.write()
    history.settle()
    for name in names(history):
        host = history.cluster.pods[name].machine
        history.kill(name)
    return host


def lose_host(history, host):
    history.cluster.power_off(host)
    history.cluster.declare_host_lost(host, deleted=False, lingers=False)


def seconds_until_members_are_asked(history):
    began = history.now
    reconcile_until(history, lambda: has_winner(history), passes=60)
    reconcile_until(history, lambda: history.status.attempt.phase is AttemptPhase.AWAITING_MEMBERS, passes=60)
    return (history.now - began).total_seconds()


@pytest.mark.parametrize("zones", ["abc", "abca"])
def test_zone_failure_adds_only_seconds(zones):
    ordinary = production_network(zones)
    crash(ordinary)
    history = production_network(zones)
    crash(history)
    lose_host(history, "m2")
    assert seconds_until_members_are_asked(history) <= seconds_until_members_are_asked(ordinary) + 15
    history.heal()
    assert_reopens(history, None)


@pytest.mark.parametrize("is_power_cut", [False, True])
def test_vote_waits_for_a_host_only_if_it_may_be_booting(is_power_cut):
    history = History(3, storage={"durability": "Synchronous"})
    history.run_to_completion()
    for host in history.cluster.machines:
        if is_power_cut or host not in ("m0", "m1"):
            history.cluster.power_off(host)
    for host in ("m0", "m1"):
        history.cluster.power_on(host)
    for pod in history.processes():
        history.kill(pod.name)
    reconcile_until(history, lambda: has_winner(history), passes=60)
    assert is_host_lost(ReadOnlyContext(history.observe(), history.status)) is not is_power_cut


def test_manual_mode_does_not_wait_for_the_failed_zone():
    history = production_network("abc")
    history.spec = history.spec.model_copy(update={"recovery": Recovery(mode="Manual")})
    lose_host(history, crash(history))
    reconcile_until(history, lambda: history.status.reason == "ApprovalRequired", passes=30)
    assert history.status.attempt.possible_loss == []


def test_unschedulable_candidates_are_awaited_while_a_loss_is_possible():
    history = production_network("abc")
    crash(history)
    history.cluster.full = {"m1", "m2"}
    assert time_until_winner(history, timedelta(minutes=5)) is None
    assert [candidate.result for candidate in history.status.attempt.candidates].count(None) == 2


def test_hung_candidates_time_out_while_a_loss_is_possible():
    history = opened()
    crash(history)
    reconcile_until(history, lambda: len(history.processes()) == 3)
    freeze_candidates(history, *history.cluster.claims)
    time_until_winner(history, timedelta(minutes=12))
    assert {candidate.result for candidate in history.status.attempt.candidates} == {CandidateResult.TIMED_OUT}


def with_slow_candidate():
    """Return a recovery and its candidate that stays in the init container."""
    history = opened()
    crash(history)
    history.cluster.sticks = [PodState.STAGING]
    reconcile_until(history, lambda: history.status.attempt is not None and history.status.attempt.lossless_since)
    (slow,) = (candidate for candidate in history.status.attempt.candidates if candidate.result is None)
    return history, slow


def test_slow_candidate_is_skipped_and_its_volume_is_reused():
    history, slow = with_slow_candidate()
    assert time_until_winner(history, timedelta(seconds=10))
    (skipped,) = (candidate for candidate in history.status.attempt.candidates if candidate.volume == slow.volume)
    assert (skipped.result, skipped.tx_id) == (CandidateResult.SURPASSED, None)
    assert_reopens(history, None)
    assert len(history.cluster.claims) == 3


def test_slow_candidate_with_uncommitted_entries_times_out_and_its_volume_is_reused():
    history = opened()
    leader = history.cluster.pods[history.leader().pod]
    history.append_uncommitted(leader.name, 3)
    for name in names(history):
        history.kill(name)
    reconcile_until(history, lambda: len(history.processes()) == 3)
    freeze_candidates(history, leader.volume)
    assert time_until_winner(history, timedelta(seconds=15))
    assert_reopens(history, None)
    assert history.status.history[0].candidates[leader.volume].startswith("TimedOut")
    assert len(history.cluster.claims) == 3


def test_slow_candidate_is_awaited_if_the_others_have_failed_as_winners():
    history, slow = with_slow_candidate()
    history.status.attempt.tried = sorted(set(history.cluster.claims) - {slow.volume})
    assert time_until_winner(history, timedelta(minutes=2)) is None


def test_skipped_candidate_on_a_silent_host_keeps_the_members_from_being_asked():
    history, slow = with_slow_candidate()
    host = history.cluster.pods[slow.node].machine
    history.cluster.power_off(host)
    assert time_until_winner(history, timedelta(seconds=10))
    history.pass_time(3600)
    history.settle()
    assert history.status.attempt.phase is AttemptPhase.JOINING
    lose_host(history, host)
    assert_reopens(history, None)


def test_recovery_reattaches_no_disk():
    history = production_network("aaa")
    for _ in range(3):
        history.cluster.add_host("a")
    history.cluster.machines = dict(reversed(history.cluster.machines.items()))  # The first host wins a tie.
    crash(history)
    assert_reopens(history, None)
    assert history.cluster.moves == 0
