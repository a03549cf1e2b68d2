"""Joiners reuse zonal disks on other hosts, and the operator reports the volumes that nothing needs."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest

from ccf_operator.api.attempt_status import CandidateOutcome
from ccf_operator.model.labels import VOLUME_ANNOTATION
from histories.service.unattended_recovery import assert_reopens
from model.checks.cloud_invariants import check_surplus_claims
from model.cloud import (
    drain,
    lose_quorum,
    production_network,
    replace_host,
    time_until_winner,
    with_leftover_volumes,
)
from model.steps.scenarios import reconcile_until


def used_volumes(history):
    return {node.volume for node in history.status.live_nodes()}


def surplus(history):
    return history.status.surplus_claims.names if history.status.surplus_claims else []


def host_in(history, zone):
    return next(host for host in history.trusted_machines() if history.cluster.zone(host) == zone)


def upgrade_after_cordoning_all(history):
    old = history.cluster.hosts()
    for host in old:
        history.cluster.add_host(history.cluster.zone(host))
        history.cluster.machines[host].cordoned = True
    for host in old:
        drain(history, host)
        history.cluster.remove_host(host)
    history.settle()


def with_spare_in_zone_a():
    history = production_network("abc")
    replace_host(history, host_in(history, "a"))
    history.settle()
    return history


def run_for(history, seconds):
    for _ in range(seconds // 10):
        history.reconcile()
        history.pass_time(10)


@pytest.mark.parametrize(("zones", "spread"), [("abc", [1, 1, 1]), ("aaa", [3])])
def test_upgrade_that_cordons_all_hosts_reuses_volumes_and_keeps_the_spread(zones, spread):
    history = production_network(zones)
    upgrade_after_cordoning_all(history)
    upgrade_after_cordoning_all(history)
    assert len(history.cluster.claims) <= 6
    assert history.spread() == spread


def test_joiner_keeps_the_spare_of_its_zone_while_an_autoscaler_adds_a_host():
    history = with_spare_in_zone_a()
    replace_host(history, host_in(history, "b"))
    history.settle()
    old = host_in(history, "a")
    history.cluster.machines[old].cordoned = True
    run_for(history, 160)
    replace_host(history, old)
    history.settle()
    assert len(history.cluster.claims) == 5
    assert history.spread() == [1, 1, 1]


@pytest.mark.parametrize("fault", ["schedule", "attach"])
def test_one_disk_that_cannot_move_leads_to_a_new_pvc_without_a_join_failure(fault):
    history = with_leftover_volumes(9, "abc")
    cluster = history.cluster
    stuck = set(cluster.claims) - used_volumes(history)
    schedule = cluster._schedule
    attach = cluster._attach
    if fault == "schedule":
        cluster._schedule = lambda pod: pod.volume in stuck or schedule(pod)
    else:
        cluster._attach = lambda volume, host: volume not in stuck and attach(volume, host)
    planned = history.status.counters.next_node
    cluster.machines[host_in(history, "a")].cordoned = True
    new = cluster.add_host("a")
    for _ in range(20):
        run_for(history, 10)
        assert history.status.join_failures is None
        if new in history.trusted_machines():
            break
    assert new in history.trusted_machines()
    assert history.status.counters.next_node == planned + 2


def hide_nodes(history):
    observe = history.observe
    history.observe = lambda *args: replace(
        observe(*args), machines=None, deleted_machines=frozenset(), hosts=None, persistent_volumes={}
    )


def test_operator_that_cannot_read_nodes_tries_only_a_few_dead_volumes():
    history = with_leftover_volumes(9)
    hide_nodes(history)
    dead = set(history.cluster.claims) - used_volumes(history)
    schedule = history.cluster._schedule
    history.cluster._schedule = lambda pod: pod.volume in dead or schedule(pod)
    history.spec = history.spec.model_copy(update={"nodes": 4})
    run_for(history, 300)
    assert len(history.status.joined_nodes()) == 4
    assert sum(volume.next_generation > 1 for volume in history.status.volumes) == history.spec.nodes


def test_joiner_takes_the_volume_whose_node_left_last():
    history = with_leftover_volumes(6, "abc")
    before = used_volumes(history)
    for _ in range(2):
        replace_host(history, host_in(history, "a"))
        history.settle()
    assert used_volumes(history) == before


@pytest.mark.parametrize("retained", [True, False])
def test_deleting_the_surplus_leaves_a_spare_in_each_zone_and_no_records(retained):
    history = with_leftover_volumes(9)
    history.settle()
    history.delete_claims(*surplus(history), retained=retained)
    history.settle()
    assert sorted(history.cluster.zone(claim.machine) for claim in history.cluster.claims.values()) == list("aabbcc")
    assert len(history.status.volumes) == 6
    assert surplus(history) == []
    assert history.is_healthy()


def test_surplus_pvcs_stay_listed_while_the_others_are_deleted():
    """kubectl deletes one PVC at a time, and the admission policy allows only those that are still listed."""
    history = with_leftover_volumes(9)
    history.settle()
    listed = surplus(history)
    assert len(listed) > 1
    while listed:
        history.delete_claims(listed.pop(0), retained=False)
        for _ in range(3):
            history.reconcile()
            assert surplus(history) == listed


def test_only_the_spares_that_are_kept_are_scrubbed():
    history = with_leftover_volumes(5)
    history.pass_time(86400)
    run_for(history, 400)
    unscrubbed = [volume.name for volume in history.status.volumes if volume.check is None]
    assert len(unscrubbed) == 2
    assert unscrubbed == surplus(history)


@pytest.mark.parametrize("with_loss", [False, True])
def test_volumes_of_the_previous_service_are_surplus_only_if_the_winner_is_known_to_contain_them(with_loss):
    history = with_leftover_volumes(5)
    history.settle()
    assert surplus(history)
    failing = list(history.status.live_nodes())[:2]
    for node in failing:
        history.kill(node.name)
        history.cluster.claims[node.volume].looks_empty = with_loss
    run_for(history, 20)
    assert surplus(history) == []
    history.run_to_completion(decides=with_loss)
    assert history.is_healthy()
    assert bool(history.status.service.approved_loss) == with_loss
    assert surplus(history)
    assert not {node.volume for node in failing}.intersection(surplus(history))
    check_surplus_claims(history)
    for volume in history.status.volumes:
        volume.continued_by = None  # Release 0.3.0 did not record this, and gave every volume a candidate.
        history.status.history[0].outcomes.setdefault(volume.name, CandidateOutcome(result="Surpassed"))
    history.settle()
    assert bool(surplus(history)) != with_loss


def test_spare_that_missed_a_recovery_is_still_scrubbed():
    history = with_spare_in_zone_a()
    assert lose_quorum(history, timedelta(minutes=1))
    history.run_to_completion()
    (spare,) = set(history.cluster.claims) - used_volumes(history)
    history.pass_time(86400)
    began = history.now
    run_for(history, 200)
    check = history.status.volume(spare).check
    assert check is not None
    assert check.whole_at >= began
    assert check.damage is None


@pytest.mark.parametrize("is_newer", [False, True])
def test_restored_surplus_pvc_blocks_a_recovery_only_if_it_is_ahead_of_the_status(is_newer):
    history = with_leftover_volumes(4)
    history.settle()
    (name,) = surplus(history)
    restored = replace(history.cluster.claims[name], uid="restored")
    history.lose_claim(name)
    history.settle()
    assert history.status.volume(name) is None
    annotation = json.loads(restored.annotations[VOLUME_ANNOTATION]) | ({"nextNode": 9000} if is_newer else {})
    history.cluster.claims[name] = replace(restored, annotations={VOLUME_ANNOTATION: json.dumps(annotation)})
    for node in list(history.status.live_nodes()):
        history.kill(node.name)
    assert (time_until_winner(history, timedelta(seconds=30)) is None) == is_newer


@pytest.mark.parametrize("seconds", [10, 30])
def test_recovery_is_unattended_while_a_joiner_moves_a_spare(seconds):
    history = with_spare_in_zone_a()
    nodes = list(history.status.live_nodes())
    history.cluster.add_host("a")
    history.cluster.machines[host_in(history, "a")].cordoned = True
    reconcile_until(history, lambda: any(node.move_deadline for node in history.status.nodes))
    run_for(history, seconds)
    for node in nodes:
        history.kill(node.name)
    assert_reopens(history, None)
