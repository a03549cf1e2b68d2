import json
from dataclasses import replace
from datetime import timedelta
from typing import Any

import pytest

from ccf_operator.api.attempt_status import Candidate, CandidateResult, CandidateStage, Survey
from ccf_operator.api.node_status import Ended, NeverRan, TerminationEvidence
from ccf_operator.api.spec import Recovery
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.observation import ContainerView, PodView, ReadProgress, Terminated
from ccf_operator.domain.recovery.results import Deadlines, Judgement, blame_snapshot, judge_candidate
from ccf_operator.domain.steps.candidates import update_candidate
from ccf_operator.domain.steps.node_records import update_progress
from ccf_operator.model.txid import TxID
from support.domain.given import (
    NEW,
    OLD,
    answers,
    at,
    attempt,
    candidate,
    pod,
    record,
    stage_message,
    survey,
    terminated,
)

DEADLINES = Deadlines(start=timedelta(minutes=10), progress=timedelta(minutes=10))


def staged(message: str, code: int = 0, **fields: Any) -> PodView:
    return pod("r-a", **{"stage": ContainerView(terminated=Terminated(code, message=message)), **fields})


def recovering(created: str = "4.21", **fields: Any) -> NodeAnswers:
    """Return the answers of a candidate that has recovered the service OLD. `created` is the new create TxID."""
    known: dict[str, Any] = {
        "key": NEW,
        "status": "Recovering",
        "state": "PartOfPublicNetwork",
        "recovery_count": 1,
        "previous": OLD,
        "created": created,
    }
    return answers("r-a", **{**known, **fields})


def judged(
    said: NodeAnswers | None = None,
    *,
    survey: str | None = None,
    view: PodView | None = None,
    ended: Ended | None = None,
    of: Candidate | None = None,
    after: float = 0,
) -> Judgement | None:
    return judge_candidate(
        of or candidate("a"),
        attempt(),
        ended,
        view or staged(survey if survey is not None else stage_message("2.20")),
        said,
        DEADLINES,
        at(after),
    )


def result(found: Judgement | None) -> CandidateResult | None:
    return found.result if found is not None else None


def test_recovered_txid_is_two_views_and_one_seqno_below_the_create_txid() -> None:
    found = judged(recovering("4.21"))
    assert found is not None
    assert (found.result, found.tx_id, found.create_tx_id) == (
        CandidateResult.RECOVERED,
        TxID(2, 20),
        TxID(4, 21),
    )
    assert (found.service_certificate, found.service_key) == (f"PEM {NEW}", NEW)


@pytest.mark.parametrize("state", ["Uninitialized", "Initialized", "ReadingPublicLedger"])
def test_candidate_is_not_judged_while_it_reads_the_public_ledger(state: str) -> None:
    # CCF facts §0.4: here /node/network answers 200 with the old service, Open.
    assert judged(recovering(state=state)) is None


def test_unexpected_recovery_count_means_wrong_service() -> None:
    # CCF facts §8.8: the ledger of an earlier service recovers without an error. Only the count differs.
    assert result(judged(recovering(recovery_count=2))) is CandidateResult.WRONG_SERVICE


def test_unexpected_previous_identity_means_wrong_service() -> None:
    assert result(judged(recovering(previous="2" * 64))) is CandidateResult.WRONG_SERVICE


def test_unexpected_service_key_in_the_survey_means_wrong_service() -> None:
    # The previous identity comes from the node's configuration. The ledger shows which service wrote it.
    reported = recovering()
    assert result(judged(reported, survey=stage_message("2.20", serviceKey="2" * 64))) is CandidateResult.WRONG_SERVICE


def test_candidate_is_not_judged_until_it_reports_the_previous_identity() -> None:
    assert judged(recovering(previous=None)) is None


def test_recovery_cut_short_by_flipped_bits_is_damage() -> None:
    # CCF facts §4.6: with 82 entries and one flipped bit, CCF reaches PartOfPublicNetwork at 26 without an error.
    found = judged(recovering("4.27"), survey=stage_message("2.26", committed_end=82, sound=False, problems=["bits"]))
    assert found is not None
    assert found.result is CandidateResult.DAMAGED
    assert "2.26" in found.detail


@pytest.mark.parametrize("survey", [stage_message("2.82", committed_end=0), stage_message("2.26", committed_end=82)])
def test_recovering_less_than_the_survey_found_is_damage(survey: str) -> None:
    assert result(judged(recovering("4.27"), survey=survey)) is CandidateResult.DAMAGED


def test_recovering_more_than_the_survey_found_is_damage() -> None:
    assert result(judged(recovering("9.1000"), survey=stage_message("2.20"))) is CandidateResult.DAMAGED


@pytest.mark.parametrize("survey", ["", "no json", "[]", '{"survey":null}', '{"survey":{"lastSigned":7}}', "[" * 4000])
def test_recovery_without_a_valid_survey_is_damage(survey: str) -> None:
    assert result(judged(recovering(), survey=survey)) is CandidateResult.DAMAGED


def test_startup_snapshot_is_accepted_only_if_stage_provided_it() -> None:
    reported = recovering()
    assert reported.state is not None
    started = replace(reported, state=replace(reported.state, startup_seqno=12))
    given = json.dumps({**json.loads(stage_message("2.20")), "snapshot": 12})
    assert result(judged(started)) is CandidateResult.DAMAGED
    assert result(judged(started, survey=given)) is CandidateResult.RECOVERED


@pytest.mark.parametrize("result", [CandidateResult.DAMAGED, CandidateResult.TIMED_OUT])
def test_damage_or_timeout_with_a_snapshot_is_retried(result: CandidateResult, wording) -> None:
    found = Judgement(result, "exit code 1")
    assert blame_snapshot(candidate("a"), found) is found
    blamed = blame_snapshot(candidate("a", snapshot=12), found)
    assert blamed is not None
    assert (blamed.result, blamed.again) == (CandidateResult.UNREACHABLE, True)
    assert "12" in blamed.detail
    assert blamed.detail == wording


def test_success_or_kill_is_not_attributed_to_the_snapshot() -> None:
    for found in (None, Judgement(CandidateResult.RECOVERED), Judgement(CandidateResult.UNREACHABLE, again=True)):
        assert blame_snapshot(candidate("a", snapshot=12), found) is found


def test_service_created_from_an_empty_ledger_is_damage() -> None:
    assert result(judged(recovering("2.1"))) is CandidateResult.DAMAGED


def ended_with(
    code: int, evidence: TerminationEvidence = TerminationEvidence.CONTAINER_TERMINATED, **fields: Any
) -> Ended:
    return terminated(evidence).model_copy(update={"exit_code": code, **fields})


@pytest.mark.parametrize("code", [134, 1, 139])
@pytest.mark.parametrize("message", ["Could not open ledger file", "No space left on device", None])
@pytest.mark.parametrize(
    ("surveyed", "aborts", "expected"),
    [
        pytest.param(survey(), 1, CandidateResult.UNREACHABLE, id="intact"),
        pytest.param(survey(), 2, CandidateResult.UNREACHABLE, id="intact, second abort"),
        pytest.param(survey(), 3, CandidateResult.DAMAGED, id="intact, third abort"),
        pytest.param(None, 1, CandidateResult.UNREACHABLE, id="no survey"),
        pytest.param(None, 3, CandidateResult.DAMAGED, id="no survey, third abort"),
        pytest.param(survey().model_copy(update={"sound": False}), 1, CandidateResult.DAMAGED, id="unsound"),
        pytest.param(survey(None), 1, CandidateResult.DAMAGED, id="nothing signed"),
        pytest.param(survey().model_copy(update={"service_key": NEW}), 1, CandidateResult.DAMAGED, id="foreign"),
    ],
)
def test_the_log_does_not_decide_between_damage_and_a_retry(
    code: int, message: str | None, surveyed: Survey | None, aborts: int, expected: CandidateResult
) -> None:
    found = judged(ended=ended_with(code, message=message), of=candidate("a", survey=surveyed, aborts=aborts))
    assert found is not None
    assert (found.result, found.again) == (expected, expected is CandidateResult.UNREACHABLE)
    assert (message or "") in found.detail


@pytest.mark.parametrize(
    ("ended", "aborts"),
    [
        pytest.param(None, 2, id="running"),
        pytest.param(ended_with(134), 3, id="aborted"),
        pytest.param(ended_with(137), 2, id="killed"),
        pytest.param(
            ended_with(8, TerminationEvidence.NEVER_STARTED, never_ran=NeverRan.STAGE_FAILED), None, id="full"
        ),
    ],
)
def test_aborts_stop_counting_when_the_volume_is_found_full(ended: Ended | None, aborts: int | None) -> None:
    counted = candidate("a", aborts=2)
    update_candidate(counted, record("r-a", ended=ended), None, None, at(0))
    assert counted.aborts == aborts


def test_staging_failure_shows_only_the_error_from_the_report(wording) -> None:
    report = json.dumps({"version": 1, "outcome": "Missing", "error": "no directory gen-0/ledger", "survey": None})
    ended = ended_with(4, TerminationEvidence.NEVER_STARTED, never_ran=NeverRan.STAGE_FAILED, message=report)
    found = judged(ended=ended)
    assert found is not None
    assert "no directory gen-0/ledger" in found.detail
    assert "{" not in found.detail, "the report is not shown as JSON"
    assert found.detail == wording


@pytest.mark.parametrize("code", [0, 137, 143, 255])
def test_externally_stopped_candidate_is_retried(code: int) -> None:
    found = judged(ended=ended_with(code))
    assert found is not None
    assert (found.result, found.again) == (CandidateResult.UNREACHABLE, True)


@pytest.mark.parametrize(
    "evidence",
    [TerminationEvidence.NEVER_STARTED, TerminationEvidence.MACHINE_DELETED, TerminationEvidence.OUT_OF_SERVICE],
)
def test_candidate_that_never_started_or_lost_its_host_is_retried(evidence: TerminationEvidence) -> None:
    found = judged(ended=ended_with(0, evidence), view=None)
    assert found is not None
    assert (found.result, found.again) == (CandidateResult.UNREACHABLE, True)


@pytest.mark.parametrize(
    ("code", "expected", "again"),
    [
        (1, CandidateResult.UNREACHABLE, True),
        (2, CandidateResult.UNREACHABLE, True),
        (3, CandidateResult.UNREACHABLE, True),
        (4, CandidateResult.DAMAGED, False),
        (5, CandidateResult.EMPTY, False),
    ],
)
def test_stage_exit_code_determines_the_result_and_the_retry(code: int, expected: CandidateResult, again: bool) -> None:
    found = judged(ended=ended_with(code, TerminationEvidence.NEVER_STARTED, never_ran=NeverRan.STAGE_FAILED))
    assert found is not None
    assert (found.result, found.again) == (expected, again)


def test_termination_overrides_a_successful_response() -> None:
    assert result(judged(recovering(), ended=ended_with(134))) is CandidateResult.UNREACHABLE


# Deadlines and progress


@pytest.mark.parametrize("stage", [stage for stage in CandidateStage if stage is not CandidateStage.DONE])
def test_uncreated_or_unscheduled_candidate_is_unreachable_after_the_start_deadline(stage: CandidateStage) -> None:
    of = candidate("a", stage=stage)
    assert judged(of=of, after=599) is None
    waits = stage in (CandidateStage.NOT_CREATED, CandidateStage.UNSCHEDULED)
    assert result(judged(of=of, after=601)) is (CandidateResult.UNREACHABLE if waits else None)


def test_progress_deadline_starts_with_the_container_and_extends_with_progress() -> None:
    started = candidate("a", started_at=at(500), progress_at=at(500))
    assert judged(of=started, after=1099) is None
    assert result(judged(of=started, after=1101)) is CandidateResult.TIMED_OUT
    moved = candidate("a", started_at=at(500), progress_at=at(5000), progress=10**6)
    assert judged(of=moved, after=5599) is None
    assert result(judged(of=moved, after=5601)) is CandidateResult.TIMED_OUT


def updated_candidate(
    of: Candidate,
    view: PodView | None,
    said: NodeAnswers | None = None,
    after: float = 0,
    read: ReadProgress | None = None,
) -> Candidate:
    node = record("r-a", pod_uid=view.uid if view is not None else None)
    update_progress(node, view, read, Recovery(), at(after))
    update_candidate(of, node, view, said, at(after))
    return of


NOT_STARTED = ContainerView()


@pytest.mark.parametrize(
    ("view", "stage"),
    [
        (None, CandidateStage.NOT_CREATED),
        (staged("", machine=None, stage=NOT_STARTED, ccf=NOT_STARTED), CandidateStage.UNSCHEDULED),
        (staged("", ip=None, stage=NOT_STARTED, ccf=NOT_STARTED), CandidateStage.ATTACHING),
        (staged("", stage=ContainerView(waiting_reason="ErrImagePull"), ccf=NOT_STARTED), CandidateStage.PULLING),
        (
            staged("", stage=ContainerView(waiting_reason="CreateContainerError"), ccf=NOT_STARTED),
            CandidateStage.CREATING,
        ),
        (staged("", stage=ContainerView(running=True), ccf=NOT_STARTED), CandidateStage.STAGING),
        (staged("", ccf=NOT_STARTED), CandidateStage.STAGED),
        (staged(""), CandidateStage.READING),
    ],
)
def test_candidate_stage_follows_the_state_of_its_pod(view: PodView | None, stage: CandidateStage) -> None:
    assert updated_candidate(candidate("a"), view).stage is stage


def test_survey_and_start_time_are_recorded_once_ccf_runs() -> None:
    found = updated_candidate(candidate("a"), staged(stage_message("2.20")), after=3)
    assert (found.started_at, found.survey and found.survey.last_signed) == (at(0), TxID(2, 20))


def test_read_progress_is_shown_only_during_staging() -> None:
    staging = staged("", stage=ContainerView(running=True), ccf=NOT_STARTED)
    found = updated_candidate(candidate("a"), staging, read=ReadProgress(12, 48))
    assert found.read is not None
    assert (found.read.done, found.read.total) == (12, 48)
    assert updated_candidate(found, staged(""), after=1).read is None


def reading(last_signed: int) -> NodeAnswers:
    return answers("r-a", state="ReadingPublicLedger", last_signed=last_signed, configs=None)


def test_replay_progress_is_recorded_at_intervals_when_the_signed_seqno_advances() -> None:
    of = updated_candidate(candidate("a"), staged(""), reading(10), after=0)
    assert (of.progress, of.progress_at) == (10, at(0))
    assert updated_candidate(of, staged(""), reading(20), after=1).progress == 10
    of = updated_candidate(of, staged(""), reading(20), after=6)
    assert (of.progress, of.progress_at) == (20, at(6))
    of = updated_candidate(of, staged(""), reading(20), after=60)
    assert of.progress_at == at(6)


def test_survey_is_recorded_with_its_problems_truncated() -> None:
    of = candidate("a")
    update_candidate(of, record("r-a"), staged(stage_message("2.20", problems=["x" * 999] * 9)), None, at(0))
    assert of.survey is not None
    assert (of.survey.service_key, of.survey.opened, of.survey.configuration_seqnos) == (OLD, True, [10])
    assert of.survey.problems == ["x" * 200] * 4


def test_result_of_a_crashed_candidate_explains_what_happens_next(wording) -> None:
    found = judged(ended=ended_with(134, message="Failed to write entry to ledger"), of=candidate("a", survey=survey()))
    assert found is not None
    assert found.detail == wording
