"""The last steps of a reconcile. They write the phase, the message, the next step and the conditions."""

from __future__ import annotations

from http import HTTPStatus

from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import Phase
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.cluster.unused_claims import find_unused_claims
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.nodes.records import (
    receives_traffic,
)
from ccf_operator.domain.nodes.unexpected_answers import overdue_answers
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.presentation.conditions import updated_conditions
from ccf_operator.domain.presentation.image_summary import add_fallback, add_image_refusal, summarize_ccf
from ccf_operator.domain.presentation.next_step import NextStep
from ccf_operator.domain.presentation.obstacles import (
    add_obstacles,
    advise_on_obstacles,
    attempt_with_obstacles,
    obstacles_of,
)
from ccf_operator.domain.presentation.phase_summary import (
    add_deletion_advice,
    stands_by_last_summary,
    summarize,
)
from ccf_operator.domain.presentation.summary import PhaseSummary
from ccf_operator.domain.quorum.service import (
    ServiceView,
)
from ccf_operator.domain.steps.nodes import NodesOutcome
from ccf_operator.model import labels


def update_summary(draft: Draft, service: ServiceView, outcome: NodesOutcome, deletion: Deletion | None) -> None:
    """Update the phase, reason and next step. They keep their last values while there is no new information."""
    if stands_by_last_summary(draft):
        _withdraw_node_change(draft)
        return
    summary = summarize(draft, service, outcome.recovering, outcome.decisions)
    summary = add_fallback(draft, add_image_refusal(draft, summary))
    write_summary(draft, add_deletion_advice(summary, deletion))


def _withdraw_node_change(draft: Draft) -> None:
    """Stop asking the members to trust or remove nodes.

    The request counted on a primary that may have died. Without that node, the change could leave no quorum.
    """
    status = draft.status
    asked = status.required_action
    if asked is not None and asked.kind in (ActionKind.TRUST_OR_REMOVE_NODES, ActionKind.VOTE_ON_PROPOSAL):
        status.next_step, status.required_action = "", None


def write_summary(draft: Draft, summary: PhaseSummary) -> None:
    """Write a summary to the status, and add the current obstacles to it and to the attempt."""
    status = draft.status
    step = (
        _advise_on_answers(draft, summary.step)
        or summary.step
        or advise_on_obstacles(status.obstacles, draft.namespace)
    )
    if status.phase is not summary.phase or status.phase_since is None:
        status.phase, status.phase_since = summary.phase, draft.now
        if summary.phase in (Phase.AWAITING_OPEN, Phase.RUNNING, Phase.DEGRADED, Phase.BLOCKED):
            warning = summary.phase in (Phase.DEGRADED, Phase.BLOCKED)
            draft.add(Event(summary.phase.value, f"{summary.reason}: {summary.message}", warning=warning))
    status.reason, status.message = summary.reason.value, add_obstacles(summary.message, status.obstacles)
    status.next_step = step.words if step is not None else ""
    status.required_action = step.required if step is not None else None
    if status.attempt is not None and status.outdated is None:
        status.attempt = attempt_with_obstacles(status.attempt, status.obstacles)


def _advise_on_answers(context: ReadOnlyContext, step: NextStep | None) -> NextStep | None:
    """Replace advice to fix the network if all of its nodes are reachable and answer with errors.

    A 404 does not rule out the network: a trusted joiner answers so while the primary cannot reach it.
    """
    required = step.required if step is not None else None
    if required is None or required.kind is not ActionKind.FIX_NETWORK:
        return None
    failing = {one.node for one in overdue_answers(context) if one.status_code not in (None, HTTPStatus.NOT_FOUND)}
    about = [
        one for one in obstacles_of(context.status.obstacles, required.targets) if one.source is ObstacleSource.CCF
    ]
    return advise_on_obstacles(about, context.namespace) if failing.issuperset(required.targets) else None


def update_conditions(draft: Draft, deletion: Deletion | None) -> None:
    """Derive the conditions and counts from the rest of the status."""
    status = draft.status
    serving = sum(receives_traffic(draft, record) for record in status.nodes)
    status.conditions = updated_conditions(draft, deletion)
    status.unused_claims = find_unused_claims(draft)
    status.observed_generation = draft.generation
    status.nodes_total = sum(record.stop is None for record in draft.live_nodes())
    status.ready_nodes = f"{serving}/{draft.spec.nodes}"
    status.ccf = summarize_ccf(draft)
    status.selector = labels.selector_of(draft.name)
