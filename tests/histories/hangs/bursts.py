"""A burst of writes, in which the nodes refuse most requests while their commits advance."""

from collections.abc import Callable
from datetime import timedelta
from itertools import count

from histories.service.load_events import end_overload
from model.ccf_model import OPEN, Process, status_of
from model.hang_history import HangHistory

STEP = 5
"""The operator reconciles a busy network this often, in seconds."""
WRITES_PER_STEP = 2


def burst(
    history: HangHistory,
    seconds: float,
    *,
    has_slow_backup: bool = False,
    refuses: Callable[[int], bool] = lambda step: step % 4 != 3,
) -> None:
    """Keep the backups' disks one entry behind the primary. `refuses` selects the reconciles that meet the limit."""
    end, limits = history.now + timedelta(seconds=seconds), {}
    for step in count():
        if history.now >= end:
            break
        leader = history.leader()
        if leader is not None and status_of(leader.log[: leader.commit]) == OPEN:
            backups = [one for one in history.ccf.group(leader) if one is not leader]
            for backup in backups:
                limits.setdefault(backup.pod, (backup, backup.gets))
            _write_ahead(history, leader, backups, slow=backups[-1] if has_slow_backup and backups else None)
            for node in (leader, *backups):
                node.has_too_many_uncommitted = refuses(step)
        history.step(pause=STEP)
    for backup, limit in limits.values():
        backup.gets = limit
    end_overload(history)


def _write_ahead(history: HangHistory, leader: Process, backups: list[Process], slow: Process | None) -> None:
    for backup in backups:
        backup.gets = len(backup.log) + 1 if backup is slow else len(leader.log) + WRITES_PER_STEP - 1
    for _ in range(WRITES_PER_STEP):
        history.ccf.write(leader)
    history.record_committed(leader)
