"""Random events that Hypothesis generates and applies to a network's history."""

from collections.abc import Callable
from dataclasses import dataclass

from hypothesis import strategies as st

from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import PodState
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.status import Counters
from ccf_operator.domain import effects as fx
from histories.service.joiner_events import ARRIVALS
from histories.service.late_votes import late_vote
from histories.service.load_events import LOAD
from histories.service.platform_events import PLATFORM
from histories.service.power_events import POWER
from model.history import History
from model.kubernetes_model import Machine, Pod
from model.signs_of_life import DECISIONS, flap

REFUSABLE: tuple[type[fx.Effect], ...] = (
    fx.CreateNode,
    fx.DeletePod,
    fx.LabelPod,
    fx.CreateClaim,
    fx.ReleasePod,
    fx.AnnotateClaim,
    fx.ScanVolume,
    fx.DeleteConfigMap,
    fx.UngatePod,
    fx.SetGovernanceLabel,
    fx.ApplyGovernanceService,
)
"""Kinds of effects that a policy, a quota or a webhook may refuse."""


@dataclass(frozen=True)
class Event:
    """One event. `pick` selects its target, and `how` selects a variant."""

    kind: str
    pick: int = 0
    how: int = 0

    def __repr__(self) -> str:
        return f"({self.kind!r}, {self.pick}, {self.how})"


def _pod(history: History, pick: int) -> Pod | None:
    pods = history.processes()
    return pods[pick % len(pods)] if pods else None


def _machine(history: History, pick: int) -> Machine:
    machines = list(history.cluster.machines.values())
    return machines[pick % len(machines)]


def _reconcile(history: History, pick: int, how: int) -> None:
    history.reconcile(stop_after=how if pick == 1 else None, lost_update=pick == 2)


def _reconcile_repeatedly(history: History, pick: int, how: int) -> None:
    for _ in range(how + 1):
        history.reconcile()


def _on_pod(act: Callable[[History, Pod, int], None]) -> Callable[[History, int, int], None]:
    def happen(history: History, pick: int, how: int) -> None:
        if (pod := _pod(history, pick)) is not None:
            act(history, pod, how)

    return happen


def _freeze(_: History, pod: Pod, how: int) -> None:
    if pod.process is not None:
        pod.process.frozen = how % 2 == 0


def _mute(_: History, pod: Pod, how: int) -> None:
    if pod.process is not None:
        pod.process.mute = how % 2 == 0


def _impostor(_: History, pod: Pod, how: int) -> None:
    pod.impostor = how % 2 == 0


def _slow(_: History, pod: Pod, how: int) -> None:
    if pod.process is not None:
        pod.process.slow = how % 2 == 0


def _corrupt_private_ledger(_: History, pod: Pod, how: int) -> None:
    if pod.process is not None:
        pod.process.rotten = True


def _lie(history: History, pod: Pod, how: int) -> None:
    """Make a candidate that has no result yet report false values."""
    attempt = history.status.attempt
    unknown = {c.node for c in attempt.candidates if c.result is None} if attempt is not None else set()
    if pod.process is not None and pod.name in unknown:
        pod.process.lie = 1 + how % 3


def _event_during_observation(history: History, pick: int, how: int) -> None:
    """Apply an event during an observation, so that the cluster state is older than the nodes' responses."""
    meanwhile: tuple[Callable[[], None], ...] = (
        lambda: _on_pod(lambda history, pod, how: history.kill(pod.name))(history, pick, how),
        lambda: _on_pod(lambda history, pod, how: history.delete_by_hand(pod.name))(history, pick, how),
        lambda: _power(history, pick, how),
        lambda: history.pass_time(3),
        lambda: history.submit_shares(),
    )
    history.reconcile(between=meanwhile[how % len(meanwhile)])


def _partition(history: History, pick: int, how: int) -> None:
    for number, pod in enumerate(history.processes()):
        if pod.process is not None:
            pod.process.side = (pick >> number) & 1 if how % 3 else 0
    if how % 3 == 1:
        for pod in history.processes():
            history.append_uncommitted(pod.name, how)


def _write(history: History, pick: int, how: int) -> None:
    pods = [pod.name for number, pod in enumerate(history.processes()) if (how >> number) & 1]
    history.write(to=None if pick % 2 else pods)


def _power(history: History, pick: int, how: int) -> None:
    machine = _machine(history, pick)
    if machine.on:
        history.cluster.power_off(machine.name)
    elif how % 3 == 0:
        history.cluster.power_on(machine.name, says="Error" if pick % 2 else "Unknown")
    elif how % 3 == 1:
        machine.tainted = True
    else:
        machine.exists = False


def _power_cut(history: History, pick: int, how: int) -> None:
    machine = _machine(history, pick)
    if machine.on:
        history.cluster.power_off(machine.name, unsynced=how)


def _disconnect_kubelet(history: History, pick: int, how: int) -> None:
    _machine(history, pick).cut = how % 2 == 0


def _disconnect_operator(history: History, _pick: int, how: int) -> None:
    """Disconnect the operator from all nodes, or reconnect it."""
    if how % 2 == 0:
        history.cut_operator_off()
    else:
        history.cut_off_since = None


def _declare_hosts_lost(history: History, pick: int, how: int) -> None:
    """Declare hosts lost while they are still running.

    A switch or firewall separates the hosts from the API server and the operator. Their CCF nodes still reach each
    other and their clients. An administrator or the cloud controller then taints the hosts out-of-service or deletes
    their Nodes. Pod deletion can be delayed, for example by a failover of the controller manager.
    """
    for number, machine in enumerate(history.cluster.machines.values()):
        if machine.on and (pick >> number) & 1:
            history.cluster.disconnect_host(machine.name)
            history.cluster.declare_host_lost(machine.name, deleted=how % 2 == 1, lingers=how % 4 > 1)


def _reconnect_hosts(history: History, pick: int, how: int) -> None:
    """Reconnect some hosts, or all if `pick` is 0.

    `how` selects whether their taints and Node deletions are undone, and whether their kubelets reconnect too.
    """
    for number, machine in enumerate(history.cluster.machines.values()):
        if not machine.on or not (machine.given_up or machine.cut) or (pick and not (pick >> number) & 1):
            continue
        history.cluster.reconnect_nodes(machine.name)
        if how % 4 > 0:
            history.cluster.readmit_host(machine.name)
        machine.cut = machine.cut and how % 4 < 2


def _refuse(history: History, pick: int, how: int) -> None:
    """Make the API server refuse some kinds of effects, or none if `how` is 0."""
    history.refused = (
        frozenset(kind for number, kind in enumerate(REFUSABLE) if (pick >> (number % 5)) & 1) if how else frozenset()
    )


def _shares(history: History, pick: int, how: int) -> None:
    history.submit_shares(reading=pick % 4, commit=pick % 8 != 4)
    if how % 4 == 3 and (leader := history.recovering_leader()) is not None:
        history.kill(leader.pod)


def _lose_claim(history: History, pick: int, how: int) -> None:
    if names := sorted(history.cluster.claims):
        history.lose_claim(names[pick % len(names)])


def _delete_claim(history: History, pick: int, how: int) -> None:
    """Delete one PVC, or all if `how` is 7, even if in use. `how` also selects whether the volumes are retained."""
    claims = sorted(name for name, claim in history.cluster.claims.items() if not claim.deleting)
    if claims:
        chosen = claims if how == 7 else [claims[pick % len(claims)]]
        history.delete_claims(*chosen, retained=how % 2 == 0)


def _damage(history: History, pick: int, how: int) -> None:
    if names := sorted(history.cluster.claims):
        history.cluster.claims[names[pick % len(names)]].damage = how


def _lose_status(history: History, pick: int, how: int) -> None:
    if how == 0:
        history.lose_status()


def _old_status(history: History, pick: int, how: int) -> None:
    history.restore_older_status((1, 3, 8, 20, 60, 10**6)[pick % 6])


def _edited_status(history: History, pick: int, how: int) -> None:
    """Edit the status so that some fields are missing or wrong."""
    status = history.status
    edits: tuple[dict[str, object], ...] = (
        {"nodes": []},
        {"volumes": []},
        {"service": ServiceStatus()},
        {"nodes": [], "volumes": []},
        {"nodes": status.nodes[1:]},
        {"volumes": status.volumes[:-1]},
        {"counters": Counters()},
        {"configuration": None, "high_water_mark": None},
    )
    others: tuple[dict[str, object], ...] = (
        {"nodes": [record.model_copy(update={"attempt": 7}) for record in status.nodes]},
        {"nodes": [record.model_copy(update={"attempt": None}) for record in status.nodes]},
        {"nodes": [record.model_copy(update={"generation": record.generation + 1}) for record in status.nodes]},
        {"nodes": [record.model_copy(update={"generation": 0}) for record in status.nodes]},
        {"volumes": [volume.model_copy(update={"lineage": []}) for volume in status.volumes]},
        {"volumes": [volume.model_copy(update={"next_generation": 0}) for volume in status.volumes]},
        {"attempt": None},
    )
    chosen = others if pick >= 24 else edits
    history.edit_status(**chosen[how % len(chosen)])


def _nodes(history: History, pick: int, how: int) -> None:
    history.spec = history.spec.model_copy(update={"nodes": 1 + how % 4})
    history.generation += 1


def _decide(history: History, pick: int, how: int) -> None:
    volumes = sorted(history.cluster.claims)
    volume = volumes[pick % len(volumes)] if volumes else None
    action = (Action.APPROVE, Action.ABORT, Action.RESUME, Action.EXCLUDE, Action.PIN)[how % 5]
    history.decide(action, volume=volume if action in (Action.EXCLUDE, Action.PIN) else None)


def _decide_late(history: History, pick: int, how: int) -> None:
    """Approve with an earlier token, which must not affect the current choice."""
    history.shown_token()
    if history.tokens:
        history.decide(Action.APPROVE, token=history.tokens[pick % len(history.tokens)])


def _fill(history: History, pick: int, how: int) -> None:
    """Fill a volume, or free its disk space."""
    if names := sorted(history.cluster.claims):
        change = history.cluster.drain if how % 4 == 0 else history.cluster.fill
        change(names[pick % len(names)])


def _lag(history: History, pick: int, how: int) -> None:
    """Limit how many ledger entries the next joiners receive."""
    history.ccf.next_joiners_get = [(0, 3, 8, 10**6)[(pick + number) % 4] for number in range(1 + how % 3)]


def _stuck(history: History, pick: int, how: int) -> None:
    """Make the next pods get stuck in one state, or unblock the stuck pods."""
    states = (PodState.ATTACHING, PodState.PULLING, PodState.CREATING, PodState.STAGING, PodState.STAGED)
    if how < 5:
        history.cluster.sticks += [states[how]] * (1 + pick % 3)
    else:
        history.free_stuck()


STATUS_FIELDS = (
    "service",
    "configuration",
    "high_water_mark",
    "counters",
    "nodes",
    "volumes",
    "start",
    "attempt",
    "prior_networks",
    "paused",
    "adopted",
    "decisions",
    "history",
    "quorum",
)
"""The status fields that decisions depend on."""


def _restore_status_field(history: History, pick: int, how: int) -> None:
    """Restore one field from an older status, and keep the others."""
    if history.statuses:
        older = history.statuses[max(0, len(history.statuses) - 1 - (1, 3, 8, 14, 20, 40, 60, 10**6)[how])]
        part = STATUS_FIELDS[pick % len(STATUS_FIELDS)]
        history.edit_status(**{part: getattr(older, part)})


IN_USE_DELETIONS: dict[str, Callable[[History, int, int], None]] = {"delete claim": _delete_claim}
"""Events that delete a resource that is in use."""

STATUS_EDITS: dict[str, Callable[[History, int, int], None]] = {
    "old status": _old_status,
    "edited status": _edited_status,
    "old part": _restore_status_field,
}
"""Events that restore an older status or edit the status."""

EVENT_HANDLERS: dict[str, Callable[[History, int, int], None]] = {
    "pass": _reconcile,
    "torn pass": _event_during_observation,
    "passes": _reconcile_repeatedly,
    "write": _write,
    "kill": _on_pod(lambda history, pod, how: history.kill(pod.name)),
    "delete": _on_pod(lambda history, pod, how: history.delete_by_hand(pod.name)),
    "freeze": _on_pod(_freeze),
    "mute": _on_pod(_mute),
    "impostor": _on_pod(_impostor),
    "slow": _on_pod(_slow),
    "stuck": _stuck,
    "rot": _on_pod(_corrupt_private_ledger),
    "lie": _on_pod(_lie),
    "partition": _partition,
    "fill": _fill,
    "lag": _lag,
    "power": _power,
    "power cut": _power_cut,
    "cut": _disconnect_kubelet,
    "operator cut off": _disconnect_operator,
    "believed gone": _declare_hosts_lost,
    "came back": _reconnect_hosts,
    "nodes answer briefly": flap,
    "late": lambda history, pick, how: history.apply_delayed_effects(),
    "time": lambda history, pick, how: history.pass_time((1, 35, 130, 700)[how % 4]),
    "accept": lambda history, pick, how: history.accept(),
    "shares": _shares,
    "trust": lambda history, pick, how: history.trust_and_remove(),
    "late vote": late_vote,
    "nodes": _nodes,
    "lose status": _lose_status,
    **STATUS_EDITS,
    "refuse": _refuse,
    "lose claim": _lose_claim,
    "damage": _damage,
    "start": lambda history, pick, how: history.start_recovery(),
    "decide": _decide,
    "decide late": _decide_late,
    **DECISIONS,
    **IN_USE_DELETIONS,
    **PLATFORM,
}

ADMINISTRATOR_EVENTS = frozenset({"decide", "decide late", "start", *DECISIONS})
STATUS_FAULTS = frozenset({"lose status", *STATUS_EDITS})
"""Events that can erase proof of termination, so that an administrator may have to start the recovery."""
LOSSY = frozenset({"power cut", "lose claim", "damage", "lie", "take finalizer", *IN_USE_DELETIONS}) | STATUS_FAULTS
"""Events that can lose data, so that a recovery may need approval."""

WITHOUT_DECISIONS = tuple(kind for kind in EVENT_HANDLERS if kind not in ADMINISTRATOR_EVENTS)
HARMLESS = tuple(kind for kind in WITHOUT_DECISIONS if kind not in LOSSY)
_FREQUENT = ("pass", "passes", "passes", "write", "kill", "delete", "accept", "shares")


def events(*kinds: str, least: int = 12, most: int = 60) -> st.SearchStrategy[list[Event]]:
    """Return a strategy for event sequences that favours reconciles, writes, terminations and member actions."""
    drawn = st.sampled_from([*kinds, *(kind for kind in _FREQUENT if kind in kinds)])
    return st.lists(st.builds(Event, drawn, st.integers(0, 31), st.integers(0, 7)), min_size=least, max_size=most)


def event_sequence(*steps: str | tuple[str, int, int]) -> list[Event]:
    """Build a fixed sequence, such as a regression example. A name alone means that `pick` and `how` are 0."""
    return [Event(step, 0, 0) if isinstance(step, str) else Event(*step) for step in steps]


def apply_events(history: History, sequence: list[Event]) -> None:
    """Apply the events in order, and check the invariants after each."""
    for event in sequence:
        (EVENT_HANDLERS | POWER | LOAD | ARRIVALS)[event.kind](history, event.pick, event.how)
        history.check()
