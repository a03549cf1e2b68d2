import json
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from ccf_operator.contract import backup_report, scrub_report, stage_report
from ccf_operator.contract.backup_order import Location, VerifyOrder, parse_order
from ccf_operator.contract.stage_plan import BadPlan, parse_plan
from support.ledgers.volumes import plan_json


@pytest.mark.parametrize(("value", "number"), [(7, 7), (7.0, 7), ("7", 7), (" 7.0 ", 7), (True, 1)])
def test_report_accepts_an_integer_of_another_json_type(value: object, number: int) -> None:
    report = stage_report.parse_report(json.dumps({"generation": value}))
    assert report is not None
    assert (report.generation, type(report.generation)) == (number, int)


@pytest.mark.parametrize(("value", "meaning"), [(1, True), (0, False), ("TRUE", True), ("no", False)])
def test_report_accepts_a_boolean_of_another_json_type(value: object, meaning: bool) -> None:
    report = stage_report.parse_report(json.dumps({"survey": {"sound": value}}))
    assert report is not None
    assert report.survey is not None
    assert report.survey.sound is meaning


@pytest.mark.parametrize(
    "report",
    [
        *({"generation": value} for value in (1.5, 1e30, "x", "٣", [], {})),
        *({"survey": {"sound": value}} for value in (2, "", "maybe", None, [])),
        {"error": 7},
        {"alive": "bank-0"},
        {"claims": [{}]},
        {"survey": {"lastSigned": 2.5}},
    ],
    ids=json.dumps,
)
def test_report_with_a_value_of_no_clear_meaning_parses_as_none(report: dict[str, object]) -> None:
    assert stage_report.parse_report(json.dumps(report)) is None


def test_unknown_key_is_ignored_only_in_a_stage_report_and_a_plan() -> None:
    scrubbed = json.loads(scrub_report.dump_report(scrub_report.ScrubReport(True, None, None, 0, None, 0, 0, 0)))
    assert scrub_report.parse_report(json.dumps(scrubbed)) is not None
    assert scrub_report.parse_report(json.dumps({**scrubbed, "later": 1})) is None
    assert backup_report.parse_report('{"removed": [], "later": 1}') is None
    with pytest.raises(ValueError, match="unknown format"):
        parse_order(VerifyOrder, '{"backup": "b", "location": {"prefix": "p", "later": 1}}')
    assert stage_report.parse_report('{"later": 1}') == stage_report.Report()
    assert parse_plan(json.dumps({**plan_json(1), "later": 1})) == parse_plan(json.dumps(plan_json(1)))


def test_report_of_an_existing_backup_round_trips() -> None:
    content = backup_report.BackupReport(failure=backup_report.Failure.NO_BUCKET, removed=("a",))
    existing = backup_report.ExistingBackup(content, datetime(2026, 1, 1, tzinfo=UTC), "bank", "default", "u")
    report = replace(content, existing=existing)
    assert backup_report.parse_report(backup_report.dump_report(report)) == report


def test_plan_and_order_with_an_unpaired_surrogate_are_rejected() -> None:
    with pytest.raises(BadPlan, match="surrogates"):
        parse_plan(json.dumps({**plan_json(1), "node": "\ud800"}))
    with pytest.raises(ValueError, match="unknown format"):
        parse_order(Location, json.dumps({"prefix": "\ud800"}))


@pytest.mark.parametrize("history", [{"token": ["secret"]}, {"token": "secret", "required": 1}, ["secret"]])
def test_error_about_a_plan_does_not_quote_its_token(history: object) -> None:
    with pytest.raises(BadPlan, match="The field 'history") as refused:
        parse_plan(json.dumps(plan_json(1, "Join", history=history)))
    assert "secret" not in str(refused.value)
