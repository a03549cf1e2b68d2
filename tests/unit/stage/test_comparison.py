"""A comparer pod checks the files that a candidate has no time to compare before it starts."""

import itertools
from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.checkpoints import SAMPLE
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.contract.stage_report import SurveyReport, parse_report, termination_message
from ccf_operator.stage.__main__ import main
from ccf_operator.stage.checkpoint_file import read_verified
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.staging import stage
from ccf_operator.stage.surveying import survey_and_checkpoint, survey_on_volume, survey_with_comparison_deadline
from support.ledgers.volumes import flip_bit, plan, put_ledger, silent

FIRST, SECOND = "ledger_1-42.committed", "ledger_43-115.committed"
"""All committed files except the last, which is always verified again."""


@pytest.fixture
def ledger(tmp_path: Path) -> Path:
    """Return the directory of a verified ledger."""
    directory = put_ledger(tmp_path, 0, "damaged/intact") / "ledger"
    survey_and_checkpoint(tmp_path, read_lineage([directory]), silent, Reading())
    return directory


def stage_and_get_survey(
    volume: Path, generation: int, history: dict[str, int], reading: Reading | None = None
) -> SurveyReport:
    """Stage a candidate, and return the survey from its termination message."""
    report = parse_report(termination_message(stage(volume, plan(generation, history=history), silent, reading)))
    assert report is not None
    assert report.survey is not None
    return report.survey


def run_comparer(volume: Path) -> tuple[int, str]:
    """Exit code and termination message of the comparer of generation 1."""
    said = volume / "termination-log"
    places = ["--volume", str(volume), "--writable", str(volume), "--termination-log", str(said)]
    return main(["compare", "--generation", "1", *places]), said.read_text()


def test_only_unverified_files_are_read_when_no_comparison_time_is_allowed(tmp_path: Path, ledger: Path) -> None:
    hasty = stage_and_get_survey(tmp_path, 1, {"compareMs": 0}, reading := Reading())
    left = sum((ledger / name).stat().st_size for name in (FIRST, SECOND))
    assert reading.done == reading.total == sum(path.stat().st_size for path in ledger.iterdir()) - left
    assert hasty == replace(stage_and_get_survey(tmp_path, 2, {}), uncompared_bytes=left)


@pytest.mark.parametrize(("seconds", "left"), [(0, [FIRST, SECOND]), (1.5, [SECOND]), (2.5, [])])
def test_files_are_compared_until_the_deadline(tmp_path: Path, ledger: Path, seconds: float, left: list[str]) -> None:
    clock = itertools.count(0.0).__next__
    _, uncompared = survey_with_comparison_deadline(seconds, tmp_path, read_lineage([ledger]), silent, Reading(), clock)
    assert [Path(file.path).name for file in uncompared] == left


def test_verification_time_advances_only_after_the_comparer_succeeds(tmp_path: Path, ledger: Path) -> None:
    before = read_verified(tmp_path)
    stage_and_get_survey(tmp_path, 1, {"compareMs": 0})
    assert read_verified(tmp_path).read_at == before.read_at
    assert run_comparer(tmp_path) == (0, "")
    assert read_verified(tmp_path).read_at > before.read_at
    assert read_verified(tmp_path).files == before.files


def test_flipped_bit_is_detected_by_the_comparer_and_by_later_surveys(tmp_path: Path, ledger: Path, wording) -> None:
    flip_bit(ledger / SECOND, SAMPLE)
    assert stage_and_get_survey(tmp_path, 1, {"compareMs": 0}).sound
    code, said = run_comparer(tmp_path)
    assert code == 1
    assert SECOND in said
    assert said == wording
    assert not survey_on_volume(tmp_path, read_lineage([ledger]), silent, Reading()).sound


def test_comparer_fails_when_a_file_is_missing(tmp_path: Path, ledger: Path) -> None:
    stage_and_get_survey(tmp_path, 1, {"compareMs": 0})
    (ledger / FIRST).unlink()
    assert run_comparer(tmp_path)[0] == 1


@pytest.mark.usefixtures("ledger")
def test_comparer_fails_without_a_list_of_files(tmp_path: Path) -> None:
    stage_and_get_survey(tmp_path, 1, {})
    assert run_comparer(tmp_path)[0] == 1


def test_damaged_ledger_leaves_no_files_to_compare(tmp_path: Path, ledger: Path) -> None:
    flip_bit(ledger / "ledger_116-167.committed", 1000)
    found = stage_and_get_survey(tmp_path, 1, {"compareMs": 0})
    assert (found.sound, found.uncompared_bytes) == (False, 0)
