"""Random events of a managed cluster. `pick` selects a host or a zone, and `how` a variant."""

from datetime import timedelta

from ccf_operator.api.reasons import Reason
from ccf_operator.contract.layout import CCF, STAGE
from ccf_operator.model.quantities import to_bytes
from histories.service.events import Event, apply_events
from histories.service.power_events import UNSYNCED
from model.admission import Policy
from model.cloud import try_to_drain
from model.kubernetes_model import IMAGES, Violation
from model.placement_rules import PlacementRule
from model.steps.deleted_nodes import majority_hosts
from model.steps.running_service import run_for
from model.steps.volumes import give_disks_a_size, set_size

DAY = 86400
TOO_MUCH_MEMORY = "64Gi"
_LONGEST_BACKOFF = timedelta(minutes=5)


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


def _lose_awaited_host(history, pick, how):
    """Within the next reconciles, the host for which a pod waits is taken by another workload, cordoned or deleted."""
    cluster = history.cluster
    for _ in range(pick):
        history.reconcile()
        waiting = (pod for pod in cluster.pods.values() if pod.machine is None and not pod.deleting)
        if hosts := [pod.record.preferred_host for pod in waiting if pod.record.preferred_host in cluster.hosts()]:
            break
    else:
        return
    host = hosts[pick % len(hosts)]
    history.counts["lost an awaited host"] += 1
    cluster.add_host(cluster.zone(host))
    if how % 3 == 0:
        cluster.full.add(host)
    elif how % 3 == 1:
        cluster.machines[host].cordoned = True
    else:
        cluster.remove_host(host, unsynced=UNSYNCED)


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


def _write_many(history, pick, how):
    """Clients write so much that a joiner on a spare volume needs about a minute to catch up."""
    for _ in range(12):
        history.write()


def _replace_nodes(history, pick, how):
    """Request new nodes. They reuse the spare volumes, and the volumes that they replace become surplus."""
    history.roll_out(replace=[node.name for node in history.status.live_nodes()][: 1 + how % 3])


def _strand_disk(history, pick, how):
    """The VM of a node is replaced, but the cloud fails to attach its disk anywhere else."""
    cluster = history.cluster
    if pods := history.processes():
        pod = pods[pick % len(pods)]
        cluster.unattachable.add(pod.volume)
        cluster.remove_host(pod.machine, unsynced=UNSYNCED)
        cluster.add_host(cluster.zone(pod.machine))


def _make_spare_read_only(history, pick, how):
    """The file system of one of the newest spare volumes becomes read-only, and stays so."""
    used = {node.volume for node in history.status.nodes}
    spares = [it.name for it in history.status.volumes if it.name in history.cluster.claims.keys() - used]
    if spares and history.is_healthy():
        history.cluster.claims[spares[-1 - pick % min(2, len(spares))]].is_read_only = True


def _outgrow_volumes(history, pick, how):
    """Up to three volumes fill, and an administrator raises the size. Some clouds refuse that, or need a remount."""
    cluster = history.cluster
    give_disks_a_size(history, history.spec.storage.size)
    for pod in history.processes()[: pick % 4]:
        cluster.fill(pod.volume)
    cluster.storage.allows_expansion = how != 5
    cluster.storage.expands_online = how % 2 == 0
    cluster.storage.expansion_error = "The disk was modified too recently." if how >= 6 else None
    set_size(history, f"{2 * to_bytes(history.spec.storage.size) >> 30}Gi")


def _reach_attach_limit(history, pick, how):
    """A host attaches no more disks, while a node needs a successor. In half of the variants, it is then cordoned."""
    host = _host(history, pick)
    history.cluster.storage.hosts_at_limit.add(host)
    _replace_nodes(history, pick, 0)
    _wait(history, pick, how)
    history.cluster.machines[host].cordoned |= how % 2 == 1


def _hide_exit(history, pick, how):
    """A node is preempted, and its kubelet never reports the termination."""
    if pods := [pod for pod in history.processes() if pod.rejected is None]:
        history.cluster.reject(pods[pick % len(pods)].name, "Preempting", runs_on=False, reports="never")


def _outlive_quorum(history, pick, how):
    """The primary signs writes after its backups have crashed, and the candidate on its volume starts late."""
    leader = history.leader()
    if leader is None or leader.pod not in history.cluster.pods:
        return
    for pod in history.processes():
        if pod.process is not leader:
            history.kill(pod.name)
    history.append_uncommitted(leader.pod, 1 + pick % 3)
    history.cluster.candidate_delays[history.cluster.pods[leader.pod].volume] = timedelta(seconds=15 + 5 * how)


def _fail_candidates(history, pick, how):
    """The nodes crash, and candidates run out of memory or fail in `stage`. In half of the variants, that ends."""
    cluster = history.cluster
    cluster.oom_container = (None, STAGE, CCF, CCF)[pick % 4]
    cluster.denies_candidates = cluster.oom_container is None
    apply_events(history, [Event("crash", pick)])
    run_for(history, 60 + 30 * pick, pause=30)
    if how % 2:
        cluster.oom_container, cluster.denies_candidates = None, False


def _outlive_power_cut(history, pick, how):
    """The backups also lose their page caches. The late candidate has every commit."""
    backups = [pod for pod in history.processes() if not pod.process.leads]
    for _ in range(UNSYNCED):
        history.write()
    _outlive_quorum(history, pick, how)
    for pod in history.processes():
        history.kill(pod.name)
    for pod in backups:
        pod.process.disk.lose_cache(UNSYNCED)
        history.cluster.power_off(pod.machine)
        history.cluster.power_on(pod.machine)


def _approve_loss(history, pick, how):
    """A majority with the last commits is lost, and an administrator approves that. A repair returns its disks."""
    cluster = history.cluster
    before = history.processes()
    apply_events(history, [Event("destroy", pick)])
    cluster.unattachable.update(pod.volume for pod in before if not pod.process.alive)
    for step in range(20):
        history.reconcile()
        if history.status.reason == Reason.APPROVAL_REQUIRED:
            history.make_requested_decision()
            history.settle(4)
            return
        history.pass_time(10 * step)


def change_pod_settings(history, **settings):
    pods = type(history.spec.pods)(**{**history.spec.pods.model_dump(by_alias=True, exclude_defaults=True), **settings})
    history.spec = history.spec.model_copy(update={"pods": pods})
    history.cluster.settings = pods
    history.generation += 1


def _request_too_much_memory(history, pick, how):
    """No host can run the new pods. In half of the variants, the image changes too."""
    history.request_memory(TOO_MUCH_MEMORY)
    if how % 2:
        history.correct_image(next(image for image in IMAGES if image != history.spec.image))


def outlast_start_deadlines(history, count):
    """Let `count` joiners in a row miss their start deadline, and wait for the backoff after each."""
    for _ in range(count):
        for wait in (history.spec.recovery.start_deadline, _LONGEST_BACKOFF):
            history.pass_time(wait.total_seconds() + 1)
            history.settle()


def restart_with_memory(history, hosts, memory):
    """Resize VMs, which restarts them."""
    for host in hosts:
        history.cluster.power_off(host)
        history.cluster.machines[host].memory = memory
        history.cluster.power_on(host)


def _retire_host(history, pick, how):
    """Drain a host and delete it. Only an autoscaler adds another."""
    host = _host(history, pick)
    if try_to_drain(history, host, 60) and host in history.cluster.hosts():
        history.cluster.remove_host(host)


def _reboot_drained_host(history, pick, how):
    """A reboot daemon drains a host, restarts it and uncordons it."""
    cluster, host = history.cluster, _host(history, pick)
    if try_to_drain(history, host, 60):
        cluster.power_off(host)
        run_for(history, 20 * how)
        cluster.power_on(host)
    cluster.machines[host].cordoned = False


def _lose_host(history, pick, how):
    """A VM is deleted without notice. Only an autoscaler adds another."""
    history.cluster.remove_host(_host(history, pick), unsynced=UNSYNCED)


def _lose_majority_hosts(history, pick, how):
    """The VMs of a majority are deleted. Only an autoscaler adds others."""
    for host in majority_hosts(history):
        history.cluster.remove_host(host, unsynced=UNSYNCED)


def _roll_out_on_busy_cluster(history, pick, how):
    """The pod settings change. Other workloads fill every host that the rollout leaves."""
    history.cluster.autoscaler.fills_empty_hosts = True
    change_pod_settings(history, annotations={"rollout": str(history.generation)})


def _sell_out_zone(history, pick, how):
    autoscaler = history.cluster.autoscaler
    autoscaler.sold_out = {autoscaler.zones[pick % len(autoscaler.zones)]}


def admission_change(pick, how):
    """Return new settings for the cluster's webhooks. One can be silent while another applies a policy."""
    return {
        "delay": (0, 10, 10, 30)[how % 4],
        "policy": (None, None, *Policy)[pick % 6],
        "placement_rule": (None, None, *PlacementRule)[(pick + how) % 5],
        "delays_other_writes": how >= 4,
        "cancels_too_late": pick % 4 == 3,
    }


def _change_admission(history, pick, how):
    """The webhooks change within the next reconciles, so also in the middle of another event."""
    history.admission.changes.append((history.asked + pick // 6, admission_change(pick, how)))


def repair(history, **options):
    """Repair all faults, and provide the spare host that a rollout needs."""
    while len(history.cluster.hosts()) <= history.spec.nodes:
        history.cluster.add_host("b")
    history.run_to_completion(**options)


CLOUD = {
    "replace host": _replace_host,
    "reclaim host": _reclaim_host,
    "zone failure": _fail_zone,
    "capacity": _change_capacity,
    "day": _start_scrubs,
    "wait for disks": _wait,
    "delete surplus": _delete_surplus,
    "corrupt history": _corrupt_history,
    "many writes": _write_many,
    "replace nodes": _replace_nodes,
    "stranded disk": _strand_disk,
    "read-only spare": _make_spare_read_only,
    "outgrown volumes": _outgrow_volumes,
    "attach limit": _reach_attach_limit,
    "unreported exit": _hide_exit,
    "late primary": _outlive_quorum,
}
"""The events that can happen at any time, and lose no data."""

ON_DEMAND = {
    "retire host": _retire_host,
    "reboot drained host": _reboot_drained_host,
    "lose host": _lose_host,
    "sold-out zone": _sell_out_zone,
}
"""The events that need an autoscaler."""

_HANDLERS = {
    **CLOUD,
    **ON_DEMAND,
    "late primary after power cut": _outlive_power_cut,
    "lose majority hosts": _lose_majority_hosts,
    "rollout on a busy cluster": _roll_out_on_busy_cluster,
    "lose awaited host": _lose_awaited_host,
    "approved loss": _approve_loss,
    "failing candidates": _fail_candidates,
    "unschedulable spec": _request_too_much_memory,
    "start deadlines": lambda history, pick, how: outlast_start_deadlines(history, how % 4),
    "admission": _change_admission,
    "repair": lambda history, pick, how: repair(history, rounds=8, decides=True),
}


def apply_cloud_events(history, sequence: list[Event]) -> None:
    """Apply events of this module and all others in order, and check the invariants after each."""
    for event in sequence:
        if event.kind in _HANDLERS:
            _HANDLERS[event.kind](history, event.pick, event.how)
            history.check()
        else:
            apply_events(history, [event])
