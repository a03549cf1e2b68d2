"""Events for joiners that do not start, or never reach their service. `pick` and `how` select a variant."""

from collections.abc import Callable

from ccf_operator.api.node_status import PodState
from histories.service.recovery_steps import replace_as_advised, set_nodes
from model.history import History


def _lose_join_requests(history: History, pick: int, how: int) -> None:
    """The bits of `how` say which of the next three joiners arrive. At least one does not."""
    history.ccf.next_joiners_arrive = [bool(how % 7 & bit) for bit in (1, 2, 4)]


def _deliver_join_requests(history: History, pick: int, how: int) -> None:
    """One joiner arrives late, such as during the vote or after the operator has decided to stop it."""
    if lost := [process for process in history.ccf.processes.values() if process.alive and process.never_arrives]:
        lost[pick % len(lost)].never_arrives = False


def _wait_for_joiners(history: History, pick: int, how: int) -> None:
    """The operator keeps watching for up to three minutes, so that its timers for joiners run out."""
    for _ in range(1 + how):
        history.reconcile()
        history.reconcile()
        history.pass_time(22)


def _change_pod_settings(history: History, pick: int, how: int) -> None:
    history.request_memory(f"{600 + pick}Mi" if how % 4 else None)


def _stop_joiner_pods(history: History, pick: int, how: int) -> None:
    """The next pods get no image or no disk, or stay in `stage`. They need not all have the same fault."""
    faults = (PodState.PULLING, PodState.ATTACHING, PodState.STAGING)
    history.cluster.sticks = [faults[pick % 3], faults[how % 3]] * (1 + how)


def _open_alone(history: History, pick: int, how: int) -> None:
    """An administrator sets `spec.nodes` to 1 as advised, and a GitOps tool reverts that a moment later."""
    if '{"spec":{"nodes":1}}' in history.status.next_step:
        for nodes in (1, history.spec.nodes):
            set_nodes(history, nodes)
            history.reconcile()


ARRIVALS: dict[str, Callable[[History, int, int], None]] = {
    "joiners never arrive": _lose_join_requests,
    "joiner arrives": _deliver_join_requests,
    "wait for joiners": _wait_for_joiners,
    "joiner pods stick": _stop_joiner_pods,
    "open alone": _open_alone,
    "replace as advised": lambda history, _pick, _how: replace_as_advised(history),
    "change pod settings": _change_pod_settings,
}
