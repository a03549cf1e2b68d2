"""The steps that decide who takes care of the nodes: the first node, a recovery, or scaling."""

from __future__ import annotations

from dataclasses import dataclass, field

from ccf_operator.api.attempt_status import Start
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.changes import Change, Stop, Update
from ccf_operator.domain.context import Context, ReadOnlyContext, WorkingCopy
from ccf_operator.domain.decisions import start_recovery
from ccf_operator.domain.membership.first_node import plan_first_node, retry_first_node
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.joiner_records import stop_failed_joiners
from ccf_operator.domain.membership.scaling import (
    MembershipChanges,
)
from ccf_operator.domain.nodes.image_refusals import may_start_first_node
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.loss import QuorumLoss
from ccf_operator.domain.quorum.service import (
    ServiceView,
    raised_high_water_mark,
)
from ccf_operator.domain.recovery import attempt_steps, lifecycle
from ccf_operator.domain.recovery.next_attempt import may_begin_attempt
from ccf_operator.domain.restore.from_backup import awaits_backup
from ccf_operator.domain.restore.orphaned_volumes import (
    has_begun,
)
from ccf_operator.domain.rollout.progress import (
    suspended_rollout,
)
from ccf_operator.domain.steps.scaling import scale_and_replace_nodes


@dataclass(frozen=True)
class NodesOutcome:
    """Who has taken care of the nodes, and to what end.

    `recovering` is the recovered network as an attempt has seen it, once a winner is chosen. `decisions` are the
    members' to make about nodes of the open service.
    """

    recovering: ServiceView | None = None
    decisions: MembershipChanges = field(default_factory=MembershipChanges)


def ensure_first_node(context: ReadOnlyContext) -> list[Change]:
    """A network that has no service yet gets the node that makes one, unless something speaks against it."""
    observation = context.observation
    if has_begun(context):
        return [] if observation.name_taken else retry_first_node(context)
    blocked = observation.name_taken or observation.inputs.problems or observation.namespace_terminating
    waits = blocked or context.status.orphaned_volumes or awaits_backup(context)
    return plan_first_node(context) if not waits and may_start_first_node(context) else []


def reconcile_nodes(
    context: ReadOnlyContext, service: ServiceView, loss: QuorumLoss
) -> tuple[Update[NetworkStatus], NodesOutcome]:
    """Have an attempt, a recovery that a person has started, or scaling take care of the nodes; with scaling, a rollout
    replaces them. An attempt that succeeds changes nearly all of the status."""
    copy = WorkingCopy.over(context)
    outcome = _take_care_of_nodes(copy, service, loss)
    return Update(copy.status, copy.changes), outcome


def _take_care_of_nodes(context: Context, service: ServiceView, loss: QuorumLoss) -> NodesOutcome:
    status = context.status
    if service.primary is None:
        stop_failed_joiners(context, service_joiners(context), service, frozenset())
    elif status.paused is not None:  # a pause is about one loss: with the quorum back it has served its purpose
        status.paused = None
        words = f"the quorum is back ({service.primary} leads): recovery is not paused any more"
        context.apply(Event("RecoveryResumed", words))
    if may_begin_attempt(context, loss):
        lifecycle.begin_attempt(context)
    if status.attempt is not None or status.start is not None:
        status.rollout = suspended_rollout(context)
    if status.attempt is not None:
        return NodesOutcome(recovering=attempt_steps.reconcile_attempt(context, service, loss))
    if status.start is not None:
        _end_service(context, status.start, service)
        return NodesOutcome()
    return NodesOutcome(decisions=scale_and_replace_nodes(context, service))


def _end_service(context: Context, start: Start, service: ServiceView) -> None:
    """End the nodes of a service that a person wants recovered, gracefully: first they get no new clients.

    Nothing is ended in the pass that hears of the start, nor where by now it is not sure that recovery can work.
    """
    for record in context.service_nodes():
        record.serving = False
    if start.ending_since is None:
        if not start_recovery.may_end_nodes(context):
            return
        if (problem := start_recovery.obstacle(context)) is not None:
            why = f"not done: {problem}; no node was ended"
            lifecycle.forget_start(context, start, DecisionState.REFUSED, why)
            context.apply(Event("StartWithdrawn", f"{start.decision} is {why}", warning=True))
            return
        start.ending_since = context.now
        context.status.high_water_mark = raised_high_water_mark(context, service)
        words = f"attempt {start.attempt}: ending all nodes, as {start.decision} says"
        context.apply(Event("EndingNodes", words, warning=True))
    context.apply(*(Stop(it, StopReason.RECOVERY_STARTED) for it in context.service_nodes() if it.ended is None))
