"""Computes the PodDisruptionBudgets that limit which pods a drain may evict.

A pod stays in the PodDisruptionBudget of the trusted nodes until it is deleted. The Kubernetes disruption controller
(1.34) does not recount when a pod loses the selected label, so it would keep allowing an eviction on behalf of that
pod.
"""

from __future__ import annotations

from collections.abc import Iterator

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import ApplyRecoveryBudget, ApplyTrustedBudget, Effect, RemoveRecoveryBudget
from ccf_operator.domain.nodes.records import current_configuration, trusted_node_ids
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.model import labels


def budget_changes(context: ReadOnlyContext, evictable: int) -> Iterator[Effect]:
    """Yield the effects that apply the current PodDisruptionBudgets and remove an obsolete one.

    `evictable` is the number of nodes that may be evicted while all nodes are healthy.
    """
    least = min_available(context.status, context.spec, evictable)
    if least is not None:
        yield ApplyTrustedBudget(min_available=least + _leaving(context))
    yield ApplyRecoveryBudget() if context.status.attempt is not None else RemoveRecoveryBudget()


def _leaving(context: ReadOnlyContext) -> int:
    """Return how many running pods the PodDisruptionBudget selects although their nodes have left the configuration.

    They cannot stand in for a trusted node. They must not be evicted yet either, because a retired primary first hands
    over its role (CCF facts §7.2).
    """
    trusted = trusted_node_ids(context.status)
    pods = (context.pod(record) for record in context.status.live_nodes() if record.node_id not in trusted)
    running = (pod for pod in pods if pod is not None and pod.ccf.running and not pod.deleting)
    return sum(
        pod.labels.get(labels.TRUSTED) == "true" and pod.labels.get(labels.ROLE) == labels.Role.NODE for pod in running
    )


def min_available(status: NetworkStatus, spec: CCFNetworkSpec, evictable: int) -> int | None:
    """Return how many trusted nodes must stay available, or None if no configuration is known.

    Normally, the result is the number of nodes minus `evictable`, and at least a majority. The majority is capped at
    `spec.nodes - 1`, because otherwise no Kubernetes node that hosts a CCF node could be drained.

    During a recovery, and before the service is open, nothing replaces an evicted node. The result is then a majority,
    but at most all nodes except one. The winner of a recovery is subtracted from that number, because a separate
    PodDisruptionBudget protects it.
    """
    configuration, attempt = current_configuration(status), status.attempt
    if configuration is None:
        return None
    size = len(configuration.nodes)
    if attempt is None and status.service.opened_at is not None:
        return max(size - evictable, min(majority(size), spec.nodes - 1))
    winner = status.node(attempt.winner.node) if attempt is not None and attempt.winner is not None else None
    elsewhere = int(winner is not None and winner.node_id in configuration.nodes)
    return max(0, min(majority(size), size - 1) - elsewhere)
