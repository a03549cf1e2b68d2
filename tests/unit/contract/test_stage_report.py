import json
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.contract.stage_report import (
    LIMIT,
    Outcome,
    Report,
    Reservation,
    SurveyReport,
    parse_report,
    termination_message,
)
from ccf_operator.model.txid import TxID

NODES = [f"{number:064x}" for number in range(9)]


RELEASED_REPORT: dict[str, Any] = {
    "version": 1,
    "generation": 9,
    "outcome": "Staged",
    "copied": ["ledger_168"],
    "survey": {
        "lastSigned": "2.183",
        "lastEntry": "2.190",
        "committedEnd": 167,
        "sound": True,
        "problems": ["torn"],
        "configurations": [NODES[:1], NODES[:3]],
        "configurationSeqnos": [1, 12],
        "recoveryCount": 0,
        "serviceKey": "a" * 64,
        "opened": True,
        "doubts": ["gen-3 shows that service bbbbbbbb was opened, and goes on to 4.190"],
        "openedLater": ["b" * 64],
    },
}
"""A report of version 0.1.0 of `stage`."""


def survey(configurations: int, problems: list[str]) -> SurveyReport:
    return SurveyReport(
        last_signed=TxID(2, 183),
        last_entry=TxID(2, 190),
        committed_end=167,
        sound=False,
        problems=tuple(problems),
        configurations=(tuple(NODES),) * configurations,
        configuration_seqnos=tuple(range(configurations)),
        recovery_count=0,
        service_key="a" * 64,
        opened=True,
    )


def test_small_report_round_trips_without_truncation() -> None:
    report = Report(Outcome.STAGED, 1, survey(1, ["torn"]), copied=("ledger_168",))
    text = termination_message(report)
    message = json.loads(text)
    assert message == report.to_json()
    assert parse_report(text) == report
    assert (message["version"], message["outcome"], message["generation"]) == (1, "Staged", 1)


@pytest.mark.parametrize(
    "unknown", [{}, {"outcome": "Later", "later": [1], "survey": {"later": {}}}], ids=["", "later"]
)
def test_reports_of_other_versions_are_read(unknown: dict[str, Any]) -> None:
    """A node's record pins its `stage` image, so `stage` can finish after an operator upgrade or rollback."""
    survey = {**RELEASED_REPORT["survey"], **unknown.get("survey", {})}
    report = parse_report(json.dumps({**RELEASED_REPORT, **unknown, "survey": survey}))
    assert report is not None
    assert report.survey == SurveyReport(
        last_signed=TxID(2, 183),
        last_entry=TxID(2, 190),
        committed_end=167,
        sound=True,
        problems=("torn",),
        configurations=(tuple(NODES[:1]), tuple(NODES[:3])),
        configuration_seqnos=(1, 12),
        recovery_count=0,
        service_key="a" * 64,
        opened=True,
        later_services=("b" * 64,),
        possible_later_services=("gen-3 shows that service bbbbbbbb was opened, and goes on to 4.190",),
    )


@pytest.mark.parametrize(
    "broken",
    [
        {"configurations": 5},
        {"configurations": [5]},
        {"configurationSeqnos": ["x"]},
        {"committedEnd": [1]},
        {"lastSigned": {"view": 2}},
        {"lastSigned": "2"},
        {"problems": 3},
    ],
)
def test_report_with_a_malformed_survey_parses_as_none(broken: dict[str, Any]) -> None:
    survey = {**RELEASED_REPORT["survey"], **broken}
    assert parse_report(json.dumps({**RELEASED_REPORT, "survey": survey})) is None


def test_truncation_drops_problems_and_old_configurations_first() -> None:
    message = json.loads(termination_message(Report(Outcome.STAGED, 1, survey(6, ["x" * 500] * 10))))
    assert message["truncated"] is True
    assert message["survey"]["lastSigned"] == "2.183"
    assert len(message["survey"]["problems"]) == 1
    assert message["survey"]["configurationSeqnos"] == [2, 3, 4, 5]
    assert len(message["survey"]["configurations"]) == 4


@given(
    configurations=st.integers(0, 40),
    problems=st.lists(st.text(max_size=2000), max_size=40),
    error=st.text(max_size=5000),
    copied=st.lists(st.text(max_size=50), max_size=200),
)
def test_any_report_is_valid_json_within_the_size_limit(
    configurations: int, problems: list[str], error: str, copied: list[str]
) -> None:
    report = Report(Outcome.FAILED, 12, survey(configurations, problems), error, tuple(copied))
    text = termination_message(report)
    assert len(text.encode()) <= LIMIT
    assert json.loads(text)["outcome"] == "Failed"


def test_generation_reservations_with_multibyte_text_fit_the_size_limit() -> None:
    reservations = tuple(Reservation(n, "\U0001f600" * 64, "x", 1) for n in range(8))
    text = termination_message(Report(Outcome.OUTDATED, 1, error="\U0001f600" * 900, reservations=reservations))
    assert len(text.encode()) <= LIMIT
    assert json.loads(text)["claims"][0]["generation"] == 0


def test_each_outcome_has_its_exit_code() -> None:
    codes = {outcome.value: int(Report(outcome).exit_code) for outcome in Outcome}
    assert codes == {
        "Staged": 0,
        "Failed": 1,
        "DiskError": 9,
        "BadPlan": 2,
        "Claimed": 3,
        "Missing": 4,
        "Empty": 5,
        "Outdated": 6,
        "Written": 7,
        "NoRoom": 8,
        "NewerFormat": 11,
        "NoSnapshot": 10,
    }
