"""Helpers that find the nodes of the current service, and that let time pass."""

from datetime import timedelta

from model.ccf_model import Process, service_of
from model.history import History


def primary(history: History) -> Process:
    leader = history.leader()
    assert leader is not None
    return leader


def living(history: History) -> list[Process]:
    key = history.status.service.public_key
    return [p for p in history.ccf.processes.values() if p.alive and service_of(p.log) in (key, None)]


def backups(history: History) -> list[Process]:
    return [p for p in living(history) if p.log and not p.leads]


def wait(history: History, rounds: int = 6) -> None:
    """Let the operator work without any other event."""
    for _ in range(rounds):
        history.reconcile()
        history.pass_time(20)


def run_for(history: History, seconds: float, pause: float = 20) -> None:
    """Reconcile for this long. Time passes quickly while nothing changes, but never with a gap in the watch."""
    end = history.now + timedelta(seconds=seconds)
    while history.now < end:
        before = history.status, history.cluster.outline()
        history.reconcile()
        is_idle = (history.status, history.cluster.outline()) == before
        history.pass_time(pause if is_idle else 1)
