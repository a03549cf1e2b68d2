"""The step that ends a network which is being deleted."""

from __future__ import annotations

from ccf_operator.api.node_status import StopReason
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Phase
from ccf_operator.domain.changes import Stop
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.context import Context
from ccf_operator.domain.network_deletion import termination_changes
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.plan import Plan
from ccf_operator.domain.presentation.obstacles import (
    add_obstacles,
)
from ccf_operator.domain.presentation.phase_summary import advise_on_deleted_network
from ccf_operator.domain.requeue import BUSY
from ccf_operator.domain.steps.summary import complete_plan


def terminate_deleted_network(context: Context, deletion: Deletion | None) -> Plan | None:
    """Of a network that is being deleted, all that is still to be done."""
    if not context.observation.deleting:
        return None
    terminate_network(context, deletion)
    context.status.message = add_obstacles(context.status.message, context.status.obstacles)
    return complete_plan(context, deletion, BUSY)


def terminate_network(context: Context, deletion: Deletion | None) -> None:
    """Stop all nodes, and say what becomes of the volumes."""
    status, plain = context.status, "ending the nodes; the volumes stay"
    if status.phase is not Phase.DELETING:
        status.phase, status.phase_since = Phase.DELETING, context.now
        context.apply(Event(Phase.DELETING.value, plain))
    status.reason = Reason.DELETED.value
    step = advise_on_deleted_network(context, deletion)
    status.next_step, status.required_action = (step.words, step.required) if step is not None else ("", None)
    status.message = f"ending the nodes; {deletion.message}" if deletion is not None else plain
    status.governance = None
    context.apply(*(Stop(record, StopReason.DELETED, ends_serving=True) for record in status.nodes))
    context.apply(*termination_changes(context))
