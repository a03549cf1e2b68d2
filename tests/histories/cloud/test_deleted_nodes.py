"""A standing approval covers deleted Nodes only if the user asserts that their hosts cannot write."""

import pytest

from ccf_operator.api.attempt_status import DataLoss, StandingCase
from ccf_operator.api.node_status import PodState
from ccf_operator.domain.recovery.data_loss.sentences import ONLY_AFTER_LATE_WRITE
from histories.service.unattended_recovery import assert_reopens
from model.cloud import CloudHistory, CloudKubernetes, production_network
from model.steps.deleted_nodes import (
    ALL_VERIFIED,
    ASSERTED,
    approve_in_advance,
    delete_nodes_of_running_hosts,
    delete_vms,
    majority_hosts,
    write_until_the_choice,
)
from model.steps.scenarios import has_winner
from model.steps.volumes import lose_host, run_for

ONLY_LATE_WRITE = DataLoss(verdict="Possible", cause="NotProven", requires_late_write=True)


def network(standing=ASSERTED):
    history = production_network("abcabc")
    approve_in_advance(history, standing)
    history.write()
    history.settle()
    return history


def network_with(nodes=3, **storage):
    history = CloudHistory(nodes, "abcabc", hostSpread="Required")
    history.spec = history.spec.model_copy(update={"storage": type(history.spec.storage)(**storage)})
    history.cluster = CloudKubernetes(history.ccf, "abcabc")
    history.cluster.settings = history.spec.pods
    approve_in_advance(history, ASSERTED)
    history.run_to_completion()
    assert history.is_healthy(), history.status.message
    return history


def assert_asks(history, why):
    write_until_the_choice(history)
    assert not has_winner(history)
    assert "The standing approval does not apply." in history.status.message
    assert why in history.status.message


def record_on(history, host):
    return next(record for record in history.status.nodes if record.machine.name == host)


# The approval applies


@pytest.mark.parametrize("fault", [delete_vms, delete_nodes_of_running_hosts])
def test_service_reopens_with_every_commit_after_kubernetes_releases_the_disks(fault):
    history = network()
    before = len(history.committed)
    fault(history, majority_hosts(history))
    assert 420 < write_until_the_choice(history) < 420 + 120
    assert (len(history.committed) > before) is (fault is delete_nodes_of_running_hosts)
    assert_reopens(history, StandingCase.ALL_VOLUMES_VERIFIED)
    past = history.status.history[0]
    assert past.data_loss == ONLY_LATE_WRITE
    assert ONLY_AFTER_LATE_WRITE in past.approval.reason
    assert ONLY_AFTER_LATE_WRITE in history.status.message


def test_approval_applies_although_a_rebuilt_status_has_skipped_generations():
    history = network()
    history.lose_status()
    history.run_to_completion()
    assert history.is_healthy()
    assert min(volume.next_generation for volume in history.status.volumes) > 1
    delete_vms(history, majority_hosts(history))
    write_until_the_choice(history)
    assert has_winner(history), history.status.message


def test_approval_applies_to_a_candidate_that_replaces_pods_which_never_started():
    history = network()
    history.cluster.force_detach_time *= 2
    delete_vms(history, majority_hosts(history))
    run_for(history, 1200, 30, lambda: has_winner(history))
    assert any(candidate.unstarted for candidate in history.status.attempt.candidates)
    assert_reopens(history, StandingCase.ALL_VOLUMES_VERIFIED)


def test_assertion_that_is_added_during_the_outage_applies():
    history = network(ALL_VERIFIED)
    delete_vms(history, majority_hosts(history))
    assert_asks(history, "was deleted, which does not prove that it is powered off")
    assert "read about deletedHostsCannotWrite" in history.status.message
    assert ONLY_AFTER_LATE_WRITE in history.status.message
    approve_in_advance(history, ASSERTED)
    history.reconcile()
    assert_reopens(history, StandingCase.ALL_VOLUMES_VERIFIED)


def test_verdict_says_what_a_loss_would_require_after_two_hosts_are_tainted():
    history = network(ALL_VERIFIED)
    for host in majority_hosts(history):
        lose_host(history, host)
    write_until_the_choice(history)
    assert_reopens(history, StandingCase.ALL_VOLUMES_VERIFIED)
    assert history.status.history[0].data_loss == ONLY_LATE_WRITE


# The approval does not apply


def test_assertion_alone_approves_nothing():
    history = network({"deletedHostsCannotWrite": True})
    delete_vms(history, majority_hosts(history))
    assert_asks(history, "allVolumesVerified is not set")


def test_deleted_node_is_not_approved_while_another_volume_is_unread():
    """`outOfService` alone would cover the tainted host's volume."""
    history = network(ASSERTED | {"outOfService": {"rpo": "30m"}})
    deleted, tainted = majority_hosts(history)
    history.cluster.unattachable.add(record_on(history, tainted).volume)
    delete_vms(history, [deleted])
    lose_host(history, tainted)
    assert_asks(history, "was not read and verified")
    assert ONLY_AFTER_LATE_WRITE not in history.status.message


def test_deleted_node_with_a_periodic_ledger_is_not_approved():
    history = network_with(durability="Periodic")
    delete_vms(history, majority_hosts(history))
    assert_asks(history, "was not verified as Synchronous")
    assert ONLY_AFTER_LATE_WRITE not in history.status.message
    assert "deletedHostsCannotWrite" not in history.status.message


def test_deleted_node_of_a_one_node_service_is_not_approved():
    history = network_with(nodes=1, durability="Synchronous")
    delete_vms(history, majority_hosts(history))
    assert_asks(history, "may have had only one node")


def test_deleted_node_without_a_known_boot_id_is_not_approved():
    history = network()
    hosts = majority_hosts(history)
    record_on(history, hosts[0]).machine.boot_id = None
    delete_vms(history, hosts)
    assert_asks(history, "under another boot ID")


def register_again_without_a_reboot(history, hosts):
    """The Nodes are deleted, and their kubelets then register again with new UIDs."""
    for host in hosts:
        history.cluster.disconnect_host(host)
        history.cluster.declare_host_lost(host, deleted=True, lingers=False)
    spares = set(history.cluster.hosts()) - set(history.trusted_machines())
    history.cluster.full |= spares
    run_for(history, 30, 5)
    for host in hosts:
        history.cluster.machines[host].cut = False
        history.cluster.readmit_host(host)


def test_volume_that_is_read_under_the_same_boot_id_is_not_approved():
    history = network()
    register_again_without_a_reboot(history, majority_hosts(history))
    assert_asks(history, "under another boot ID")
    assert ONLY_AFTER_LATE_WRITE not in history.status.message


def test_earlier_candidate_under_the_same_boot_id_counts_after_its_record_is_gone():
    history = after_candidates_under_the_same_boot_id()
    approve_in_advance(history, ASSERTED)
    history.reconcile()
    assert_asks(history, "under another boot ID")


def test_earlier_candidate_counts_if_the_release_that_dropped_its_record_did_not_compare_boot_ids():
    history = after_candidates_under_the_same_boot_id()
    for record in history.status.nodes:
        record.may_share_boot = None
    approve_in_advance(history, ASSERTED)
    history.reconcile()
    assert_asks(history, "under another boot ID")


def after_candidates_under_the_same_boot_id():
    history = network(None)
    hosts = majority_hosts(history)
    register_again_without_a_reboot(history, hosts)
    write_until_the_choice(history)
    earlier = [pod.name for pod in history.processes() if pod.machine in hosts]
    history.cluster.full = set(hosts)
    for name in earlier:
        history.kill(name)
    run_for(history, 240, 10)
    assert not any(map(history.status.node, earlier))
    assert [history.status.node(it.node).state for it in history.status.attempt.candidates] == [PodState.RUNNING] * 3
    return history
