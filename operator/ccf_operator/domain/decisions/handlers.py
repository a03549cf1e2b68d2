"""Judges people's decisions about the attempt in progress: approve, exclude, pin, abort, and resume afterwards."""

from __future__ import annotations

from datetime import datetime

from ccf_operator.api.attempt_status import (
    Approval,
    Attempt,
    AttemptPhase,
    Candidate,
    CandidateResult,
    Opening,
    Paused,
    Start,
    Winner,
)
from ccf_operator.api.decision import RefusedDecision
from ccf_operator.domain.context import ReadOnlyContext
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
)
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.domain.recovery.recovered_network import may_have_been_accepted, were_members_asked
from ccf_operator.domain.recovery.tokens import attempt_token, names_attempt, pause_token
from ccf_operator.domain.recovery.two_services import may_choose


def approve(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """The approval of what the status shows now; the choice is made on the strength of it."""
    attempt = _attempt(context, decision)
    if attempt.winner is not None and may_choose(attempt, decision.spec.token):
        given_up = "; ".join(attempt.possible_loss)
        ruling = GiveUpOldService(_approval(context.attempt, decision, attempt.winner, context.now))
        return ruling, f"the recovered service goes on; the other is ended, giving up: {given_up}"
    _before_the_choice(attempt)
    if attempt.phase is not AttemptPhase.AWAITING_APPROVAL:
        raise RefusedDecision(f"attempt {attempt.number} does not wait for approval (it is {attempt.phase.value})")
    if attempt.token == attempt_token(context.uid, attempt):
        raise RefusedDecision(f"there is nothing to approve: {attempt.message}")
    if decision.spec.token != attempt.token:
        raise RefusedDecision(f"what may be missing is no longer what this token stands for; it is now {attempt.token}")
    approval = _approval(context.attempt, decision, best_candidate(attempt), context.now)
    accepted = f", accepting: {'; '.join(attempt.possible_loss)}" if attempt.possible_loss else ""
    return Approve(approval), f"attempt {attempt.number} goes on{accepted}"


def _approval(attempt: Attempt, decision: DecisionView, best: Candidate | Winner | None, now: datetime) -> Approval:
    return Approval(
        decision=decision.name,
        uid=decision.uid,
        token=attempt.token,
        at=now,
        reason=decision.spec.reason or "",
        volume=best.volume if best is not None else None,
        tx_id=best.tx_id if best is not None else None,
        possible_loss=list(attempt.possible_loss),
    )


def exclude(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling | None, str]:
    """Leave a volume out of the attempt; what was started on it is stopped."""
    attempt = _attempt(context, decision)
    _before_the_choice(attempt)
    candidate = _candidate(attempt, decision)
    if candidate.result is CandidateResult.EXCLUDED:
        return None, f"{candidate.volume} is excluded already"
    ruling = Exclude(candidate, f"left out by {decision.name}")
    return ruling, f"{candidate.volume} takes no part in attempt {attempt.number}"


def pin(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """Have a volume's ledger chosen, if it recovers and what may be missing from it is nothing or approved."""
    attempt = _attempt(context, decision)
    _before_the_choice(attempt)
    candidate = _candidate(attempt, decision)
    if candidate.result is CandidateResult.EXCLUDED:
        raise RefusedDecision(
            f"{candidate.volume} is excluded from attempt {attempt.number}; abort it and resume to undo that"
        )
    return Pin(candidate.volume), f"attempt {attempt.number} chooses {candidate.volume} or nothing"


def abort(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """End the attempt, have all that it made removed, and let no other begin before a person resumes."""
    if context.status.start is not None:
        return _call_off(context.status.start, decision)
    attempt = _attempt(context, decision)
    if attempt.winner is None and may_choose(attempt, decision.spec.token):
        what = f"what the network of attempt {attempt.base_attempt} has committed is given up"
        return GiveUpRecoveredService(f"{what}, as {decision.name} says"), f"{what}; the service before it is recovered"
    why = f"ended by {decision.name}" + (f": {decision.spec.reason}" if decision.spec.reason else "")
    opening = None
    if attempt.winner is not None and not may_choose(attempt, decision.spec.token):
        if may_have_been_accepted(context):
            raise RefusedDecision(
                f"the members may have accepted the service that attempt {attempt.number} has recovered: "
                "ending it now could destroy a service that is open"
            )
        asked = were_members_asked(attempt) and attempt.network is not None
        opening = Opening.POSSIBLE if asked else Opening.DOUBTFUL
    paused = Paused(
        token=pause_token(context.uid, attempt.number),
        attempt=attempt.number,
        decision=decision.name,
        at=context.now,
        reason=decision.spec.reason or "",
    )
    return Abort(why, paused, opening), f"attempt {attempt.number} has ended; no other begins before a Resume"


def _call_off(start: Start, decision: DecisionView) -> tuple[Ruling, str]:
    if decision.spec.token != start.token:
        raise RefusedDecision(
            f"this token does not stand for the recovery that {start.decision} has started: {start.token}"
        )
    if start.ending_since is not None:
        raise RefusedDecision(
            "the nodes are being ended, which Kubernetes cannot take back: "
            f"attempt {start.attempt} begins once their ends are proven, and can be aborted then"
        )
    ruling = CallOff(start, f"called off by {decision.name}; no node was ended")
    return ruling, f"the recovery that {start.decision} has started is called off; no node was ended"


def resume(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """Let attempts begin again."""
    paused = context.status.paused
    if paused is None:
        raise RefusedDecision("recovery is not paused")
    if decision.spec.token != paused.token:
        raise RefusedDecision(
            f"this token does not stand for the pause after attempt {paused.attempt}; that is {paused.token}"
        )
    return Resume(), "recovery goes on"


def _attempt(context: ReadOnlyContext, decision: DecisionView) -> Attempt:
    attempt = context.status.attempt
    if attempt is None:
        raise RefusedDecision("no attempt is in progress")
    if not names_attempt(decision.spec.token, attempt, context.uid):
        raise RefusedDecision(f"this token does not stand for attempt {attempt.number}; that is {attempt.token}")
    return attempt


def _before_the_choice(attempt: Attempt) -> None:
    if attempt.winner is not None:
        raise RefusedDecision(f"attempt {attempt.number} has chosen {attempt.winner.volume} already")


def _candidate(attempt: Attempt, decision: DecisionView) -> Candidate:
    found = next((c for c in attempt.candidates if c.volume == decision.spec.volume), None)
    if found is None:
        there = ", ".join(c.volume for c in attempt.candidates)
        raise RefusedDecision(f"{decision.spec.volume} is no candidate of attempt {attempt.number}; there are: {there}")
    return found
