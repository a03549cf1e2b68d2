"""Keeps a new or recovered service from opening with one node, unless the spec asks for one (rule 48).

One disk would then hold every new commit. From CCF 7.0.15, a single node can also report a commit before it has
written that commit.
"""

from __future__ import annotations

from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.protection.unopened_service import (
    nodes_of_unopened_service,
    unopened_service,
    were_members_asked,
)


def awaits_second_node(context: ReadOnlyContext) -> bool:
    """Return whether the members must wait for a joiner to catch up. Restoring `spec.nodes` withdraws no offer."""
    if context.spec.nodes == 1 or unopened_service(context.status) is None or _was_offered(context.status):
        return False
    return all(record.joined_at is None for record in wanted_joiners(context.status))


def wanted_joiners(status: NetworkStatus) -> list[NodeRecord]:
    """Return the joiners of the unopened service that have not terminated and are not being stopped."""
    nodes = nodes_of_unopened_service(status)
    return [record for record in nodes if record.command is Command.JOIN and record.stop is None]


def _was_offered(status: NetworkStatus) -> bool:
    if status.attempt is not None:
        return were_members_asked(status.attempt)
    return status.phase is Phase.AWAITING_OPEN
