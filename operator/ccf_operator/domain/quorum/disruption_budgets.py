"""Computes the PodDisruptionBudgets that limit which pods a drain may evict.

A pod stays in the PodDisruptionBudget of the trusted nodes until it is deleted. The Kubernetes disruption controller
(1.34) does not recount when a pod loses the selected label, so it would keep allowing an eviction on behalf of that
pod.
"""

from collections.abc import Iterator

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import ApplyRecoveryBudget, ApplyTrustedBudget, Effect, RemoveRecoveryBudget
from ccf_operator.domain.nodes.records import current_configuration, voting_node_ids
from ccf_operator.domain.quorum.eviction_protection import eviction_risk, has_recovery_role
from ccf_operator.domain.quorum.node_verdict import is_working
from ccf_operator.domain.quorum.quorum_loss import majority
from ccf_operator.domain.quorum.service import view_recorded_service
from ccf_operator.model import labels


def budget_changes(context: ReadOnlyContext, evictable: int) -> Iterator[Effect]:
    """Yield the effects that apply the current PodDisruptionBudgets and remove an obsolete one.

    `evictable` is the number of nodes that may be evicted while all nodes are healthy.
    """
    least = min_available(context.status, evictable)
    if least is not None:
        yield ApplyTrustedBudget(min_available=least + _counted_without_vote(context) + _is_winner_unprotected(context))
    yield ApplyRecoveryBudget() if _needs_recovery_budget(context) else RemoveRecoveryBudget()


def _needs_recovery_budget(context: ReadOnlyContext) -> bool:
    """Return whether a recovery is in progress, or its winner has not moved to the other PodDisruptionBudget yet."""
    pods = (context.pod(record) for record in context.status.live_nodes() if record.stop is None)
    return context.status.attempt is not None or any(pod is not None and has_recovery_role(pod) for pod in pods)


def _is_winner_unprotected(context: ReadOnlyContext) -> bool:
    """Return whether a drain can evict the winner that `min_available` relies on."""
    winner = _voting_winner(context.status)
    return winner is not None and eviction_risk(context, winner) is not None


def _counted_without_vote(context: ReadOnlyContext) -> int:
    """Return how many pods the PodDisruptionBudget counts as available although they add nothing to the quorum.

    A node that has left the configuration must not be evicted yet, because a retired primary first hands over its role
    (CCF facts §7.2). It counts even if it is not Ready, because it can become Ready again. A node that hangs or is cut
    off from the primary stays Ready, because the readiness probe only opens a connection.
    """
    status, voters = context.status, voting_node_ids(context.status)
    count = 0
    for record in status.nodes:
        pod = context.pod(record)
        if pod is None or pod.deleting or pod.labels.get(labels.TRUSTED) != "true" or has_recovery_role(pod):
            continue
        if record.node_id in voters:
            count += pod.ready and not _votes(context, record)
        else:
            count += pod.ccf.running
    return count


def _votes(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node works and keeps running. In a recovery, it is enough that the node responds."""
    if context.status.attempt is not None:
        return _responds(record)
    return _responds(record) and is_working(view_recorded_service(context), record, context.now)


def _responds(record: NodeRecord) -> bool:
    return record.ended is None and record.stop is None and record.silence is None


def min_available(status: NetworkStatus, evictable: int) -> int | None:
    """Return how many trusted nodes must stay available, or None if no configuration is known.

    The result depends on the configuration and not on `spec.nodes`, and always keeps a majority. For an open service,
    it is the number of nodes minus `evictable`. During a recovery, and before the service is open, nothing replaces a
    node before its eviction, so a majority is enough. While the configuration changes, all nodes must stay, because
    CCF needs a majority of both the old and the new nodes.

    A working winner of a recovery is subtracted, because a separate PodDisruptionBudget protects it.
    """
    configuration, attempt = current_configuration(status), status.attempt
    if configuration is None:
        return None
    voters = voting_node_ids(status)
    if configuration.pending:
        least = len(voters)
    elif attempt is None and status.service.opened_at is not None:
        least = max(len(voters) - evictable, majority(len(voters)))
    else:
        least = majority(len(voters))
    return least - int(_voting_winner(status) is not None)


def _voting_winner(status: NetworkStatus) -> NodeRecord | None:
    attempt = status.attempt
    winner = status.node(attempt.winner.node) if attempt is not None and attempt.winner is not None else None
    votes = winner is not None and winner.node_id in voting_node_ids(status) and _responds(winner)
    return winner if votes else None
