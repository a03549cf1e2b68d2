"""Networks that have a quorum but fail their clients."""

from dataclasses import replace
from datetime import timedelta

from ccf_operator.ccf.node_responses import Sessions
from model.governed import opened
from model.steps.running_service import backups

FULL, FREE = {"client": Sessions(1000, 1000)}, {"client": Sessions(999, 1000)}
READY, REFUSING, STUCK = ("True", "Running"), ("False", "ConnectionLimitReached"), ("False", "CommitsStalled")


def condition(history, kind="Ready"):
    return next((one.status, one.reason) for one in history.status.conditions if one.type == kind)


def run(history, seconds, step=5):
    """Return the states that the Ready condition has during that time."""
    end, seen = history.now + timedelta(seconds=seconds), set()
    while history.now < end:
        history.reconcile()
        seen.add(condition(history))
        history.pass_time(step)
    return seen


def report(history, sessions, **by_node):
    model = type(history.ccf).answers
    history.ccf.answers = lambda node: replace(model(history.ccf, node), sessions=by_node.get(node.pod, sessions))


def with_full_nodes(sessions=FULL):
    history = opened()
    report(history, sessions)
    assert run(history, 55) == {READY}
    run(history, 15)
    assert condition(history) == REFUSING
    return history


def with_stuck_backups():
    history = opened()
    for node in backups(history):
        node.slow = True
    history.write()
    assert STUCK not in run(history, 55)
    run(history, 25)
    assert condition(history) == STUCK
    return history
