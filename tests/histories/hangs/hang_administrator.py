"""An administrator who repairs a hang only as the status advises. A network must become healthy that way.

Each step returns whether the status names it, its condition is true, and it has changed something.
"""

import re

from ccf_operator.api.decision import Action
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import Phase
from ccf_operator.model.names import NODE_PORT, OPERATOR_PORT
from histories.hangs.hang_events import SHORT_LAG, reconnect
from histories.service.load_events import end_overload
from histories.service.power_events import UNSYNCED
from model.checks.hang_invariants import commits, is_stalled_by_rekey, participants
from model.governed import may_give_up
from model.hang_history import POLL, HangHistory
from model.kubernetes_model import Violation
from model.signs_of_life import stop_and_name_as_advised

_PAUSES = (*[POLL] * 8, 120, POLL, 300, POLL, 600, POLL, 3600, *[POLL] * 8)
"""The pauses while nothing changes. A network has settled after the last, because every deadline has then passed."""
_MOST_RECONCILES = 300


def finish(history: HangHistory, patience: int) -> None:
    """Follow the status with the hangs in place. Then end them, and check that nothing is lost or left over.

    The administrator first acts after `patience` reconciles without a change.
    """
    history.note("The administrator arrives.")
    _repair_other_faults(history)
    _follow_status(history, _serves_with_all_nodes, patience)
    history.check_nothing_is_lost()
    history.note("All hangs end.")
    history.heal()
    history.pass_time(1)
    _follow_status(history, _is_clean, patience=1)
    history.check_nothing_is_lost()


def _repair_other_faults(history: HangHistory) -> None:
    history.refused = frozenset()
    history.crashes_after = None
    history.roll_out(paused=False)
    history.cluster.sticks.clear()
    history.free_stuck()
    history.ccf.next_joiners_get.clear()
    history.ccf.next_joiners_lag = [lag for lag in history.ccf.next_joiners_lag if lag <= SHORT_LAG]
    end_overload(history)
    for machine in history.cluster.machines.values():
        machine.cordoned = False
    for process in history.ccf.processes.values():
        process.slow = False
        process.answers_after = 0.0
        process.gets = 10**6


def _serves_with_all_nodes(history: HangHistory) -> bool:
    """A removed node may remain, because it may be impossible to terminate."""
    if history.status.phase is not Phase.RUNNING or not commits(history) or not history.is_rolled_out():
        return False
    serving = {record.node_id for record in history.status.nodes if record.serving}
    return len(serving) == history.spec.nodes and serving == history.leader().nodes() <= participants(history)


def _is_clean(history: HangHistory) -> bool:
    return history.is_healthy() and len(history.processes()) == history.spec.nodes


def _follow_status(history: HangHistory, is_done, patience: int) -> None:
    quiet = 0
    for _ in range(_MOST_RECONCILES):
        quiet = 0 if history.step(_PAUSES[quiet]) else quiet + 1
        if is_done(history):
            return
        history.open_recovered_service()
        history.trust_and_remove()
        if quiet >= patience and _take_a_step(history):
            quiet = 0
            patience = min(patience, 2)
        if quiet == len(_PAUSES):
            required = history.status.required_action
            advice = required.kind if required is not None else "no action"
            raise Violation(f"{history.status.reason} with {advice} names no step that works: {history.status.message}")
    raise Violation(f"the network never settles: {history.status.message}")


def _take_a_step(history: HangHistory) -> bool:
    advice = re.sub(r"(?m)^Warning: .*\n", "", history.status.next_step)  # A warning names disks, but is no step.
    for name, step in _STEPS.items():
        if step(history, advice):
            history.note(f"The administrator {name}.")
            history.counts[f"administrator {name}"] += 1
            history.pass_time(1)
            return True
    return False


def _named_records(history: HangHistory, advice: str):
    required = history.status.required_action
    named = {*re.findall(r"[\w-]+", advice), *(required.targets if required is not None else ())}
    return [record for record in history.status.nodes if named & {record.name, record.volume}]


def _named_hosts(history: HangHistory, advice: str):
    names = {record.machine.name for record in _named_records(history, advice) if record.machine is not None}
    names.update(re.findall(r"\w+", advice))
    return [host for host in history.cluster.machines.values() if host.name in names]


def _reconnect_operator(history: HangHistory, advice: str) -> bool:
    hidden = [pod for pod in history.processes() if pod.process.mute and not history.cluster.machines[pod.machine].cut]
    if str(OPERATOR_PORT) not in advice or not (hidden or history.cut_off_since):
        return False
    history.cut_off_since = None
    for pod in hidden:
        pod.process.mute = False
    return True


def _reconnect_nodes(history: HangHistory, advice: str) -> bool:
    nodes = (pod.process for pod in history.processes())
    cut_off = [node for node in nodes if node.side or node.drops_incoming or node.drops_outgoing]
    if str(NODE_PORT) not in advice:
        return False
    for node in cut_off:
        reconnect(node)
    return bool(cut_off)


def _check_hosts(history: HangHistory, advice: str) -> bool:
    """Taint the named hosts that are off, and reconnect those that turn out to be running."""
    if "out-of-service" not in advice:
        return False
    hosts = [host for host in _named_hosts(history, advice) if not host.works and not host.given_up]
    for host in hosts:
        if host.on:
            host.cut = False
            history.cluster.reconnect_nodes(host.name)
        else:
            history.cluster.declare_host_lost(host.name, deleted=False, lingers=False)
    return bool(hosts)


def _restart_hosts(history: HangHistory, advice: str) -> bool:
    """Restart the named hosts on which a pod stays Terminating. Their disks still hang, so it is tried once."""
    if not re.search(r"[Rr]estart .*Kubernetes node", advice):
        return False
    stuck = {pod.machine for pod in history.cluster.pods.values() if pod.deleting and not pod.terminal}
    hosts = [host.name for host in _named_hosts(history, advice) if host.name in stuck and host.works]
    hosts = [host for host in hosts if host not in history.restarted_hosts]
    history.restarted_hosts.update(hosts)
    for host in hosts:
        history.invariants.record_fault()
        history.cluster.power_off(host, unsynced=UNSYNCED)
        history.cluster.power_on(host)
    return bool(hosts)


def _repair_disks(history: HangHistory, advice: str) -> bool:
    if not re.search(r"\b(disk|storage)\b", advice):
        return False
    named = {*re.findall(r"[\w-]+", advice), *(record.volume for record in _named_records(history, advice))}
    hung = [name for name, claim in history.cluster.claims.items() if claim.hangs and name in named]
    for volume in hung:
        history.cluster.thaw_disk(volume)
    return bool(hung)


def _request_replacement(history: HangHistory, advice: str) -> bool:
    before = history.spec.rollout.replace
    named = " ".join(re.findall(r"kubectl ccf replace bank (.+) -n ", advice)).split()
    new = [name for name in named if name not in before]
    if "the storage works" in advice:
        new = [name for name in new if not history.cluster.claims[history.status.node(name).volume].hangs]
        history.counts["administrator rules out a hung disk"] += bool(new)
    history.roll_out(replace=[*before, *new])
    return bool(new)


def _delete_pods(history: HangHistory, advice: str) -> bool:
    named = " ".join(re.findall(r" delete pod (.+)", advice)).split()
    named = [name for name in named if f"top the primary {name}." not in advice]  # `_stop_primary` decides on those.
    pods = [pod for pod in history.cluster.pods.values() if pod.name in named and not pod.deleting]
    stopped = frozenset(pod.process.node_id for pod in pods if pod.process is not None)
    if commits(history) and not commits(history, without=stopped):
        raise Violation(f"the status advises a step that destroys the quorum: {advice}")
    for pod in pods:
        if "to make room" in advice and not may_give_up(history, pod):
            raise Violation(f"the status advises giving up a voter whose process is not at fault: {advice}")
        history.delete_by_hand(pod.name)
    return bool(pods)


def _stop_primary(history: HangHistory, advice: str) -> bool:
    """The advice can depend on a rekey, of which the administrator knows."""
    leader = history.leader()
    if leader is None or f"top the primary {leader.pod}." not in advice or not is_stalled_by_rekey(leader):
        return False
    if history.cluster.pods[leader.pod].deleting:
        return False
    history.delete_by_hand(leader.pod)
    return True


def _add_hosts(history: HangHistory, advice: str) -> bool:
    """Add a host to each zone for a pod that is reported as unschedulable. That is tried once for each pod."""
    if not history.requires_action(ActionKind.REMOVE_OBSTACLE) and "Add one" not in advice:
        return False
    waiting = {pod.name for pod in history.cluster.pods.values() if pod.machine is None} - history.got_hosts
    history.got_hosts |= waiting
    for zone in "abc" if waiting else "":
        history.cluster.add_host(zone)
    return bool(waiting)


def _bring_hosts_back(history: HangHistory, advice: str) -> bool:
    if not re.search(r"bring back the .*Kubernetes node|can return, bring it back", advice):
        return False
    cluster = history.cluster
    needed = {cluster.claims[pod.volume].machine for pod in cluster.pods.values() if pod.machine is None}
    needed.update(host.name for host in _named_hosts(history, history.status.message))
    hosts = [host for host in cluster.machines.values() if host.name in needed and (host.exists or host.on)]
    hosts = [host for host in hosts if host.given_up or not host.works]
    for host in hosts:
        host.cut = False
        cluster.power_on(host.name)
        cluster.readmit_host(host.name)
    return bool(hosts)


def _resume_rollout(history: HangHistory, advice: str) -> bool:
    before = history.generation
    history.resume_rollout_as_advised()
    return history.generation != before


def _exclude_volumes(history: HangHistory, advice: str) -> bool:
    """An exclusion is only for a volume whose candidate cannot finish."""
    volumes = re.findall(r"^To continue without volume (\S+), run:", advice, re.MULTILINE)
    for pod in history.processes():
        works = history.responds_to_operator(pod) and not history.cluster.claims[pod.volume].hangs
        if pod.volume in volumes and pod.record.attempt is not None and works:
            raise Violation(f"the status advises the exclusion of a candidate that works: {advice}")
    for volume in volumes:
        history.decide(Action.EXCLUDE, volume=volume)
    return bool(volumes)


def _decide(history: HangHistory, advice: str) -> bool:
    """A recovery is only for a service that clients cannot use."""
    before = len(history.decisions)
    token = history.shown_token()
    is_decided = any(decision.spec.token == token and _follows_advice(decision) for decision in history.decisions)
    if token is not None and token in advice and not is_decided and (history.status.attempt or not commits(history)):
        history.make_requested_decision()
    return len(history.decisions) > before


def _follows_advice(decision) -> bool:
    """An exclusion, or a random abort or resume that was refused, leaves the advised decision with that token open."""
    action = decision.spec.action
    is_refused_pause = action in (Action.ABORT, Action.RESUME) and decision.state == "Refused"
    return action is not Action.EXCLUDE and not is_refused_pause


_STEPS = {
    "reconnects the operator": _reconnect_operator,
    "requests a replacement": _request_replacement,
    "reconnects nodes": _reconnect_nodes,
    "stops and names nodes": lambda history, advice: stop_and_name_as_advised(history),
    "checks hosts": _check_hosts,
    "deletes pods": _delete_pods,
    "stops the primary": _stop_primary,
    "adds hosts": _add_hosts,
    "resumes the rollout": _resume_rollout,
    "excludes volumes": _exclude_volumes,
    "makes a decision": _decide,
    "restarts hosts": _restart_hosts,
    "repairs disks": _repair_disks,
    "brings hosts back": _bring_hosts_back,
}
