"""Decides whether a recovery lost committed transactions (rule 8).

A recovery is every attempt since a recovered service was last seen open, so its verdict can depend on failed attempts.
Loss is ruled out only by proof. Whatever is unknown, such as the record of an earlier release, makes a loss possible.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set
from datetime import datetime, timedelta
from itertools import takewhile

from ccf_operator.api.attempt_status import Attempt, AttemptResult, AttemptSummary, DataLoss, LossCause, LossVerdict
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.recovery.data_loss.coverage import unread_archive
from ccf_operator.domain.recovery.data_loss.late_writes import loss_requires_late_write
from ccf_operator.domain.recovery.data_loss.sentences import describe_condition

HISTORY = 10
"""The number of past attempts that the status keeps."""

REPORTED_FOR = timedelta(days=7)
"""How long the status of a running service reports a recovery that needed no approval of a loss."""

_APPROVED = DataLoss(verdict=LossVerdict.POSSIBLE, cause=LossCause.NOT_PROVEN)
_NOT_RECORDED = DataLoss(verdict=LossVerdict.POSSIBLE, cause=LossCause.NOT_RECORDED)


def judge_data_loss(status: NetworkStatus, attempt: Attempt) -> DataLoss:
    """Return whether an attempt's ledger lacks a committed transaction. Its possible loss must be assessed."""
    failed = list(takewhile(lambda past: past.result is not AttemptResult.SUCCEEDED, status.history))
    inherited = {recorded_data_loss(past).verdict for past in failed if _is_continued(past, attempt)}
    if attempt.is_loss_certain or _has_seen_later_commit(status, attempt):
        return DataLoss(verdict=LossVerdict.CERTAIN, cause=LossCause.COMMIT_MISSING)
    if LossVerdict.CERTAIN in inherited:
        return DataLoss(verdict=LossVerdict.CERTAIN, cause=LossCause.EARLIER_ATTEMPT)
    earlier = _doubt_from_failed_attempts(failed, inherited)
    if (cause := next(_gaps_in_proof(status, attempt), earlier)) is None:
        return DataLoss(verdict=LossVerdict.RULED_OUT, handed_over=_is_handed_over(status) or None)
    has_other_doubt = cause is not LossCause.NOT_PROVEN or earlier is not None or attempt.has_newer_volume
    is_only_doubt = not has_other_doubt and loss_requires_late_write(status, attempt)
    return DataLoss(verdict=LossVerdict.POSSIBLE, cause=cause, requires_late_write=is_only_doubt or None)


def winners_loss(status: NetworkStatus) -> DataLoss | None:
    """Return the loss that the members accept if they open the winner's service, or None if there is none."""
    if status.attempt is None or status.attempt.winner is None:
        return None
    loss = judge_data_loss(status, status.attempt)
    return None if loss.verdict is LossVerdict.RULED_OUT else loss


def describe_late_write(status: NetworkStatus) -> str | None:
    """Return what a loss in the attempt in progress would require, if a tainted or deleted Node is the only doubt."""
    assert status.attempt is not None
    return describe_condition(judge_data_loss(status, status.attempt))


def _doubt_from_failed_attempts(failed: Sequence[AttemptSummary], inherited: Set[LossVerdict]) -> LossCause | None:
    if inherited - {LossVerdict.RULED_OUT} or any(map(_may_have_discarded_service, failed)):
        return LossCause.EARLIER_ATTEMPT
    if len(failed) >= HISTORY:  # The first attempts of this recovery may have left the history.
        return LossCause.NOT_RECORDED
    return None


def _has_seen_later_commit(status: NetworkStatus, attempt: Attempt) -> bool:
    """The old service can report a commit after the attempt has begun, and even after the choice."""
    mark, winner = status.high_water_mark, attempt.winner
    if mark is None or winner is None:
        return False
    return mark.service == attempt.base_service and mark.tx_id > winner.tx_id


def _gaps_in_proof(status: NetworkStatus, attempt: Attempt) -> Iterator[LossCause]:
    """Yield the reasons why the attempt's own evidence does not rule out a loss."""
    if attempt.approved_loss or attempt.possible_loss or attempt.has_newer_volume:
        yield LossCause.NOT_PROVEN
    if unread_archive(attempt) is not None:
        yield LossCause.ARCHIVE_NOT_READ
    if attempt.lossless_since is None:  # An earlier release could choose a winner without a proof or an approval.
        yield LossCause.NOT_RECORDED


def _is_handed_over(status: NetworkStatus) -> bool:
    return status.promotion is not None and status.promotion.lossless


def _is_continued(past: AttemptSummary, attempt: Attempt) -> bool:
    """Return whether the attempt recovers the service of a failed attempt, and so lacks whatever that one lacked."""
    return past.service == attempt.base_service


def _may_have_discarded_service(past: AttemptSummary) -> bool:
    """Return whether a failed attempt gave up a service that clients may have used."""
    if past.discarded_service is not None:
        return past.discarded_service
    # An earlier release recorded neither that nor its service. A service exists only if some attempt had a winner.
    return past.winner_volume is not None or past.approval is not None


def recorded_data_loss(past: AttemptSummary) -> DataLoss:
    """Return the verdict on the service of a finished attempt."""
    if past.data_loss is not None:
        return past.data_loss
    is_approved = past.approval is not None and bool(past.approval.possible_loss)
    return _APPROVED if is_approved else _NOT_RECORDED


def last_recovery(status: NetworkStatus) -> AttemptSummary | None:
    """Return the attempt that created the current service, or None if the history has none."""
    if status.service.recovery_count == 0:
        return None
    for past in status.history:
        if past.service is not None and past.service == status.service.public_key:
            return past
        if past.result is AttemptResult.SUCCEEDED:
            return past if past.service is None else None  # An earlier release did not record the service.
    return None


def verdict_to_report(status: NetworkStatus, now: datetime) -> DataLoss | None:
    """Return the verdict that the status of a running service shows, if any.

    An approved or certain loss stays until the next recovery, because clients can hold TxIDs that the service reuses.
    """
    is_approved = status.service.approved_loss is not None
    if (past := last_recovery(status)) is None:
        return _APPROVED if is_approved else None
    loss = recorded_data_loss(past)
    is_lasting = is_approved or loss.verdict is LossVerdict.CERTAIN
    return loss if is_lasting or now - past.ended_at < REPORTED_FOR else None
