"""A recovery runs each candidate and joiner on the healthy host that has its disk."""

from __future__ import annotations

from datetime import timedelta

import pytest

from ccf_operator.api.reasons import Reason
from histories.cloud.cloud_events import change_pod_settings
from histories.cloud.cloud_search import assert_reopens_unattended
from model.cloud import production_network, time_until_winner
from model.steps.scenarios import names
from model.steps.volumes import lose_host, run_for

SPARE_HOST_IN_EACH_ZONE = "abcabc"


def hosts_of_volumes(history):
    return {pod.volume: pod.machine for pod in history.processes()}


def crash_majority(history):
    history.write()
    for name in names(history)[:2]:
        history.kill(name)


def recover(history):
    assert_reopens_unattended(history)
    run_for(history, 300, 5, history.is_healthy)
    assert history.is_healthy(), history.status.message


@pytest.mark.parametrize("host_spread", ["Required", "Preferred"])
def test_no_disk_moves_when_a_majority_crashes_on_healthy_hosts(host_spread):
    history = production_network(SPARE_HOST_IN_EACH_ZONE)
    change_pod_settings(history, hostSpread=host_spread)
    history.run_to_completion()
    before, history.cluster.moves = hosts_of_volumes(history), 0
    crash_majority(history)
    recover(history)
    assert hosts_of_volumes(history) == before
    assert history.cluster.moves == 0


def test_candidates_stay_on_a_host_that_their_nodes_shared():
    history = production_network("aaa")
    change_pod_settings(history, hostSpread="Preferred")
    history.cluster.full.add("m2")
    history.roll_out(replace=names(history))
    history.run_to_completion()
    assert len(set(hosts_of_volumes(history).values())) == 2
    history.cluster.full.clear()
    history.cluster.pods_per_host = 4
    before = hosts_of_volumes(history)
    for name in names(history):
        history.kill(name)
    assert time_until_winner(history, timedelta(minutes=2))
    candidates = (history.status.node(candidate.node) for candidate in history.status.attempt.candidates)
    assert {record.volume: record.machine.name for record in candidates} == before


def test_joiner_follows_a_candidate_whose_disk_had_to_move():
    history = production_network("abcabcabc")
    history.cluster.attach_time = history.cluster.detach_time = timedelta(0)
    for host in history.trusted_machines()[:2]:
        lose_host(history, host)
    run_for(history, 60, 1, lambda: history.status.reason == Reason.APPROVAL_REQUIRED)
    history.make_requested_decision()
    run_for(history, 60, 1, lambda: history.status.reason == Reason.ACCEPT_SERVICE)
    assert len(history.processes()) == 3
    assert history.cluster.moves == 2


def make_full(history, host):
    history.cluster.full.add(host)


def cordon(history, host):
    history.cluster.machines[host].cordoned = True


@pytest.mark.parametrize("fault", [make_full, cordon, lose_host])
def test_disk_moves_once_if_its_host_cannot_run_the_pod(fault):
    history = production_network(SPARE_HOST_IN_EACH_ZONE)
    before = hosts_of_volumes(history)
    pod = history.cluster.pods[names(history)[0]]
    crash_majority(history)
    fault(history, pod.machine)
    recover(history)
    after = hosts_of_volumes(history)
    assert pod.machine not in after.values()
    assert {volume for volume in before if before[volume] != after.get(volume)} == {pod.volume}
    assert history.cluster.moves <= 1
