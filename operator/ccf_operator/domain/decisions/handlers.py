"""Judges the decisions about a recovery attempt: approve, exclude, pin, abort and resume.

Each handler returns a ruling and the answer for the administrator, or raises RefusedDecision.
"""

from datetime import datetime

from ccf_operator.api.attempt_status import (
    Approval,
    Attempt,
    Candidate,
    CandidateResult,
    Opening,
    Paused,
    Start,
    Winner,
)
from ccf_operator.api.decision import RefusedDecision
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.backup_text import describe_backups, restored_backups
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions import preconditions
from ccf_operator.domain.decisions.failover import abort_failover
from ccf_operator.domain.decisions.preconditions import refuse_if
from ccf_operator.domain.decisions.rulings import (
    Abort,
    Approve,
    CancelStart,
    CancelSwitchover,
    Exclude,
    GiveUpOldService,
    GiveUpRecoveredService,
    Pin,
    Resume,
    Ruling,
    WaiveArchiveClaim,
)
from ccf_operator.domain.nodes.signs_of_life import describe_signs_of_life
from ccf_operator.domain.observation import DecisionView
from ccf_operator.domain.protection.unopened_service import were_members_asked
from ccf_operator.domain.recovery.next_attempt import new_candidate
from ccf_operator.domain.recovery.older_volumes import volumes_without_candidate
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.domain.recovery.recovered_network import may_have_been_accepted
from ccf_operator.domain.recovery.tokens import pause_token, token_belongs_to_attempt
from ccf_operator.domain.recovery.two_services import may_choose
from ccf_operator.domain.sentences import join_sentences


def approve(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """Return the ruling that approves the choice and the possible data loss in the status, and a message."""
    attempt = _attempt(context, decision)
    if attempt.winner is not None and may_choose(attempt, decision.spec.token):
        ruling = GiveUpOldService(_approval(context.attempt, decision, attempt.winner, context.now))
        return ruling, join_sentences(
            "The operator keeps the recovered service and stops the old one.", *_accepted_loss(attempt)
        )
    is_unclaimed = attempt.reason is Reason.ARCHIVE_UNREACHABLE
    if is_unclaimed and attempt.claim is not None and decision.spec.token == attempt.token:
        message = f"Attempt {attempt.number} continues without a claim. You confirmed that no other site was promoted."
        return WaiveArchiveClaim(attempt.claim, decision.created_at), message
    refuse_if(preconditions.why_not_approve_choice(attempt, context.uid))
    if decision.spec.token != attempt.token:
        raise RefusedDecision(
            "The token does not match the current choice and its possible data loss. Review them again. The current "
            f"token is {attempt.token}."
        )
    approval = _approval(context.attempt, decision, best_candidate(attempt), context.now)
    backups = describe_backups(restored_backups(context.status))
    return Approve(approval), join_sentences(f"Attempt {attempt.number} continues.", *backups, *_accepted_loss(attempt))


def _accepted_loss(attempt: Attempt) -> list[str]:
    return ["You accepted the following possible data loss.", *attempt.possible_loss] if attempt.possible_loss else []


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
    """Return the ruling that excludes a volume from the attempt, and a message.

    The ruling is None if the volume is already excluded.
    """
    attempt = _attempt(context, decision)
    refuse_if(preconditions.why_choice_is_final(attempt))
    candidate = _candidate(context, decision)
    if candidate.result is CandidateResult.EXCLUDED:
        return None, f"Volume {candidate.volume} is already excluded."
    ruling = Exclude(candidate, f"Decision {decision.name} excluded the volume.")
    return ruling, f"Volume {candidate.volume} is now excluded from attempt {attempt.number}."


def pin(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """Return the ruling that allows only the decision's volume to win, and a message.

    The ledger on that volume must still be recovered, and any possible data loss still requires approval.
    """
    attempt = _attempt(context, decision)
    refuse_if(preconditions.why_choice_is_final(attempt))
    candidate = _candidate(context, decision)
    if candidate.result is CandidateResult.EXCLUDED:
        raise RefusedDecision(
            f"Volume {candidate.volume} is excluded from attempt {attempt.number}. To undo that, abort the attempt "
            "and then resume recovery."
        )
    return Pin(candidate.volume), f"Attempt {attempt.number} can now choose only volume {candidate.volume}."


def abort(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """Return the ruling that aborts the attempt and pauses recovery until it is resumed, and a message.

    There are three special cases. If a manually started recovery has no attempt yet, the ruling cancels that recovery.
    If the administrator must choose between two services that are both lost, the ruling discards the recovered one. An
    aborted switchover causes no pause, because its service is down until this site has recovered it.
    Before a standby has an attempt, the decision aborts its failover.
    """
    if context.status.is_standby and context.status.promotion is not None:
        return abort_failover(context, context.status.promotion, decision)
    if context.status.start is not None:
        return _cancel_start(context.status.start, decision)
    attempt = _attempt(context, decision)
    if attempt.start is not None and attempt.to_site is not None:
        what = f"Decision {decision.name} aborted the switchover to site {attempt.to_site}."
        outcome = "This site recovers the service, unless the handover has already reached the archive."
        return CancelSwitchover(attempt.start, what), f"{what} {outcome}"
    if attempt.winner is None and may_choose(attempt, decision.spec.token):
        what = (
            f"Decision {decision.name} discarded the service of attempt {attempt.base_attempt} and everything that it "
            "committed."
        )
        return GiveUpRecoveredService(what), f"{what} The operator recovers the previous service instead."
    ruling, message = abort_attempt(context, decision)
    return ruling, join_sentences(message, describe_signs_of_life(context.status))


def abort_attempt(context: ReadOnlyContext, decision: DecisionView) -> tuple[Abort, str]:
    """Return the ruling that aborts the current attempt, and a message. The caller has checked the token."""
    attempt = context.attempt
    reason = f": {decision.spec.reason}" if decision.spec.reason else "."
    why = f"Decision {decision.name} aborted the attempt{reason}"
    opening = None
    if attempt.winner is not None and not may_choose(attempt, decision.spec.token):
        if may_have_been_accepted(context):
            raise RefusedDecision(preconditions.describe_acceptance(attempt))
        asked = were_members_asked(attempt) and attempt.network is not None
        opening = Opening.POSSIBLE if asked else Opening.DOUBTFUL
    paused = Paused(
        token=pause_token(context.uid, attempt.number),
        attempt=attempt.number,
        decision=decision.name,
        at=context.now,
        reason=decision.spec.reason or "",
    )
    return Abort(
        why, paused, opening
    ), f"Attempt {attempt.number} is aborted. Recovery is paused until you create a Resume decision."


def _cancel_start(start: Start, decision: DecisionView) -> tuple[Ruling, str]:
    if decision.spec.token != start.token:
        raise RefusedDecision(
            f"The token does not match the recovery that decision {start.decision} started. The current token is "
            f"{start.token}."
        )
    refuse_if(preconditions.why_not_cancel_start(start))
    ruling = CancelStart(start, f"Decision {decision.name} cancelled this recovery. No node was stopped.")
    return ruling, f"The recovery that decision {start.decision} started is cancelled. No node was stopped."


def resume(context: ReadOnlyContext, decision: DecisionView) -> tuple[Ruling, str]:
    """Return the ruling that allows recovery attempts to begin again after an abort, and a message."""
    paused = context.status.paused
    if paused is None:
        raise RefusedDecision(preconditions.NOT_PAUSED)
    if decision.spec.token != paused.token:
        raise RefusedDecision(
            f"The token does not match the pause after attempt {paused.attempt}. The current token is {paused.token}."
        )
    return Resume(), join_sentences("Recovery is resumed.", describe_signs_of_life(context.status))


def _attempt(context: ReadOnlyContext, decision: DecisionView) -> Attempt:
    attempt = context.status.attempt
    if attempt is None:
        raise RefusedDecision(preconditions.NO_ATTEMPT)
    if not token_belongs_to_attempt(decision.spec.token, attempt, context.uid):
        raise RefusedDecision(
            f"The token does not match attempt {attempt.number}. The current token is {attempt.token}."
        )
    return attempt


def _candidate(context: ReadOnlyContext, decision: DecisionView) -> Candidate:
    """Return the candidate of the decision's volume. It is a new one if the volume is older."""
    attempt = context.attempt
    older = (new_candidate(context.status, volume) for volume in volumes_without_candidate(context.status, attempt))
    found = next((c for c in (*attempt.candidates, *older) if c.volume == decision.spec.volume), None)
    if found is None:
        volumes = ", ".join(c.volume for c in attempt.candidates)
        raise RefusedDecision(
            f"Volume {decision.spec.volume} is not a candidate of attempt {attempt.number}. The candidates are: "
            f"{volumes}."
        )
    return found
