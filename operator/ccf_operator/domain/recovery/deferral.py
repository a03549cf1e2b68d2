"""Decides whether a candidate's older ledger files can be compared after the service opens.

CCF opens the service without those files. Damage in them loses nothing if another volume also holds them. A scrub finds
that damage after the opening, and the operator then replaces the node.
"""

from __future__ import annotations

from datetime import timedelta

from ccf_operator.api.attempt_status import Candidate, CandidateResult, CandidateStage, Deferral
from ccf_operator.api.spec import CCFNetworkSpec, Recovery
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.ledger_sources import is_known_as_damaged
from ccf_operator.domain.volumes.scrub_reasons import is_scrubbed

SECOND_COPY_WAIT = timedelta(seconds=30)
"""How long another candidate may take to show its copy before the comparison begins. A later copy still ends it."""

_USABLE_RESULTS = (None, CandidateResult.RECOVERED, CandidateResult.SURPASSED)


def expects_deferral(status: NetworkStatus, spec: CCFNetworkSpec, candidate: Candidate) -> bool:
    """Return whether a deferral is likely, so that `stage` should spend no time on the older files."""
    scrubbed = {volume.name for volume in status.volumes if volume.check is not None and volume.check.newest_snapshot}
    return _refusal_by_spec(spec) is None and candidate.volume in scrubbed and len(scrubbed) > 1


def judge_deferral(context: ReadOnlyContext, candidate: Candidate) -> Deferral | None:
    """Return whether the files that `stage` did not compare can wait, or why not. Return None if there are none."""
    survey = candidate.survey
    if survey is None or not survey.uncompared_bytes:
        return None
    if (refusal := _refusal_by_spec(context.spec)) is not None:
        return refusal
    if candidate.snapshot is None:
        return Deferral.NO_SNAPSHOT
    if not survey.deferrable or is_known_as_damaged(context.status, candidate.volume):
        return Deferral.NOT_VERIFIED
    others = [
        other for other in context.attempt.candidates if other.volume != candidate.volume and _is_usable(context, other)
    ]
    if any(is_second_copy(other, candidate) for other in others):
        return Deferral.DEFERRED
    is_comparing = candidate.deferral is Deferral.NO_SECOND_COPY
    if is_comparing or not any(_is_expected_soon(context, other) for other in others):
        return Deferral.NO_SECOND_COPY
    return Deferral.AWAITING_SECOND_COPY


def _is_usable(context: ReadOnlyContext, candidate: Candidate) -> bool:
    is_damaged = is_known_as_damaged(context.status, candidate.volume)
    return candidate.node is not None and candidate.result in _USABLE_RESULTS and not is_damaged


def _is_expected_soon(context: ReadOnlyContext, candidate: Candidate) -> bool:
    if candidate.survey is not None or candidate.stage is CandidateStage.UNSCHEDULED:
        return False
    return context.now - (candidate.created_at or context.now) < SECOND_COPY_WAIT


def has_lost_second_copy(context: ReadOnlyContext, candidate: Candidate) -> bool:
    """Return whether a candidate counts as recovered only because of a copy that is no longer available."""
    relies_on_copy = candidate.deferral is Deferral.DEFERRED and candidate.compared_at is None
    if candidate.result is not CandidateResult.RECOVERED or not relies_on_copy:
        return False
    return judge_deferral(context, candidate) is not Deferral.DEFERRED


def leaves_comparison_to_scrub(spec: CCFNetworkSpec, candidate: Candidate) -> bool:
    """Return whether a scrub must read a candidate's older files if the winner is chosen now."""
    has_skipped = candidate.survey.deferrable if candidate.survey is not None else candidate.result is None
    return bool(has_skipped) and candidate.compared_at is None and is_scrubbed(spec.storage)


def is_second_copy(other: Candidate, candidate: Candidate) -> bool:
    """Return whether `other` has shown a verified ledger with every entry up to the snapshot of `candidate`."""
    copy = other.survey
    own = candidate.survey
    if copy is None or own is None or copy.last_signed is None or own.last_signed is None:
        return False
    is_verified = copy.sound and ((copy.deferrable and not other.compares_first) or not other.awaits_comparison)
    # A ledger that ends in an earlier view can end with entries that never committed.
    reaches = copy.last_signed.seqno if copy.last_signed.view >= own.last_signed.view else other.snapshot or 0
    return is_verified and copy.service_key == own.service_key and reaches >= (candidate.snapshot or 0)


def _refusal_by_spec(spec: CCFNetworkSpec) -> Deferral | None:
    is_enabled = spec.recovery.defer_comparison
    if is_enabled is None:
        is_enabled = spec.recovery.compare_before_start == Recovery().compare_before_start
    if not is_enabled:
        return Deferral.DISABLED
    return None if is_scrubbed(spec.storage) else Deferral.NOT_SCRUBBED
