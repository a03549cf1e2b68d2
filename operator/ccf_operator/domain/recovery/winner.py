"""The choice among the candidates: when it can be made, and whether the operator makes it or a person is asked."""

from __future__ import annotations

from dataclasses import dataclass

from ccf_operator.api.attempt_status import (
    Approval,
    Attempt,
    AttemptPhase,
    Candidate,
    CandidateResult,
    CandidateStage,
    Opening,
    PriorNetwork,
    Winner,
)
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.domain.cluster.newer_formats import newer_formats
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery.data_loss import assess_data_loss, assess_ledgers, committed_beside, shows_opening
from ccf_operator.domain.recovery.fencing import is_next_node_awaited
from ccf_operator.domain.recovery.loss_assessment import LossAssessment
from ccf_operator.domain.recovery.ranking import best_candidate, surpassed_candidates
from ccf_operator.domain.recovery.tokens import choice_token, earlier_choice_token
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
    """Whether a candidate without a result is waited for.

    None is that is surpassed, unless a person is to be asked, or another network may have to be recovered instead: then
    all there is to know is wanted.
    """
    attempt = context.attempt
    waiting, surpassed = [c for c in attempt.candidates if c.result is None], surpassed_candidates(attempt)
    if not waiting or any(c not in surpassed for c in waiting):
        return bool(waiting)
    automatic = context.spec.recovery.mode is RecoveryMode.AUTOMATIC and not _newer_volumes(context)
    simple = attempt.base_attempt is None and automatic
    return not simple or assess_data_loss(context).loss_possible


def the_others_suffice(context: ReadOnlyContext) -> bool:
    """Whether volumes that are not fenced, or whose pods are refused, are all that is waited for, and nothing committed
    can be missing without."""
    attempt = context.attempt
    surpassed = surpassed_candidates(attempt)
    waiting = [c for c in attempt.candidates if c.result is None and c not in surpassed]
    started = [c for c in waiting if c.node is not None and c.stage is not CandidateStage.REFUSED]
    if not waiting or started or any(c.volume == attempt.pinned for c in waiting):
        return False
    return best_candidate(attempt) is not None and not assess_data_loss(context).loss_possible


def choose(context: ReadOnlyContext, assessment: LossAssessment) -> Choice:
    """All candidates have a result: select the best, ask a person first, or recover another network instead.

    `assessment` is of these results, and is on record in words.
    """
    attempt = context.attempt
    best = best_candidate(attempt)
    waiting = [c.volume for c in attempt.candidates if c.retry_at is not None and is_next_node_awaited(c)]
    approval = attempt.approval if _is_approved(context, assessment) else None
    if assessment.loss_possible and waiting and approval is None:
        return AttemptState(AttemptPhase.RECOVERING, Reason.TRYING_AGAIN, f"{', '.join(waiting)} will be tried again")
    if attempt.base_attempt is None and (opened := _opened_unseen(context)) is not None:
        why = f"the network of attempt {opened.attempt} had been opened before it was lost, and is recovered instead"
        return RecoverInstead(opened, why)
    if attempt.base_attempt is not None and not shows_opening(best):
        return _resolve_unopened_network(context, assessment, approval)
    if best is None:
        return AttemptState(AttemptPhase.AWAITING_APPROVAL, Reason.NOTHING_RECOVERED, "; ".join(attempt.possible_loss))
    manual = context.spec.recovery.mode is RecoveryMode.MANUAL
    if approval is None and (assessment.loss_possible or manual or _newer_volumes(context)):
        return _ask(context, best, assessment)
    return _select(context, best)


def _newer_volumes(context: ReadOnlyContext) -> list[str]:
    """Describe each volume of a later release that no administrator has excluded.

    The operator cannot tell whether such a volume holds a later service, whatever the other ledgers prove.
    """
    excluded = {one.volume for one in context.attempt.candidates if one.result is CandidateResult.EXCLUDED}
    return [f"{name}: {message}" for name, message in newer_formats(context).items() if name not in excluded]


def _is_approved(context: ReadOnlyContext, assessment: LossAssessment) -> bool:
    """Whether a person has approved this very choice, be it before the operator was upgraded."""
    uid, attempt = context.uid, context.attempt
    if attempt.approval is None:
        return False
    return attempt.approval.token in (choice_token(uid, attempt, assessment), earlier_choice_token(uid, attempt))


def _opened_unseen(context: ReadOnlyContext) -> PriorNetwork | None:
    """The doubtful network, where a candidate's volume shows that it had been opened."""
    doubtful = context.status.prior_network(Opening.DOUBTFUL)
    surveys = [c.survey for c in context.attempt.candidates if c.survey is not None]
    shown = doubtful is not None and any(doubtful.public_key in survey.later_services for survey in surveys)
    return doubtful if shown else None


def _ask(context: ReadOnlyContext, best: Candidate, assessment: LossAssessment) -> AttemptState:
    """Show a person what would be recovered, and exactly what may be missing from it."""
    attempt = context.attempt
    both = attempt.base_attempt is not None and committed_beside(context.status)
    said = [f"ready to recover {best.tx_id} from {best.volume}", *attempt.possible_loss, *_newer_volumes(context)]
    if assessment.loss_possible and not both:
        said += _if_disks_are_trusted(attempt)
    if attempt.approval is not None:
        said.append(f"{attempt.approval.decision} has approved something else")
    reason, token = (
        Reason.TWO_SERVICES if both else Reason.APPROVAL_REQUIRED,
        choice_token(context.uid, attempt, assessment),
    )
    return AttemptState(AttemptPhase.AWAITING_APPROVAL, reason, "; ".join(said), token)


def _if_disks_are_trusted(attempt: Attempt) -> list[str]:
    """What to add to a possible loss that only disks which do not keep all they were given make possible."""
    if assess_ledgers(attempt, lambda _node: None).loss_possible:
        return []
    return [
        "if these disks keep all they were given though their machines go down, set spec.recovery.trustMachineDisks to "
        "true"
    ]


def _resolve_unopened_network(
    context: ReadOnlyContext, assessment: LossAssessment, approval: Approval | None
) -> Choice:
    """No ledger shows that the members had opened the prior network.

    If no data can be missing from these ledgers, they had not: it is forgotten, and the service before it is recovered.
    Else a person decides, and may lose with it what its clients had committed: `approval` is of this very choice.
    """
    attempt = context.attempt
    if assessment.loss_possible and approval is None:
        message, token = "; ".join(attempt.possible_loss), choice_token(context.uid, attempt, assessment)
        return AttemptState(AttemptPhase.AWAITING_APPROVAL, Reason.MAY_HAVE_OPENED, message, token)
    given_up = f"is given up, as {approval.decision} says" if approval is not None else ""
    return ForgetPriorNetwork(f"the network of attempt {attempt.base_attempt} {given_up or 'had not been opened'}")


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
