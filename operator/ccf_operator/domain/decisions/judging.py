"""Rules that accept or refuse an administrator's decision, and that select the decisions to keep in the status.

Each action has its own handler, which returns a ruling. `steps/decisions.py` carries out the ruling.
"""

from collections.abc import Callable, Mapping

from ccf_operator.api.decision import Action, DecisionState, RefusedDecision
from ccf_operator.api.status import DecisionRecord
from ccf_operator.domain.adoption.orphaned_volumes import adopt_volumes, ignore_volumes
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions.failover import fail_over
from ccf_operator.domain.decisions.handlers import abort, approve, exclude, pin, resume
from ccf_operator.domain.decisions.preconditions import refuse_if, why_not_decide
from ccf_operator.domain.decisions.rulings import (
    Ruling,
)
from ccf_operator.domain.decisions.start_recovery import start
from ccf_operator.domain.decisions.stopped_nodes import abort_with_stopped_nodes
from ccf_operator.domain.observation import DecisionView

KEPT = 20
"""How many answered decisions the status keeps. The decision objects stay until a user deletes them."""

_JUDGES: Mapping[Action, Callable[[ReadOnlyContext, DecisionView], tuple[Ruling | None, str]]] = {
    Action.APPROVE: approve,
    Action.ABORT: abort,
    Action.RESUME: resume,
    Action.EXCLUDE: exclude,
    Action.PIN: pin,
    Action.ADOPT: adopt_volumes,
    Action.IGNORE: ignore_volumes,
    Action.START: start,
    Action.FAILOVER: fail_over,
    Action.SWITCHOVER: start,
}


def is_answered(decision: DecisionView, record: DecisionRecord) -> bool:
    """Return whether the decision object already shows the recorded answer."""
    return (decision.state, decision.message) == (record.state.value, record.message)


def judge_decision(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling | None, DecisionRecord]:
    """Return the ruling on a decision, if there is anything to do, and the record of it."""
    try:
        state, (ruling, message) = DecisionState.APPLIED, _judge(context, decision)
    except RefusedDecision as refused:
        state, ruling, message = DecisionState.REFUSED, None, str(refused)
    return ruling, DecisionRecord(
        name=decision.name,
        uid=decision.uid,
        action=decision.spec.action.value,
        volume=decision.spec.volume,
        manager=decision.manager,
        reason=decision.spec.reason or "",
        state=state,
        message=message,
        at=context.now,
    )


def _judge(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling | None, str]:
    action, names_nodes = decision.spec.action, decision.spec.stopped_nodes is not None
    if names_nodes and action is not Action.ABORT:
        raise RefusedDecision("Only the action Abort accepts stoppedNodes.")
    refuse_if(why_not_decide(context.status, action, names_nodes=names_nodes))
    judge = abort_with_stopped_nodes if names_nodes else _JUDGES[action]
    return judge(context, decision)


def needed_decisions(context: ReadOnlyContext) -> list[DecisionRecord]:
    """Return the decision records to keep in the status: the newest `KEPT`, and older ones that are still needed.

    A record is needed until its CCFRecoveryDecision shows the outcome, because the decision would otherwise be judged
    again. The record of a Start decision is needed until its attempt begins, because the operator stops the nodes only
    while that record exists. The record of a Failover decision approves its recovery.
    """
    existing = {decision.uid: decision for decision in context.observation.decisions}
    started = context.status.start.decision if context.status.start is not None else None
    promotion = context.status.promotion
    promoting = (promotion.decision, promotion.aborted_by) if promotion is not None else ()
    return [
        record
        for number, record in enumerate(context.status.decisions)
        if number < KEPT
        or record.name in (started, *promoting)
        or ((decision := existing.get(record.uid)) is not None and not is_answered(decision, record))
    ]
