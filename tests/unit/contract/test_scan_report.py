import pytest

from ccf_operator.contract.scan_report import ManifestSummary, ScanReport, dump_report, parse_report
from ccf_operator.contract.volume_annotation import VolumeAnnotation

ANNOTATION = VolumeAnnotation(lineage=[0, 2], service_certificate="PEM", service_key="0" * 64, recovery_count=1)
FOUND = ScanReport(ANNOTATION, ManifestSummary(("uid",), ("v-a",), (2, 0)), ("gen-1: no ledger",))


@pytest.mark.parametrize("report", [FOUND, ScanReport()], ids=["a ledger", "nothing"])
def test_report_round_trips(report: ScanReport) -> None:
    assert parse_report(dump_report(report)) == report


def test_report_with_many_problems_fits_in_a_termination_message() -> None:
    report = ScanReport(ANNOTATION, problems=tuple(f"gen-{number}: {'x' * 1000}" for number in range(100)))
    assert len(dump_report(report)) < 2048


@pytest.mark.parametrize("text", ["", "Killed", "[]", "null", "{}", '{"annotation": null}', "[" * 100_000])
def test_malformed_text_parses_as_none(text: str) -> None:
    assert parse_report(text) is None


def test_a_single_long_problem_is_reported_in_full() -> None:
    report = ScanReport(problems=("x" * 400,))
    assert parse_report(dump_report(report)) == report
