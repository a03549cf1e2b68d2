"""Steps that advance a recovery attempt: start candidates, choose a winner, stop the losers, and add joiners.

The rules are in `recovery/`. Every decision is recorded in the attempt before it has an effect, so an operator that
restarts at any point continues where the last one stopped.
"""

from typing import assert_never

from ccf_operator.api.attempt_status import AttemptPhase, CandidateResult, Opening, Winner
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.domain.archive.claim import archive_claim_hold
from ccf_operator.domain.cluster.newer_formats import newer_formats
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.exposure import foreign_nodes_at_opening
from ccf_operator.domain.membership.trust_objections import is_target_gone
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.protection.opening_hold import opening_hold
from ccf_operator.domain.protection.unopened_service import describe_discarded_service, is_discarded
from ccf_operator.domain.quorum.quorum_loss import Deadlock, QuorumLoss
from ccf_operator.domain.quorum.service import (
    ServiceView,
    updated_configuration,
    updated_high_water_mark,
    updated_service,
)
from ccf_operator.domain.quorum.survivors import is_fencing_on_time
from ccf_operator.domain.recovery import waiting
from ccf_operator.domain.recovery.approval import approval_of_discarded_service
from ccf_operator.domain.recovery.awaited_joiners import are_joiners_settled
from ccf_operator.domain.recovery.data_loss.assessment import assess_data_loss
from ccf_operator.domain.recovery.data_loss.findings import LossAssessment
from ccf_operator.domain.recovery.data_loss.sentences import describe_assessment
from ccf_operator.domain.recovery.deferral import leaves_comparison_to_scrub
from ccf_operator.domain.recovery.fencing import revocably_fenced
from ccf_operator.domain.recovery.next_attempt import survivors_to_keep
from ccf_operator.domain.recovery.ranking import find_forks
from ccf_operator.domain.recovery.recovered_network import (
    admitting_primary,
    commit_at_dead_end,
    confirm_dead_end,
    find_unopenable_network,
    joiners,
    losers,
    may_have_been_accepted,
    missing_joiners,
    named_nodes,
    recovering_view,
    service_status,
    shows_acceptance,
    state_while_loss_is_unproven,
    trusted_nodes,
)
from ccf_operator.domain.recovery.results import Judgement
from ccf_operator.domain.recovery.tokens import attempt_token
from ccf_operator.domain.recovery.transitions import AttemptState
from ccf_operator.domain.recovery.two_services import is_old_service_discarded
from ccf_operator.domain.recovery.winner import ApprovedInAdvance, ForgetPriorNetwork, RecoverInstead, choose
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.steps import attempt_lifecycle
from ccf_operator.domain.steps.active_site import hand_over, hold_choice, repeat_archive_claim, update_archive_claim
from ccf_operator.domain.steps.attempt_lifecycle import enter, move
from ccf_operator.domain.steps.candidate_list import add_named_candidates, add_older_candidates, drop_older_candidates
from ccf_operator.domain.steps.candidates import (
    gather_results,
    record_result,
    retry_corrected_candidates,
    skip_if_refused,
)
from ccf_operator.domain.steps.fencing import skip_if_unresponsive, start_candidates
from ccf_operator.domain.steps.joiners import plan_joiners, stop_failed_joiners, update_joined, update_unknown_joiner
from ccf_operator.domain.steps.service import update_serving
from ccf_operator.domain.steps.unknown_nodes import check_trusted_nodes, pause_if_repeated, record_exposure


def reconcile_attempt(draft: Draft, old: ServiceView, loss: QuorumLoss) -> ServiceView | None:
    """Advance the attempt, and return the view of the recovering network once there is a winner.

    `old` and `loss` describe the old service in this reconcile.
    """
    attempt = draft.attempt
    attempt.token = attempt_token(draft.uid, attempt)
    update_archive_claim(draft)
    if not loss.permits_fencing and not is_old_service_discarded(draft.attempt, draft.uid):
        for record in revocably_fenced(draft):
            record.stop = None
    if attempt.winner is not None:
        return reconcile_recovered_network(draft, old, loss)
    if old.primary is not None:
        attempt_lifecycle.abandon_attempt(draft, f"The old service has regained its quorum. {loss.why}")
    elif draft.spec.recovery.mode is RecoveryMode.DISABLED and attempt.start is None:
        attempt_lifecycle.abandon_attempt(draft, "Recovery was disabled in spec.recovery.mode.")
    elif attempt.start is None and (kept := survivors_to_keep(draft)):
        attempt_lifecycle.abandon_attempt(draft, f"The ledger of node {kept[0].name} exists only in its pod.")
    elif attempt.is_handing_over:
        enter(attempt, hand_over(draft))
    else:
        retry_corrected_candidates(draft)
        start_candidates(draft, loss)
        gather_results(draft)
        add_named_candidates(draft, loss)
        drop_older_candidates(draft)
        _reconcile_candidates(draft, loss)
        if attempt.winner is not None:
            return reconcile_recovered_network(draft, old, loss)
    return None


def _reconcile_candidates(draft: Draft, loss: QuorumLoss) -> None:
    """Advance an attempt that has no winner yet.

    The attempt moves from `Fencing` to `Recovering` when every volume is fenced or skipped. The operator tries to
    choose a winner when the candidates have enough results and the quorum loss is proven.
    """
    attempt = draft.attempt
    _skip_candidates(draft, loss)
    expected = loss.proven or (
        loss.deadlock is not Deadlock.NOT_SHOWN and is_fencing_on_time(draft.status.attempt, draft.now)
    )
    doubt = (
        (None, "")
        if expected
        else (Reason.LOSS_DOUBTED, f"The recovery waits until the quorum loss is proven. {loss.why}")
    )
    if any(c.node is None and c.result is None for c in attempt.candidates):
        enter(attempt, AttemptState(AttemptPhase.FENCING, *doubt))
        return
    attempt.timeline.fenced_at = attempt.timeline.fenced_at or draft.now
    if attempt.phase is AttemptPhase.FENCING:
        move(attempt, AttemptPhase.RECOVERING)
    if waiting.is_awaiting_results(draft):
        enter(attempt, AttemptState(AttemptPhase.RECOVERING))
        return
    attempt.timeline.recovered_at = attempt.timeline.recovered_at or draft.now
    if not loss.proven or draft.status.restore_drill is not None:  # A drill never has a winner.
        enter(attempt, AttemptState(AttemptPhase.RECOVERING, *doubt))
    elif (hold := hold_choice(draft)) is not None:
        enter(attempt, hold)
    else:
        choose_winner(draft, loss)


def _skip_candidates(draft: Draft, loss: QuorumLoss) -> None:
    """Record a result for the blocked candidates that the attempt no longer waits for."""
    attempt = draft.attempt
    is_lossless = loss.proven and waiting.is_loss_ruled_out(draft)
    attempt.lossless_since = (attempt.lossless_since or draft.now) if is_lossless else None
    attempt.has_newer_volume = attempt.has_newer_volume or bool(newer_formats(draft)) or None
    for candidate, why in waiting.stranded_candidates(draft):
        record_result(draft, candidate, Judgement(CandidateResult.UNREACHABLE, why))
    if waiting.other_candidates_suffice(draft):
        for candidate in attempt.candidates:
            skip_if_unresponsive(draft, candidate)
            skip_if_refused(draft, candidate)


def choose_winner(draft: Draft, loss: QuorumLoss) -> None:
    """Record the possible data loss and any ledger forks, and act on the result of `choose`.

    The result is a winner, a reason to wait, or the replacement of this attempt with one that recovers another service.
    """
    attempt = draft.attempt
    assessment = assess_data_loss(draft.status, attempt)
    attempt.possible_loss = describe_assessment(assessment)
    forks_before, forks = attempt.forks, find_forks(attempt)
    attempt.forks = forks
    if forks != forks_before:
        draft.add(
            *(
                Event(EventReason.FORK, f"Recovery attempt {attempt.number} found a fork. {fork}", warning=True)
                for fork in forks
            )
        )
    match choose(draft, assessment):
        case Winner() as winner:
            _record_winner(draft, winner, assessment)
        case ApprovedInAdvance(winner, approval):
            attempt.approval = approval
            if approval.standing is not None:
                applied = f"The standing approval applies to recovery attempt {attempt.number}. {approval.reason}"
                draft.add(Event(EventReason.STANDING_APPROVAL_APPLIED, applied, warning=True))
            _record_winner(draft, winner, assessment)
        case AttemptState(phase, reason, message) as state:
            offers_loss = phase is AttemptPhase.AWAITING_APPROVAL and assessment.loss_possible
            if offers_loss and add_older_candidates(draft, loss):
                enter(attempt, AttemptState(AttemptPhase.RECOVERING))
                return
            has_changed = (phase, reason) != (attempt.phase, attempt.reason)
            if phase is AttemptPhase.AWAITING_APPROVAL and reason is not None and has_changed:
                draft.add(
                    Event(
                        EventReason(reason),
                        join_sentences(f"Recovery attempt {attempt.number} needs your attention.", message),
                        warning=True,
                    )
                )
            enter(attempt, state)
        case RecoverInstead(opened, why):
            opened.opening = Opening.POSSIBLE
            attempt_lifecycle.supersede_attempt(draft, why)
        case ForgetPriorNetwork(why) if not waiting.is_loss_ruled_out(draft):  # A disk may have lost the opening.
            attempt_lifecycle.discard_prior_network(draft)
            attempt_lifecycle.supersede_attempt(draft, why, discards_service=True)
        case ForgetPriorNetwork(why):
            attempt_lifecycle.forget_prior_network(draft, Opening.POSSIBLE)
            attempt_lifecycle.supersede_attempt(draft, why)
        case other:
            assert_never(other)


def _record_winner(draft: Draft, winner: Winner, assessment: LossAssessment) -> None:
    attempt = draft.attempt
    if attempt.base_attempt is not None:
        attempt_lifecycle.adopt_prior_network(draft)
    for candidate in attempt.candidates:
        if leaves_comparison_to_scrub(draft.spec, candidate) and (volume := draft.status.volume(candidate.volume)):
            volume.deferred_generation = candidate.generation or volume.next_generation
    for candidate, result in waiting.unfinished_results(attempt):
        record_result(draft, candidate, result)
    attempt.winner, attempt.approved_loss = winner, list(attempt.possible_loss)
    attempt.is_loss_certain = assessment.loss_certain or None
    if not attempt.approved_loss and (earlier := approval_of_discarded_service(draft.status)) is not None:
        # This ledger is complete, but the members must still learn of that loss.
        attempt.approval = earlier.model_copy(update={"volume": winner.volume, "tx_id": winner.tx_id})
        attempt.approved_loss = list(earlier.possible_loss)
    enter(attempt, AttemptState(AttemptPhase.JOINING))
    attempt.timeline.chosen_at = draft.now
    repeat_archive_claim(draft)
    draft.add(
        Event(
            EventReason.WINNER_CHOSEN,
            f"Recovery attempt {attempt.number} chose volume {winner.volume}, which ends at transaction "
            f"{winner.tx_id}.",
        )
    )


def reconcile_recovered_network(draft: Draft, old: ServiceView, loss: QuorumLoss) -> ServiceView:
    """Advance an attempt that has a winner, and return the view of the recovering network.

    `old` and `loss` describe the old service in this reconcile.
    """
    status, attempt = draft.status, draft.attempt
    recovered = recovering_view(draft)
    attempt.network = updated_configuration(attempt.network, recovered, draft.now)
    check_trusted_nodes(draft, recovered)
    for record in joiners(status.nodes, attempt):
        update_unknown_joiner(draft, recovered, record)
    attempt.leaderless_since = None if recovered.primary is not None else attempt.leaderless_since or draft.now
    status.service.status = service_status(recovered) or status.service.status
    if shows_acceptance(recovered):
        attempt.timeline.accepted_at = attempt.timeline.accepted_at or draft.now
    if (
        old.primary is not None
        and not is_old_service_discarded(attempt, draft.uid)
        and not may_have_been_accepted(draft)
    ):
        attempt_lifecycle.abandon_attempt(
            draft, f"The old service has regained its quorum. Node {old.primary} is the primary."
        )
    elif recovered.is_open() and loss.proven:
        attempt_lifecycle.complete_attempt(draft)
        status.service = updated_service(draft, recovered)
        record_exposure(draft, foreign_nodes_at_opening(draft, recovered))
        status.high_water_mark = updated_high_water_mark(draft, recovered)
        update_serving(draft, recovered)
    elif not end_if_lost(draft, recovered):
        prepare_opening(draft, recovered, old, loss)
    return recovered


def end_if_lost(draft: Draft, recovered: ServiceView) -> bool:
    """End the attempt if its network can no longer be opened, and return whether it ended."""
    found = find_unopenable_network(draft, recovered)
    if found is None:
        _track_dead_end(draft, recovered)
        found = confirm_dead_end(draft.attempt, recovered, draft.now)
    if found is None:
        return False
    if found.opening is not None:
        attempt_lifecycle.record_prior_network(draft, found.opening)
    pause_if_repeated(draft)
    why = describe_discarded_service(draft.status) if is_discarded(draft.status) else found.why
    attempt_lifecycle.supersede_attempt(draft, why)
    return True


def _track_dead_end(draft: Draft, recovered: ServiceView) -> None:
    """Record when the service was first seen waiting for recovery shares that it can no longer accept.

    The time is reset when the view changes, and cleared when the service leaves that state.
    """
    attempt, commit = draft.attempt, commit_at_dead_end(recovered)
    if commit is None:
        attempt.stuck_since, attempt.stuck_at = None, None
    elif attempt.stuck_at is None or attempt.stuck_at.view != commit.view:
        attempt.stuck_since, attempt.stuck_at = draft.now, commit
        message = (
            f"The service of recovery attempt {attempt.number} seems to be stuck. It waits for recovery shares but "
            "can no longer accept them."
        )
        draft.add(Event(EventReason.DEAD_END_SUSPECTED, message, warning=True))


def prepare_opening(draft: Draft, recovered: ServiceView, old: ServiceView, loss: QuorumLoss) -> None:
    """Stop the losers, add joiners to the winner's network, and then ask the members to accept the recovered service.

    These actions wait until the old service's quorum loss is proven. `recovered` describes the recovering network, and
    `old` and `loss` describe the old service.
    """
    status, attempt = draft.status, draft.attempt
    attempt.reason, attempt.message = None, ""
    is_alone = all(record.ended is not None for record in losers(status, attempt, draft.winner))
    if not is_alone:  # A loser can return if the evidence about its Kubernetes node was wrong.
        move(attempt, AttemptPhase.JOINING)
        attempt.timeline.losers_gone_at = None
    if not loss.proven:
        enter(attempt, state_while_loss_is_unproven(draft, old, loss))
        if is_old_service_discarded(attempt, draft.uid):
            _stop_old_nodes(draft)
        return
    stop_losers(draft)
    _stop_old_nodes(draft)
    if not is_discarded(status):
        add_joiners(draft, recovered)
    if is_alone:
        attempt.timeline.losers_gone_at = attempt.timeline.losers_gone_at or draft.now
        ask_members(draft, recovered)


def stop_losers(draft: Draft) -> None:
    """Stop the candidate nodes that were not chosen."""
    for record in losers(draft.status, draft.attempt, draft.winner):
        draft.stop_node(record, StopReason.LOSER)


def add_joiners(draft: Draft, recovered: ServiceView) -> None:
    """Record which joiners have caught up, stop those that have failed, and add the missing ones."""
    status, attempt, leader = draft.status, draft.attempt, recovered.leader
    if leader is None:
        # A joiner that has not started can never join, and it would block the proof that this network is lost.
        without_target = (record for record in joiners(status.nodes, attempt) if is_target_gone(status, record))
        stop_failed_joiners(draft, without_target, recovered, named_nodes(attempt))
        return
    for record in trusted_nodes(status, attempt, recovered):
        update_joined(draft, recovered, record)
    if leader.network is not None and (target := admitting_primary(status, recovered)) is not None:
        stop_failed_joiners(draft, joiners(status.nodes, attempt), recovered, named_nodes(attempt))
        plan_joiners(draft, missing_joiners(draft, target, leader.network))


def ask_members(draft: Draft, recovered: ServiceView) -> None:
    """Ask the members to accept the service once its joiners have settled. Every loser must have terminated."""
    attempt = draft.attempt
    if opening_hold(draft) is not None:  # In this phase, no plugin release signs.
        move(attempt, AttemptPhase.JOINING)
    elif (hold := archive_claim_hold(draft)) is not None:
        enter(attempt, hold)
    elif attempt.phase is AttemptPhase.JOINING and recovered.leader is not None and are_joiners_settled(draft):
        move(attempt, AttemptPhase.AWAITING_MEMBERS)
        attempt.timeline.joined_at = draft.now
        message = f"Recovery attempt {attempt.number} is waiting for the members to accept the recovered service."
        draft.add(Event(EventReason.AWAITING_MEMBERS, message))


def _stop_old_nodes(draft: Draft) -> None:
    """Stop the remaining nodes of the lost service. An unreachable node stops when its Kubernetes node returns."""
    for record in draft.status.live_nodes():
        if record.attempt is None and record.stop is None:
            draft.stop_node(record, StopReason.FENCED, stop_serving=True)
