"""Corrects the status after a clock was set back, so that no later step has to expect a time in the future.

The correction is stored. Evidence from the future therefore stays void when the clock reaches its time.
"""

from datetime import datetime

from ccf_operator.api.attempt_status import ArchiveClaimState, Candidate
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.archive.claim import REPEAT_AFTER
from ccf_operator.domain.clock.future_times import roles_in_future, without_future_times
from ccf_operator.domain.clock.time_fields import TimeRole
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.recovery.candidates import RETRY_AFTER, retry_delay
from ccf_operator.domain.steps import candidate_changes
from ccf_operator.model.clock_skew import OWN_SKEW, is_in_future


def correct_times(draft: Draft) -> None:
    """Restart the waits that begin in the future, and withdraw the evidence whose age is unknown."""
    status, now = draft.status, draft.now
    roles = roles_in_future(status, now)
    mark = status.high_water_mark
    if TimeRole.WAIT in roles or (mark is not None and is_in_future(mark.confirmed_at, now, OWN_SKEW)):
        forget_loss_window(status)
    if roles:
        expire_archive_claims(status, now)
        _restart_waits(status, now)
    for candidate in status.attempt.candidates if status.attempt is not None else ():
        _limit_retry_delay(candidate, now)


def forget_loss_window(status: NetworkStatus) -> None:
    """Remove the start of the loss window, even if it is in the past. The window would be too short (rule 8)."""
    if status.high_water_mark is not None:
        status.high_water_mark.confirmed_at = None


def expire_archive_claims(status: NetworkStatus, now: datetime) -> None:
    """Make the attempt confirm its archive claim again (rule 33)."""
    claim = status.attempt.claim if status.attempt is not None else None
    if claim is not None and claim.state is ArchiveClaimState.CONFIRMED:
        claim.state = ArchiveClaimState.PENDING
        claim.since = now
    promotion = status.promotion
    if promotion is not None and promotion.claimed_at is not None:
        promotion.claimed_at = min(promotion.claimed_at, now - REPEAT_AFTER - OWN_SKEW)


def _restart_waits(status: NetworkStatus, now: datetime) -> None:
    corrected = without_future_times(status, now)
    for before, record in zip(status.nodes, corrected.nodes, strict=True):
        if record.planned_at != before.planned_at:
            _follow_planned_time(record, before.planned_at)
    for field, value in corrected:
        setattr(status, field, value)


def _follow_planned_time(record: NodeRecord, previous: datetime) -> None:
    record.first_planned_at = record.first_planned_at or previous
    if record.move_deadline is not None:
        record.move_deadline -= previous - record.planned_at


def _limit_retry_delay(candidate: Candidate, now: datetime) -> None:
    latest = now + max(RETRY_AFTER, retry_delay(candidate, immediately=False))
    if is_in_future(candidate.retry_at, latest, OWN_SKEW):
        candidate_changes.retry_sooner(candidate, latest)
