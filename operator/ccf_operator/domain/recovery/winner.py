"""The choice of a winner among the candidates, and when there are enough results to make it.

`ranking.py` finds the best ledger. `approval.py` decides whether an administrator must approve the choice.
"""

from __future__ import annotations

from dataclasses import dataclass

from ccf_operator.api.attempt_status import (
    Approval,
    Attempt,
    AttemptPhase,
    Candidate,
    CandidateStage,
    Opening,
    PriorNetwork,
    Winner,
)
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import Recovery
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery import approval
from ccf_operator.domain.recovery.data_loss.assessment import assess_data_loss, shows_opening
from ccf_operator.domain.recovery.data_loss.findings import LossAssessment
from ccf_operator.domain.recovery.fencing import is_next_node_awaited
from ccf_operator.domain.recovery.ranking import best_candidate, surpassed_candidates
from ccf_operator.domain.recovery.transitions import AttemptState


@dataclass(frozen=True)
class RecoverInstead:
    """The attempt is given up for one that recovers a prior network, which had been opened unseen."""

    opened: PriorNetwork
    why: str


@dataclass(frozen=True)
class ForgetPriorNetwork:
    """The attempt is given up with the prior network that it recovers: the service before that is recovered."""

    why: str


Choice = Winner | AttemptState | RecoverInstead | ForgetPriorNetwork
"""What follows from the candidates' results. A state: none is chosen yet."""


def is_awaiting_results(context: ReadOnlyContext) -> bool:
    """Return whether the choice must wait for a candidate that has no result.

    A candidate that cannot win is skipped. The exceptions need all results: the choice may require approval, or the
    attempt recovers a prior network.
    """
    attempt = context.attempt
    waiting, surpassed = [c for c in attempt.candidates if c.result is None], surpassed_candidates(attempt)
    if not waiting or any(c not in surpassed for c in waiting):
        return bool(waiting)
    return attempt.base_attempt is not None or approval.may_be_required(context)


def the_others_suffice(status: NetworkStatus, attempt: Attempt, recovery_spec: Recovery) -> bool:
    """Whether volumes that are not fenced, or whose pods are refused, are all that is waited for, and nothing committed
    can be missing without."""
    surpassed = surpassed_candidates(attempt)
    waiting = [c for c in attempt.candidates if c.result is None and c not in surpassed]
    started = [c for c in waiting if c.node is not None and c.stage is not CandidateStage.REFUSED]
    if not waiting or started or any(c.volume == attempt.pinned for c in waiting):
        return False
    return best_candidate(attempt) is not None and not assess_data_loss(status, attempt, recovery_spec).loss_possible


def choose(context: ReadOnlyContext, assessment: LossAssessment) -> Choice:
    """All candidates have a result: select the best, ask a person first, or recover another network instead.

    `assessment` is of these results, and is on record in words.
    """
    attempt = context.attempt
    best = best_candidate(attempt)
    waiting = [c.volume for c in attempt.candidates if c.retry_at is not None and is_next_node_awaited(c)]
    approved = approval.current_approval(context.uid, attempt, assessment)
    if assessment.loss_possible and waiting and approved is None:
        return AttemptState(AttemptPhase.RECOVERING, Reason.TRYING_AGAIN, f"{', '.join(waiting)} will be tried again")
    if attempt.base_attempt is None and (opened := _opened_unseen(context)) is not None:
        why = f"the network of attempt {opened.attempt} had been opened before it was lost, and is recovered instead"
        return RecoverInstead(opened, why)
    if attempt.base_attempt is not None and not shows_opening(best):
        return _resolve_unopened_network(context, assessment, approved)
    if best is None:
        return AttemptState(AttemptPhase.AWAITING_APPROVAL, Reason.NOTHING_RECOVERED, "; ".join(attempt.possible_loss))
    if approved is None and approval.is_required_to_select(context, assessment):
        return approval.request_to_select(context, best, assessment)
    return _select(context, best)


def _opened_unseen(context: ReadOnlyContext) -> PriorNetwork | None:
    """The doubtful network, where a candidate's volume shows that it had been opened."""
    doubtful = context.status.prior_network(Opening.DOUBTFUL)
    surveys = [c.survey for c in context.attempt.candidates if c.survey is not None]
    shown = doubtful is not None and any(doubtful.public_key in survey.later_services for survey in surveys)
    return doubtful if shown else None


def _resolve_unopened_network(
    context: ReadOnlyContext, assessment: LossAssessment, approved: Approval | None
) -> Choice:
    """Decide about a prior network whose ledgers do not show that the members opened it.

    If no data can be missing from those ledgers, it was never opened, and the service before it is recovered instead.
    Otherwise, discarding it requires approval.
    """
    attempt = context.attempt
    if approved is None and approval.is_required_to_discard(assessment):
        return approval.request_to_discard(context.uid, attempt, assessment)
    outcome = f"is given up, as {approved.decision} says" if approved is not None else "had not been opened"
    return ForgetPriorNetwork(f"the network of attempt {attempt.base_attempt} {outcome}")


def _select(context: ReadOnlyContext, best: Candidate) -> Choice:
    record = context.status.node(best.node or "")
    if record is None or context.answers(record) is None:
        return AttemptState(
            AttemptPhase.RECOVERING, Reason.BEST_IS_SILENT, f"waiting for {best.node} to answer once more"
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
