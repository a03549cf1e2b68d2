"""Votes about nodes that reach a primary after it has lost its quorum, and before it notices."""

from ccf_operator.api.required_action import ActionKind
from model.ccf_model import OPEN, Process, status_of
from model.history import History


def requested_nodes(history: History, leader: Process) -> frozenset[str]:
    """Return the configuration that results if the members do what `requiredAction` asks."""
    action, nodes = history.status.required_action, leader.nodes()
    if action is None or action.kind is not ActionKind.TRUST_OR_REMOVE_NODES:
        return nodes
    targets = [history.ccf.processes[name] for name in action.targets if name in history.ccf.processes]
    trusted = {p.node_id for p in targets if p.alive and p.registered and not p.log}
    return (nodes | trusted) - {p.node_id for p in targets if p.node_id in nodes and not p.alive}


def late_vote(history: History, pick: int, how: int) -> None:
    """A node dies just before the members' vote arrives.

    Depending on `how`, the joiners receive no ledger, or the primary dies too after it has replicated the vote.
    """
    leader, pods = history.leader(), history.processes()
    if leader is None or status_of(leader.log) != OPEN or not pods:
        return
    nodes = requested_nodes(history, leader)
    if nodes == leader.nodes():
        return
    history.kill(pods[pick % len(pods)].name)
    if not leader.alive:
        return
    for process in history.ccf.processes.values():
        process.slow |= how % 4 == 1 and process.node_id in nodes and not process.log
    history.ccf.change_nodes(leader, nodes)
    if how % 4 == 2:
        history.kill(leader.pod)
