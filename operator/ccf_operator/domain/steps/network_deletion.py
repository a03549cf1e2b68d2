"""The step that ends a network which is being deleted."""

from __future__ import annotations

from ccf_operator.api.node_status import StopReason
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Phase
from ccf_operator.domain.changes import FinalUpdate, Stop
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.network_deletion import termination_changes
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.presentation.obstacles import (
    add_obstacles,
)
from ccf_operator.domain.presentation.phase_summary import advise_on_deleted_network
from ccf_operator.domain.steps.summary import Summary


class Termination(Summary):
    """What people read of a network that goes; nothing is awaited of its members."""

    governance: None


def terminate_deleted_network(context: ReadOnlyContext, deletion: Deletion | None) -> FinalUpdate[Termination] | None:
    """Of a network that is being deleted, all that is still to be done."""
    return terminate_network(context, deletion) if context.observation.deleting else None


def terminate_network(context: ReadOnlyContext, deletion: Deletion | None) -> FinalUpdate[Termination]:
    """Stop all nodes, and say what becomes of the volumes."""
    status, plain = context.status, "ending the nodes; the volumes stay"
    begins = status.phase is not Phase.DELETING
    step = advise_on_deleted_network(context, deletion)
    message = f"ending the nodes; {deletion.message}" if deletion is not None else plain
    termination = Termination(
        phase=Phase.DELETING,
        phase_since=context.now if begins else status.phase_since,
        reason=Reason.DELETED.value,
        message=add_obstacles(message, status.obstacles),
        next_step=step.words if step is not None else "",
        required_action=step.required if step is not None else None,
        attempt=status.attempt,
        governance=None,
    )
    events = [Event(Phase.DELETING.value, plain)] if begins else []
    stops = [Stop(record, StopReason.DELETED, ends_serving=True) for record in status.nodes]
    return FinalUpdate(termination, [*events, *stops, *termination_changes(context)])
