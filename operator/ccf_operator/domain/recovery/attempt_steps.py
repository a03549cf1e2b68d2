"""The steps of one disaster recovery, pass by pass: fence, recover, choose, have nodes join, open.

They write what the modules beside them decide: `fencing`, `candidates`, `winner`, `recovered_network`. Everything
decided is in the attempt before it has an effect, so that an operator started at any moment goes on.
"""

from __future__ import annotations

from typing import assert_never

from ccf_operator.api.attempt_status import AttemptPhase, CandidateResult, Opening, Winner
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.domain.changes import Stop
from ccf_operator.domain.context import Context
from ccf_operator.domain.membership.joiner_records import plan_joiners, stop_failed_joiners, update_joined
from ccf_operator.domain.membership.known_to_primary import update_unknown_joiner
from ccf_operator.domain.membership.trust_objections import is_target_gone
from ccf_operator.domain.nodes.active_writers import active_writers, found_active_writer, revoke_termination
from ccf_operator.domain.nodes.image_refusals import may_start_candidate
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.loss import Deadlock, QuorumLoss
from ccf_operator.domain.quorum.service import (
    ServiceView,
    updated_configuration,
    updated_high_water_mark,
    updated_service,
)
from ccf_operator.domain.quorum.survivors import is_fencing_on_time
from ccf_operator.domain.recovery import lifecycle
from ccf_operator.domain.recovery.candidates import (
    gather_result,
    leave_to_writers,
    record_result,
    running_candidates,
    skip_if_refused,
)
from ccf_operator.domain.recovery.corrected_candidates import retry_if_corrected
from ccf_operator.domain.recovery.data_loss import assess_data_loss
from ccf_operator.domain.recovery.fencing import (
    bystanders,
    candidates_to_fence,
    revocably_fenced,
    skip_if_silent,
    start_if_fenced,
    stop_volume_users,
)
from ccf_operator.domain.recovery.loss_sentences import describe_assessment
from ccf_operator.domain.recovery.ranking import find_forks
from ccf_operator.domain.recovery.recovered_network import (
    admitting_primary,
    are_joiners_settled,
    confirm_dead_end,
    find_hopeless,
    hold_while_loss_is_unproven,
    joiners,
    losers,
    may_have_been_accepted,
    missing_joiners,
    named_nodes,
    recovering_view,
    service_status,
    shows_acceptance,
    stop_old_nodes,
    trusted_nodes,
    update_dead_end,
)
from ccf_operator.domain.recovery.results import Judgement
from ccf_operator.domain.recovery.tokens import attempt_token
from ccf_operator.domain.recovery.transitions import AttemptState, enter, move
from ccf_operator.domain.recovery.two_services import has_given_up_the_old
from ccf_operator.domain.recovery.winner import (
    ForgetPriorNetwork,
    RecoverInstead,
    choose,
    is_awaiting_results,
    the_others_suffice,
)


def reconcile_attempt(context: Context, observed: ServiceView, loss: QuorumLoss) -> ServiceView | None:
    """Take the attempt one pass further; the recovering network if there is one.

    `observed` and `loss` are of the service being recovered, from this very pass.
    """
    attempt = context.attempt
    attempt.token = attempt_token(context.uid, attempt)
    if not loss.permits_fencing and not has_given_up_the_old(context):
        for record in revocably_fenced(context):
            record.stop = None
    if attempt.winner is not None:
        return reconcile_recovered_network(context, observed, loss)
    if observed.primary is not None:
        lifecycle.abandon_attempt(context, f"the quorum came back: {loss.why}")
    elif context.spec.recovery.mode is RecoveryMode.DISABLED and attempt.start is None:
        lifecycle.abandon_attempt(context, "recovery was disabled")
    else:
        retry_corrected_candidates(context)
        fence_volumes(context, loss)
        _gather_results(context)
        _reconcile_candidates(context, loss)
        if attempt.winner is not None:
            return reconcile_recovered_network(context, observed, loss)
    return None


def retry_corrected_candidates(context: Context) -> None:
    """Let go of the nodes of candidates that the spec would make otherwise by now."""
    if may_start_candidate(context):
        for candidate in context.attempt.candidates:
            context.apply(*retry_if_corrected(context, candidate))


def fence_volumes(context: Context, loss: QuorumLoss) -> None:
    """Fence each candidate's volume as far as this pass allows, and plan the node of each that is fenced."""
    for candidate in candidates_to_fence(context):
        context.apply(*stop_volume_users(context, candidate, loss))
        context.apply(*start_if_fenced(context, candidate, loss))
    if loss.permits_fencing and not context.observation.namespace_terminating:
        context.apply(*(Stop(record, StopReason.FENCED) for record in bystanders(context)))


def _gather_results(context: Context) -> None:
    for candidate, record in running_candidates(context):
        if found_active_writer(record):
            alive = active_writers(context, record)
            for writer in alive:
                context.apply(revoke_termination(context, writer, record))
            context.apply(*leave_to_writers(context, candidate, record, alive))
        else:
            context.apply(*gather_result(context, candidate, record))


def _reconcile_candidates(context: Context, loss: QuorumLoss) -> None:
    """Go on to the next step once every volume is fenced, and once every candidate has a result."""
    attempt = context.attempt
    if loss.proven and the_others_suffice(context):
        for candidate in attempt.candidates:
            context.apply(*skip_if_silent(context, candidate))
        for candidate in attempt.candidates:
            context.apply(*skip_if_refused(context, candidate))
    expected = loss.proven or (loss.deadlock is not Deadlock.NOT_SHOWN and is_fencing_on_time(context))
    doubt = (None, "") if expected else (Reason.LOSS_DOUBTED, f"nothing more is done while {loss.why}")
    if any(c.node is None and c.result is None for c in attempt.candidates):
        enter(attempt, AttemptState(AttemptPhase.FENCING, *doubt))
        return
    attempt.timeline.fenced_at = attempt.timeline.fenced_at or context.now
    if attempt.phase is AttemptPhase.FENCING:
        move(attempt, AttemptPhase.RECOVERING)
    if is_awaiting_results(context):
        enter(attempt, AttemptState(AttemptPhase.RECOVERING))
        return
    attempt.timeline.recovered_at = attempt.timeline.recovered_at or context.now
    if loss.proven:
        _make_choice(context)
    else:
        enter(attempt, AttemptState(AttemptPhase.RECOVERING, *doubt))


def _make_choice(context: Context) -> None:
    """Record what the results of all candidates show, and what `choose` makes of that."""
    attempt, assessment = context.attempt, assess_data_loss(context)
    attempt.possible_loss = describe_assessment(assessment)
    if (forks := find_forks(attempt)) != attempt.forks:
        attempt.forks = forks
        context.apply(*(Event("Fork", f"attempt {attempt.number}: {fork}", warning=True) for fork in forks))
    match choose(context, assessment):
        case Winner() as winner:
            _record_winner(context, winner)
        case AttemptState(phase, reason, message) as state:
            is_news = (phase, reason) != (attempt.phase, attempt.reason)
            if phase is AttemptPhase.AWAITING_APPROVAL and reason is not None and is_news:
                context.apply(Event(reason.value, f"attempt {attempt.number}: {message}", warning=True))
            enter(attempt, state)
        case RecoverInstead(opened, why):
            opened.opening = Opening.POSSIBLE
            lifecycle.supersede_attempt(context, why)
        case ForgetPriorNetwork(why):
            lifecycle.forget_prior_network(context.status, Opening.POSSIBLE)
            lifecycle.supersede_attempt(context, why)
        case other:
            assert_never(other)


def _record_winner(context: Context, winner: Winner) -> None:
    attempt = context.attempt
    if attempt.base_attempt is not None:
        lifecycle.adopt_prior_network(context)
    for candidate in attempt.candidates:
        if candidate.result is None:
            assert candidate.survey is not None
            surpassed = Judgement(CandidateResult.SURPASSED, tx_id=candidate.survey.last_signed)
            context.apply(record_result(context, candidate, surpassed))
    attempt.winner, attempt.approved_loss = winner, list(attempt.possible_loss)
    enter(attempt, AttemptState(AttemptPhase.JOINING))
    attempt.timeline.chosen_at = context.now
    context.apply(Event("WinnerChosen", f"attempt {attempt.number}: {winner.volume} with {winner.tx_id}"))


def reconcile_recovered_network(context: Context, base: ServiceView, loss: QuorumLoss) -> ServiceView:
    """Take an attempt whose winner is chosen one pass further; the recovering network as seen.

    `base` and `loss` are of the service being recovered, in this very pass.
    """
    status, attempt = context.status, context.attempt
    observed = recovering_view(context)
    attempt.network = updated_configuration(attempt.network, context, observed)
    for record in joiners(context):
        update_unknown_joiner(context, observed, record)
    attempt.leaderless_since = None if observed.primary is not None else attempt.leaderless_since or context.now
    status.service.status = service_status(observed) or status.service.status
    if shows_acceptance(observed):
        attempt.timeline.accepted_at = attempt.timeline.accepted_at or context.now
    if base.primary is not None and not has_given_up_the_old(context) and not may_have_been_accepted(context):
        lifecycle.abandon_attempt(context, f"the quorum came back: {base.primary} leads")
    elif observed.is_open() and loss.proven:
        lifecycle.complete_attempt(context)
        status.service = updated_service(context, observed)
        status.high_water_mark = updated_high_water_mark(context, observed)
    elif not end_if_lost(context, observed):
        reconcile_joiners(context, observed, base, loss)
    return observed


def end_if_lost(context: Context, observed: ServiceView) -> bool:
    """End the attempt if its network can never be opened any more; returns whether it has ended."""
    found = find_hopeless(context, observed)
    if found is None:
        context.apply(*update_dead_end(context.attempt, observed, context.now))
        found = confirm_dead_end(context, observed)
    if found is None:
        return False
    if found.opening is not None:
        lifecycle.record_prior_network(context, found.opening)
    lifecycle.supersede_attempt(context, found.why)
    return True


def reconcile_joiners(context: Context, observed: ServiceView, base: ServiceView, loss: QuorumLoss) -> None:
    """Losers go, joiners come, members are asked; all of it only as long as the loss is proven."""
    attempt, leader = context.attempt, observed.leader
    attempt.reason, attempt.message = None, ""
    is_alone = all(record.ended is not None for record in losers(context))
    if not is_alone:  # even if all had ended: what somebody has said of a machine may prove wrong
        move(attempt, AttemptPhase.JOINING)
        attempt.timeline.losers_gone_at = None
    if not loss.proven:
        enter(attempt, context.take(hold_while_loss_is_unproven(context, base, loss)))
        return
    context.apply(*(Stop(record, StopReason.LOSER) for record in losers(context)), *stop_old_nodes(context))
    if leader is not None:
        for record in trusted_nodes(context, observed):
            update_joined(context, record, leader)
        if leader.network is not None and (target := admitting_primary(context, observed)) is not None:
            stop_failed_joiners(context, joiners(context), observed, named_nodes(attempt))
            plan_joiners(context, missing_joiners(context, target, leader.network))
    else:
        # One that has not started would keep the loss of this network from being proven, and could never join it.
        without_target = (record for record in joiners(context) if is_target_gone(context.status, record))
        stop_failed_joiners(context, without_target, observed, named_nodes(attempt))
    if not is_alone:
        return
    attempt.timeline.losers_gone_at = attempt.timeline.losers_gone_at or context.now
    if attempt.phase is AttemptPhase.JOINING and leader is not None and are_joiners_settled(context):
        move(attempt, AttemptPhase.AWAITING_MEMBERS)
        attempt.timeline.joined_at = context.now
        words = f"attempt {attempt.number}: the members must accept the recovered service"
        context.apply(Event("AwaitingMembers", words))
