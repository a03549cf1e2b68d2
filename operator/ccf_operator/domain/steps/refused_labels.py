"""Steps for the nodes whose labels cannot change, because admission would rewrite their pods."""

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.governance.endpoint import has_pod_for_members, service_for_members
from ccf_operator.domain.nodes.refused_labels import updated_refused_labels
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.recovery.relabeling import candidates_to_recreate, node_to_recreate, nodes_that_must_not_serve
from ccf_operator.domain.steps import candidate_changes
from ccf_operator.domain.steps.nodes import NodesOutcome


def stop_nodes_of_attempt(draft: Draft, outcome: NodesOutcome) -> None:
    """Stop the nodes that keep an attempt from reaching the members, or from staying out of their reach."""
    attempt = draft.status.attempt
    if attempt is None:
        return
    if attempt.winner is None:
        for candidate, record in candidates_to_recreate(draft):
            _stop(draft, record)
            candidate_changes.restart(candidate, "The operator recreates the node, which lacks a label.", draft.now)
    elif service_for_members(draft.status) is None:
        for record in nodes_that_must_not_serve(draft):
            _stop(draft, record)
    elif outcome.recovering is not None and not has_pod_for_members(draft):
        spare = node_to_recreate(draft, outcome.recovering)
        if spare is not None:
            _stop(draft, spare)


def _stop(draft: Draft, record: NodeRecord) -> None:
    draft.stop_node(record, StopReason.LABELS_REFUSED)
    message = f"The operator stops node {record.name}, because admission would rewrite its pod in any update."
    draft.add(Event(EventReason.NODE_REPLACED, message, warning=True))


def record_refused_labels(draft: Draft) -> None:
    """Record which nodes cannot get their labels, and whether replacing them helps."""
    before = draft.status.refused_labels
    after = draft.status.refused_labels = updated_refused_labels(draft, draft.effects)
    if after is not None and after.stopped and not (before is not None and before.stopped):
        message = "Admission also rewrites the pod of a new node in each update. The operator replaces no more nodes."
        draft.add(Event(EventReason.ROLLOUT_STOPPED, message, warning=True))
