"""The moments of real incidents at which an administrator reads the status screen."""

from ccf_operator.api.pod_settings import Spread
from ccf_operator.api.reasons import Reason
from model.admission import Policy
from model.cloud import production_network
from model.steps.deleted_nodes import majority_hosts
from model.steps.restore_steps import decide, new_cluster, original, take_over
from model.steps.site_steps import fence, run
from model.steps.volumes import give_disks_a_size, run_for, run_until, set_size
from support.cli import host_outage
from support.cli.cloud_outage import two_nodes_deleted, unattended_network


def volumes_full():
    history = unattended_network()
    give_disks_a_size(history)
    for name in history.cluster.claims:
        history.cluster.fill(name)
    run_for(history, 400, 10)
    return history


def majority_of_fixed_size_full():
    """The StorageClass forbids expansion. The third volume has space, so its ledger could be approved."""
    history = unattended_network()
    give_disks_a_size(history)
    history.cluster.storage.allows_expansion = False
    for name in list(history.cluster.claims)[:2]:
        history.cluster.fill(name)
    run_for(history, 400, 10)
    return history


def expansion_fails():
    history = volumes_full()
    history.cluster.storage.expansion_error = "The disk was modified too recently."
    set_size(history, "20Gi")
    run_for(history, 120, 20)
    return history


def hosts_off():
    return host_outage.hosts_off().history


def both_hosts_tainted():
    return host_outage.both_hosts_tainted().history


def awaiting_lost_volume():
    world = host_outage.hosts_off()
    for host in (host_outage.RETURNING_HOST, host_outage.DESTROYED_HOST):
        world.history.cluster.declare_host_lost(host, deleted=False, lingers=False)
    run_for(world.history, 180, 10)
    return world.history


def one_host_returned():
    """The cluster has no spare host, so the third node cannot be scheduled."""
    history = production_network("abc")
    history.spec.pods.host_spread = Spread.REQUIRED
    returning, destroyed = majority_hosts(history)
    for host in (returning, destroyed):
        history.cluster.power_off(host)
    run_for(history, 120, 10)
    history.cluster.power_on(returning)
    history.cluster.declare_host_lost(destroyed, deleted=False, lingers=False)
    run_for(history, 90, 10)
    return history


def open_without_one_host():
    history = one_host_returned()
    for _ in range(60):
        run_for(history, 20, 10)
        history.accept()
        history.submit_shares()
    return history


def restored_volumes():
    old, backup, _ = original("east")
    fence(old)
    return run(new_cluster(old, backup))


def restored_and_adopted():
    return decide(restored_volumes(), Reason.VOLUMES_FOUND)


def restored_and_failed_over():
    return take_over(restored_and_adopted())


def immutable_field_changed():
    history = unattended_network()
    history.admission.policy = Policy.SETS_IMMUTABLE_FIELD
    history.kill(history.leader().pod)
    run_for(history, 300, 20)
    return history


def pod_terminating():
    """A candidate of the restored network ignores SIGTERM, and its grace period has not ended."""
    old, backup, _ = original(None)
    fence(old)
    new = new_cluster(old, backup)
    new.connection.is_down = True
    decide(new, Reason.VOLUMES_FOUND)
    for pod in new.processes():
        new.hang_disk(pod.name)
        pod.process.waits_for_disk = True
    new.connection.is_down = False
    run_until(new, lambda: new.status.is_superseded and any(pod.deleting for pod in new.processes()), 120, 2)
    new.reconcile()
    return new


OUTAGES = (
    volumes_full,
    majority_of_fixed_size_full,
    expansion_fails,
    hosts_off,
    awaiting_lost_volume,
    both_hosts_tainted,
    one_host_returned,
    restored_volumes,
    pod_terminating,
    restored_and_adopted,
    restored_and_failed_over,
    two_nodes_deleted,
)
WHILE_OPEN = (open_without_one_host, immutable_field_changed)
