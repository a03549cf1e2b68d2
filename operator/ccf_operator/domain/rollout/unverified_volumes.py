"""Keeps a rollout from replacing nodes that write to their volumes with nodes that may not.

These rules apply only while the service has a node whose writes are known to reach its volume. Without one, a rollout
has nothing to lose.
"""

from __future__ import annotations

from datetime import datetime

from ccf_operator.api.node_status import NodeRecord, WriteCheckResult
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.protection.write_check import lacks_ledger, with_result


def unverified_new_nodes(context: ReadOnlyContext) -> list[NodeRecord]:
    """Return the nodes of the spec's revision whose volumes must be verified before another old node is removed.

    A volume that cannot be checked is accepted if the same RuntimeClass has passed the check on another node.
    """
    rollout, good = context.status.rollout, _good_nodes(context)
    is_rolling_back = rollout is not None and rollout.failure is not None
    if is_rolling_back or context.spec.recovery.allow_unverified_volumes:
        return []
    if all(record.revision == context.revision for record in good):
        return []
    proven = {record.write_check.runtime_class for record in good if record.write_check is not None}
    return [
        record
        for record in context.status.joined_nodes()
        if record.revision == context.revision and record not in good
        if (check := record.write_check) is not None
        if check.result is not WriteCheckResult.UNCHECKED or check.runtime_class not in proven
    ]


def describe_unverified(nodes: list[NodeRecord]) -> str:
    """Explain why the rollout waits for these nodes."""
    names = ", ".join(record.name for record in nodes)
    if with_result(nodes, WriteCheckResult.PENDING):
        return f"The operator is checking that the writes of {names} reach the volume."
    return (
        f"The operator cannot confirm that the writes of {names} reach the volume. See the Recoverable condition. "
        "To continue anyway, set spec.recovery.allowUnverifiedVolumes."
    )


def lost_writes(context: ReadOnlyContext, since: datetime) -> tuple[str | None, str] | None:
    """Return a node that the rollout created after `since` and whose volume lacks its ledger, with a message."""
    if context.spec.recovery.allow_unverified_volumes or not _good_nodes(context):
        return None
    for record in context.status.nodes:
        if lacks_ledger(record) and record.revision == context.revision and record.planned_at >= since:
            return record.name, f"The writes of node {record.name} do not reach volume {record.volume}."
    return None


def _good_nodes(context: ReadOnlyContext) -> list[NodeRecord]:
    return [
        record
        for record in context.status.joined_nodes()
        if record.write_check is None or record.write_check.result is WriteCheckResult.FOUND
    ]
