"""Steps for candidates that have a node: they record each one's progress and result, and schedule retries.

`recovery/results.py` judges the results. `recovery/candidates.py` decides when a candidate is skipped or retried.
"""

from datetime import datetime

from ccf_operator.api.attempt_status import Candidate, CandidateResult, CandidateStage
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.nodes.active_writers import active_writers, describe_writer, found_active_writer
from ccf_operator.domain.nodes.futile_starts import why_start_is_futile
from ccf_operator.domain.nodes.image_refusals import may_start_candidate
from ccf_operator.domain.nodes.outdated_pods import has_outdated_spec
from ccf_operator.domain.nodes.pod_progress import (
    PROGRESS_INTERVAL,
    describe_state,
    has_waited_too_long,
)
from ccf_operator.domain.nodes.preferred_hosts import why_host_is_given_up
from ccf_operator.domain.nodes.unreported import unreported_end
from ccf_operator.domain.observation import PodView, RefusedEffect
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.recovery import candidates, replay, results
from ccf_operator.domain.recovery.comparison import observe_comparison
from ccf_operator.domain.recovery.deferral import has_lost_second_copy, judge_deferral
from ccf_operator.domain.recovery.fencing import is_machine_down, why_claim_differs
from ccf_operator.domain.recovery.results import Deadlines, Judgement
from ccf_operator.domain.recovery.spec_trial import is_spec_blameless
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.staging_pods import stage_report
from ccf_operator.domain.steps import candidate_changes


def retry_corrected_candidates(draft: Draft) -> None:
    """Schedule a new node for each candidate whose node failed or never started, if the spec has changed since.

    The candidate's count of tries is reset. A restart is safe because each node writes only to its own generation, so
    the ledger to recover is unchanged.
    """
    if not may_start_candidate(draft):
        return
    for candidate in draft.attempt.candidates:
        record = draft.status.node(candidate.node or "")
        if record is not None and has_outdated_spec(draft, record):
            message = f"Node {record.name} had not started when the spec changed. The operator recreates it."
            draft.add(Event(EventReason.NODE_REPLACED, message))
        elif not candidates.failed_with_earlier_spec(draft, candidate, record):
            continue
        if record is not None:
            draft.stop_node(record, StopReason.REPLACED)
        candidate_changes.restart(candidate, "The operator recreates the node from the changed spec.", draft.now)


def gather_results(draft: Draft) -> None:
    """Update each candidate whose result can still change."""
    for candidate, record in candidates.running_candidates(draft.status, draft.attempt):
        if found_active_writer(record):
            _yield_to_writers(draft, candidate, record)
        else:
            gather_result(draft, candidate, record)
    for candidate in draft.attempt.candidates:
        if has_lost_second_copy(draft, candidate):
            candidate_changes.await_comparison(candidate, draft.now)


def _yield_to_writers(draft: Draft, candidate: Candidate, record: NodeRecord) -> None:
    """Stop a candidate's node that found another process writing to its volume.

    `record` is the candidate's node. The writer may be an earlier node that was wrongly recorded as terminated. This
    reconcile has then revoked that termination, so the volume must be fenced again. If no earlier node can be the
    writer, schedule a normal retry.
    """
    if not active_writers(draft.observation.status.nodes, record):
        message = (record.ended.message if record.ended is not None else None) or ""
        record_result(
            draft,
            candidate,
            Judgement(CandidateResult.UNREACHABLE, f"Another process is writing to the volume: {message}"),
        )
        _retry_later(draft, candidate, record)
        return
    record_result(draft, candidate, Judgement(CandidateResult.UNREACHABLE, describe_writer(record)))
    candidate_changes.detach_node(candidate, retry_at=None)
    draft.stop_node(record, StopReason.ENDED)


def gather_result(draft: Draft, candidate: Candidate, record: NodeRecord) -> None:
    """Record what a candidate's node shows, and stop the node if it cannot produce a result."""
    if (why := candidates.why_never_schedulable(draft, candidate, record)) is not None:
        record_result(draft, candidate, Judgement(CandidateResult.UNREACHABLE, why))
        candidate_changes.detach_node(candidate, retry_at=None)
        draft.stop_node(record, StopReason.ENDED)
        return
    found = candidates.with_connection_failure(record, _update_and_judge(draft, candidate, record), draft.now)
    if found is not None and (found.again or found.result is not candidate.result):
        record_result(draft, candidate, found)
        if found.again:
            _retry_later(draft, candidate, record, immediately=found.aborted)
    elif (why := why_start_is_futile(draft, record)) is not None:
        record_result(draft, candidate, Judgement(CandidateResult.UNREACHABLE, why))
        _retry_later(draft, candidate, record, immediately=True, why=StopReason.NOT_STARTED)
    elif has_waited_too_long(record, draft.spec.recovery, draft.now):
        # A pod that never starts shows nothing about the ledger, so it does not count as a try. The next node gets
        # twice as long to start, but the other candidates do not wait for that node.
        why = join_sentences(f"The node did not start: {describe_state(record.state)}")
        record_result(draft, candidate, Judgement(CandidateResult.UNREACHABLE, why))
        candidate.unstarted += 1
        candidate_changes.detach_node(candidate, retry_at=draft.now)
        draft.stop_node(record, StopReason.NOT_STARTED)
    elif (why := why_host_is_given_up(draft, record)) is not None:
        message = join_sentences(f"The operator recreates node {record.name}, which had not started.", why)
        draft.add(Event(EventReason.NODE_REPLACED, message))
        candidate_changes.replace_node(candidate, draft.now)
        draft.stop_node(record, StopReason.REPLACED)


def _update_and_judge(draft: Draft, candidate: Candidate, record: NodeRecord) -> Judgement | None:
    """Record a candidate's progress, and return its result if it has one."""
    if (why := why_claim_differs(draft, candidate)) is not None:
        return Judgement(CandidateResult.UNREACHABLE, why)  # A pod mounts whichever PVC has the name at that time.
    if (why := unreported_end(record, draft.answers(record), draft.pod(record))) is not None:
        return Judgement(CandidateResult.UNREACHABLE, why, again=True)
    recovery, answers, now = draft.spec.recovery, draft.answers(record), draft.now
    deadlines = Deadlines(start=recovery.start_deadline, progress=recovery.candidate_deadline)
    if candidate.result is CandidateResult.RECOVERED:
        candidate.silent_since = None if answers is not None else candidate.silent_since or now
        return results.judge_recovered_since(candidate, record.ended, deadlines, now)
    pod = draft.pod(record)
    update_candidate(candidate, record, pod, answers, now, candidates.refusal_of_node(draft, record))
    candidate.deferral = judge_deferral(draft, candidate)
    comparison = observe_comparison(draft, candidate, record)
    candidate.compared, candidate.compared_at = comparison.progress, comparison.finished_at
    candidate.progress_at = replay.last_sign_of_life(candidate, answers, deadlines.progress, now)
    overdue = replay.judge_replay(candidate, answers, deadlines.progress, now)
    judged = overdue or results.judge_candidate(candidate, draft.attempt, record.ended, pod, answers, deadlines, now)
    if record.ended is None and answers is None and is_machine_down(draft.observation.machines, record):
        return judged  # A lost Kubernetes node shows nothing about the snapshot or the files.
    if comparison.is_interrupted and not candidate.tries:  # A recovery must not depend on a pod that is always evicted.
        return Judgement(CandidateResult.UNREACHABLE, "The ledger comparer pod was interrupted.", again=True)
    found = results.blame_snapshot(candidate, judged)
    if found is not judged:
        candidate.failed_snapshot = candidate.snapshot
    if (again := results.blame_uncompared_files(judged, candidate, comparison.failure)) is not judged:
        candidate.compares_first = True
        return again
    return found


def update_candidate(
    candidate: Candidate,
    record: NodeRecord,
    pod: PodView | None,
    answers: NodeAnswers | None,
    now: datetime,
    refused: RefusedEffect | None = None,
) -> None:
    """Record a candidate's stage and replay progress, and the summary of its ledger files (the survey).

    `record` is the candidate's node. `refused` is set while the API server refuses to create the pod. The deadline for
    starting the pod counts from the end of that refusal.
    """
    if candidate.stage is CandidateStage.REFUSED and refused is None:
        candidate.created_at = now
    is_refused = refused is not None and (pod is None or pod.has_finished_staging or pod.is_gated)
    stage = CandidateStage.REFUSED if is_refused else results.stage_of(candidate, record)
    candidate_changes.enter_stage(candidate, stage)
    candidate.read = record.staged
    candidate.aborts = results.count_aborts(candidate.aborts, record.ended)
    report = stage_report(pod)
    if report is not None and report.survey is not None:
        candidate.survey, candidate.snapshot = results.survey_record(report.survey), report.snapshot
    if candidate.stage is not CandidateStage.READING:
        return
    if candidate.started_at is None:
        candidate.started_at = (pod.ccf.started_at if pod is not None else None) or now
        candidate.progress_at = now
    state = answers.state if answers is not None else None
    if state is None or state.last_signed_seqno <= candidate.progress:
        return
    if candidate.progress == 0 or now - (candidate.progress_at or now) >= PROGRESS_INTERVAL:
        candidate.progress, candidate.progress_at = state.last_signed_seqno, now


def record_result(draft: Draft, candidate: Candidate, found: Judgement) -> None:
    """Record a candidate's result and add an event for it."""
    candidate_changes.finish(candidate, found)
    what = f"Its ledger ends at transaction {candidate.tx_id}." if candidate.tx_id else candidate.detail
    message = join_sentences(
        f"In recovery attempt {draft.attempt.number}, the result for volume {candidate.volume} is "
        f"{found.result.value}.",
        what,
    )
    failed = found.result not in (CandidateResult.RECOVERED, CandidateResult.SURPASSED)
    draft.add(Event(EventReason.CANDIDATE_RESULT, message, warning=failed))


def skip_if_refused(draft: Draft, candidate: Candidate) -> None:
    """Postpone a candidate whose pod the API server keeps refusing.

    Call this only if the other candidates hold all committed data.
    """
    record = draft.status.node(candidate.node or "")
    if record is None or (refused := candidates.lasting_refusal(draft, candidate, record)) is None:
        return
    why = f"The API server refused to create the pod ({refused.reason}). The other volumes hold all committed data."
    record_result(draft, candidate, Judgement(CandidateResult.UNREACHABLE, why))
    candidate_changes.detach_node(candidate, retry_at=draft.now + candidates.RETRY_AFTER)
    draft.stop_node(record, StopReason.NOT_STARTED)


def _retry_later(
    draft: Draft,
    candidate: Candidate,
    record: NodeRecord,
    *,
    immediately: bool = False,
    why: StopReason = StopReason.ENDED,
) -> None:
    """Stop a node that failed for a reason other than its ledger, and schedule the next try."""
    candidate.tries += 1
    if is_spec_blameless(draft, record):
        candidate.spec_digest = None  # This failure must not end the trial.
    delay = candidates.retry_delay(candidate, immediately=immediately)
    candidate_changes.detach_node(candidate, retry_at=draft.now + delay)
    draft.stop_node(record, why)
