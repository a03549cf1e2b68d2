"""Which pods a drained machine may take away: what the disruption budgets are to say.

A pod stays under the budget of the trusted nodes until it is deleted. Kubernetes' disruption controller (1.34) does not
count anew when a pod loses the label that a budget selects by: the budget would go on allowing an eviction for it.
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
    """The budgets that hold now, and the end of the one that does not hold any more.

    `evictable`: how many nodes may be evicted while all are well.
    """
    least = min_available(context.status, context.spec, evictable)
    if least is not None:
        yield ApplyTrustedBudget(min_available=least + _leaving(context))
    yield ApplyRecoveryBudget() if context.status.attempt is not None else RemoveRecoveryBudget()


def _leaving(context: ReadOnlyContext) -> int:
    """How many nodes run under the budget that are in the configuration no more.

    They make up for no other. Nor may they go yet: a primary that is retired hands over first (CCF facts §7.2).
    """
    trusted = trusted_node_ids(context.status)
    pods = (context.pod(record) for record in context.status.live_nodes() if record.node_id not in trusted)
    running = (pod for pod in pods if pod is not None and pod.ccf.running and not pod.deleting)
    return sum(
        pod.labels.get(labels.TRUSTED) == "true" and pod.labels.get(labels.ROLE) == labels.Role.NODE for pod in running
    )


def min_available(status: NetworkStatus, spec: CCFNetworkSpec, evictable: int) -> int | None:
    """How many of the trusted nodes under the budget must stay, or None while no configuration is known.

    All but `evictable`, and a majority in any case; but never all that the spec wants where one may go, for no machine
    with a node could then ever be drained. In a recovery, and before a service is open, nothing replaces a node that is
    evicted: a majority stays, but never all. The winner of a recovery counts, and is under a budget of its own.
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
