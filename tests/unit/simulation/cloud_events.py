"""Random events of a managed cluster. `pick` selects a host or a zone, and `how` a variant."""

from __future__ import annotations

from unit.simulation.cloud import try_to_drain
from unit.simulation.events import Event, apply_events
from unit.simulation.kubernetes_model import Violation
from unit.simulation.power_events import UNSYNCED

DAY = 86400


def _host(history, pick):
    hosts = history.cluster.hosts()
    return hosts[pick % len(hosts)]


def _replace_host(history, pick, how):
    """Drain a host and delete it. The upgrade stops if the drain does not finish in time."""
    host = _host(history, pick)
    history.cluster.add_host(history.cluster.zone(host))
    if try_to_drain(history, host, 2 + 2 * how):
        history.cluster.remove_host(host)


def _reclaim_host(history, pick, how):
    """Reclaim a spot VM. In half of the variants, its pods get notice and the operator sees them terminate."""
    host = _host(history, pick)
    if how % 2:
        history.cluster.machines[host].cordoned = True
        for name in [pod.name for pod in history.cluster.pods.values() if pod.machine == host]:
            history.delete_by_hand(name)
        history.pass_time(1)
        history.reconcile()
    history.cluster.remove_host(host, unsynced=UNSYNCED)
    history.cluster.add_host(history.cluster.zone(host))


def _fail_zone(history, pick, how):
    """Cut the power of a zone. In half of the variants, a fencing operator taints its hosts."""
    cluster = history.cluster
    for host in cluster.hosts(cluster.zone(_host(history, pick))):
        cluster.power_off(host, unsynced=UNSYNCED)
        if how % 2:
            cluster.declare_host_lost(host, deleted=False, lingers=False)


def _change_capacity(history, pick, how):
    """Other workloads leave room for one, two or three CCF nodes on each host."""
    history.cluster.pods_per_host = 1 + how % 3


def _start_scrubs(history, pick, how):
    """A day passes, and the operator starts the scrubs that are due."""
    history.pass_time(DAY)
    history.reconcile()


def _wait(history, pick, how):
    """Reconcile for long enough that disks can move."""
    for _ in range(2 + how):
        history.reconcile()
        history.pass_time(history.cluster.seconds_until_a_disk_is_ready())


def _corrupt_history(history, pick, how):
    """Damage the files before the snapshot on one node's volume. The other volumes stay intact."""
    cluster = history.cluster
    if cluster.has_long_ledgers and not cluster.corrupted and (pods := history.processes()):
        cluster.corrupted = frozenset({pods[pick % len(pods)].volume})


def _delete_surplus(history, pick, how):
    """Delete the PVCs that the status calls surplus, even if a disaster has happened since it was written."""
    if history.cluster.forgetful or how % 2:
        history.reconcile()  # The operator cannot answer for a restored status before it has seen it.
    surplus = history.status.surplus_claims
    for name in sorted(history.cluster.claims.keys() & (surplus.names if surplus else ())):
        if any(pod.volume == name for pod in history.processes()):
            raise Violation(f"the status advises deleting {name}, which a node uses")
        history.delete_claims(name, retained=False)


CLOUD = {
    "replace host": _replace_host,
    "reclaim host": _reclaim_host,
    "zone failure": _fail_zone,
    "capacity": _change_capacity,
    "day": _start_scrubs,
    "wait for disks": _wait,
    "delete surplus": _delete_surplus,
    "corrupt history": _corrupt_history,
}


def apply_cloud_events(history, sequence: list[Event]) -> None:
    """Apply events of this module and all others in order, and check the invariants after each."""
    for event in sequence:
        if event.kind in CLOUD:
            CLOUD[event.kind](history, event.pick, event.how)
            history.check()
        else:
            apply_events(history, [event])
