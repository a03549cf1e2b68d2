"""A recovery runs each candidate and joiner on the healthy host that has its disk, unless admission forbids that."""

from datetime import timedelta

import pytest

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.node_status import Command
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.effects import CreateNode
from ccf_operator.domain.nodes.preferred_hosts import HOST_WAIT
from ccf_operator.kube.errors import Forbidden, Unavailable
from histories.cloud.cloud_events import change_pod_settings
from histories.cloud.cloud_search import assert_reopens_unattended
from model.autoscaler import Autoscaler
from model.cloud import production_network, time_until_winner
from model.placement_rules import PlacementRule
from model.steps.scenarios import names, reconcile_until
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


@pytest.mark.parametrize("pods_per_host", [1, 3])
@pytest.mark.parametrize("host_spread", ["Required", "Preferred"])
def test_no_disk_moves_when_a_majority_crashes_on_healthy_hosts(host_spread, pods_per_host):
    history = production_network(SPARE_HOST_IN_EACH_ZONE)
    history.cluster.pods_per_host = pods_per_host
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


def taint(history, host):
    history.cluster.machines[host].tainted = True


def waiting_pods(history, command):
    pods = history.cluster.pods.values()
    return [pod for pod in pods if pod.record.command is command and pod.machine is None and not pod.deleting]


@pytest.mark.parametrize("command", [Command.RECOVER, Command.JOIN])
@pytest.mark.parametrize("fault", [make_full, cordon, taint])
def test_pod_runs_elsewhere_within_seconds_if_it_loses_its_full_host(fault, command):
    history = production_network(SPARE_HOST_IN_EACH_ZONE)
    history.cluster.pods_per_host = 1
    hosts = history.trusted_machines()
    crash_majority(history)
    reconcile_until(history, lambda: waiting_pods(history, command))
    fault(history, waiting_pods(history, command)[0].record.preferred_host)

    def runs_elsewhere():
        pods = (pod for pod in history.cluster.pods.values() if pod.record.command is command and pod.record.attempt)
        return any(pod.machine not in (None, *hosts) for pod in pods)

    began = history.now
    reconcile_until(history, runs_elsewhere)
    assert history.now - began <= HOST_WAIT + timedelta(seconds=4)
    assert history.status.join_failures is None
    assert {candidate.tries for candidate in history.status.attempt.candidates} == {0}
    assert CandidateResult.UNREACHABLE not in {
        candidate.result for status in history.statuses if status.attempt for candidate in status.attempt.candidates
    }
    run_for(history, 120, 1, lambda: history.status.reason == Reason.ACCEPT_SERVICE)
    recover(history)


def test_cordoned_host_is_not_waited_for():
    history = production_network(SPARE_HOST_IN_EACH_ZONE)
    pod = history.cluster.pods[names(history)[0]]
    cordon(history, pod.machine)
    crash_majority(history)
    reconcile_until(history, lambda: history.status.attempt)
    preferred = {it.volume: it.preferred_host for it in history.status.nodes if it.command is Command.RECOVER}
    assert preferred.pop(pod.volume) is None
    assert any(preferred.values())


@pytest.mark.parametrize("ignores_named_hosts", [False, True])
def test_autoscaler_adds_a_host_if_another_workload_takes_the_room(ignores_named_hosts):
    history = production_network("abc")
    history.cluster.pods_per_host = 1
    history.cluster.autoscaler = Autoscaler(follows_preferences=True, ignores_named_hosts=ignores_named_hosts)
    hosts = history.trusted_machines()
    crash_majority(history)
    for host in hosts:
        make_full(history, host)
    run_for(history, 300, 1, lambda: history.status.reason == Reason.ACCEPT_SERVICE)
    recover(history)
    assert set(history.trusted_machines()).isdisjoint(hosts)


def test_pod_without_any_host_is_replaced_only_once():
    history = production_network("abc")
    for host in history.cluster.hosts():
        make_full(history, host)
    crash_majority(history)
    first = history.status.counters.next_node
    run_for(history, 120, 1)
    assert history.status.counters.next_node - first == 2 * 3


def recovery_under(rule):
    """Return a history in which a majority has crashed, and the time until its recovery had a winner."""
    history = production_network("aaaa")
    history.cluster.attach_time = history.cluster.detach_time = timedelta(0)
    history.admission.placement_rule = rule
    crash_majority(history)
    return history, time_until_winner(history, timedelta(minutes=5))


@pytest.mark.parametrize("rule", PlacementRule)
def test_refused_preference_costs_a_recovery_neither_time_nor_nodes(rule):
    (usual, usual_time), (history, time) = recovery_under(None), recovery_under(rule)
    assert time == usual_time, history.status.message
    recover(usual)
    recover(history)
    assert history.status.counters.next_node == usual.status.counters.next_node


def test_no_disk_moves_if_only_the_toleration_is_refused():
    history = production_network(SPARE_HOST_IN_EACH_ZONE)
    history.admission.placement_rule = PlacementRule.TOLERATION
    before = hosts_of_volumes(history)
    crash_majority(history)
    recover(history)
    assert hosts_of_volumes(history) == before


def test_rollout_finishes_if_the_preferred_zones_are_refused():
    history = production_network(SPARE_HOST_IN_EACH_ZONE)
    history.admission.placement_rule = PlacementRule.NODE_AFFINITY
    old = names(history)
    history.roll_out(replace=old[:1])
    run_for(history, 600, 5, lambda: history.is_healthy() and old[0] not in names(history))
    assert old[0] not in names(history), history.status.message
    assert any(record.placement and record.placement.zones for record in history.status.nodes if record.name not in old)


@pytest.mark.parametrize(
    "error",
    [
        Forbidden('pods "a" is forbidden: exceeded quota: q', status=403),
        Unavailable("failed calling webhook", status=500),
    ],
    ids=["quota", "webhook"],
)
def test_candidates_keep_their_records_and_hosts_while_no_pod_is_admitted(error):
    history = production_network(SPARE_HOST_IN_EACH_ZONE)
    before, next_node = hosts_of_volumes(history), history.status.counters.next_node
    history.admission.error_for = lambda _, effect: error if isinstance(effect, CreateNode) else None
    crash_majority(history)
    run_for(history, 90, 5)
    assert history.status.counters.next_node == next_node + len(before)
    del history.admission.error_for
    recover(history)
    assert hosts_of_volumes(history) == before
