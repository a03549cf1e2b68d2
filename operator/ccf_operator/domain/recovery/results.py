"""What became of each candidate: the typed results of recovery nodes.

A result counts only if it is what it seems (CCF facts §4.6, §8.8): the recovered service must be the successor of the
service being recovered, and it must have recovered all that a reading of the files beforehand has shown to be there.

A ledger that is damaged in its middle recovers as if nothing were wrong. The number of the new chunk's file tells it,
but no endpoint of a node does (`startup_seqno` is a snapshot's, `/node/commit` counts what was recovered). What stands
for it is that reading: all Merkle roots and signatures hold, and the last signature is what was recovered.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt, Candidate, CandidateResult, CandidateStage, Survey
from ccf_operator.api.node_status import Ended, EndEvidence, NeverRan, NodeRecord, PodState
from ccf_operator.ccf.node_responses import NodeAnswers, NodeState
from ccf_operator.ccf.states import IN_A_SERVICE
from ccf_operator.contract.stage_report import ExitCode, Report, SurveyReport, parse_report
from ccf_operator.domain.nodes.termination import (
    OUT_OF_MEMORY,
    describe_ccf_failure,
    describe_last_message,
    found_no_room,
    missing_bytes,
)
from ccf_operator.domain.observation import PodView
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
"""How far a candidate has come, by the state of its node's pod; one whose pod was rejected stays where it was."""

_SURVEY_LIMIT = 4

ABORTS = 3
"""How many times CCF must abort on a ledger that may be intact before the ledger counts as damaged.

CCF aborts in the same way on a full volume as on a damaged ledger, and its log wording changes between releases. So the
volume is measured instead: the init container of the next node refuses to start on a full volume, which resets the
count. One retry is not enough, because space can be freed between an abort and that measurement.
"""


@dataclass(frozen=True)
class Judgement:
    """A candidate's result, and for `Recovered` what it recovered.

    `again`: what happened says nothing about the ledger, so another node may do better. `aborted`: CCF aborted on a
    ledger that may be intact, and the next node measures the volume.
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
    """How long a candidate may take: to get its pod and its machine, and to make progress once its container runs.

    Between the two each state of its pod has a deadline of its own (`domain.nodes.pod_progress`).
    """

    start: timedelta
    progress: timedelta


def stage_report(pod: PodView | None) -> Report | None:
    """Return the report of a pod's `stage` container, once it has terminated."""
    ended = pod.stage.terminated if pod is not None else None
    return parse_report(ended.message) if ended is not None else None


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
    )


def _shorten(sentences: Iterable[str]) -> list[str]:
    return [sentence[:200] for sentence in sentences][:_SURVEY_LIMIT]


def stage_of(candidate: Candidate, record: NodeRecord) -> CandidateStage:
    """Return a candidate's stage from the state of its node's pod."""
    return _STAGE_OF.get(record.state or PodState.NOT_CREATED, candidate.stage)


def count_aborts(aborts: int | None, ended: Ended | None) -> int | None:
    """Return a candidate's abort count, given its node's termination. A full volume resets the count."""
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
    """The candidate's result, or None while there is none yet. `ended` is the proof of its node's end, if there is."""
    if ended is not None:
        found = _judge_end(ended)
        if describe_ccf_failure(ended) is None or not _may_be_intact(candidate, attempt):
            return found
        detail = f"{found.detail}; its next node checks that the volume has free space"
        return replace(_tried(detail), aborted=True)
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
    """The result of a candidate that may owe its failure to the snapshot it started from: it is tried without."""
    if found is None or candidate.snapshot is None:
        return found
    if not found.aborted and found.result not in (CandidateResult.DAMAGED, CandidateResult.TIMED_OUT):
        return found
    detail = f"{found.detail}; it had started from the snapshot at {candidate.snapshot}"
    return replace(_tried(detail), aborted=found.aborted)


def blame_uncompared_files(found: Judgement | None, candidate: Candidate, failure: str | None) -> Judgement | None:
    """The result of a candidate whose comparer has this `failure`, or that seems damaged before all is compared: it is
    tried again. Else `found` itself."""
    damage = found.detail if found is not None and (found.aborted or found.result is CandidateResult.DAMAGED) else None
    why = failure or (damage if candidate.awaits_comparison and not candidate.compares_first else None)
    return found if why is None else _tried(f"{why}; its next node compares all files before it starts")


def judge_recovered_since(
    candidate: Candidate, ended: Ended | None, deadlines: Deadlines, now: datetime
) -> Judgement | None:
    """What has become of a candidate that had recovered: it must still answer to be chosen, and is given some time."""
    if ended is not None:
        found = _judge_end(ended)
        then = _tried(f"it had recovered {candidate.tx_id}, then {found.detail}")
        return replace(then, out_of_memory=found.out_of_memory)
    if candidate.silent_since is not None and now - candidate.silent_since > deadlines.progress:
        return Judgement(CandidateResult.TIMED_OUT, f"it had recovered {candidate.tx_id}, then fell silent")
    return None


def _judge_end(ended: Ended) -> Judgement:
    said = describe_last_message(ended.message)
    if ended.out_of_memory:
        which = "stage" if ended.evidence is EndEvidence.NEVER_STARTED else "CCF"
        return replace(_tried(f"{which} needed more memory than its limit ({OUT_OF_MEMORY})"), out_of_memory=True)
    if ended.evidence is EndEvidence.NEVER_STARTED and ended.never_ran is NeverRan.STAGE_FAILED:
        if ended.exit_code == ExitCode.EMPTY:
            return Judgement(CandidateResult.EMPTY, "the volume holds no ledger")
        if found_no_room(ended):
            return replace(_tried(f"no space is left on its volume{said}"), missing_bytes=missing_bytes(ended))
        if ended.exit_code == ExitCode.MISSING:
            return Judgement(CandidateResult.DAMAGED, f"a generation of its ledger is missing{said}")
        return _tried(f"stage gave up with exit code {ended.exit_code}{said}")
    if ended.evidence is EndEvidence.CONTAINER_TERMINATED:
        if (why := describe_ccf_failure(ended)) is not None:
            return Judgement(CandidateResult.DAMAGED, why)
        return _tried(f"CCF was ended from outside (exit code {ended.exit_code})")
    return _tried(f"its node ended: {ended.reason or ended.evidence.value}{said}")


def _tried(detail: str) -> Judgement:
    return Judgement(CandidateResult.UNREACHABLE, detail, again=True)


def judge_recovery(attempt: Attempt, answers: NodeAnswers, report: Report | None) -> Judgement | None:
    """What a node has recovered: another service, less than its ledger, or all; None: it does not say yet."""
    network = answers.network
    if network is None or network.create_tx_id is None:
        return None
    expected = attempt.base_recovery_count + 1
    if network.recovery_count != expected:
        return Judgement(
            CandidateResult.WRONG_SERVICE, f"its recovery count is {network.recovery_count}, not {expected}"
        )
    if answers.previous_identity_key is None:
        return None
    if answers.previous_identity_key != attempt.base_service:
        return Judgement(CandidateResult.WRONG_SERVICE, "its ledger belongs to a service with another key")
    survey = report.survey if report is not None else None
    if survey is not None and survey.service_key not in (None, attempt.base_service):
        return Judgement(CandidateResult.WRONG_SERVICE, "its ledger was written by a service with another key")
    try:
        found = recovered_tx_id(network.create_tx_id)
    except ValueError:
        return Judgement(CandidateResult.DAMAGED, f"it made a service at {network.create_tx_id}, as if from nothing")
    if report is None or survey is None:
        return Judgement(CandidateResult.DAMAGED, "its ledger was not surveyed before it was recovered")
    if answers.state is not None and answers.state.startup_seqno not in (0, report.snapshot):
        return Judgement(
            CandidateResult.DAMAGED,
            f"it started from a snapshot at {answers.state.startup_seqno}, which it was not given",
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
    """Why what was recovered is not what its ledger holds; None: it is."""
    if not survey.sound:
        problems = "; ".join(_shorten(survey.problems)) or "unsound"
        return f"it recovered {found} from a ledger that is not whole: {problems}"
    if survey.last_signed is None:
        return f"it says that it recovered {found}, but its ledger has no signature"
    if found != survey.last_signed:
        return f"it says that it recovered {found}; its ledger is signed up to {survey.last_signed}"
    if found.seqno < survey.committed_end:
        return f"it recovered only {found} of a ledger committed up to seqno {survey.committed_end}"
    return None


def judge_deadlines(
    candidate: Candidate, state: NodeState | None, deadlines: Deadlines, now: datetime
) -> Judgement | None:
    """Whether a candidate without a result is given up for the time it takes."""
    if candidate.started_at is None:
        waits = candidate.stage in (CandidateStage.NOT_CREATED, CandidateStage.UNSCHEDULED)
        if waits and candidate.created_at is not None and now - candidate.created_at > deadlines.start:
            return Judgement(
                CandidateResult.UNREACHABLE, f"its pod did not start within {deadlines.start} ({candidate.stage})"
            )
        return None
    compared_at = candidate.compared.at if candidate.compared is not None else candidate.compared_at
    since = max(at for at in (candidate.started_at, candidate.progress_at, compared_at) if at is not None)
    if now - since > deadlines.progress:
        where = state.state if state is not None else "no answer"
        return Judgement(CandidateResult.TIMED_OUT, f"no progress for {deadlines.progress} ({where})")
    return None
