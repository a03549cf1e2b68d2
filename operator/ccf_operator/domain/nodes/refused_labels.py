"""Tracks the nodes whose labels cannot change, because admission would rewrite their pods (rule 45).

A policy that rewrites pods when they are created has nothing left to change in a later update. A new node therefore
usually helps. If it does not, no further node would.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from datetime import timedelta

from ccf_operator.api.label_status import RefusedLabels
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import Effect, LabelPod, SetGovernanceLabel
from ccf_operator.domain.observation import Observation, RefusedEffect
from ccf_operator.model import labels, names

REFUSED_FOR = timedelta(seconds=10)
"""How long every try must be refused before a node is replaced. A new policy may be corrected immediately."""

NeededLabels = LabelPod | SetGovernanceLabel
"""The changes without which a node cannot serve. A stale primary label or annotation is only reported."""


def rewrite_refusals(observation: Observation) -> Iterator[tuple[NeededLabels, RefusedEffect]]:
    """Yield the needed label changes whose last try would have rewritten the pod. No other error counts."""
    for refusal in observation.refusals:
        if isinstance(refusal.effect, NeededLabels) and refusal.reason == ObstacleReason.POD_REWRITTEN:
            yield refusal.effect, refusal


def has_refused_labels(status: NetworkStatus, node: str) -> bool:
    """Return whether a node is known to need a label change that it cannot get."""
    return status.refused_labels is not None and node in status.refused_labels.nodes


def needs_replacement(status: NetworkStatus, node: str) -> bool:
    """Return whether a node's labels are refused, and a new node can be expected to get them."""
    return status.refused_labels is not None and not status.refused_labels.stopped and has_refused_labels(status, node)


def updated_refused_labels(context: ReadOnlyContext, effects: Iterable[Effect]) -> RefusedLabels | None:
    """Return `status.refusedLabels`, given all `effects` of this reconcile.

    A node stays listed until it needs no label change, because a restarted operator has seen no refusal yet.
    """
    status, before = context.status, context.status.refused_labels
    staying = {record.name for record in status.live_nodes() if record.stop is None}
    lacking = {effect.pod for effect in effects if isinstance(effect, NeededLabels)} & staying
    refused = {
        effect.pod
        for effect, refusal in rewrite_refusals(context.observation)
        # The first refusal of a replacement counts, so that the rollout stops before it replaces another node.
        if refusal.repeated_for >= REFUSED_FOR or _is_replacement(context, effect.pod)
    }
    nodes = sorted(lacking & refused.union(before.nodes if before is not None else ()))
    if before is None:
        return RefusedLabels(nodes=nodes, first_replacement=status.counters.next_node) if nodes else None
    if not lacking and _is_complete(context):
        return None
    stopped = has_replacement_failed(context, nodes, staying - lacking)
    return before.model_copy(update={"nodes": nodes, "stopped": stopped})


def has_replacement_failed(context: ReadOnlyContext, refused: Iterable[str], correct: Iterable[str]) -> bool:
    """Return whether the latest evidence shows that new nodes do not help. The `correct` nodes need no label change."""
    if any(_is_replacement(context, node) for node in refused):
        return True
    pods = (context.observation.pods.get(node) for node in correct if _is_replacement(context, node))
    # No pod is created with this label, so an update of that pod has succeeded.
    has_succeeded = any(pod is not None and labels.TRUSTED in pod.labels for pod in pods)
    before = context.status.refused_labels
    return before is not None and before.stopped and not has_succeeded


def _is_replacement(context: ReadOnlyContext, node: str) -> bool:
    known, number = context.status.refused_labels, names.node_counter(node, context.name, context.uid)
    return known is not None and number is not None and number >= known.first_replacement


def _is_complete(context: ReadOnlyContext) -> bool:
    """Return whether all nodes serve, so that no new node is about to need its labels."""
    status = context.status
    is_rolled_out = status.rollout is None or status.rollout.phase is RolloutPhase.COMPLETE
    return status.attempt is None and is_rolled_out and sum(it.serving for it in status.nodes) >= context.spec.nodes
