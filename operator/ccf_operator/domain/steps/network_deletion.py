"""The step that shuts down a network whose CCFNetwork is being deleted."""

from __future__ import annotations

from ccf_operator.api.node_status import StopReason
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import Phase
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.network_deletion import termination_changes
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.presentation.obstacles import add_obstacles
from ccf_operator.domain.presentation.phase_summary import advise_on_deleted_network


def terminate_network(draft: Draft, deletion: Deletion | None) -> None:
    """Stop all nodes, and report what happens to the volumes."""
    status, plain = draft.status, "ending the nodes; the volumes stay"
    step = advise_on_deleted_network(draft, deletion)
    message = f"ending the nodes; {deletion.message}" if deletion is not None else plain
    if status.phase is not Phase.DELETING:
        status.phase, status.phase_since = Phase.DELETING, draft.now
        draft.add(Event(Phase.DELETING.value, plain))
    draft.add(*termination_changes(draft))
    for record in status.nodes:
        draft.stop_node(record, StopReason.DELETED, stop_serving=True)
    status.reason, status.message = Reason.DELETED.value, add_obstacles(message, status.obstacles)
    status.next_step = step.words if step is not None else ""
    status.required_action = step.required if step is not None else None
    status.governance = None
