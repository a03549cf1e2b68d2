"""`list` shows an administrator which service each generation holds, and how far its ledger reaches."""

import json
import shutil
from pathlib import Path

import pytest

from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.stage.__main__ import main
from ccf_operator.stage.listing import list_generations
from support.ledgers.volumes import plan_json, put_ledger
from support.ledgers.written_service import WrittenService


def rows(volume: Path) -> list[list[str]]:
    return [line.split() for line in list_generations(volume).splitlines()[1:]]


def test_a_candidate_that_never_opened_is_listed_apart_from_the_service_that_it_recovered(tmp_path: Path) -> None:
    old = WrittenService(tmp_path / "gen-0/ledger")
    old.create()
    old.open()
    old.sign(end_chunk=True)
    old.close()
    candidate = WrittenService(tmp_path / "gen-1/ledger", [tmp_path / "gen-0/ledger"])
    candidate.store.secrets = old.store.secrets
    candidate.recover()
    candidate.sign()
    candidate.close()
    (tmp_path / "gen-1/manifest.json").write_text(json.dumps(plan_json(1)))

    assert rows(tmp_path) == [
        ["gen-0", old.service_key[:8], "0", "yes", "2.3", "2.3"],
        ["gen-1", candidate.service_key[:8], "1", "no", "4.5", "4.5"],
    ]


def test_a_ledger_without_its_first_file_is_unknown_and_has_a_problem(tmp_path: Path) -> None:
    (put_ledger(tmp_path, 0, "lagging/n0") / "ledger/ledger_1-63.committed").unlink()
    row, problem = rows(tmp_path)
    assert row == ["gen-0", "-", "-", "-", "-", "-"]
    assert problem[0] == "gen-0:"


def test_a_generation_that_cannot_be_read_does_not_hide_the_others(tmp_path: Path) -> None:
    shutil.rmtree(put_ledger(tmp_path, 0, "lagging/n2") / "ledger")
    put_ledger(tmp_path, 1, "lagging/n0")
    unreadable, readable, problem = rows(tmp_path)
    assert unreadable == ["gen-0", "-", "-", "-", "-", "-"]
    assert readable[-2:] == ["2.128", "2.147"]
    assert " ".join(problem).startswith("gen-0: The ledger cannot be read")


def test_an_empty_volume_is_reported_as_empty(tmp_path: Path) -> None:
    assert list_generations(tmp_path) == "The volume has no ledger generations."


def test_a_missing_volume_is_an_error(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["list", "--volume", str(tmp_path / "absent")]) == ExitCode.FAILED
    assert "absent" in capsys.readouterr().err
