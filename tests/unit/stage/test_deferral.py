"""Before the opening, `stage` compares only the files that CCF needs."""

from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.checkpoints import SAMPLE
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.contract.stage_report import SurveyReport, parse_report, termination_message
from ccf_operator.stage.checkpoint_file import read_verified, write_verified
from ccf_operator.stage.comparison import compare_needed_files
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.staging import stage
from ccf_operator.stage.surveying import CHECKPOINT_MAX_AGE, survey_and_checkpoint, survey_with_comparison_deadline
from support.ledgers.volumes import flip_bit, plan, silent, with_snapshots
from support.ledgers.written_service import WrittenService

ESSENTIAL = "ledger_1-42.committed"
OLDER = "ledger_43-115.committed"


def verified_ledger(volume: Path) -> Path:
    ledger = with_snapshots(volume) / "ledger"
    survey_and_checkpoint(volume, read_lineage([ledger]), silent, Reading())
    return ledger


def stage_candidate(volume: Path) -> SurveyReport:
    report = stage(volume, plan(1, history={"compareMs": 0, "leastSnapshot": 1}), silent)
    return parse_report(termination_message(report)).survey


def test_older_history_is_not_read_and_its_verification_is_not_renewed(tmp_path: Path) -> None:
    older = verified_ledger(tmp_path) / OLDER
    read_at = read_verified(tmp_path).read_at
    flip_bit(older, SAMPLE)
    survey = stage_candidate(tmp_path)
    assert (survey.sound, survey.deferrable, survey.uncompared_bytes) == (True, True, older.stat().st_size)
    assert read_verified(tmp_path).read_at == read_at


@pytest.mark.parametrize("damaged", [ESSENTIAL, OLDER])
def test_damage_in_a_needed_file_is_not_deferred(tmp_path: Path, damaged: str) -> None:
    flip_bit(verified_ledger(tmp_path) / damaged, 1000)
    (tmp_path / "gen-0/snapshots/snapshot_167_174.committed").unlink()
    survey = stage_candidate(tmp_path)
    assert survey.uncompared_bytes
    assert not survey.deferrable


@pytest.mark.parametrize("outdated", ["time", "release"])
def test_outdated_checkpoint_is_used_but_allows_no_deferral(tmp_path: Path, outdated: str) -> None:
    verified_ledger(tmp_path)
    verified = read_verified(tmp_path)
    if outdated == "time":
        verified = replace(verified, read_at=verified.read_at - CHECKPOINT_MAX_AGE)
    else:
        verified = replace(verified, checkpoints=tuple(replace(it, essential=None) for it in verified.checkpoints))
    write_verified(tmp_path / "verified", verified)
    survey = stage_candidate(tmp_path)
    assert survey.uncompared_bytes
    assert not survey.deferrable


def test_file_with_a_rekey_is_needed(tmp_path: Path) -> None:
    service = WrittenService(tmp_path / "ledger")
    service.create()
    service.open()
    service.sign(end_chunk=True)
    for table in ("app", "public:ccf.internal.historical_encrypted_ledger_secret", "app", "app"):
        service.write({table: {bytes(8): b"{}"}})
        service.sign(end_chunk=True)
    service.close()
    lineage = read_lineage([tmp_path / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    _, files = survey_with_comparison_deadline(0, tmp_path, lineage, silent, Reading())
    assert compare_needed_files(files, lineage.committed_end, Reading()).positions == [1, 3]


def test_joiner_does_not_reuse_a_damaged_essential_file(tmp_path: Path) -> None:
    ledger = verified_ledger(tmp_path)
    verified = read_verified(tmp_path)
    checkpoints = tuple(replace(it, essential=(50,)) for it in verified.checkpoints)
    write_verified(tmp_path / "verified", replace(verified, checkpoints=checkpoints))
    flip_bit(ledger / OLDER, SAMPLE)
    service = verified.public_state().service.key
    history = {"leastSnapshot": 1, "lineage": [0], "service": service, "joins": service}
    assert stage(tmp_path, plan(1, "Join", history=history), silent).snapshot is None
