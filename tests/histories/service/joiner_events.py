"""Events for joiners that run but never reach their service. `pick` and `how` select a variant."""

from collections.abc import Callable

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


ARRIVALS: dict[str, Callable[[History, int, int], None]] = {
    "joiners never arrive": _lose_join_requests,
    "joiner arrives": _deliver_join_requests,
    "wait for joiners": _wait_for_joiners,
    "change pod settings": _change_pod_settings,
}
