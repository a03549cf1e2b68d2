"""The last steps: what people read, and the conditions."""

from __future__ import annotations

from datetime import datetime
from http import HTTPStatus
from typing import TypedDict

from ccf_operator.api.attempt_status import Attempt
from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.api.required_action import ActionKind, RequiredAction
from ccf_operator.api.status import CCFStatus, Condition, Phase
from ccf_operator.api.volume_status import UnusedClaims
from ccf_operator.domain.changes import Update
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.cluster.unused_claims import find_unused_claims
from ccf_operator.domain.context import ReadOnlyContext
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


class Summary(TypedDict):
    """Where the network is, why, and what is to be done; an attempt tells what is in its way."""

    phase: Phase
    phase_since: datetime | None
    reason: str
    message: str
    next_step: str
    required_action: RequiredAction | None
    attempt: Attempt | None


class Conditions(TypedDict):
    """Conditions and counts, which say in short what all the rest says."""

    conditions: list[Condition]
    unused_claims: UnusedClaims | None
    observed_generation: int | None
    nodes_total: int
    ready_nodes: str
    ccf: CCFStatus | None
    selector: str


def summarize_for_people(
    context: ReadOnlyContext, service: ServiceView, outcome: NodesOutcome, deletion: Deletion | None
) -> Update[Summary] | None:
    """Phase, reason and next step; those of the last pass stay where nothing can be said anew."""
    if stands_by_last_summary(context):
        return _without_node_change(context)
    summary = summarize(context, service, outcome.recovering, outcome.decisions)
    summary = add_fallback(context, add_image_refusal(context, summary))
    return updated_summary(context, add_deletion_advice(summary, deletion))


def _without_node_change(context: ReadOnlyContext) -> Update[Summary] | None:
    """The last summary without the change of nodes that it may ask of members; None: it stays whole.

    It counted on a primary that may have died. The next one would carry out a change that leaves no quorum without it.
    """
    status = context.status
    asked = status.required_action
    if asked is None or asked.kind not in (ActionKind.TRUST_OR_REMOVE_NODES, ActionKind.VOTE_ON_PROPOSAL):
        return None
    return Update(
        Summary(
            phase=status.phase,
            phase_since=status.phase_since,
            reason=status.reason,
            message=status.message,
            next_step="",
            required_action=None,
            attempt=status.attempt,
        )
    )


def updated_summary(context: ReadOnlyContext, summary: PhaseSummary) -> Update[Summary]:
    """Phase, next step and attempt with what is in the way."""
    status, since, attempt = context.status, context.status.phase_since, context.status.attempt
    events = []
    if status.phase is not summary.phase or since is None:
        since = context.now
        if summary.phase in (Phase.AWAITING_OPEN, Phase.RUNNING, Phase.DEGRADED, Phase.BLOCKED):
            warning = summary.phase in (Phase.DEGRADED, Phase.BLOCKED)
            events.append(Event(summary.phase.value, f"{summary.reason}: {summary.message}", warning=warning))
    step = (
        _advise_on_answers(context, summary.step)
        or summary.step
        or advise_on_obstacles(status.obstacles, context.namespace)
    )
    if attempt is not None and status.outdated is None:
        attempt = attempt_with_obstacles(attempt, status.obstacles)
    shown = Summary(
        phase=summary.phase,
        phase_since=since,
        reason=summary.reason.value,
        message=add_obstacles(summary.message, status.obstacles),
        next_step=step.words if step is not None else "",
        required_action=step.required if step is not None else None,
        attempt=attempt,
    )
    return Update(shown, events)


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


def update_conditions(context: ReadOnlyContext, deletion: Deletion | None) -> Update[Conditions]:
    """Derive conditions and counts from all else that the status says."""
    serving = sum(receives_traffic(context, record) for record in context.status.nodes)
    return Update(
        Conditions(
            conditions=updated_conditions(context, deletion),
            unused_claims=find_unused_claims(context),
            observed_generation=context.generation,
            nodes_total=sum(record.stop is None for record in context.live_nodes()),
            ready_nodes=f"{serving}/{context.spec.nodes}",
            ccf=summarize_ccf(context),
            selector=labels.selector_of(context.name),
        )
    )
