"""The last step, and how every pass ends: with what people read, and the plan."""

from __future__ import annotations

from ccf_operator.api.status import Phase
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.cluster.unused_claims import find_unused_claims
from ccf_operator.domain.context import Context
from ccf_operator.domain.nodes.records import (
    receives_traffic,
)
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.plan import Plan
from ccf_operator.domain.presentation.conditions import updated_conditions
from ccf_operator.domain.presentation.image_summary import add_fallback, add_image_refusal, summarize_ccf
from ccf_operator.domain.presentation.obstacles import (
    add_obstacles,
    add_obstacles_to_attempt,
    advise_on_obstacles,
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
from ccf_operator.domain.requeue import requeue_after
from ccf_operator.domain.steps.nodes import NodesOutcome
from ccf_operator.model import labels


def summarize_for_people(
    context: Context, service: ServiceView, outcome: NodesOutcome, deletion: Deletion | None
) -> Plan:
    """Phase, reason, next step and conditions; those of the last pass where nothing can be said anew."""
    if stands_by_last_summary(context):
        return complete_plan(context, deletion, requeue_after(context))
    summary = summarize(context, service, outcome.recovering, outcome.decisions)
    summary = add_fallback(context, add_image_refusal(context, summary))
    return write_summary(context, summary, deletion)


def write_summary(context: Context, summary: PhaseSummary, deletion: Deletion | None) -> Plan:
    """Phase, next step and attempt with what is in the way; then the plan is complete."""
    status, summary = context.status, add_deletion_advice(summary, deletion)
    if status.phase is not summary.phase or status.phase_since is None:
        status.phase_since = context.now
        if summary.phase in (Phase.AWAITING_OPEN, Phase.RUNNING, Phase.DEGRADED, Phase.BLOCKED):
            warning = summary.phase in (Phase.DEGRADED, Phase.BLOCKED)
            context.apply(Event(summary.phase.value, f"{summary.reason}: {summary.message}", warning=warning))
    status.phase, status.reason = summary.phase, summary.reason.value
    status.message = add_obstacles(summary.message, status.obstacles)
    step = summary.step or advise_on_obstacles(status.obstacles, context.namespace)
    status.next_step = step.words if step is not None else ""
    status.required_action = step.required if step is not None else None
    if status.attempt is not None and status.outdated is None:
        add_obstacles_to_attempt(status.attempt, status.obstacles)
    return complete_plan(context, deletion, requeue_after(context))


def complete_plan(context: Context, deletion: Deletion | None, wake_after: float) -> Plan:
    """Conditions and counts say in short what all the rest says."""
    status = context.status
    status.conditions = updated_conditions(context, deletion)
    status.unused_claims = find_unused_claims(context)
    status.observed_generation = context.generation
    status.nodes_total = sum(record.stop is None for record in context.live_nodes())
    status.ready_nodes = f"{sum(receives_traffic(context, record) for record in status.nodes)}/{context.spec.nodes}"
    status.ccf = summarize_ccf(context)
    status.selector = labels.selector_of(context.name)
    return Plan(status, tuple(context.effects), wake_after)
