"""Drives a network into a recovery whose members are asked while one joiner is still pulling its image."""

from ccf_operator.api.node_status import PodState
from model.steps.scenarios import is_awaiting_members, kill, names, reconcile_until


def without_third_node(history):
    """Crash an open network of three nodes, and return it once the members are asked."""
    kill(history)
    reconcile_until(history, lambda: history.status.attempt and len(history.processes()) == 3)
    history.cluster.sticks = [PodState.PULLING]
    reconcile_until(history, lambda: is_awaiting_members(history), passes=200)
    history.settle()
    return history


def start_third_node(history):
    """Let the late joiner start and join, without a reconcile. Return its pod."""
    before = names(history)
    history.free_stuck()
    history.pass_time(1)
    [pod] = [pod for pod in history.processes() if pod.name not in before]
    assert pod.process.joined
    return pod
