"""Checks that in an outage, the next step is never empty for over three minutes without progress (rule 28).

Progress is measured in the models, not in the status. It means that something gets further than it has been before
in this outage. A new pod, a retry or a new attempt is therefore no progress until it passes its predecessors.
"""

from collections.abc import Hashable, Iterator
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

from ccf_operator.api.status import NetworkStatus
from ccf_operator.controller.observe.observer import LONGEST_GAP
from model.ccf_model import OPEN, majority_of, service_of, status_of
from model.kubernetes_model import Violation

if TYPE_CHECKING:
    from model.history import History

SILENCE_LIMIT = timedelta(minutes=3)


class SilenceTimer:
    """Measures how long an outage has had neither a next step nor progress."""

    def __init__(self) -> None:
        self._reached: set[Hashable] = set()
        self._silent_for = timedelta()
        self._last: tuple[datetime, NetworkStatus] | None = None

    def check(self, history: History) -> None:
        """Call this after each status write."""
        last, self._last = self._last, (history.now, history.status)
        if not _has_outage(history):
            self._reached.clear()
            self._silent_for = timedelta()
            return
        new = set(_milestones(history)) - self._reached
        self._reached |= new
        if new or history.status.next_step or last is None or last[1].next_step:
            self._silent_for = timedelta()
            return
        elapsed = max(history.now - last[0], timedelta())
        # An event can skip hours. They count only if the operator had nothing to do or to say afterwards.
        self._silent_for += elapsed if history.status == last[1] else min(elapsed, LONGEST_GAP)
        if self._silent_for > SILENCE_LIMIT:
            status = history.status
            raise Violation(f"{status.reason} has had no progress and no next step for too long: {status.message}")


def _has_outage(history: History) -> bool:
    """Return whether a network that clients rely on is being recovered, or cannot commit."""
    status = history.status
    if history.deleting or status.is_superseded or status.is_drill_finished:
        return False
    if status.attempt is not None or status.start is not None:
        return True
    if status.is_standby:
        return status.promotion is not None
    return status.service.opened_at is not None and not _commits(history)


def _commits(history: History) -> bool:
    leader = history.leader()
    if leader is None or status_of(leader.log) != OPEN:
        return False
    following = {node.node_id for node in history.ccf.group(leader) if node is leader or not node.rejects_entries}
    return all(majority_of(nodes, following) for _, nodes in leader.active())


def _milestones(history: History) -> Iterator[Hashable]:
    """Yield how far each volume has come. No milestone names a pod or an attempt."""
    for pod in history.cluster.pods.values():
        work = pod.volume, pod.record.command
        if pod.machine is not None:
            yield *work, "scheduled"
        if pod.stage_code == 0:
            yield *work, "staged"
        if (process := pod.process) is None:
            continue
        yield *work, "started"
        if not process.alive:
            yield *work, "terminated"
        elif not process.replaying and service_of(process.log) is not None:
            yield *work, "has ledger", status_of(process.log)
            yield *work, "decrypts", process.reading, process.decrypted
