"""Decides which node pods the Cluster Autoscaler may move.

By default, it removes no Kubernetes node that hosts a pod of a custom controller or a pod with an emptyDir. The
annotation `safe-to-evict: "true"` lifts both rules, and also makes it ignore PodDisruptionBudgets when it chooses a
Kubernetes node. The drain itself uses the eviction API, which enforces them. The autoscaler taints the Kubernetes node
first, retries evictions for two minutes, and then waits until its next try.

A pod therefore has the annotation only while the operator can replace its node without the members. Candidates,
joiners and other pods that a PodDisruptionBudget may not protect never get it.

The annotation leads to the replacement of healthy nodes, so it follows `spec.rollout.rebalance`. Otherwise an operator
upgrade would let the autoscaler move the nodes of existing networks.
"""

from collections.abc import Iterator

from ccf_operator.api.service_status import Verdict
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import AnnotatePod
from ccf_operator.domain.nodes.records import trusted_node_ids
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.quorum.eviction_protection import eviction_risk
from ccf_operator.domain.rollout.drained_machines import is_replacement_possible
from ccf_operator.domain.rollout.rebalancing import are_moves_automatic
from ccf_operator.model import labels


def autoscaler_changes(context: ReadOnlyContext) -> Iterator[AnnotatePod]:
    """Yield the effects that add or remove `safe-to-evict` on node pods. A value that someone else set is kept."""
    may_move = are_moves_automatic(context.spec, context.status.placement) and _replaces_drained_nodes(context)
    movable = trusted_node_ids(context.status) if may_move else frozenset()
    for record in context.status.live_nodes():
        pod = context.pod(record)
        if pod is None or pod.deleting:
            continue
        is_movable = record.node_id in movable and eviction_risk(context, record) is None
        if changes := _changes(pod, "true" if is_movable else None):
            yield AnnotatePod(pod=pod.name, uid=pod.uid, annotations=changes)


def _changes(pod: PodView, wanted: str | None) -> tuple[tuple[str, str | None], ...]:
    if pod.safe_to_evict is not None and not (pod.safe_to_evict == "true" and pod.manages_safe_to_evict):
        return ((labels.MANAGES_SAFE_TO_EVICT, None),) if pod.manages_safe_to_evict else ()
    if pod.safe_to_evict == wanted:
        return ()
    return (labels.SAFE_TO_EVICT, wanted), (labels.MANAGES_SAFE_TO_EVICT, wanted)


def _replaces_drained_nodes(context: ReadOnlyContext) -> bool:
    """Return whether the operator would replace a drained node now, without waiting for the members."""
    status, member = context.status, context.status.operator_member
    if status.attempt is not None or status.start is not None or status.service.opened_at is None:
        return False
    if member is None or not member.usable or status.quorum.verdict is not Verdict.HEALTHY:
        return False
    if member.proposal is not None:  # The constitution requires the votes of other members.
        return False
    return is_replacement_possible(context)
