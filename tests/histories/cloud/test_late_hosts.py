"""An autoscaler needs minutes to add a host. A joiner waits for it, unless a missing node could use a free one."""

import copy
from dataclasses import replace
from functools import cache

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.domain.placement.host_wait import NEW_HOST_WAIT
from ccf_operator.model.labels import HOSTNAME
from histories.cloud.cloud_events import TOO_MUCH_MEMORY, change_pod_settings
from model.autoscaler import Autoscaler
from model.checks.late_hosts import check_nothing_is_blamed, check_verified_volumes_are_kept
from model.cloud import production_network
from model.steps.deleted_nodes import ASSERTED, approve_in_advance, majority_hosts
from model.steps.running_service import backups
from model.steps.scenarios import has_winner, is_awaiting_members
from model.steps.volumes import host_in, run_for, run_until

BOOTS = pytest.mark.parametrize("boot_seconds", [100, 150, 300])
LONGEST = NEW_HOST_WAIT.total_seconds()


def roll_out(history, name):
    change_pod_settings(history, annotations={"rollout": name})
    run_for(history, 20, 10)


def is_rolled_out(history):
    return history.status.rollout.phase is RolloutPhase.COMPLETE and len(history.cluster.pods) == 3


@cache
def _with_spares_on_full_hosts():
    history = production_network("aabbcc")
    cluster = history.cluster
    roll_out(history, "1")
    run_until(history, lambda: is_rolled_out(history), 400)
    assert len(cluster.claims) == 6
    cluster.full.update(host for host in cluster.hosts() if cluster.is_empty(host))
    history.statuses.clear()
    return history


def with_spares_on_full_hosts():
    """Other workloads have filled the hosts that a rollout has left."""
    return copy.deepcopy(_with_spares_on_full_hosts())


@cache
def _with_candidates_on_the_last_host():
    history = production_network("aaa")
    approve_in_advance(history, ASSERTED)
    history.write()
    for host in majority_hosts(history):
        history.cluster.remove_host(host)
    run_until(history, lambda: all(claim.machine in history.cluster.hosts() for claim in claims(history)), 900)
    assert not has_winner(history)
    return history


def with_candidates_on_the_last_host():
    """The hosts of a majority in a single zone are deleted, and all disks have moved to the remaining one."""
    return copy.deepcopy(_with_candidates_on_the_last_host())


def claims(history):
    return history.cluster.claims.values()


def joiners(history):
    nodes = history.status.live_nodes()
    return [node for node in nodes if node.command is Command.JOIN and node.attempt and node.stop is None]


def wait_for_joiners(history):
    run_until(history, lambda: len(joiners(history)) == 2, 300)


@BOOTS
def test_extra_node_on_a_spare_volume_waits_for_an_autoscaler_if_its_host_is_full(boot_seconds):
    history = with_spares_on_full_hosts()
    history.cluster.autoscaler = Autoscaler(follows_preferences=False, boot_seconds=boot_seconds)
    roll_out(history, "2")
    run_until(history, lambda: is_rolled_out(history), 3 * (boot_seconds + 150), step=15)
    check_nothing_is_blamed(history.statuses)
    assert len(history.cluster.claims) == 6
    assert history.spread() == [1, 1, 1]


def test_extra_node_keeps_asking_for_its_zone_while_a_host_boots():
    history = production_network("abc")
    history.cluster.autoscaler = Autoscaler(follows_preferences=True, boot_seconds=300)
    roll_out(history, "1")
    (joiner,) = (node.name for node in history.status.live_nodes() if node.joined_at is None)
    run_until(history, lambda: history.status.node(joiner).joined_at or history.status.node(joiner).stop, 400)
    assert history.status.node(joiner).stop is None


def test_extra_node_gives_up_its_spare_volume_if_no_host_is_added():
    history = with_spares_on_full_hosts()
    roll_out(history, "2")
    waited = run_until(history, lambda: any(it.set_aside for it in history.status.volumes), LONGEST + 60, step=20)
    assert waited >= LONGEST - 40


def test_missing_node_leaves_the_spares_on_full_hosts_for_a_free_host_without_blaming_them():
    history = with_spares_on_full_hosts()
    cluster = history.cluster
    cluster.remove_host(host_in(history, "b"))
    free = cluster.add_host("a")
    run_until(history, lambda: any(pod.machine == free for pod in cluster.pods.values()), 120, step=5)
    check_nothing_is_blamed(history.statuses)


def test_missing_node_does_not_wait_with_an_unread_volume_that_may_be_local():
    history = with_spares_on_full_hosts()
    cluster, observe = history.cluster, history.observe
    history.observe = lambda *arguments: replace(observe(*arguments), persistent_volumes={})
    schedule, spares = cluster._schedule, set(cluster.claims)
    cluster._schedule = lambda pod: pod.volume in spares or schedule(pod)
    cluster.remove_host(host_in(history, "b"))
    for host in cluster.full.difference(cluster.hosts("b")):
        cluster.remove_host(host)
    free = cluster.add_host("b")
    run_until(history, lambda: any(pod.machine == free for pod in cluster.pods.values()), 120, step=5)


@BOOTS
def test_joiners_wait_with_the_verified_volumes_that_any_new_host_can_attach(boot_seconds):
    history = with_candidates_on_the_last_host()
    volumes = set(history.cluster.claims)
    wait_for_joiners(history)
    history.cluster.autoscaler = Autoscaler(follows_preferences=False, zones="a", boot_seconds=boot_seconds)
    run_until(history, lambda: is_awaiting_members(history), boot_seconds + 120)
    assert set(history.cluster.claims) == volumes
    assert len(history.recovering_leader().nodes()) == 3
    check_nothing_is_blamed(history.statuses)
    check_verified_volumes_are_kept(history.statuses)


def test_joiners_keep_their_verified_volumes_if_the_other_hosts_of_their_zone_are_full():
    history = with_candidates_on_the_last_host()
    history.cluster.full.update(history.cluster.add_host("a") for _ in range(2))
    wait_for_joiners(history)
    run_for(history, 300, 20)
    assert len(history.cluster.claims) == 3


def test_waiting_joiner_takes_a_new_volume_as_soon_as_another_zone_has_a_host():
    history = with_candidates_on_the_last_host()
    wait_for_joiners(history)
    run_for(history, 60, 10)
    assert len(history.cluster.claims) == 3
    free = history.cluster.add_host("b")
    run_until(history, lambda: any(pod.machine == free for pod in history.cluster.pods.values()), 20, step=2)
    check_nothing_is_blamed(history.statuses)


def test_joiners_give_up_their_volumes_if_only_another_zone_can_get_hosts():
    history = with_candidates_on_the_last_host()
    wait_for_joiners(history)
    history.cluster.autoscaler = Autoscaler(follows_preferences=False, sold_out={"a"})
    run_until(history, lambda: is_awaiting_members(history), LONGEST + 180, step=15)
    assert len(history.recovering_leader().nodes()) == 3


@pytest.mark.parametrize("key", [HOSTNAME, "topology.topolvm.io/node"])
def test_joiners_do_not_wait_with_local_volumes(key):
    history = with_candidates_on_the_last_host()
    for claim in claims(history):
        claim.affinity = ({key: frozenset({claim.machine})},)
    wait_for_joiners(history)
    assert [node.generation for node in joiners(history)] == [0, 0]


def test_joiners_do_not_wait_with_the_spare_volumes_of_two_failed_zones():
    history = with_spares_on_full_hosts()
    cluster = history.cluster
    for host in (*cluster.hosts("a"), *cluster.hosts("b")):
        cluster.power_off(host)
        cluster.declare_host_lost(host, deleted=False, lingers=False)
    for _ in range(30):
        run_for(history, 60, 30, lambda: has_winner(history))
        if has_winner(history):
            break
        history.make_requested_decision()
    wait_for_joiners(history)
    zones = {history.status.volume(node.volume).zone for node in joiners(history)}
    assert zones.isdisjoint("ab")


def with_six_spares():
    history = production_network("abcabcabcabc")
    for nodes in (9, 3):
        history.spec = history.spec.model_copy(update={"nodes": nodes})
        history.generation += 1
        run_until(history, lambda nodes=nodes: history.is_healthy() and len(history.cluster.pods) == nodes, 1200)
    return history


def test_drain_ends_although_every_spare_is_on_a_full_host():
    history = with_six_spares()
    history.cluster.full.update(history.cluster.hosts())
    node = backups(history)[0].pod
    history.cluster.machines[history.cluster.pods[node].machine].cordoned = True
    history.reconcile()

    def is_evicted():
        if node in history.cluster.pods:
            history.evict(node)
        return node not in history.cluster.pods

    run_until(history, is_evicted, 480)


def test_spec_that_fits_nowhere_is_stopped_while_a_host_is_cordoned():
    history = with_six_spares()
    history.request_memory(TOO_MUCH_MEMORY)
    history.cluster.machines[history.cluster.pods[backups(history)[0].pod].machine].cordoned = True
    history.reconcile()
    run_for(history, 4 * LONGEST, 30, lambda: history.status.rollout.phase is RolloutPhase.STOPPED)
    assert history.status.rollout.phase is RolloutPhase.STOPPED


def test_missing_node_does_not_wait_for_a_host_with_a_changed_spec_if_its_zone_has_free_ones():
    history = production_network("aaaaaa")
    roll_out(history, "1")
    run_until(history, lambda: is_rolled_out(history), 400)
    history.request_memory(TOO_MUCH_MEMORY)
    run_for(history, 10, 5)
    history.kill(backups(history)[0].pod)
    run_for(history, LONGEST / 2, 20)
    assert history.status.join_failures is not None
