"""Models the nodes that run after their hosts were declared lost: how the operator sees them, and who stops them."""

import re
from typing import TYPE_CHECKING

from ccf_operator.api.decision import Action, DecisionState
from ccf_operator.contract.volume_annotation import read_annotation
from ccf_operator.domain.nodes import active_writers
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.recovery.tokens import stopped_nodes_token
from ccf_operator.model.labels import VOLUME_ANNOTATION
from model.kubernetes_model import Violation

if TYPE_CHECKING:
    from model.history import History


class Rechecks:
    """The observer's queries of nodes without pods. They run in the background, so the next reconcile gets a result."""

    def __init__(self) -> None:
        self._responded: set[str] = set()

    def latest(self, history: History, pods) -> frozenset[str]:
        asked = {record.name for record in active_writers.nodes_to_recheck(history.status, pods) if record.pod_ip}
        known = frozenset(asked & self._responded)
        self._responded = asked & {pod.name for pod in history.cluster.pods_and_orphans() if history.can_answer(pod)}
        return known


class SignsOfLife:
    """Checks that a node which answered despite a declaration does not count as terminated while it runs (rule 2)."""

    def __init__(self) -> None:
        self._seen: set[str] = set()
        self._decisions: set[str] = set()

    def forget(self, history: History) -> None:
        """Call this after the status is replaced. Evidence remains if a PVC has it, and the status has its node."""
        annotations = (read_annotation(it.annotations.get(VOLUME_ANNOTATION)) for it in history.cluster.claims.values())
        self._seen &= {
            name
            for annotation in filter(None, annotations)
            for name, sighting in (annotation.sightings or {}).items()
            if not sighting.ended and (record := history.status.node(name))
            if sighting.number > (record.sightings or 0)
        }

    def check(self, history: History, observation: Observation) -> None:
        """Call this after the status of the reconcile with this observation is written."""
        self._record_named_nodes(history)
        if history.deleting or history.status.outdated is not None or observation.status.outdated is not None:
            return
        self._record_answers(observation)
        for name in self._seen:
            record = history.status.node(name)
            if history.ccf.processes[name].alive and (record is None or record.ended is not None):
                raise Violation(f"{name} counts as terminated, although it outlived a declaration and was not named")

    def _record_named_nodes(self, history: History) -> None:
        applied = {record.uid for record in history.status.decisions if record.state is DecisionState.APPLIED}
        for decision in history.decisions:
            if decision.uid in applied - self._decisions:
                self._seen.difference_update(decision.spec.stopped_nodes or ())
        self._decisions |= applied

    def _record_answers(self, observation: Observation) -> None:
        self._seen |= observation.responding_without_pod
        if observation.machines is None:
            return  # The operator cannot read Nodes, so it sees no declaration.
        for record in observation.status.nodes:
            answers, pod = observation.answers.get(record.name), observation.pods.get(record.name)
            if answers is None or not answers.reached or pod.uid != record.pod_uid or record.machine is None:
                continue
            host = observation.machines.get(pod.machine)
            if host is None or host.out_of_service:
                self._seen.add(record.name)
            elif host.ready and not pod.deleting:
                self._seen.discard(record.name)


def seen_alive(history: History) -> list[str]:
    return [record.name for record in history.status.nodes if record.alive_evidence is not None]


def stop(history: History, names: list[str]) -> None:
    for name in names:
        if name in history.ccf.processes:
            history.ccf.processes[name].kill()


def abort_naming(history: History, names: list[str]) -> None:
    token = stopped_nodes_token(history.cluster.network_uid, history.status)
    history.decide(Action.ABORT, token=token, stopped_nodes=names)


def stop_and_name_as_advised(history: History) -> bool:
    """Stop the nodes that the status names, confirm that, and resume. Return whether the status advised it."""
    names = re.findall(r"--stopped-node (\S+)", history.status.next_step)
    if not names:
        return False
    was_paused = history.status.paused is not None
    stop(history, names)
    history.reconcile()  # The operator's last query of the nodes may still have had an answer.
    abort_naming(history, names)
    history.reconcile()
    if history.status.paused is not None and not was_paused:
        history.decide(Action.RESUME)
    return True


def abort(history: History, pick: int, how: int) -> None:
    """Abort with no names, with some or all nodes that were seen alive, or with a wrong name too.

    The administrator stops the named nodes first, unless `how` is above 5. The operator cannot always notice that.
    """
    names = seen_alive(history)[pick % 2 :]
    if how < 3 or not names:
        history.decide(Action.ABORT)
        return
    if how <= 5:
        stop(history, names)
        history.reconcile()
    abort_naming(history, [*names, "unknown"] if how == 3 else names)


def abort_and_resume(history: History, pick: int, how: int) -> None:
    abort(history, pick, how)
    for _ in range(1 + pick % 3):
        history.reconcile()
    history.decide(Action.RESUME)


def flap(history: History, pick: int, how: int) -> None:
    """The operator briefly reaches the nodes on hosts that were declared lost. A taint can be withdrawn meanwhile."""
    hosts = [host for host in history.cluster.machines.values() if host.on and host.given_up and host.cut]
    tainted = [host for host in hosts if host.tainted]
    for host in hosts:
        history.cluster.reconnect_nodes(host.name)
    for _ in range(3):
        history.reconcile()
    for host in hosts:
        history.cluster.disconnect_host(host.name)
    for is_tainted in (False, True):
        for host in tainted if how % 4 == 3 else ():
            host.tainted = is_tainted
        history.reconcile()


DECISIONS = {
    "abort": abort,
    "abort and resume": abort_and_resume,
    "resume": lambda history, pick, how: history.decide(Action.RESUME),
}
