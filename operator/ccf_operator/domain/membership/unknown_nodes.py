"""Finds the nodes that a new or recovered service trusts, although the operator does not know their keys (rule 46).

Until the members accept a service, CCF trusts every joiner that runs allowed code, and gives it the service's key (CCF
facts §7.1). Removing such a node does not take that key back, so the whole service is discarded.

A node's ID is the digest of its key. The operator learns the ID of its own joiner at the first contact or from its log,
and both can come after the join. Names and addresses prove nothing, because a joiner chooses them.
"""

from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import UnknownNode
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.node_responses import ConsensusDetails, NetworkInfo
from ccf_operator.ccf.states import ServiceState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.unidentified_joiners import is_log_awaited
from ccf_operator.domain.protection.unopened_service import (
    current_unknown_nodes,
    is_discarded,
    nodes_of_unopened_service,
    unopened_service,
)
from ccf_operator.domain.quorum.service import ServiceView, may_have_run
from ccf_operator.model.text import printable_line

KEY_WAIT = timedelta(seconds=30)
"""How long an unknown node can still turn out to be a joiner that the operator has not reached yet."""

MOST_NODES_PER_SERVICE = 10
_LONGEST_ADDRESS = 253
_UNOPENED = frozenset({ServiceState.OPENING, ServiceState.RECOVERING, ServiceState.WAITING_FOR_RECOVERY_SHARES})


def updated_unknown_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[UnknownNode] | None:
    """Return `status.unknownNodes`. `observed` is the recovered service if there is a winner, or else the recorded one.

    A node stays listed if it leaves the configuration, because it keeps the key even if its join is rolled back.
    """
    status = context.status
    if unopened_service(status) is None and observed.primary is not None:
        return None
    if _is_seen_open(observed):
        return None
    foreign = [node for node in status.unknown_nodes or () if node.is_foreign]
    if unopened_service(status) is None or is_discarded(status):
        return foreign or None
    unknown = _unknown_nodes(context, observed)
    if unknown and _is_seen_unopened(context, observed) and not _awaits_keys(context, unknown):
        unknown = [node.model_copy(update={"is_foreign": True}) for node in unknown]
    return [*foreign, *unknown] or None


def may_have_opened_unseen(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Return whether a poll in progress can still show that the service has opened, as after an operator restart."""
    polls = (context.observation.answers.get(record.name) for record in nodes_of_unopened_service(context.status))
    return any(poll is not None and poll.awaited for poll in polls) and not _is_seen_unopened(context, observed)


def _unknown_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[UnknownNode]:
    """Return the nodes that the service trusts or has trusted, and whose keys no node of the operator has proved."""
    found = {node.node_id: node for node in current_unknown_nodes(context.status)}
    for node_id in sorted(_trusted_ids(context.status, observed) - found.keys()):
        found[node_id] = UnknownNode(node_id=node_id, service=observed.key, since=context.now)
    unknown = [node for node in found.values() if context.status.by_node_id(node.node_id) is None]
    return [_with_address(node, observed) for node in unknown[:MOST_NODES_PER_SERVICE]]


def _trusted_ids(status: NetworkStatus, observed: ServiceView) -> set[str]:
    """Return the nodes of every active configuration, committed or not. Backups count: the primary can be foreign."""
    trusted: set[str] = set()
    for record in nodes_of_unopened_service(status):
        answers = observed.answers.get(record.name)
        if answers is not None and answers.consensus is not None and answers.network is not None:
            trusted |= _nodes_since_creation(answers.consensus, answers.network)
    return trusted


def _nodes_since_creation(consensus: ConsensusDetails, network: NetworkInfo) -> set[str]:
    """Leave out the previous service's configurations. A joiner's answer can be from before it had caught up."""
    created = network.create_tx_id.seqno if network.create_tx_id is not None else 0
    return {node for config in consensus.configs if config.seqno >= created for node in config.nodes}


def _with_address(node: UnknownNode, observed: ServiceView) -> UnknownNode:
    hosts = (row.host for answers in observed.answers.values() for row in answers.nodes if row.node_id == node.node_id)
    address = node.address or printable_line(next(hosts, ""), _LONGEST_ADDRESS)
    return node.model_copy(update={"address": address or None})


def _is_seen_open(observed: ServiceView) -> bool:
    """Return whether the primary serves clients. That can be before a quorum does, as `is_open` requires."""
    leader = observed.leader
    if leader is None or leader.network is None:
        return False
    return bool(leader.ready_app) and leader.network.service_status == ServiceState.OPEN


def _is_seen_unopened(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Return whether the answers show that the service is not open. The status alone can be behind, or restored.

    Without a primary, every node that has ever answered must answer now, because the others may only be lagging.
    """
    states = {answers.network.service_status for answers in observed.answers.values() if answers.network is not None}
    contacted = (record for record in nodes_of_unopened_service(context.status) if record.node_id is not None)
    is_complete = observed.primary is not None or all(context.answers(record) is not None for record in contacted)
    return bool(states) and states <= _UNOPENED and is_complete


def _awaits_keys(context: ReadOnlyContext, unknown: list[UnknownNode]) -> bool:
    """Return whether the unknown nodes can still turn out to be the operator's own joiners.

    A poll in progress extends the wait, because an operator that has just restarted has not reached any joiner yet.
    """
    if any(is_log_awaited(context, record) for record in context.status.nodes):
        return True
    is_recent = all(context.now - node.since < KEY_WAIT for node in unknown)
    for record in nodes_of_unopened_service(context.status):
        if record.node_id is None and may_have_run(record, context.pod(record)):
            answers = context.observation.answers.get(record.name)
            if is_recent or _may_be_busy(context, record) or (answers is not None and answers.awaited):
                return True
    return False


def _may_be_busy(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a joiner may still be loading a snapshot. The time that `stage` needed does not count."""
    pod = context.pod(record)
    is_running = record.stop is None and pod is not None and pod.ccf.running
    since = record.started_at or record.planned_at
    return is_running and context.now <= since + context.spec.recovery.candidate_deadline
