"""Rules for the claim, with which a recovery attempt makes sure that no other site has taken over (rules 33 and 34).

A failover can override a claim while this site is cut off. The attempt therefore claims a new epoch after it has chosen
a winner, and then checks it periodically. Without a site, the pod only reads the owner and the end of the archive.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import ArchiveClaim, ArchiveClaimState, AttemptPhase
from ccf_operator.api.reasons import Reason
from ccf_operator.api.restore_status import SearchResult
from ccf_operator.api.service_status import Verdict
from ccf_operator.contract.archive import ArchiveReport, Task
from ccf_operator.domain.archive.leaving import closing_pod, location_to_close
from ccf_operator.domain.archive.memory import current_memory
from ccf_operator.domain.archive.pods import (
    ArchivePod,
    archive_pod,
    failure_of,
    final_report,
    has_moved,
    location_digest,
    location_of,
    site_name,
)
from ccf_operator.domain.archive.unclaimed import is_empty_network
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.helper_pods.lifecycle import own_pods
from ccf_operator.domain.helper_pods.policy import ARCHIVE_RETRY, Kind
from ccf_operator.domain.recovery.tokens import waiver_token
from ccf_operator.domain.recovery.transitions import AttemptState
from ccf_operator.model.clock_skew import is_in_future

REPEAT_AFTER = timedelta(seconds=30)

VALID_FOR = timedelta(minutes=2)
"""How long a confirmation lets the attempt continue. It outlasts a few failed repetitions."""

AWAITED_FOR = timedelta(seconds=45)
"""How long the attempt waits for a result before the claim counts as failed."""

AWAITED_WHILE_SLOW = timedelta(minutes=3)
"""The same while writes are slow. The pod needs two writes before it starts, and each can take half a minute."""


def needs_archive_claim(context: ReadOnlyContext) -> bool:
    """Return whether the network has an archive, or was a site when its service last ran."""
    return context.observation.archive is not None or context.status.is_site


def archive_claim_obstacle(context: ReadOnlyContext) -> str | None:
    """Return why the CCFArchive no longer leads to the archive in which another site would have taken over."""
    if not context.status.is_site:
        return None
    if site_name(context) is None:
        return "The volumes belong to a site, but the network has no CCFArchive with spec.site. Create it."
    if has_moved(context):
        return "The CCFArchive's spec.destination is not the location at which this site last archived. Change it back."
    if location_to_close(context) is not None and closing_pod(context) is None:
        return "The archive was moved, and its previous location is not closed. A standby could take over there."
    return None


def archive_claim_pod(context: ReadOnlyContext) -> ArchivePod:
    """Describe the attempt's claim pod. The winner is part of its order, so no earlier result counts for the winner."""
    attempt = context.attempt
    found = archive_pod(
        context,
        Task.CLAIM,
        only_reads=archive_claim_obstacle(context) is not None,
        ends_epoch=attempt.claim.epoch if attempt.claim and attempt.claim.epoch is not None else -1,
        attempt=attempt.number,
        service=attempt.base_service,
        tx_id=attempt.winner.tx_id if attempt.winner is not None else None,
    )
    return _repeated(context, found)


def is_just_promoted(context: ReadOnlyContext) -> bool:
    """Return whether a standby's own claim is so recent that the attempt needs no pod until it has a winner."""
    attempt = context.attempt
    site = context.status.archive
    promotion = site.promotion if site is not None and site.tx_id is not None else None
    if promotion is None or promotion.claimed_at is None or attempt.winner is not None:
        return False
    return promotion.service == attempt.base_service and context.now - promotion.claimed_at <= REPEAT_AFTER


def owner_check_pod(context: ReadOnlyContext) -> ArchivePod | None:
    """Describe the pod that reads the owner of the archive while neither an archiver nor a recovery does."""
    status = context.status
    if context.observation.archive is None or status.is_superseded:
        return None
    if status.service.opened_at is None:
        return _first_check_pod(context)
    is_down = status.quorum.verdict in (Verdict.SUSPECTED, Verdict.LOST)
    if not is_down and current_memory(context).original is None:
        return None
    return _repeated(context, archive_pod(context, Task.CLAIM, only_reads=True, service=status.service.public_key))


def _first_check_pod(context: ReadOnlyContext) -> ArchivePod | None:
    """Describe the pod with which an empty network looks for an archive to take over. Nothing waits for it."""
    status = context.status
    results = [search.result for search in status.backup_searches or () if search.archive is not None]
    needs_quota = any(record.pod_uid is None for record in status.live_nodes())
    if not is_empty_network(context) or SearchResult.EMPTY in results or needs_quota:
        return None
    pod = archive_pod(context, Task.CLAIM, only_reads=True)
    return _repeated(context, pod) if status.is_unclaimed else pod


def _repeated(context: ReadOnlyContext, pod: ArchivePod) -> ArchivePod:
    """Return the pod, marked for replacement if its result is old or has an unknown age."""
    if pod.pod is None or not pod.wanted.keep:
        return pod
    answered_at = confirmation_time(pod, context.now) if pod.done_at is not None else pod.pod.created_at
    is_due = answered_at is None or abs(context.now - answered_at) > REPEAT_AFTER
    return replace(pod, wanted=replace(pod.wanted, outdated=True)) if is_due else pod


def confirmation_time(pod: ArchivePod, now: datetime) -> datetime | None:
    """Return the time from which a claim pod's result counts, or None if it does not count.

    If the kubelet's clock is ahead, the pod's creation is a safe substitute. If that is in the future too, the pod is
    replaced. A terminating pod never counts, so its result cannot become fresh when the clock reaches it.
    """
    if pod.pod is None or pod.pod.deleting or pod.done_at is None:
        return None
    return next((at for at in (pod.done_at, pod.pod.created_at) if not is_in_future(at, now)), None)


def updated_archive_claim(context: ReadOnlyContext) -> ArchiveClaim:
    """Return the attempt's claim with the latest result of its pod. Until then, the last known end counts."""
    attempt, now = context.attempt, context.now
    claim = attempt.claim.model_copy() if attempt.claim is not None else ArchiveClaim(since=now)
    if (problem := archive_claim_obstacle(context)) is not None:
        if claim.state is not ArchiveClaimState.WAIVED:
            claim.state, claim.problem = ArchiveClaimState.FAILED, problem
            claim.failure = None
        return claim
    if context.status.archive is not None and is_just_promoted(context):
        claim.state, claim.tx_id = ArchiveClaimState.CONFIRMED, context.status.archive.tx_id
        return claim
    pod = closing_pod(context) or archive_claim_pod(context)
    confirmed_at = confirmation_time(pod, now)
    if (report := pod.final) is not None and confirmed_at is not None and now - confirmed_at <= VALID_FOR:
        claim.state, claim.since, claim.problem = ArchiveClaimState.CONFIRMED, confirmed_at, None
        claim.failure = None
        if report.service == attempt.base_service:
            claim.tx_id = report.tx_id
        elif report.recovery_count is not None and report.recovery_count >= attempt.base_recovery_count:
            claim.later_service = report.service
        return claim
    return _unconfirmed(context, claim, pod)


def _unconfirmed(context: ReadOnlyContext, known: ArchiveClaim, pod: ArchivePod) -> ArchiveClaim:
    """Return the claim while its pod has no current result. A confirmation expires, and a pending claim fails."""
    attempt, now = context.attempt, context.now
    claim = known.model_copy()
    if (last := context.observation.archive) is not None and last.service == attempt.base_service:
        claim.tx_id = claim.tx_id or last.tx_id
    failure = failure_of(context, pod)
    if (problem := failure or _clock_problem(pod, now)) is not None:
        claim.problem = problem
        claim.failure = pod.store_failure
    if claim.state is ArchiveClaimState.CONFIRMED and now - claim.since > VALID_FOR:
        claim.state, claim.since = ArchiveClaimState.PENDING, now
    # Without a site, a failed claim does not hold the recovery, so the pod is retried first.
    is_retry = pod.pod is not None and pod.pod.created_at - claim.since > ARCHIVE_RETRY
    fails_early = (is_retry or site_name(context) is not None) and failure is not None
    limit = AWAITED_WHILE_SLOW if context.observation.are_writes_slow else AWAITED_FOR
    if claim.state is ArchiveClaimState.PENDING and (fails_early or now - claim.since > limit):
        claim.state = ArchiveClaimState.FAILED
        claim.since = now
        claim.problem = claim.problem or f"Pod {pod.wanted.name} has not finished."
    return claim


def _clock_problem(pod: ArchivePod, now: datetime) -> str | None:
    if pod.pod is None or not is_in_future(pod.pod.created_at, now):
        return None
    return f"Pod {pod.pod.name} has a creation time in the future. Check the clocks of the operator and the API server."


def archive_claim_hold(context: ReadOnlyContext) -> AttemptState | None:
    """Return what the attempt waits for if its claim does not allow it to choose a winner or to ask the members."""
    attempt, claim = context.attempt, context.attempt.claim
    has_winner = attempt.winner is not None
    if claim is None or not needs_archive_claim(context):
        return None
    if claim.state is ArchiveClaimState.PENDING:
        return AttemptState(AttemptPhase.JOINING if has_winner else AttemptPhase.RECOVERING, Reason.CLAIMING_ARCHIVE)
    if claim.state is not ArchiveClaimState.FAILED:
        return None
    if not context.status.is_site:
        return None  # Without a site, a bucket must not block a recovery.
    phase = AttemptPhase.JOINING if has_winner else AttemptPhase.AWAITING_APPROVAL
    return AttemptState(phase, Reason.ARCHIVE_UNREACHABLE, claim.problem or "", waiver_token(context.uid, attempt))


def proof_of_ownership(context: ReadOnlyContext) -> ArchiveReport | None:
    """Return the report of a claim or an archiver that shows this site as the owner at the current destination."""
    observation = context.observation
    status = context.status
    is_recovering = status.attempt is not None
    if is_recovering and archive_claim_obstacle(context) is not None:
        return None  # The attempt's pod then only reads the archive.
    for pod in own_pods(observation, Kind.ARCHIVE_CLAIMER if is_recovering else Kind.ARCHIVER):
        report = final_report(pod) or observation.archive_reports.get(pod.name)
        if report is None or report.error or report.ownership is None:
            continue
        ownership = report.ownership
        if ownership.handed_to is not None:
            continue  # A switchover has given the archive away.
        is_owner = ownership.owner.uid == context.uid and ownership.owner.name == site_name(context)
        is_current = ownership.is_recovering if is_recovering else report.service == status.service.public_key
        if is_owner and is_current and location_of(pod) == location_digest(context):
            return report
    return None
