"""Steps that use the archive on the site that runs the service: claim it, fetch it, hand it over, or give way."""

from ccf_operator.api.attempt_status import ArchiveClaimState, AttemptPhase, Candidate, Opening
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.archive.claim import (
    archive_claim_hold,
    archive_claim_obstacle,
    archive_claim_pod,
    is_just_promoted,
    needs_archive_claim,
    owner_check_pod,
    updated_archive_claim,
)
from ccf_operator.domain.archive.fetching import fetch_failure, fetch_hold, fetch_pod, is_archive_better
from ccf_operator.domain.archive.giving_way import describe_takeover
from ccf_operator.domain.archive.leaving import closing_pod
from ccf_operator.domain.archive.pods import failure_of, site_name
from ccf_operator.domain.archive.standby import promotion_pod
from ccf_operator.domain.archive.switchover import NEEDS_SITE, handover_hold, handover_pod, switchover_blocked
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import CreateClaim
from ccf_operator.domain.helper_pods.lifecycle import helper_pod_changes
from ccf_operator.domain.helper_pods.policy import Kind
from ccf_operator.domain.nodes.new_records import new_volume
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.recovery.recovered_network import may_have_been_accepted
from ccf_operator.domain.recovery.transitions import AttemptState
from ccf_operator.domain.steps import attempt_lifecycle


def stop_superseded_site(draft: Draft) -> None:
    """End any recovery, and stop all nodes, even if they have a quorum."""
    status = draft.status
    assert status.archive is not None
    why = describe_takeover(status.archive)
    if status.start is not None:
        attempt_lifecycle.forget_start(draft, status.start, DecisionState.REFUSED, why)
    if status.attempt is not None:
        if status.attempt.winner is not None:
            opening = Opening.POSSIBLE if may_have_been_accepted(draft) else Opening.DOUBTFUL
            attempt_lifecycle.record_prior_network(draft, opening)
        attempt_lifecycle.abandon_attempt(draft, why)
    for record in status.nodes:
        draft.stop_node(record, StopReason.FENCED, stop_serving=True)


def update_archive_claim(draft: Draft) -> None:
    """Record the results of the attempt's archive pods. A volume with the archive's ledger becomes a candidate."""
    attempt = draft.attempt
    if not needs_archive_claim(draft) or attempt.is_handing_over:
        return
    claim = attempt.claim = updated_archive_claim(draft)
    if (pod := fetch_pod(draft)) is None or (volume := draft.status.volume(claim.volume or "")) is None:
        return
    if volume.uid is None:
        draft.add(CreateClaim(volume.name))
    elif pod.final is not None and (annotation := pod.final.annotation) is not None:
        volume.lineage, volume.service, volume.set_aside = list(annotation.lineage), annotation.service_key, None
        volume.archive_lineage = list(volume.lineage)
        attempt.candidates.append(Candidate(volume=volume.name, claim_uid=volume.uid, lineage=list(volume.lineage)))
        claim.fetch_problem = None
    if (problem := fetch_failure(draft, pod)) is not None:
        claim.fetch_problem = problem
        claim.failure = pod.store_failure


def repeat_archive_claim(draft: Draft) -> None:
    """Require a new confirmation for the winner, because the site may have been fenced and restarted since the last."""
    claim = draft.attempt.claim
    if claim is None or (winner := draft.status.node(draft.winner.node)) is None:
        return
    is_stale_waiver = claim.state is ArchiveClaimState.WAIVED and winner.planned_at > claim.since
    if is_stale_waiver or claim.state is ArchiveClaimState.CONFIRMED:
        claim.state, claim.since, claim.problem = ArchiveClaimState.PENDING, draft.now, None
        claim.failure = None
        claim.epoch = site.memory.epoch if (site := draft.status.archive) and site.memory else None


def hold_choice(draft: Draft) -> AttemptState | None:
    """Return the state that takes the place of choosing a winner, and begin any copy or handover that is due."""
    attempt, claim = draft.attempt, draft.attempt.claim
    if attempt.to_site is not None:
        return handover_hold(draft) or hand_over(draft)
    if (hold := archive_claim_hold(draft)) is not None:
        return hold
    if claim and claim.state is ArchiveClaimState.CONFIRMED and claim.volume is None and is_archive_better(draft):
        volume = new_volume(draft)
        volume.next_generation, volume.set_aside = 1, "The volume holds an unfinished copy of the archive."
        draft.add_volume(volume)
        claim.volume = volume.name
        message = f"The archive reaches further than every volume, to {claim.tx_id}. It is copied to {volume.name}."
        draft.add(CreateClaim(volume.name), Event(EventReason.FETCHING_ARCHIVE, message))
    return fetch_hold(draft)


def hand_over(draft: Draft) -> AttemptState:
    """Stop the candidates of a switchover, whose results are now final, and return the state of its handover."""
    claim = draft.attempt.claim
    assert claim is not None
    claim.state = ArchiveClaimState.HANDING_OVER
    for record in draft.status.live_nodes():
        draft.stop_node(record, StopReason.LOSER)
    obstacle = archive_claim_obstacle(draft) if site_name(draft) else NEEDS_SITE
    if obstacle is not None:
        claim.problem = obstacle
        claim.failure = None
    elif (problem := failure_of(draft, pod := handover_pod(draft))) is not None:
        claim.problem = problem
        claim.failure = pod.store_failure
    if claim.problem is not None:
        return switchover_blocked(claim.problem)
    return AttemptState(AttemptPhase.RECOVERING, Reason.HANDING_OVER)


def ensure_attempt_pods(draft: Draft) -> None:
    """Request the archive pods of a current or awaited recovery, and delete those of earlier attempts."""
    status = draft.status
    if status.is_standby:
        return
    if status.is_unclaimed and status.promotion is not None:
        pods = [promotion_pod(draft)]
    elif (closing := closing_pod(draft)) is not None:
        pods = [closing]
    elif status.attempt is None or draft.observation.archive is None:
        pods = [owner_check_pod(draft)]
    elif status.attempt.is_handing_over:
        pods = [archive_claim_pod(draft) if archive_claim_obstacle(draft) else handover_pod(draft)]
    else:
        pods = [None if is_just_promoted(draft) else archive_claim_pod(draft), fetch_pod(draft)]
    wanted = [pod.wanted for pod in pods if pod is not None]
    draft.add(*helper_pod_changes(draft.observation, wanted, Kind.ARCHIVE_CLAIMER, Kind.HANDOVER, Kind.FOLLOWER))
