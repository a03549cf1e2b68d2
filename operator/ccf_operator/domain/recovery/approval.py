"""Decides when a recovery requires an administrator's approval.

After all candidates have a result, the operator selects the best one automatically, except in these cases:

1. Committed transactions may be missing from the best ledger. `data_loss/assessment.py` assesses that.
2. `spec.recovery.mode` is `Manual`.
3. A volume was written by a later release of the operator, and no decision has excluded it.
4. The attempt recovers the network of an earlier attempt, no ledger shows that the members opened that network, and
   data may be missing from those ledgers. Approval discards the network, with anything that its clients committed.
5. The pinned ledger would replay an entry that an earlier attempt could not decrypt. See `undecryptable.py`.

An approval names a token, which covers one exact choice. If the choice or the possible loss changes, the operator
requires a new approval. In the first case, a standing approval can take its place. See `standing_approval.py`.

One more case can occur after the choice: the old service returns when the members may have accepted the recovered one.
See `two_services.py`.
"""

from __future__ import annotations

from functools import partial

from ccf_operator.api.attempt_status import Approval, Attempt, AttemptPhase, AttemptResult, Candidate, CandidateResult
from ccf_operator.api.durability import Durability
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import RecoveryMode, StandingApproval
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.backup_text import describe_backups
from ccf_operator.domain.cluster.newer_formats import newer_formats
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.recovery.data_loss.assessment import (
    assess_data_loss,
    assess_ledgers,
    committed_beside,
    may_commit_before_writing,
    why_writes_may_be_lost,
)
from ccf_operator.domain.recovery.data_loss.coverage import unread_archive
from ccf_operator.domain.recovery.data_loss.findings import DiskDoubt, LaterServiceLost, LossAssessment
from ccf_operator.domain.recovery.data_loss.verdict import describe_late_write
from ccf_operator.domain.recovery.standing_approval import Covered, NotCovered, deleted_hosts, judge_standing_approval
from ccf_operator.domain.recovery.tokens import choice_token
from ccf_operator.domain.recovery.transitions import AttemptState
from ccf_operator.domain.recovery.undecryptable import awaits_pin, is_retry
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.spec_digests import restore_digest

STANDING_APPROVAL = "spec.recovery.standingApproval"
"""The name that a standing approval has in the status, in place of the name of a decision."""

_UNATTENDED_PAGE = "docs/operate/unattended-recovery.md"


def is_required_to_select(context: ReadOnlyContext, assessment: LossAssessment) -> bool:
    """Return whether an administrator must approve the selection of the best candidate.

    Approval is required if data may be missing, if the recovery mode is `Manual`, if a later operator release wrote
    one of the volumes, or if the ledger has failed to decrypt.
    """
    manual = context.spec.recovery.mode is RecoveryMode.MANUAL
    return assessment.loss_possible or manual or bool(_newer_volumes(context)) or is_retry(context.attempt)


def is_required_to_discard(assessment: LossAssessment) -> bool:
    """Return whether an administrator must approve discarding the network of an earlier attempt.

    No ledger shows that the members opened that network. Approval is required if data may be missing from the ledgers,
    because the missing part could contain the opening.
    """
    return assessment.loss_possible


def may_be_required(context: ReadOnlyContext) -> bool:
    """Return whether the results so far leave it possible that the choice requires approval."""
    if awaits_pin(context.attempt) or is_retry(context.attempt):
        return True
    automatic = context.spec.recovery.mode is RecoveryMode.AUTOMATIC and not _newer_volumes(context)
    return not automatic or assess_data_loss(context.status, context.attempt).loss_possible


def current_approval(uid: str, attempt: Attempt, assessment: LossAssessment) -> Approval | None:
    """Return the attempt's approval if it covers this exact choice."""
    if attempt.approval is None:
        return None
    return attempt.approval if attempt.approval.token == choice_token(uid, attempt, assessment) else None


def standing_approval(context: ReadOnlyContext, best: Candidate, assessment: LossAssessment) -> Approval | None:
    """Return the record of the standing approval if it covers this exact choice."""
    verdict = _judge_standing(context, best, assessment)
    if not isinstance(verdict, Covered):
        return None
    return Approval(
        decision=STANDING_APPROVAL,
        uid="",
        standing=verdict.case,
        token=choice_token(context.uid, context.attempt, assessment),
        at=context.now,
        reason=join_sentences(verdict.terms, unread_archive(context.attempt)),
        volume=best.volume,
        tx_id=best.tx_id,
        possible_loss=list(context.attempt.possible_loss),
    )


def failover_approval(context: ReadOnlyContext, best: Candidate, assessment: LossAssessment) -> Approval | None:
    """Return the approval of a Failover decision, if the only possible loss is the one that it announced."""
    promotion = context.status.promotion
    if promotion is None or promotion.service != context.attempt.base_service or _newer_volumes(context):
        return None
    if is_retry(context.attempt):
        return None
    record = context.status.decision(promotion.decision)
    announced = context.status.adopted.possible_loss if context.status.adopted is not None else []
    if record is None or assessment.findings != tuple(map(LaterServiceLost, announced)):
        return None
    return Approval(
        decision=record.name,
        uid=record.uid,
        token=choice_token(context.uid, context.attempt, assessment),
        at=record.at,
        reason=record.reason,
        volume=best.volume,
        tx_id=best.tx_id,
        possible_loss=list(context.attempt.possible_loss),
    )


def approval_of_discarded_service(status: NetworkStatus) -> Approval | None:
    """Return the approval with which an earlier attempt of this recovery discarded a service that may have opened."""
    for past in status.history:
        if past.result is not AttemptResult.SUPERSEDED:
            return None
        if past.winner_volume is None and past.approval is not None and past.approval.possible_loss:
            return past.approval
    return None


def _judge_standing(
    context: ReadOnlyContext, best: Candidate, assessment: LossAssessment
) -> Covered | NotCovered | None:
    """Return whether the spec's standing approval covers the choice, or None if the spec has none."""
    standing = context.spec.recovery.standing_approval
    if standing is None:
        return None
    if _newer_volumes(context):
        return NotCovered("A later release of the operator wrote one of the volumes.")
    return judge_standing_approval(context, standing, best, assessment)


def request_to_select(context: ReadOnlyContext, best: Candidate, assessment: LossAssessment) -> AttemptState:
    """Return the attempt state that asks an administrator to approve the best candidate.

    Its message shows what would be recovered, and exactly what may be missing.
    """
    attempt = context.attempt
    two_services = attempt.base_attempt is not None and committed_beside(context.status)
    parts = [
        f"The operator is ready to recover the ledger up to {best.tx_id} from volume {best.volume}.",
        *_restored_backups(context),
        *attempt.possible_loss,
        describe_late_write(context.status),
        unread_archive(attempt),
        *_newer_volumes(context),
    ]
    if is_retry(attempt):
        parts.append("This ledger would replay the entry at which CCF failed. Approve only if you repaired the cause.")
    is_archived = attempt.claim is not None and attempt.claim.tx_id is not None
    if not is_archived and not attempt.configuration and not _restored_backups(context):
        parts.append("If the network had a standby that has taken over, this recovery forks the ledger.")
    if isinstance(verdict := _judge_standing(context, best, assessment), NotCovered):
        parts += ["The standing approval does not apply.", verdict.why]
        parts += _advice_on_deleted_hosts(context, best, assessment)
    elif assessment.loss_possible and not two_services:
        parts += _advice_for_next_time(context, best, assessment)
    if attempt.approval is not None:
        parts.append(f"Decision {attempt.approval.decision} approved a different choice and no longer applies.")
    reason = Reason.TWO_SERVICES if two_services else Reason.APPROVAL_REQUIRED
    token = choice_token(context.uid, attempt, assessment)
    return AttemptState(AttemptPhase.AWAITING_APPROVAL, reason, join_sentences(*parts), token)


def request_to_discard(context: ReadOnlyContext, assessment: LossAssessment) -> AttemptState:
    """Return the attempt state that asks an administrator to approve discarding the network of an earlier attempt.

    Its message shows what may be lost with that network.
    """
    message = join_sentences(*context.attempt.possible_loss, *_restored_backups(context))
    token = choice_token(context.uid, context.attempt, assessment)
    return AttemptState(AttemptPhase.AWAITING_APPROVAL, Reason.MAY_HAVE_OPENED, message, token)


def _restored_backups(context: ReadOnlyContext) -> list[str]:
    """Describe the backups that the attempt recovers, with a warning if `spec.restore` changed after the adoption.

    These sentences are not part of the possible data loss, so they do not affect the approval token.
    """
    adopted = context.status.adopted
    if adopted is None or not adopted.backups:
        return []
    sentences = describe_backups(adopted.backups)
    if restore_digest(context.spec) not in (None, adopted.restore_digest):
        sentences.append(
            "The change to spec.restore after the adoption has no effect. To restore another backup, delete the "
            "CCFNetwork and create it again."
        )
    return sentences


def _newer_volumes(context: ReadOnlyContext) -> list[str]:
    """Return a message for each volume that a later operator release wrote and that no administrator has excluded.

    This release cannot read such a volume. It may therefore hold a later service, whatever the other ledgers show.
    """
    excluded = {one.volume for one in context.attempt.candidates if one.result is CandidateResult.EXCLUDED}
    return [f"Volume {name}: {message}" for name, message in newer_formats(context).items() if name not in excluded]


def _advice_for_next_time(context: ReadOnlyContext, best: Candidate, assessment: LossAssessment) -> list[str]:
    """Return the settings with which a recovery like this one needs no administrator."""
    if _would_synchronous_writes_help(context):
        return ["To rule out such a loss in later recoveries, set spec.storage.durability to Synchronous."]
    verdict = judge_standing_approval(context, StandingApproval(all_volumes_verified=True), best, assessment)
    if isinstance(verdict, Covered):
        return [f"To approve such recoveries in advance, set {STANDING_APPROVAL}.allVolumesVerified to true."]
    return _advice_on_deleted_hosts(context, best, assessment)


def _advice_on_deleted_hosts(context: ReadOnlyContext, best: Candidate, assessment: LossAssessment) -> list[str]:
    """Name the setting that would cover this recovery. It is an assertion, so the status cannot advise setting it."""
    has_deleted_hosts = any(deleted_hosts(context, StandingApproval()))
    asserted = StandingApproval(all_volumes_verified=True, deleted_hosts_cannot_write=True)
    if has_deleted_hosts and isinstance(judge_standing_approval(context, asserted, best, assessment), Covered):
        return [f"To approve such recoveries in advance, read about deletedHostsCannotWrite in {_UNATTENDED_PAGE}."]
    return []


def _would_synchronous_writes_help(context: ReadOnlyContext) -> bool:
    """Return whether a change of the durability to Synchronous would rule out a loss in a recovery like this one."""
    if context.spec.durability is Durability.SYNCHRONOUS or context.status.adopted is not None:
        return False
    return not assess_ledgers(context.attempt, partial(_doubt_despite_synchronous_writes, context)).loss_possible


def _doubt_despite_synchronous_writes(context: ReadOnlyContext, node_id: str) -> DiskDoubt | None:
    """Synchronous writes survive a restart. They do not prove that a host which was declared lost stopped writing."""
    doubt = why_writes_may_be_lost(context.status, node_id)
    if doubt is DiskDoubt.MACHINE_RESTARTED:
        return DiskDoubt.SINGLE_NODE if may_commit_before_writing(context.status, node_id) else None
    return doubt
