"""One disaster recovery, pass by pass: fence, recover, choose; `recovered_network` then has nodes join and opens.

Everything decided is in the attempt before it has an effect, so that an operator started at any moment goes on.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

from ccf_operator.api.attempt_status import (
    Attempt,
    AttemptPhase,
    Candidate,
    CandidateResult,
    CandidateStage,
    Opening,
    Winner,
)
from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.domain.backoff import wait_after
from ccf_operator.domain.cluster.deletions import deletion_blocking_recovery, why_not_readable
from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.effects import CreateNode, DeletePod, ReleasePod
from ccf_operator.domain.nodes.active_writers import found_active_writer, revoke_terminations
from ccf_operator.domain.nodes.pod_progress import describe_state, has_waited_too_long
from ccf_operator.domain.nodes.unreported import unreported_end
from ccf_operator.domain.nodes.unresponsive import describe_silence, is_unresponsive
from ccf_operator.domain.observation import RefusedEffect
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.loss import QuorumLoss
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery import lifecycle
from ccf_operator.domain.recovery.corrected_candidates import detach_node, retry_corrected_candidates
from ccf_operator.domain.recovery.data_loss import (
    assess_data_loss,
    assess_ledgers,
    committed_beside,
    shows_opening,
)
from ccf_operator.domain.recovery.fencing import (
    TRIES,
    fence_volumes,
    is_spent,
    may_yet_testify,
    not_its_claim,
    revocably_fenced,
    skip_silent_volumes,
)
from ccf_operator.domain.recovery.loss_assessment import LossAssessment
from ccf_operator.domain.recovery.loss_sentences import describe_assessment
from ccf_operator.domain.recovery.recovered_network import reconcile_recovered_network
from ccf_operator.domain.recovery.results import (
    Deadlines,
    Judgement,
    blame_snapshot,
    judge_candidate,
    judge_recovered_since,
    update_candidate,
)
from ccf_operator.domain.recovery.tokens import attempt_token, choice_token
from ccf_operator.domain.recovery.transitions import move
from ccf_operator.domain.recovery.two_services import has_given_up_the_old
from ccf_operator.domain.recovery.winner import best_candidate, find_forks, surpassed_candidates

RETRY_AFTER = timedelta(seconds=15)
"""How long the second try of a candidate waits; the third twice as long, and so on."""

RETRY_SPENT_AFTER, RETRY_SPENT_LONGEST = timedelta(minutes=5), timedelta(hours=1)
"""How long the first try waits that nobody waits for, after `TRIES`; each that fails doubles it, up to the longest."""

REFUSED_FOR = timedelta(seconds=10)
"""How long a candidate's pod must have been refused before it is done without, where the others suffice."""

_FINAL = frozenset(
    {CandidateResult.EMPTY, CandidateResult.DAMAGED, CandidateResult.WRONG_SERVICE, CandidateResult.EXCLUDED}
)
"""Results that are about the ledger, where no other node would find anything else, or a person's."""


def may_begin_attempt(context: ReadOnlyContext, loss: QuorumLoss) -> bool:
    """Whether an attempt begins now: a proven loss of a service that was open, and a person or a spec that wants it."""
    status = context.status
    return (
        loss.proven
        and status.attempt is None
        and status.service.opened_at is not None
        and status.service.certificate is not None
        and not any(may_yet_testify(context, record) for record in context.service_nodes())
        and (status.start is not None or _begins_by_itself(context))
        and deletion_blocking_recovery(context, _volumes_with_a_ledger(context)) is None
    )


def _volumes_with_a_ledger(context: ReadOnlyContext) -> list[str]:
    prior = context.status.prior_network(Opening.POSSIBLE)
    return list(prior.lineages) if prior is not None else [v.name for v in context.status.volumes if v.lineage]


def _begins_by_itself(context: ReadOnlyContext) -> bool:
    wanted = context.spec.recovery.mode is not RecoveryMode.DISABLED or lifecycle.unfinished_start(context) is not None
    return context.status.paused is None and wanted and context.now >= lifecycle.next_may_begin_at(context)


def end_pause_with_quorum(context: Context, observed: ServiceView) -> None:
    """A pause is about one loss: with the quorum back it has served its purpose."""
    if context.status.paused is not None and observed.primary is not None:
        context.status.paused = None
        context.record_event(
            "RecoveryResumed", f"the quorum is back ({observed.primary} leads): recovery is not paused any more"
        )


def reconcile_attempt(context: Context, observed: ServiceView, loss: QuorumLoss) -> ServiceView | None:
    """Take the attempt one pass further; the recovering network if there is one.

    `observed` and `loss` are of the service being recovered, from this very pass.
    """
    attempt = context.attempt
    attempt.token = attempt_token(context.uid, attempt)
    if not loss.proven and not has_given_up_the_old(context):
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
        fence_volumes(context, observed, loss)
        _gather_results(context)
        _reconcile_candidates(context, loss)
        if attempt.winner is not None:
            return reconcile_recovered_network(context, observed, loss)
    return None


def _reconcile_candidates(context: Context, loss: QuorumLoss) -> None:
    """Go on to the next step once every volume is fenced, and once every candidate has a result."""
    attempt = context.attempt
    if loss.proven and _the_others_suffice(context):
        skip_silent_volumes(context)
        _do_without_the_refused(context)
    doubt = (None, "") if loss.proven else (Reason.LOSS_DOUBTED, f"nothing more is done while {loss.why}")
    if any(c.node is None and c.result is None for c in attempt.candidates):
        _report_step(attempt, AttemptPhase.FENCING, *doubt)
        return
    attempt.timeline.fenced_at = attempt.timeline.fenced_at or context.now
    if attempt.phase is AttemptPhase.FENCING:
        move(attempt, AttemptPhase.RECOVERING)
    if _is_awaiting_results(context):
        _report_step(attempt, AttemptPhase.RECOVERING)
        return
    attempt.timeline.recovered_at = attempt.timeline.recovered_at or context.now
    if attempt.phase is AttemptPhase.FENCING:
        _report_step(attempt, AttemptPhase.RECOVERING)
    if loss.proven:
        _decide_after_candidates(context)
    else:
        _report_step(attempt, AttemptPhase.RECOVERING, *doubt)


def _is_awaiting_results(context: ReadOnlyContext) -> bool:
    """Whether a candidate without a result is waited for.

    None is that is surpassed, unless a person is to be asked, or another network may have to be recovered instead: then
    all there is to know is wanted.
    """
    attempt = context.attempt
    waiting, surpassed = [c for c in attempt.candidates if c.result is None], surpassed_candidates(attempt)
    if not waiting or any(c not in surpassed for c in waiting):
        return bool(waiting)
    simple = attempt.base_attempt is None and context.spec.recovery.mode is RecoveryMode.AUTOMATIC
    return not simple or assess_data_loss(context).loss_possible


def _the_others_suffice(context: ReadOnlyContext) -> bool:
    """Whether volumes that are not fenced, or whose pods are refused, are all that is waited for, and nothing committed
    can be missing without."""
    attempt = context.attempt
    surpassed = surpassed_candidates(attempt)
    waiting = [c for c in attempt.candidates if c.result is None and c not in surpassed]
    started = [c for c in waiting if c.node is not None and c.stage is not CandidateStage.REFUSED]
    if not waiting or started or any(c.volume == attempt.pinned for c in waiting):
        return False
    return best_candidate(attempt) is not None and not assess_data_loss(context).loss_possible


def _do_without_the_refused(context: Context) -> None:
    """Give up candidates whose pods the API server has refused for a while, for now: they are tried again, later."""
    for candidate in context.attempt.candidates:
        record = context.status.node(candidate.node) if candidate.node is not None else None
        refused = refusal_of_node(context, record) if record is not None else None
        if candidate.result is not None or record is None or refused is None:
            continue
        if candidate.stage is CandidateStage.REFUSED and context.now - refused.since >= REFUSED_FOR:
            why = f"its pod is refused ({refused.reason}), and the others hold all that was committed"
            _update_result(context, candidate, Judgement(CandidateResult.UNREACHABLE, why))
            record.stop = record.stop or StopReason.NOT_STARTED
            detach_node(candidate)
            candidate.retry_at = context.now + RETRY_AFTER


def _report_step(attempt: Attempt, phase: AttemptPhase, reason: Reason | None = None, message: str = "") -> None:
    move(attempt, phase)
    attempt.reason, attempt.message = reason, message


def _gather_results(context: Context) -> None:
    for candidate in context.attempt.candidates:
        record = context.status.node(candidate.node) if candidate.node is not None else None
        if record is None or candidate.result in _FINAL:
            continue
        if found_active_writer(record):
            _do_without(context, candidate, record)
        elif (why := _why_never_placed(context, candidate, record)) is not None:
            _update_result(context, candidate, Judgement(CandidateResult.UNREACHABLE, why))
            record.stop = record.stop or StopReason.ENDED
            detach_node(candidate)
        else:
            _gather_result(context, candidate, record)


def _gather_result(context: Context, candidate: Candidate, record: NodeRecord) -> None:
    found = _with_silence(context, record, _judge(context, candidate, record))
    if found is not None and (found.again or found.result is not candidate.result):
        _update_result(context, candidate, found)
        if found.again:
            _try_again(context, candidate, record)
    elif has_waited_too_long(record, context.spec.recovery, context.now):
        _update_not_started(context, candidate, record)


def _judge(context: Context, candidate: Candidate, record: NodeRecord) -> Judgement | None:
    """The result of a candidate, if there is one; until then, how far it has come is written down."""
    if (why := not_its_claim(context, candidate)) is not None:
        return Judgement(CandidateResult.UNREACHABLE, why)  # a pod takes whichever claim bears the name by then
    if (over := unreported_end(context, record)) is not None:
        return Judgement(CandidateResult.UNREACHABLE, over, again=True)
    attempt, recovery, answers = context.attempt, context.spec.recovery, context.answers(record)
    deadlines = Deadlines(start=recovery.start_deadline, progress=recovery.candidate_deadline)
    if candidate.result is CandidateResult.RECOVERED:
        candidate.silent_since = None if answers is not None else candidate.silent_since or context.now
        return judge_recovered_since(candidate, record.ended, deadlines, context.now)
    pod = context.pod(record)
    update_candidate(candidate, record, pod, answers, context.now, refusal_of_node(context, record))
    judged = judge_candidate(candidate, attempt, record.ended, pod, answers, deadlines, context.now)
    found = blame_snapshot(candidate, judged)
    candidate.failed_snapshot = candidate.failed_snapshot if found is judged else candidate.snapshot
    return found


def _with_silence(context: ReadOnlyContext, record: NodeRecord, found: Judgement | None) -> Judgement | None:
    """A result that says of a node that runs and was not heard where it was asked, and how that failed."""
    if found is None or found.result is not CandidateResult.TIMED_OUT or not is_unresponsive(context, record):
        return found
    return replace(found, detail=f"{found.detail}; it {describe_silence(record)}")


def refusal_of_node(context: ReadOnlyContext, record: NodeRecord) -> RefusedEffect | None:
    """Why the pod of a candidate's node cannot be made: the API server refuses it, or to let go of one before it."""
    others = (other.name for other in context.nodes_on_volume(record.volume) if other is not record)
    let_go = (context.refusal(DeletePod, ReleasePod, of=name) for name in others)
    return context.refusal(CreateNode, of=record.name) or next((one for one in let_go if one is not None), None)


def _update_result(context: Context, candidate: Candidate, found: Judgement) -> None:
    candidate.result, candidate.detail, candidate.stage = found.result, found.detail or None, CandidateStage.DONE
    candidate.out_of_memory, candidate.missing_bytes = found.out_of_memory, found.missing_bytes
    candidate.tx_id = found.tx_id
    candidate.create_tx_id = found.create_tx_id
    candidate.service_certificate, candidate.service_key = found.service_certificate, found.service_key
    context.record_events(_result_event(context.attempt, candidate))


def _do_without(context: Context, candidate: Candidate, record: NodeRecord) -> None:
    """Leave a candidate that has found a writer: its volume is fenced anew once that one's end is proven.

    Where the writer is not one whose end can be doubted, it is tried again, as often as any.
    """
    alive = revoke_terminations(context, record)
    said = (record.ended.message if record.ended is not None else None) or ""
    why = alive[0].alive_evidence if alive else f"its volume is written to: {said}"
    _update_result(context, candidate, Judgement(CandidateResult.UNREACHABLE, why or ""))
    if not alive:
        _try_again(context, candidate, record)
        return
    record.stop = record.stop or StopReason.ENDED
    candidate.retry_at = None
    detach_node(candidate)


def _why_never_placed(context: ReadOnlyContext, candidate: Candidate, record: NodeRecord) -> str | None:
    """Why a candidate gets no machine any more: it has none, and its claim or its volume goes or is gone.

    It must not wait either: a pod takes whichever claim bears the name by then.
    """
    pod = context.pod(record)
    placed = record.machine is not None or (pod is not None and pod.machine is not None)
    return None if placed or record.ended is not None else why_not_readable(context, candidate.volume)


def _try_again(context: Context, candidate: Candidate, record: NodeRecord) -> None:
    """Let go of a node that something else than its ledger has ended; another follows, later each time.

    After a few tries the others do not wait for it any more, and it comes seldom: whatever ends it may heal.
    """
    record.stop = record.stop or StopReason.ENDED
    candidate.tries += 1
    wait = candidate.tries * RETRY_AFTER
    if is_spent(candidate):
        wait = wait_after(candidate.tries - TRIES + 1, RETRY_SPENT_AFTER, RETRY_SPENT_LONGEST)
    candidate.retry_at = context.now + wait
    detach_node(candidate)


def _update_not_started(context: Context, candidate: Candidate, record: NodeRecord) -> None:
    """Give a node up that has not started; the others do not wait for the one that takes its place.

    That one is given twice the time. It does not count as a try: it would say nothing of the ledger.
    """
    found = Judgement(CandidateResult.UNREACHABLE, f"{record.name} did not start: {describe_state(record.state)}")
    _update_result(context, candidate, found)
    record.stop = record.stop or StopReason.NOT_STARTED
    candidate.unstarted += 1
    candidate.retry_at = context.now
    detach_node(candidate)


def _result_event(attempt: Attempt, candidate: Candidate) -> Event:
    assert candidate.result is not None
    what = candidate.tx_id or candidate.detail or ""
    return Event(
        "CandidateResult",
        f"attempt {attempt.number}: {candidate.volume}: {candidate.result.value} {what}".rstrip(),
        warning=candidate.result not in (CandidateResult.RECOVERED, CandidateResult.SURPASSED),
    )


def _decide_after_candidates(context: Context) -> None:
    """All candidates have a result: select the best, ask a person first, or recover another network instead."""
    attempt = context.attempt
    best = best_candidate(attempt)
    assessment = assess_data_loss(context)
    attempt.possible_loss = describe_assessment(assessment)
    _update_forks(context)
    waiting = [c.volume for c in attempt.candidates if c.retry_at is not None and not is_spent(c)]
    approved = _is_approved(context, assessment)
    if assessment.loss_possible and waiting and not approved:
        _report_step(attempt, AttemptPhase.RECOVERING, Reason.TRYING_AGAIN, f"{', '.join(waiting)} will be tried again")
    elif attempt.base_attempt is None and (opened := lifecycle.opened_unseen(context)) is not None:
        lifecycle.recover_instead(context, opened)
    elif attempt.base_attempt is not None and not shows_opening(best):
        _resolve_unopened_network(context, assessment, approved=approved)
    elif best is None:
        _wait(context, Reason.NOTHING_RECOVERED, "; ".join(attempt.possible_loss))
    elif not approved and (assessment.loss_possible or context.spec.recovery.mode is RecoveryMode.MANUAL):
        _ask(context, best, assessment)
    else:
        _select(context, best)


def _is_approved(context: ReadOnlyContext, assessment: LossAssessment) -> bool:
    """Whether a person has approved this very choice.

    The token of an earlier version of the operator is made otherwise: then what stood beside it must be the same.
    """
    attempt = context.attempt
    approval, best = attempt.approval, best_candidate(attempt)
    if approval is None:
        return False
    if approval.token == choice_token(context.uid, attempt, assessment):
        return True
    given = (approval.volume, approval.tx_id, approval.possible_loss)
    return best is not None and given == (best.volume, best.tx_id, attempt.possible_loss)


def _update_forks(context: Context) -> None:
    attempt = context.attempt
    if (forks := find_forks(attempt)) != attempt.forks:
        attempt.forks = forks
        for fork in forks:
            context.record_event("Fork", f"attempt {attempt.number}: {fork}", warning=True)


def _ask(context: Context, best: Candidate, assessment: LossAssessment) -> None:
    """Show a person what would be recovered, and exactly what may be missing from it."""
    attempt = context.attempt
    both = attempt.base_attempt is not None and committed_beside(context.status)
    said = [f"ready to recover {best.tx_id} from {best.volume}", *attempt.possible_loss]
    if assessment.loss_possible and not both:
        said += _if_disks_are_trusted(attempt)
    if attempt.approval is not None:
        said.append(f"{attempt.approval.decision} has approved something else")
    _wait(context, Reason.TWO_SERVICES if both else Reason.APPROVAL_REQUIRED, "; ".join(said))
    attempt.token = choice_token(context.uid, attempt, assessment)


def _if_disks_are_trusted(attempt: Attempt) -> list[str]:
    """What to add to a possible loss that only disks which do not keep all they were given make possible."""
    if assess_ledgers(attempt, lambda _node: None).loss_possible:
        return []
    return [
        "if these disks keep all they were given though their machines go down, set spec.recovery.trustMachineDisks to "
        "true"
    ]


def _resolve_unopened_network(context: Context, assessment: LossAssessment, *, approved: bool) -> None:
    """No ledger shows that the members had opened the prior network.

    If no data can be missing from these ledgers, they had not: it is forgotten, and the service before it is recovered.
    Else a person decides, and may lose with it what its clients had committed.
    """
    attempt = context.attempt
    if assessment.loss_possible and not approved:
        _wait(context, Reason.MAY_HAVE_OPENED, "; ".join(attempt.possible_loss))
        attempt.token = choice_token(context.uid, attempt, assessment)
    else:
        lifecycle.forget_prior_network(context.status, Opening.POSSIBLE)
        given_up = f"is given up, as {attempt.approval.decision} says" if approved and attempt.approval else ""
        lifecycle.supersede_attempt(
            context, f"the network of attempt {attempt.base_attempt} {given_up or 'had not been opened'}"
        )


def _wait(context: Context, reason: Reason, message: str) -> None:
    attempt = context.attempt
    if (attempt.phase, attempt.reason) != (AttemptPhase.AWAITING_APPROVAL, reason):
        context.record_event(reason.value, f"attempt {attempt.number}: {message}", warning=True)
    _report_step(attempt, AttemptPhase.AWAITING_APPROVAL, reason, message)


def _select(context: Context, best: Candidate) -> None:
    attempt = context.attempt
    record = context.status.node(best.node or "")
    if record is None or context.answers(record) is None:
        _report_step(
            attempt, AttemptPhase.RECOVERING, Reason.BEST_IS_SILENT, f"waiting for {best.node} to answer once more"
        )
        return
    assert best.node is not None
    assert best.tx_id is not None
    assert best.create_tx_id is not None
    assert best.service_certificate is not None
    assert best.service_key is not None
    if attempt.base_attempt is not None:
        lifecycle.adopt_prior_network(context)
    for candidate in attempt.candidates:
        if candidate.result is None:
            assert candidate.survey is not None
            verified = candidate.survey.last_signed
            _update_result(context, candidate, Judgement(CandidateResult.SURPASSED, tx_id=verified))
    attempt.approved_loss = list(attempt.possible_loss)
    attempt.winner = Winner(
        node=best.node,
        volume=best.volume,
        tx_id=best.tx_id,
        create_tx_id=best.create_tx_id,
        recovery_count=attempt.base_recovery_count + 1,
        service_certificate=best.service_certificate,
        public_key=best.service_key,
        chosen_at=context.now,
    )
    _report_step(attempt, AttemptPhase.JOINING)
    attempt.timeline.chosen_at = context.now
    context.record_event("WinnerChosen", f"attempt {attempt.number}: {best.volume} with {best.tx_id}")
