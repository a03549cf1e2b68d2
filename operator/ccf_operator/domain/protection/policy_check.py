"""Judges whether a NetworkPolicy keeps foreign nodes from joining a new or recovered service (rule 47).

The policy does not admit the operator to the join port. A TLS handshake that succeeds there therefore shows that the
policy is not enforced. A handshake that fails proves less, because another policy can still admit other pods.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from enum import Enum, auto

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import ApplyNetworkPolicy
from ccf_operator.domain.nodes.unresponsive import is_unresponsive
from ccf_operator.domain.observation import JoinPort, Observation, RefusedEffect
from ccf_operator.domain.protection.unopened_service import (
    nodes_of_unopened_service,
    unopened_service,
    were_members_asked,
)

POLICY_GRACE = timedelta(seconds=10)
"""How long after a node has joined its policy can still take effect. Some network plugins start a pod without it."""


class PolicyState(Enum):
    """What is known about the NetworkPolicy of a new or recovered service."""

    NO_OBJECTION = auto()
    CHECKING = auto()
    MISSING = auto()
    NOT_ENFORCED = auto()


def needs_enforced_policy(spec: CCFNetworkSpec, *, is_disposable: bool) -> bool:
    """Return whether a network's openings wait for the policy. A confidential service admits only attested nodes."""
    is_exempt = spec.network_policy.allow_unenforced or spec.is_confidential or spec.restore_drill is not None
    return not (is_exempt or is_disposable)


def is_policy_checked(observation: Observation) -> bool:
    """Return whether the operator creates NetworkPolicies, and this network depends on its own."""
    is_needed = needs_enforced_policy(observation.spec, is_disposable=observation.is_disposable)
    return is_needed and observation.join_ports is not None


def nodes_to_probe(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the nodes whose join ports are tested. A node that has joined certainly listens there."""
    if not is_policy_checked(context.observation):
        return []
    return [it for it in _nodes_that_matter(context) if it.stop is None and it.joined_at is not None and it.join_port]


def is_probe_suspended(context: ReadOnlyContext) -> bool:
    """Return whether the last result cannot change until the quorum returns, or a recovery has new nodes to test."""
    return context.status.quorum.unseen_since is not None and not nodes_to_probe(context)


def _nodes_that_matter(context: ReadOnlyContext) -> list[NodeRecord]:
    status = context.status
    if _is_recovery_offered(status):
        return []  # No result would withdraw the offer.
    if unopened_service(status) is not None:
        return nodes_of_unopened_service(status)
    if status.attempt is not None or status.quorum.unseen_since is not None:
        return []  # An old result of a survivor must not replace that of a lost node.
    return [record for record in status.current_nodes() if _is_grace_over(record, context.now)]


def _is_recovery_offered(status: NetworkStatus) -> bool:
    return status.attempt is not None and were_members_asked(status.attempt)


def _is_grace_over(record: NodeRecord, now: datetime) -> bool:
    return record.joined_at is not None and now - record.joined_at >= POLICY_GRACE


def updated_open_join_ports(context: ReadOnlyContext) -> list[str] | None:
    """Return `status.openJoinPorts`. The last result stays until there is a later one, even if its nodes terminate."""
    if not is_policy_checked(context.observation):
        return None
    before = context.status.open_join_ports
    # The result of a node that no longer responds cannot change, so it would hold the service forever.
    nodes = [record for record in nodes_to_probe(context) if not is_unresponsive(record, context.now)]
    results = {record.name: _is_open(context, record) for record in nodes}
    if all(is_open is None for is_open in results.values()):
        return before
    return [name for name, is_open in results.items() if is_open or (is_open is None and name in (before or ()))]


def _is_open(context: ReadOnlyContext, record: NodeRecord) -> bool | None:
    """Return whether other pods can reach a node's join port, or None if no probe has finished."""
    if is_in_ambient_mesh(context, record):
        return True
    result = _probe(context, record)
    return None if result in (None, JoinPort.PENDING) else result is JoinPort.OPEN


def _probe(context: ReadOnlyContext, record: NodeRecord) -> JoinPort | None:
    return (context.observation.join_ports or {}).get(record.name)


def is_in_ambient_mesh(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a mesh tunnels all of a node's ports through one that the policy opens to clients."""
    pod = context.pod(record)
    return pod is not None and pod.is_in_ambient_mesh


def policy_state(context: ReadOnlyContext) -> PolicyState:
    """Return whether the policy holds back the opening of the new or recovered service."""
    status = context.status
    if not is_policy_checked(context.observation) or _is_recovery_offered(status):
        return PolicyState.NO_OBJECTION
    is_new = status.attempt is None
    if is_new and (refusal := policy_refusal(context.observation)) is not None:
        return PolicyState.CHECKING if refusal.passing else PolicyState.MISSING
    if status.open_join_ports:
        nodes = nodes_with_open_port(context) or nodes_to_probe(context)
        is_overdue = any(_is_grace_over(record, context.now) for record in nodes)
        return PolicyState.NOT_ENFORCED if is_overdue else PolicyState.CHECKING
    is_awaited = _lacks_a_result(context) if is_new else _awaits_winners_probe(context)
    return PolicyState.CHECKING if is_awaited else PolicyState.NO_OBJECTION


def _lacks_a_result(context: ReadOnlyContext) -> bool:
    """Return whether a new service has no result at all, or none for a node that responds."""
    nodes = nodes_to_probe(context)
    unknown = [record for record in nodes if _is_open(context, record) is None]
    return len(unknown) == len(nodes) or any(context.answers(record) is not None for record in unknown)


def _awaits_winners_probe(context: ReadOnlyContext) -> bool:
    """Return whether the winner has yet to be judged, although its mesh or a restore may have left the port open.

    A service with one node would otherwise be offered before that node accepts a handshake from anyone.
    """
    winner, chosen_at = context.status.node(context.winner.node), context.winner.chosen_at
    if winner is None or winner.ended is not None:
        return False
    if is_in_ambient_mesh(context, winner):
        return True
    if context.status.open_join_ports is not None or _probe(context, winner) is not None:
        return False
    return context.now - max(chosen_at, context.observation.watched_since or chosen_at) < POLICY_GRACE


def open_port_obstacle(context: ReadOnlyContext) -> str | None:
    """Return an obstacle if the members would not be asked to open a recovered service, or else None."""
    if not is_policy_checked(context.observation) or not context.status.open_join_ports:
        return None
    return "The join ports are open, so a recovered service would stay closed. See the JoinProtected condition."


def policy_refusal(observation: Observation) -> RefusedEffect | None:
    """Return why the operator could not write the policy, if its last try failed."""
    return next((one for one in observation.refusals if isinstance(one.effect, ApplyNetworkPolicy)), None)


def nodes_with_open_port(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the live nodes whose join ports were last found open."""
    return [record for record in context.status.live_nodes() if record.name in (context.status.open_join_ports or ())]
