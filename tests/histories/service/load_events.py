"""Events of a service that clients or members strain. `pick` selects nodes, and `how` a variant."""

from collections.abc import Callable

from histories.service.late_votes import late_vote
from model.ccf_model import OPEN, status_of
from model.consortium import ALICE
from model.history import History


def _overload(limit: str) -> Callable[[History, int, int], None]:
    """Bring one node of an open service to a limit, or all of them if `how` is odd."""

    def happen(history: History, pick: int, how: int) -> None:
        nodes = [pod.process for pod in history.processes() if status_of(pod.process.log) == OPEN]
        for node in nodes if how % 2 or not nodes else [nodes[pick % len(nodes)]]:
            setattr(node, limit, True)

    return happen


def end_overload(history: History, _pick: int = 0, _how: int = 0) -> None:
    for process in history.ccf.processes.values():
        process.has_too_many_uncommitted = process.has_write_backlog = False


def _propose_from_the_future(history: History, pick: int, how: int) -> None:
    """A member's clock is up to a week ahead."""
    if (leader := history.leader()) is not None and not leader.is_overloaded:
        ahead = 60 + how * 86_400
        history.consortium.recent.submit_from_the_future(leader, ALICE, int(history.now.timestamp()) + ahead)


def _vote_behind_a_write(history: History, pick: int, how: int) -> None:
    """A late vote arrives while a write is still on its way to the backups."""
    history.write(to=[])
    late_vote(history, pick, how)


LOAD: dict[str, Callable[[History, int, int], None]] = {
    "too many uncommitted": _overload("has_too_many_uncommitted"),
    "write backlog": _overload("has_write_backlog"),
    "end overload": end_overload,
    "future proposals": _propose_from_the_future,
    "vote behind a write": _vote_behind_a_write,
}
