"""Chooses the winner among the candidates, once there are enough results.

`ranking.py` finds the best ledger. `approval.py` decides whether an administrator must approve the choice.
"""

from dataclasses import dataclass

from ccf_operator.api.attempt_status import (
    Approval,
    AttemptPhase,
    Candidate,
    Opening,
    PriorNetwork,
    Winner,
)
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery import approval
from ccf_operator.domain.recovery.data_loss.assessment import shows_opening
from ccf_operator.domain.recovery.data_loss.findings import LossAssessment
from ccf_operator.domain.recovery.fencing import is_next_node_awaited
from ccf_operator.domain.recovery.ranking import best_candidate
from ccf_operator.domain.recovery.transitions import AttemptState
from ccf_operator.domain.recovery.undecryptable import awaits_pin, request_pin
from ccf_operator.domain.sentences import join_sentences


@dataclass(frozen=True)
class ApprovedInAdvance:
    """Select the winner under a failover or the standing approval, and record the approval with it."""

    winner: Winner
    approval: Approval


@dataclass(frozen=True)
class RecoverInstead:
    """Replace this attempt with one that recovers a prior network, which the members opened unobserved."""

    opened: PriorNetwork
    why: str


@dataclass(frozen=True)
class ForgetPriorNetwork:
    """Discard this attempt and the prior network that it recovers. The next attempt recovers the older service."""

    why: str


Choice = Winner | ApprovedInAdvance | AttemptState | RecoverInstead | ForgetPriorNetwork
"""The outcome of the candidates' results. An `AttemptState` means that there is no winner yet."""


def choose(context: ReadOnlyContext, assessment: LossAssessment) -> Choice:
    """Select the best candidate, request approval, or switch to recovering another network.

    Call this when all candidates have a result. `assessment` must describe these results, and its text must be in
    `attempt.possible_loss`.
    """
    attempt = context.attempt
    best = best_candidate(attempt)
    waiting = [c.volume for c in attempt.candidates if c.retry_at is not None and is_next_node_awaited(c)]
    approved = approval.current_approval(context.uid, attempt, assessment)
    if assessment.loss_possible and waiting and approved is None:
        return AttemptState(
            AttemptPhase.RECOVERING,
            Reason.TRYING_AGAIN,
            f"The operator will retry these volumes: {', '.join(waiting)}.",
        )
    if attempt.base_attempt is None and (opened := _opened_unseen(context)) is not None:
        why = (
            f"The service of attempt {opened.attempt} was opened before it was lost, so the operator recovers that "
            "service instead."
        )
        return RecoverInstead(opened, why)
    if attempt.base_attempt is not None and not shows_opening(best):
        return _resolve_unopened_network(context, assessment, approved)
    if best is None:
        return AttemptState(
            AttemptPhase.AWAITING_APPROVAL, Reason.NOTHING_RECOVERED, join_sentences(*attempt.possible_loss)
        )
    if awaits_pin(attempt):
        return request_pin(attempt)
    if approved is not None or not approval.is_required_to_select(context, assessment):
        return _select(context, best)
    given = approval.failover_approval(context, best, assessment)
    given = given or approval.standing_approval(context, best, assessment)
    if given is None:
        return approval.request_to_select(context, best, assessment)
    selected = _select(context, best)
    return ApprovedInAdvance(selected, given) if isinstance(selected, Winner) else selected


def _opened_unseen(context: ReadOnlyContext) -> PriorNetwork | None:
    """Return the network of an earlier attempt that the members opened without being asked to, or None.

    The operator learns of such an opening only from the ledger files on a candidate's volume.
    """
    doubtful = context.status.prior_network(Opening.DOUBTFUL)
    surveys = [c.survey for c in context.attempt.candidates if c.survey is not None]
    shown = doubtful is not None and any(doubtful.public_key in survey.later_services for survey in surveys)
    return doubtful if shown else None


def _resolve_unopened_network(
    context: ReadOnlyContext, assessment: LossAssessment, approved: Approval | None
) -> Choice:
    """Discard the network of an earlier attempt whose ledgers show no opening, or request approval to discard it.

    If no data can be missing from those ledgers, the members never opened that network, and the next attempt recovers
    the service before it. Otherwise, the missing data could contain the opening, so an administrator must approve.
    """
    attempt = context.attempt
    if approved is None and approval.is_required_to_discard(assessment):
        return approval.request_to_discard(context, assessment)
    outcome = f"is discarded, as decision {approved.decision} approved" if approved is not None else "was never opened"
    return ForgetPriorNetwork(f"The service of attempt {attempt.base_attempt} {outcome}.")


def _select(context: ReadOnlyContext, best: Candidate) -> Choice:
    record = context.status.node(best.node or "")
    if record is None or context.answers(record) is None:
        return AttemptState(
            AttemptPhase.RECOVERING,
            Reason.BEST_IS_SILENT,
            f"The operator is waiting for node {best.node} to respond again.",
        )
    assert best.tx_id is not None
    assert best.create_tx_id is not None
    assert best.service_certificate is not None
    assert best.service_key is not None
    return Winner(
        node=record.name,
        volume=best.volume,
        tx_id=best.tx_id,
        create_tx_id=best.create_tx_id,
        recovery_count=context.attempt.base_recovery_count + 1,
        service_certificate=best.service_certificate,
        public_key=best.service_key,
        chosen_at=context.now,
    )
