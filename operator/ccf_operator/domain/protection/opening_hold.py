"""Decides whether the members must wait before they open a new or recovered service. An open service is never held."""

from __future__ import annotations

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.durability import Durability
from ccf_operator.api.node_status import Command, NodeRecord, WriteCheckResult
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.durability import has_synchronous_failed
from ccf_operator.domain.protection.platform import nodes_not_on_snp, requires_snp
from ccf_operator.domain.protection.policy_check import PolicyState, policy_state
from ccf_operator.domain.protection.second_node import awaits_second_node
from ccf_operator.domain.protection.unopened_service import (
    current_unknown_nodes,
    is_discarded,
    unopened_service,
)
from ccf_operator.domain.protection.write_check import with_result


def nodes_to_check(status: NetworkStatus) -> list[NodeRecord]:
    """Return the running nodes of the current service, which is the recovered one once an attempt has a winner.

    A joiner counts from the moment that it has caught up or has reported its platform.
    """
    attempt = status.attempt
    winner = attempt.winner if attempt is not None else None
    number = attempt.number if attempt is not None and winner is not None else None
    return [
        record
        for record in status.live_nodes()
        if record.stop is None and record.attempt == number
        if winner is None or record.command is Command.JOIN or record.name == winner.node
        if record.command is not Command.JOIN or record.joined_at is not None or record.platform is not None
    ]


def opening_hold(context: ReadOnlyContext) -> Reason | None:
    """Return why the members must not open the service or submit shares now, or None if nothing is in the way."""
    if unopened_service(context.status) is None:
        return None
    if is_discarded(context.status):
        return Reason.FOREIGN_NODE
    nodes, needs_snp = nodes_to_check(context.status), requires_snp(context.spec)
    if needs_snp and nodes_not_on_snp(nodes, context.now):
        return Reason.PLATFORM_MISMATCH
    needs_ledgers = not context.spec.recovery.allow_unverified_volumes
    if needs_ledgers and with_result(nodes, WriteCheckResult.MISSING):
        return Reason.LEDGER_NOT_ON_VOLUME
    if nodes_without_synchronous_writes(context):
        return Reason.SYNCHRONOUS_FAILED
    policy = policy_state(context)
    if policy in (PolicyState.MISSING, PolicyState.NOT_ENFORCED):
        return Reason.POLICY_NOT_ENFORCED
    if policy is PolicyState.CHECKING or current_unknown_nodes(context.status):
        return Reason.CHECKING_NODES
    if needs_snp and any(record.platform is None for record in nodes):
        return Reason.CHECKING_NODES
    if needs_ledgers and with_result(nodes, WriteCheckResult.PENDING) and not _are_members_voting(context.status):
        return Reason.CHECKING_NODES
    # A recovery waits in its own phase. The plugin asks a member to retry for this reason, and alarms for any other.
    if context.status.attempt is None and awaits_second_node(context):
        return Reason.CHECKING_NODES
    return None


def nodes_without_synchronous_writes(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the nodes of a new service on which the spec's Synchronous has failed. A recovery never waits for that."""
    if context.status.attempt is not None or context.spec.durability is not Durability.SYNCHRONOUS:
        return []
    return [record for record in nodes_to_check(context.status) if has_synchronous_failed(record)]


def _are_members_voting(status: NetworkStatus) -> bool:
    """Return whether the members were asked to accept a recovery. A hold for a late joiner would interrupt them."""
    return status.attempt is not None and status.attempt.phase is AttemptPhase.AWAITING_MEMBERS
