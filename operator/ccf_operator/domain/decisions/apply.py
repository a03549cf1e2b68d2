"""What people decide about recoveries: heard once, judged against what the status shows, recorded, answered.

A decision is written into the status, with all that it changes, before it has any effect and before it is answered:
whatever is interrupted, it is never applied twice nor forgotten. Where nothing comes of it after all, it is answered
anew.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import assert_never

from ccf_operator.api.attempt_status import CandidateResult, CandidateStage, Opening
from ccf_operator.api.decision import Action, DecisionState
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.status import DecisionRecord
from ccf_operator.domain.changes import Stop
from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.decisions.handlers import abort, approve, exclude, pin, resume
from ccf_operator.domain.decisions.rulings import (
    Abort,
    Approve,
    CallOff,
    Exclude,
    GiveUpOldService,
    GiveUpRecoveredService,
    Pin,
    Resume,
    Ruling,
    StartRecovery,
)
from ccf_operator.domain.decisions.start_recovery import start
from ccf_operator.domain.effects import AnswerDecision
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.recovery import lifecycle
from ccf_operator.domain.refused_decision import RefusedDecision
from ccf_operator.domain.restore.orphaned_volumes import AdoptVolumes, IgnoreVolumes, adopt_volumes, ignore_volumes
from ccf_operator.domain.restore.reset_status import write_adoption
from ccf_operator.domain.restore.stale_status import describe_evidence

KEPT = 20
"""Answered decisions kept in the status; the objects themselves stay as long as people want."""

_JUDGES: Mapping[Action, Callable[[ReadOnlyContext, DecisionView], tuple[Ruling | None, str]]] = {
    Action.APPROVE: approve,
    Action.ABORT: abort,
    Action.RESUME: resume,
    Action.EXCLUDE: exclude,
    Action.PIN: pin,
    Action.ADOPT: adopt_volumes,
    Action.IGNORE: ignore_volumes,
    Action.START: start,
}


def apply_decisions(context: Context) -> None:
    """Apply or refuse every decision that is not on record yet, the oldest first, and answer what is not answered so.

    One that is answered and not on record was decided on long ago, or in an earlier life of the network.
    """
    known = {record.uid: record for record in context.status.decisions}
    for decision in context.observation.decisions:
        record = known.get(decision.uid)
        if record is None:
            if decision.state is not None:
                continue
            ruling, record = _judge(context, decision)
            if ruling is not None:
                _carry_out(context, ruling)
            words = f"{decision.name} ({decision.spec.action}): {record.message}"
            context.apply(Event(f"Decision{record.state.value}", words, warning=record.state is DecisionState.REFUSED))
            context.status.decisions.insert(0, record)
        if not _is_answered(decision, record):
            context.apply(AnswerDecision(record.name, record.uid, record.state, record.message, record.at))
    context.status.decisions = _needed_records(context)


def _carry_out(context: Context, ruling: Ruling) -> None:
    status = context.status
    match ruling:
        case Approve(approval):
            context.attempt.approval = approval
        case GiveUpOldService(approval):
            context.attempt.approval, context.attempt.approved_loss = approval, list(approval.possible_loss)
        case GiveUpRecoveredService(why):
            lifecycle.forget_prior_network(status, Opening.POSSIBLE)
            lifecycle.supersede_attempt(context, why)
        case Exclude(candidate, why):
            attempt = context.attempt
            attempt.excluded.append(candidate.volume)
            attempt.pinned = attempt.pinned if attempt.pinned != candidate.volume else None
            candidate.result, candidate.detail = CandidateResult.EXCLUDED, why
            candidate.stage, candidate.retry_at = CandidateStage.DONE, None
            if (record := status.node(candidate.node or "")) is not None:
                context.apply(Stop(record, StopReason.EXCLUDED))
        case Pin(volume):
            context.attempt.pinned = volume
        case Abort(why, paused, opening):
            if opening is not None:
                lifecycle.record_prior_network(context, opening)
            lifecycle.abandon_attempt(context, why)
            for node in status.nodes:  # a person has been told who lives: words about machines count again
                node.alive_evidence = None
            status.paused = paused
        case Resume():
            status.paused = None
        case StartRecovery(begun):
            status.start, status.counters.next_attempt = begun, begun.attempt + 1
        case CallOff(begun, why):
            lifecycle.forget_start(context, begun, DecisionState.APPLIED, why)
        case AdoptVolumes():
            write_adoption(context, ruling)
        case IgnoreVolumes(ignored, counters):
            status.ignored, status.counters = [*status.ignored, *ignored], counters
        case _:
            assert_never(ruling)


def _is_answered(decision: DecisionView, record: DecisionRecord) -> bool:
    return (decision.state, decision.message) == (record.state.value, record.message)


def _judge(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling | None, DecisionRecord]:
    """What is to be done about a decision, if anything, and its record."""
    try:
        refuse_from_outdated_status(context, decision)
        state, (ruling, message) = DecisionState.APPLIED, _JUDGES[decision.spec.action](context, decision)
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


def refuse_from_outdated_status(context: ReadOnlyContext, decision: DecisionView) -> None:
    """Raises RefusedDecision for what a person has decided from a status that is out of date."""
    outdated = context.status.outdated
    if outdated is not None and decision.spec.action not in (Action.ADOPT, Action.IGNORE):
        raise RefusedDecision(
            f"the status is out of date ({describe_evidence(outdated.evidence)}); no node was touched"
        )


def _needed_records(context: ReadOnlyContext) -> list[DecisionRecord]:
    """The newest on record, and the older ones that something rests on.

    One whose decision still waits for its answer would be judged again; one that has started a recovery whose attempt
    has not begun licenses the end of the nodes.
    """
    there = {decision.uid: decision for decision in context.observation.decisions}
    started = context.status.start.decision if context.status.start is not None else None
    return [
        record
        for number, record in enumerate(context.status.decisions)
        if number < KEPT
        or record.name == started
        or ((decision := there.get(record.uid)) is not None and not _is_answered(decision, record))
    ]
