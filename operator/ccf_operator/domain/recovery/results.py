"""Judges the result of each recovery candidate.

Before CCF starts, the `stage` init container verifies the ledger files and reports a summary, called the survey. The
operator checks what a node claims to have recovered (CCF facts §4.6, §8.8). The new service must be the successor of
the lost one, and it must contain everything that the survey found.

CCF recovers a ledger that is damaged in the middle without reporting an error. Only the name of the new chunk file
reveals the damage: `startup_seqno` refers to a snapshot, and `/node/commit` counts only what was recovered. The
operator therefore relies on the survey. All Merkle roots and signatures must be valid, and the last signature must be
the recovered TxID.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult, CandidateStage, Survey
from ccf_operator.api.node_status import Ended, NeverRan, NodeRecord, PodState, TerminationEvidence
from ccf_operator.ccf.node_responses import NodeAnswers, NodeState
from ccf_operator.ccf.states import IN_A_SERVICE
from ccf_operator.contract.stage_report import ExitCode, Report, SurveyReport
from ccf_operator.domain.nodes.disruptions import DEADLINE_EXCEEDED
from ccf_operator.domain.nodes.termination import (
    OUT_OF_MEMORY,
    describe_ccf_failure,
    describe_last_message,
    found_no_room,
    missing_bytes,
)
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.staging_pods import stage_report
from ccf_operator.model.txid import TxID, recovered_tx_id

_STAGE_OF = {
    PodState.NOT_CREATED: CandidateStage.NOT_CREATED,
    PodState.UNSCHEDULED: CandidateStage.UNSCHEDULED,
    PodState.ATTACHING: CandidateStage.ATTACHING,
    PodState.PULLING: CandidateStage.PULLING,
    PodState.CREATING: CandidateStage.CREATING,
    PodState.STAGING: CandidateStage.STAGING,
    PodState.STAGED: CandidateStage.STAGED,
    PodState.RUNNING: CandidateStage.READING,
    PodState.ENDED: CandidateStage.READING,
}
"""The stage of a candidate for each state of its pod. A candidate whose pod was rejected keeps its stage."""

_SURVEY_LIMIT = 4

ABORTS = 3
"""How many times CCF must abort on a ledger that may be intact before the ledger counts as damaged.

CCF aborts in the same way on a full volume as on a damaged ledger, and its log wording changes between releases. The
operator therefore retries, and the init container of the next node measures the free disk space. If the volume is full,
the count is reset. One retry is not enough, because space can be freed between an abort and that measurement.
"""


@dataclass(frozen=True)
class Judgement:
    """A candidate's result. For `Recovered`, it includes the recovered TxID and the new service identity.

    `again` means that the failure is unrelated to the ledger, so another node may succeed. `aborted` means that CCF
    aborted on a ledger that may be intact, so the next node checks the free disk space.
    """

    result: CandidateResult
    detail: str = ""
    tx_id: TxID | None = None
    create_tx_id: TxID | None = None
    service_certificate: str | None = None
    service_key: str | None = None
    again: bool = False
    aborted: bool = False
    out_of_memory: bool = False
    missing_bytes: int | None = None


@dataclass(frozen=True)
class Deadlines:
    """The time limits of a candidate: to get a scheduled pod, and to make progress once CCF runs.

    Each pod state between those two has its own deadline (`domain.nodes.pod_progress`).
    """

    start: timedelta
    progress: timedelta


def survey_record(found: SurveyReport) -> Survey:
    """Return the part of a survey that the status keeps."""
    return Survey(
        last_signed=found.last_signed,
        service_key=found.service_key,
        sound=found.sound,
        problems=_shorten(found.problems),
        configurations=[list(nodes) for nodes in found.configurations],
        configuration_seqnos=list(found.configuration_seqnos),
        opened=found.opened,
        later_services=list(found.later_services),
        possible_later_services=_shorten(found.possible_later_services),
        uncompared_bytes=found.uncompared_bytes or None,
        deferrable=found.deferrable or None,
    )


def _shorten(sentences: Iterable[str]) -> list[str]:
    return [sentence[:200] for sentence in sentences][:_SURVEY_LIMIT]


def stage_of(candidate: Candidate, record: NodeRecord) -> CandidateStage:
    """Return a candidate's stage from the state of its node's pod."""
    return _STAGE_OF.get(record.state or PodState.NOT_CREATED, candidate.stage)


def count_aborts(aborts: int | None, ended: Ended | None) -> int | None:
    """Return the new count of a candidate's CCF aborts. `ended` is the termination of its node, if any.

    A CCF failure adds one. A full volume resets the count to None, because it can explain the earlier aborts.
    """
    if ended is not None and found_no_room(ended):
        return None
    return (aborts or 0) + 1 if ended is not None and describe_ccf_failure(ended) is not None else aborts


def judge_candidate(
    candidate: Candidate,
    attempt: Attempt,
    ended: Ended | None,
    pod: PodView | None,
    answers: NodeAnswers | None,
    deadlines: Deadlines,
    now: datetime,
) -> Judgement | None:
    """Return a candidate's result, or None if it has none yet. `ended` is the proof that its node terminated."""
    if ended is not None:
        found = _judge_termination(ended)
        if describe_ccf_failure(ended) is None or not _may_be_intact(candidate, attempt):
            return found
        detail = join_sentences(found.detail, "The next try checks that the volume has free disk space.")
        return replace(_retryable(detail), aborted=True)
    if answers is not None and answers.state is not None and answers.state.state in IN_A_SERVICE:
        recovered = judge_recovery(attempt, answers, stage_report(pod))
        if recovered is not None:
            return None if recovered.result is CandidateResult.RECOVERED and candidate.awaits_comparison else recovered
    return judge_deadlines(candidate, answers.state if answers is not None else None, deadlines, now)


def _may_be_intact(candidate: Candidate, attempt: Attempt) -> bool:
    """Return whether the survey and the aborts so far leave it possible that the ledger can be recovered."""
    if (candidate.aborts or 0) >= ABORTS:
        return False
    survey = candidate.survey
    if survey is None:
        return True
    return survey.sound and survey.last_signed is not None and survey.service_key in (None, attempt.base_service)


def blame_snapshot(candidate: Candidate, found: Judgement | None) -> Judgement | None:
    """Return a retry instead of the result `found` if the candidate's snapshot may have caused the failure.

    This applies if the node started from a snapshot and then aborted, timed out, or found its ledger damaged. The next
    node starts without a snapshot. In all other cases, return `found` itself.
    """
    if found is None or candidate.snapshot is None:
        return found
    if not found.aborted and found.result not in (CandidateResult.DAMAGED, CandidateResult.TIMED_OUT):
        return found
    detail = join_sentences(found.detail, f"The node had started from the snapshot at seqno {candidate.snapshot}.")
    return replace(_retryable(detail), aborted=found.aborted)


def blame_uncompared_files(found: Judgement | None, candidate: Candidate, failure: str | None) -> Judgement | None:
    """Return a retry instead of the result `found` if the ledger files must be compared before CCF starts.

    This applies if the comparer pod failed (see `comparison.py`), and `failure` then explains why. It also applies if
    the ledger seems damaged before all files were compared. In all other cases, return `found` itself.
    """
    damage = found.detail if found is not None and (found.aborted or found.result is CandidateResult.DAMAGED) else None
    why = failure or (damage if candidate.awaits_comparison and not candidate.compares_first else None)
    return (
        found
        if why is None
        else _retryable(join_sentences(why, "The next try compares all ledger files before CCF starts."))
    )


def judge_recovered_since(
    candidate: Candidate, ended: Ended | None, deadlines: Deadlines, now: datetime
) -> Judgement | None:
    """Return a new result for a recovered candidate that has terminated or stayed unresponsive for too long.

    A candidate must still respond to be chosen.
    """
    if ended is not None:
        found = _judge_termination(ended)
        then = _retryable(f"The node recovered up to {candidate.tx_id} and then terminated. {found.detail}")
        return replace(then, out_of_memory=found.out_of_memory)
    if candidate.silent_since is not None and now - candidate.silent_since > deadlines.progress:
        return Judgement(
            CandidateResult.TIMED_OUT, f"The node recovered up to {candidate.tx_id} and then stopped responding."
        )
    return None


def _judge_termination(ended: Ended) -> Judgement:
    last_message = describe_last_message(ended.message)
    if ended.out_of_memory:
        which = "The stage init container" if ended.evidence is TerminationEvidence.NEVER_STARTED else "CCF"
        return replace(_retryable(f"{which} exceeded its memory limit ({OUT_OF_MEMORY})."), out_of_memory=True)
    if ended.disruption == DEADLINE_EXCEEDED:
        return _retryable("The pod reached its activeDeadlineSeconds. Exempt the pods from the policy that sets it.")
    if ended.evidence is TerminationEvidence.NEVER_STARTED and ended.never_ran is NeverRan.STAGE_FAILED:
        if ended.exit_code == ExitCode.EMPTY:
            return Judgement(CandidateResult.EMPTY, "The volume holds no ledger.")
        if found_no_room(ended):
            return replace(
                _retryable(f"The volume has no free disk space{last_message}"), missing_bytes=missing_bytes(ended)
            )
        if ended.exit_code == ExitCode.MISSING:
            return Judgement(
                CandidateResult.DAMAGED, join_sentences(f"A generation of the ledger is missing{last_message}")
            )
        return _retryable(f"The stage init container failed with exit code {ended.exit_code}{last_message}")
    if ended.evidence is TerminationEvidence.CONTAINER_TERMINATED:
        if (why := describe_ccf_failure(ended)) is not None:
            return Judgement(CandidateResult.DAMAGED, why)
        return _retryable(f"CCF was killed or stopped externally (exit code {ended.exit_code}).")
    return _retryable(f"The node terminated ({ended.reason or ended.evidence.value}){last_message}")


def _retryable(detail: str) -> Judgement:
    return Judgement(CandidateResult.UNREACHABLE, join_sentences(detail), again=True)


def judge_recovery(attempt: Attempt, answers: NodeAnswers, report: Report | None) -> Judgement | None:
    """Return whether a node recovered the entire ledger, only part of it, or another service.

    Return None if its answers do not show that yet.
    """
    network = answers.network
    if network is None or network.create_tx_id is None:
        return None
    expected = attempt.base_recovery_count + 1
    if network.recovery_count != expected:
        return Judgement(
            CandidateResult.WRONG_SERVICE,
            f"The node reports recovery count {network.recovery_count} instead of {expected}.",
        )
    if answers.previous_identity_key is None:
        return None
    if answers.previous_identity_key != attempt.base_service:
        return Judgement(CandidateResult.WRONG_SERVICE, "The ledger belongs to a service with a different key.")
    survey = report.survey if report is not None else None
    if survey is not None and survey.service_key not in (None, attempt.base_service):
        return Judgement(CandidateResult.WRONG_SERVICE, "The ledger was written by a service with a different key.")
    try:
        found = recovered_tx_id(network.create_tx_id)
    except ValueError:
        return Judgement(
            CandidateResult.DAMAGED,
            f"The node created a service at transaction {network.create_tx_id}, as if the ledger were empty.",
        )
    if report is None or survey is None:
        return Judgement(CandidateResult.DAMAGED, "The ledger was not verified before the node recovered it.")
    if answers.state is not None and answers.state.startup_seqno not in (0, report.snapshot):
        return Judgement(
            CandidateResult.DAMAGED,
            f"The node started from a snapshot at seqno {answers.state.startup_seqno}, which the operator did not "
            "provide.",
        )
    problem = describe_shortfall(found, survey)
    if problem is not None:
        return Judgement(CandidateResult.DAMAGED, problem)
    return Judgement(
        CandidateResult.RECOVERED,
        tx_id=found,
        create_tx_id=network.create_tx_id,
        service_certificate=network.service_certificate,
        service_key=network.service_key,
    )


def describe_shortfall(found: TxID, survey: SurveyReport) -> str | None:
    """Return why the recovered TxID does not match an intact ledger, or None if it does."""
    if not survey.sound:
        problems = join_sentences(*_shorten(survey.problems)) or "Verification failed."
        return f"The node recovered up to {found} from a damaged ledger: {problems}"
    if survey.last_signed is None:
        return f"The node reports that it recovered up to {found}, but the ledger has no signature."
    if found != survey.last_signed:
        return (
            f"The node reports that it recovered up to {found}, but the last signature in the ledger is at "
            f"{survey.last_signed}."
        )
    if found.seqno < survey.committed_end:
        return (
            f"The node recovered only up to transaction {found}, but the ledger is committed up to seqno "
            f"{survey.committed_end}."
        )
    return None


def judge_deadlines(
    candidate: Candidate, state: NodeState | None, deadlines: Deadlines, now: datetime
) -> Judgement | None:
    """Return the result of an unfinished candidate that has missed a deadline, or None."""
    deadline = next_deadline(candidate, deadlines)
    if deadline is None or now <= deadline:
        return None
    if candidate.started_at is None:
        return Judgement(
            CandidateResult.UNREACHABLE, f"The pod did not start within {deadlines.start} ({candidate.stage})."
        )
    where = state.state if state is not None else "no response"
    return Judgement(CandidateResult.TIMED_OUT, f"The node made no progress for {deadlines.progress} ({where}).")


def next_deadline(candidate: Candidate, deadlines: Deadlines) -> datetime | None:
    """Return when a candidate must have a scheduled pod, or must have made more progress since CCF started."""
    if (progress_at := last_progress_of_ccf(candidate)) is not None:
        return progress_at + deadlines.progress
    waits = candidate.stage in (CandidateStage.NOT_CREATED, CandidateStage.UNSCHEDULED)
    return candidate.created_at + deadlines.start if waits and candidate.created_at is not None else None


def last_progress_of_ccf(candidate: Candidate) -> datetime | None:
    """Return when a candidate's replay or its comparer last advanced, or None if CCF has not started."""
    if candidate.started_at is None:
        return None
    compared_at = candidate.compared.at if candidate.compared is not None else candidate.compared_at
    return max(at for at in (candidate.started_at, candidate.progress_at, compared_at) if at is not None)
