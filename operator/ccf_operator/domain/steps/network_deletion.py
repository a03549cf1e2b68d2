"""The step that shuts down a network whose CCFNetwork is being deleted."""

from __future__ import annotations

from ccf_operator.api.node_status import StopReason
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.network_deletion import termination_changes
from ccf_operator.domain.phase.facts import Facts
from ccf_operator.domain.steps.summary import write_summary


def terminate_network(draft: Draft, deletion: Deletion | None) -> None:
    """Stop all nodes, and report what happens to the volumes."""
    write_summary(draft, Facts(draft, deletion))
    draft.add(*termination_changes(draft))
    for record in draft.status.nodes:
        draft.stop_node(record, StopReason.DELETED, stop_serving=True)
    draft.status.governance = None
