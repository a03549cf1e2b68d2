"""Keeps a rollout from replacing a healthy node with a worse one (rule 22).

Any drain could evict a node whose pod is Pending, and no client reaches a node without the traffic label. Nothing is
recorded as a failure. The kubelet retries the container, the operator retries the label, and the rollout continues as
soon as they succeed.
"""

from collections.abc import Sequence, Set
from dataclasses import dataclass
from datetime import timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.scaling import coming_joiners
from ccf_operator.domain.nodes.disruptions import disruption_of
from ccf_operator.domain.nodes.pod_progress import has_start_error
from ccf_operator.domain.nodes.sidecars import describe_idle_containers
from ccf_operator.domain.quorum.eviction_protection import runs_in_pending_pod
from ccf_operator.domain.quorum.traffic import has_clients, nodes_awaiting_clients
from ccf_operator.domain.rollout.drained_machines import describe_obstructed_drain
from ccf_operator.domain.rollout.unhealthy_nodes import is_unhealthy_for_long
from ccf_operator.domain.sentences import join_sentences

STOPPED_AFTER = timedelta(seconds=30)
"""How long a container may fail to start before an administrator is needed. Its Secret may be just about to appear."""


@dataclass(frozen=True)
class Hold:
    """Why a rollout replaces no node now."""

    phase: RolloutPhase
    message: str


def hold_for_clients(context: ReadOnlyContext, trusted: Set[str]) -> Hold | None:
    """Return why the rollout must keep the nodes that clients can reach, or None if they can reach all nodes."""
    names = ", ".join(record.name for record in nodes_awaiting_clients(context, trusted))
    return Hold(RolloutPhase.WAITING, f"The rollout waits until clients can reach {names}.") if names else None


def is_unneeded_by_clients(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether clients lose nothing if a node without the traffic label replaces this node."""
    return not has_clients(context, record) or is_expendable(context, record)


def pending_surge_node(context: ReadOnlyContext, trusted: Set[str], old: Sequence[NodeRecord]) -> NodeRecord | None:
    """Return the node that would replace an `old` one, if its pod is Pending. The members may have trusted it."""
    joiners = service_joiners(context.status)
    surge = coming_joiners(joiners, trusted)
    if len(trusted) > context.spec.nodes:
        new = (record for record in joiners if record.node_id in trusted and record not in old)
        surge = sorted(new, key=lambda record: record.planned_at)[-1:]
    return next((record for record in surge if runs_in_pending_pod(context, record)), None)


def is_expendable(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node is no safer than a replacement whose pod is Pending."""
    is_disrupted = bool(disruption_of(record, context.pod(record)))
    return is_disrupted or is_unhealthy_for_long(context, record) or runs_in_pending_pod(context, record)


def hold_for_pod(context: ReadOnlyContext, record: NodeRecord) -> Hold:
    """Return why the rollout waits for this node's Pending pod."""
    pod = context.pod(record)
    assert pod is not None
    is_stuck = has_start_error(pod) and context.now - (record.state_since or context.now) >= STOPPED_AFTER
    problem = f"The new pod {pod.name} is Pending, so no PodDisruptionBudget would protect it."
    message = join_sentences(problem, describe_idle_containers(pod), describe_obstructed_drain(context))
    return Hold(RolloutPhase.STOPPED if is_stuck else RolloutPhase.STARTING_NODE, message)
