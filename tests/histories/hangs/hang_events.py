"""Random hangs and their ends. `pick` selects a node, and `how` a variant."""

from ccf_operator.api.node_status import StopReason
from histories.cloud.cloud_events import apply_cloud_events
from histories.hangs.bursts import burst
from histories.service.events import Event
from histories.service.power_events import UNSYNCED
from model.checks.hang_invariants import participants
from model.hang_history import WAIT, HangHistory

SHORT_LAG, LONG_LAG = 1.0, 90.0
"""The seconds by which a healthy follower, and one that cannot keep up, trail the primary."""


def _on_working_node(act):
    """Prefer a node without a fault, so that faults add up."""

    def happen(history, pick, how):
        running = [pod for pod in history.processes() if pod.process.runs]
        working = participants(history)
        pods = [pod for pod in running if pod.process.node_id in working and how < 6] or running
        if pods:
            pod = pods[pick % len(pods)]
            history.note(f"  on {pod.name} ({pod.machine})")
            act(history, pod)

    return happen


def _set(fault):
    return _on_working_node(lambda history, pod: setattr(pod.process, fault, True))


def _cut_off(history, pod):
    pod.process.side = 1 + max(process.side for process in history.ccf.processes.values())


def _reject_entries(history, pod):
    pod.process.rejects_entries = not pod.process.leads
    history.write()


def _delay_sync(history, pod):
    """The disk is too slow for the sync, but the node's own writes still reach the page cache."""
    pod.sync_hangs_since = pod.sync_hangs_since or history.now


def _isolate_host(history, pod):
    """Its kubelet cannot stop the node, which therefore can return long after its removal."""
    history.cluster.disconnect_host(pod.machine)
    _cut_off(history, pod)


def _declare_majority_lost(history, pick, how):
    """A majority is cut off, and its hosts are tainted or deleted. Its nodes still reach each other."""
    pods = [pod for pod in history.processes() if pod.process.runs]
    for pod in (pods * 2)[pick % max(len(pods), 1) :][: history.spec.nodes // 2 + 1]:
        pod.process.side = -1
        history.cluster.disconnect_host(pod.machine)
        history.cluster.declare_host_lost(pod.machine, deleted=how % 4 == 1, lingers=False)


def _cut_all_off(history, pick, how):
    for pod in history.processes():
        _cut_off(history, pod)


def reconnect(process):
    process.side = 0
    process.drops_incoming = process.drops_outgoing = False


def _end_hangs(history, pick, how):
    """End the faults of all nodes, or of some if `how` is odd. Kubelets stay disconnected unless `how` is above 3."""
    for number, pod in enumerate(history.cluster.pods_and_orphans()):
        if pod.process is None or (how % 2 and (pick >> number) & 1):
            continue
        reconnect(pod.process)
        pod.process.frozen = pod.process.rejects_entries = pod.process.mute = False
        history.cluster.thaw_disk(pod.volume)
        if how > 3:
            history.cluster.machines[pod.machine].cut = False
            history.cluster.power_on(pod.machine)


def _flap(history, pick, how):
    """Hung processes resume and commit between two reconciles, and then hang again."""
    hung = [pod.process for pod in history.processes() if pod.process.frozen]
    for is_frozen in (False, True):
        for process in hung:
            process.frozen = is_frozen
        history.pass_time(1)
        history.write()


def _hang_newest(history, pick, how):
    """Apply any hang to the newest node, which is often a joiner or a candidate."""
    list(HANGS.values())[pick % len(HANGS)](history, -1, 7)


def _stall_joiners(history, pick, how):
    """The next one to three joiners acknowledge a few entries, and then accept no more."""
    history.ccf.next_joiners_get = [1 + pick % 3] * (1 + how % 3)


def _write_steadily(history, pick, how):
    """Clients write from now on. One backup lags a little unless `pick` is odd, and so do all later joiners."""
    history.has_steady_writes = True
    history.ccf.next_joiners_lag = [SHORT_LAG] * 20
    backups = [pod.process for pod in history.processes() if not pod.process.leads]
    if backups and pick % 2 == 0:
        backups[how % len(backups)].lags_by = SHORT_LAG


def _slow_down_joiners(history, pick, how):
    """The next one or two joiners follow the primary, but stay far behind while clients write."""
    history.ccf.next_joiners_lag[:0] = [LONG_LAG] * (1 + how % 2)


def _run_until(has_happened):
    """Run until a short-lived state, and up to two reconciles longer, so that the next event meets that state."""

    def happen(history, pick, how):
        for _ in range(14):
            history.step()
            if has_happened(history.status):
                break
            history.trust_and_remove()
        for _ in range(how % 3):
            history.reconcile()

    return happen


def _until_proposal(history, pick, how):
    """Run until the status asks for a vote, and let a member propose it. The vote stays open."""
    for _ in range(14):
        history.step()
        history.propose_node_changes()
        if history.consortium.open:
            break


def _miss_answer(history, pick, how):
    """One reconcile gets no answer from the primary or from one node, no node table, or no proposals."""
    leader = history.leader()
    nodes = [pod.process for pod in history.processes() if not pod.process.mute]
    missed = {0: [node for node in nodes if node is leader], 1: nodes[pick % 4 :][:1]}.get(how % 4, [])
    for node in missed:
        node.mute = True
    history.lists_nodes, history.consortium.lists_proposals = how % 4 != 2, how % 4 != 3
    history.reconcile()
    history.lists_nodes = history.consortium.lists_proposals = True
    for node in missed:
        node.mute = False


def _outlast_start_deadline(history, pick, how):
    history.pass_time(history.spec.recovery.start_deadline.total_seconds())
    history.run(WAIT / 2)


def _watch_closely(history, pick, how):
    """Reconcile every few seconds, so that the operator decides while the poll of a hung node is pending."""
    for _ in range(3 + how % 3):
        history.step(pause=pick % 3)


def _crash_operator(history, pick, how):
    """The operator crashes in the middle of a later plan. Its remaining requests may arrive late."""
    history.crashes_after = pick % 4
    history.delays_pending_effects = how % 2 == 1


def _burst(history, pick, how):
    """Clients keep every node at its limit for up to five minutes. If `pick` is odd, one backup is half as fast."""
    burst(history, seconds=WAIT * (1 + how % 5), has_slow_backup=pick % 2 == 1)


def _rekey(history, pick, how):
    """Three in four rekeys race with a write. In one of four, the operator cannot read the logs."""
    history.stall_logs.are_readable = pick % 4 != 3
    history.rekey(races=how % 4 != 3)


SILENT = {
    "hang": _set("frozen"),
    "hang disk": _on_working_node(lambda history, pod: history.hang_disk(pod.name)),
    "dead host": _on_working_node(lambda history, pod: history.cluster.power_off(pod.machine, unsynced=UNSYNCED)),
    "isolate host": _on_working_node(_isolate_host),
}
HANGS = {
    **SILENT,
    "cut off": _on_working_node(_cut_off),
    "drop incoming": _set("drops_incoming"),
    "drop outgoing": _set("drops_outgoing"),
    "reject entries": _on_working_node(_reject_entries),
}
_HARMLESS = {
    "end hangs": _end_hangs,
    "run": lambda history, pick, how: history.run(WAIT * (how + 1) / 3),
    "until joiner": _run_until(lambda status: any(record.joined_at is None for record in status.live_nodes())),
    "until removal": _run_until(lambda status: any(record.stop is StopReason.RETIRED for record in status.nodes)),
    "until attempt": _run_until(lambda status: status.attempt is not None),
    "until winner": _run_until(lambda status: status.attempt is not None and status.attempt.winner is not None),
    "until stop": _run_until(lambda status: any(record.stop is StopReason.REKEY_STALLED for record in status.nodes)),
    "until proposal": _until_proposal,
    "outlast deadline": _outlast_start_deadline,
    "run briefly": lambda history, pick, how: history.run(WAIT / 2),
    "watch closely": _watch_closely,
    "crash operator": _crash_operator,
}
_HANDLERS = {
    **HANGS,
    **_HARMLESS,
    "exit": _on_working_node(lambda history, pod: history.kill(pod.name)),
    "burst": _burst,
    "rekey": _rekey,
    "hide": _set("mute"),
    "slow sync": _on_working_node(_delay_sync),
    "miss answer": _miss_answer,
    "flap": _flap,
    "hang newest": _hang_newest,
    "stall joiners": _stall_joiners,
    "steady writes": _write_steadily,
    "slow joiners": _slow_down_joiners,
    "cut all off": _cut_all_off,
    "declare majority lost": _declare_majority_lost,
}
_NO_FAULTS = frozenset({*_HARMLESS, "write", "pass", "passes", "trust", "accept", "conflicts"})


def apply_hang_events(history: HangHistory, sequence: list[Event]) -> None:
    """Apply events of this module and all others in order, and check the invariants after each."""
    for event in sequence:
        history.note(repr(event))
        if event.kind not in _NO_FAULTS:
            history.invariants.record_fault()
        if event.kind in _HANDLERS:
            _HANDLERS[event.kind](history, event.pick, event.how)
            history.check()
        else:
            apply_cloud_events(history, [event])
