"""A recovery tries a spec whose rollout stopped only for lack of a host, once the previous revision fails (rule 23)."""

import copy
import json
from functools import cache

import pytest

from ccf_operator.api.attempt_status import SpecTrial
from ccf_operator.api.durability import Durability
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.domain import effects as fx
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.domain.recovery.spec_trial import SCHEDULED_WITHIN
from histories.cloud.cloud_events import outlast_start_deadlines, restart_with_memory
from histories.service.lossy_recoveries import change
from model.governed import opened
from model.kubernetes_model import HOST_MEMORY
from model.steps.running_service import run_for
from model.steps.scenarios import has_winner, kill

LARGE, MEDIUM, SMALL, TINY = (HOST_MEMORY // divisor for divisor in (2, 4, 8, 16))
TRY = SCHEDULED_WITHIN.total_seconds() + 45
"""The time for one revision to fail, in seconds."""


@cache
def _stopped(previous, wanted, durability):
    history = opened()
    change(history, "storage", durability=durability)
    history.request_memory(str(previous))
    history.run_to_completion()
    for machine in history.cluster.machines.values():
        machine.tainted = machine.name not in used_hosts(history)
    history.request_memory(str(wanted))
    outlast_start_deadlines(history, 4)
    assert history.status.rollout.phase is RolloutPhase.STOPPED
    history.statuses.clear()
    return history


def stopped_without_a_spare_host(previous=LARGE, wanted=SMALL, durability=Durability.SYNCHRONOUS):
    """Return a network whose rollout from one memory request to another has stopped."""
    return copy.deepcopy(_stopped(previous, wanted, durability))


def used_hosts(history):
    return sorted({pod.machine for pod in history.processes()})


def trials(history):
    return {status.attempt.spec_trial for status in history.statuses if status.attempt is not None} - {None}


def requested(history):
    return {pod.memory for pod in history.processes()}


def test_network_recovers_on_smaller_hosts_and_completes_its_rollout():
    history = stopped_without_a_spare_host()
    restart_with_memory(history, used_hosts(history), MEDIUM)
    run_for(history, 90, pause=10)
    assert "the operator tries the spec" in history.status.next_step
    run_for(history, TRY, pause=25)
    assert has_winner(history), history.status.message

    history.settle()
    history.accept()
    history.submit_shares()
    run_for(history, 60, pause=10)
    assert (history.status.ready_nodes, history.status.rollout.phase) == ("3/3", RolloutPhase.COMPLETE)
    assert requested(history) == {SMALL}
    history.check_nothing_is_lost()


def test_recovery_keeps_the_previous_revision_if_it_works():
    history = stopped_without_a_spare_host()
    kill(history)
    run_for(history, TRY, pause=25)
    assert (has_winner(history), trials(history), requested(history)) == (True, set(), {LARGE})


def test_hosts_that_are_off_are_no_reason_to_try_the_spec():
    history = stopped_without_a_spare_host()
    hosts = used_hosts(history)
    kill(history)
    history.reconcile()
    for host in hosts:
        history.cluster.power_off(host)
    run_for(history, 2 * TRY, pause=25)
    for host in hosts:
        history.cluster.power_on(host)
    run_for(history, 60, pause=10)
    assert (history.status.attempt is not None, trials(history)) == (True, set())


def test_recovery_tries_the_spec_if_candidates_run_out_of_memory():
    history = stopped_without_a_spare_host()
    history.cluster.oom_container = "ccf"
    kill(history)
    run_for(history, 2 * TRY, pause=25)
    assert SpecTrial.RUNNING in trials(history)


def test_recovery_returns_to_the_previous_revision_if_the_spec_does_not_fit_either():
    history = stopped_without_a_spare_host()
    hosts = used_hosts(history)
    restart_with_memory(history, hosts, TINY)
    run_for(history, 3 * TRY, pause=25)
    assert history.status.attempt.spec_trial is SpecTrial.FAILED

    for host in hosts:
        history.cluster.machines[host].memory = HOST_MEMORY
    run_for(history, 60, pause=10)
    assert (has_winner(history), requested(history)) == (True, {LARGE})
    assert history.status.rollout.failure is not None


@pytest.mark.parametrize("by_hand", [False, True], ids=["trial", "corrected spec"])
def test_recreated_candidate_is_awaited_if_the_other_hosts_lost_power(by_hand):
    history = stopped_without_a_spare_host(durability=Durability.NONE)
    *cut_off, intact = used_hosts(history)
    for _ in range(3):
        history.write()
    for host in cut_off:
        history.cluster.power_off(host, unsynced=2)
    restart_with_memory(history, [intact], MEDIUM)
    for host in cut_off:
        history.cluster.power_on(host)
    run_for(history, 30, pause=5)
    if by_hand:
        history.request_memory(str(TINY))
    run_for(history, TRY, pause=25)
    assert best_candidate(history.status.attempt).tx_id.seqno >= max(history.committed)


def test_trial_ends_if_the_api_server_keeps_refusing_the_pods_of_the_spec():
    history = stopped_without_a_spare_host()
    restart_with_memory(history, used_hosts(history), MEDIUM)
    run_for(history, SCHEDULED_WITHIN.total_seconds() - 10, pause=10)
    history.refused = frozenset({fx.CreateNode})
    run_for(history, 2 * TRY, pause=25)
    assert history.status.attempt.spec_trial is SpecTrial.FAILED


def _fail_in_stage(cluster, pod):
    pod.stage_code, pod.stage_message = 1, "PermissionError: [Errno 13] Permission denied"


def _reject(cluster, pod):
    cluster.reject(pod.name, "AppArmor", runs_on=False, reports="now")


@pytest.mark.parametrize("fault", [_fail_in_stage, _reject])
def test_trial_ends_if_the_pods_of_the_spec_keep_failing_before_ccf_starts(fault):
    history = stopped_without_a_spare_host()
    cluster, start, hosts = history.cluster, history.cluster._start_containers, used_hosts(history)
    cluster._start_containers = lambda pod: fault(cluster, pod) if pod.memory == SMALL else start(pod)
    restart_with_memory(history, hosts, MEDIUM)
    run_for(history, TRY, pause=25)
    assert history.status.attempt.spec_trial is SpecTrial.RUNNING

    for host in hosts:
        cluster.machines[host].memory = HOST_MEMORY
    run_for(history, 2 * TRY, pause=25)
    assert (has_winner(history), requested(history)) == (True, {LARGE})


def _exceed_quota(cluster, pod):
    report = {"version": 1, "outcome": "NoRoom", "error": "OSError: [Errno 122] Disk quota exceeded"}
    pod.stage_code, pod.stage_message = 8, json.dumps(report)


def test_full_volumes_do_not_end_the_trial_if_the_missing_space_is_unknown():
    history = stopped_without_a_spare_host()
    cluster, start = history.cluster, history.cluster._start_containers
    cluster._start_containers = lambda pod: _exceed_quota(cluster, pod)
    restart_with_memory(history, used_hosts(history), MEDIUM)
    run_for(history, 3 * TRY, pause=25)
    cluster._start_containers = start
    run_for(history, 2 * TRY, pause=25)
    assert (has_winner(history), requested(history)) == (True, {SMALL})


@pytest.mark.parametrize("fault", ["full", "is_read_only"])
def test_faults_of_the_volumes_do_not_end_the_trial(fault):
    history = stopped_without_a_spare_host()
    restart_with_memory(history, used_hosts(history), MEDIUM)
    for claim in history.cluster.claims.values():
        setattr(claim, fault, True)
    run_for(history, 3 * TRY, pause=25)
    for claim in history.cluster.claims.values():
        setattr(claim, fault, False)
    run_for(history, 2 * TRY, pause=25)
    assert (has_winner(history), requested(history)) == (True, {SMALL})


def test_missing_node_returns_with_the_previous_revision_if_the_spec_fits_only_on_the_other_hosts():
    history = stopped_without_a_spare_host(previous=SMALL, wanted=LARGE)
    *large, small = used_hosts(history)
    restart_with_memory(history, [*large, small], TINY)
    run_for(history, TRY, pause=25)
    for host in large:
        history.cluster.machines[host].memory = HOST_MEMORY
    history.cluster.machines[small].memory = MEDIUM
    history.cluster.power_off(small)
    run_for(history, 800, pause=40)
    assert requested(history) == {LARGE}
    history.accept()
    history.submit_shares()
    run_for(history, 60, pause=10)
    history.cluster.power_on(small)
    outlast_start_deadlines(history, 6)
    assert history.status.ready_nodes == "3/3", history.status.message


def test_status_offers_to_resume_a_rollout_whose_failure_has_another_or_an_unknown_cause():
    history = stopped_without_a_spare_host()
    history.status.rollout.failure.unscheduled = None  # Release 0.7.0 did not record it.
    restart_with_memory(history, used_hosts(history), MEDIUM)
    run_for(history, 2 * TRY, pause=25)
    assert (has_winner(history), trials(history)) == (False, set())

    history.resume_rollout_as_advised()
    run_for(history, 60, pause=10)
    assert has_winner(history), history.status.message
