import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.survey import survey_lineage
from ccf_operator.contract.stage_plan import BadPlan
from ccf_operator.stage.later_services import PossibleOpening, possible_openings
from ccf_operator.stage.staging import stage
from support.ledgers.volumes import fingerprints, plan, plan_json, put_ledger, silent


def find_openings(volume: Path, *possibly_opened: int, count: int = -1) -> list[PossibleOpening]:
    """Return the possible openings in the given generations.

    `count` is the recovery count of the service being recovered. The fixture's service was never recovered, so the
    default of -1 makes it a later service.
    """
    return possible_openings(
        volume, replace(plan(9, doubtful=list(possibly_opened)), recovery_count=count), survey_lineage
    )


def test_opened_later_service_is_reported_with_its_key(tmp_path: Path) -> None:
    put_ledger(tmp_path, 3, "damaged/intact")
    [opening] = find_openings(tmp_path, 3)
    assert opening.opened is not None
    assert opening.opened[:8] in opening.why
    assert "gen-3" in opening.why


def test_service_being_recovered_is_not_a_later_service(tmp_path: Path) -> None:
    put_ledger(tmp_path, 3, "damaged/intact")
    assert find_openings(tmp_path, 3, count=0) == []


def test_missing_or_empty_generation_is_not_a_later_service(tmp_path: Path) -> None:
    (tmp_path / "gen-4" / "ledger").mkdir(parents=True)
    (tmp_path / "gen-4" / "manifest.json").write_text(json.dumps(plan_json(4, "Join")))
    assert find_openings(tmp_path, 3, 4) == []


def test_generation_with_an_unreadable_manifest_is_a_possible_later_service(tmp_path: Path, wording) -> None:
    put_ledger(tmp_path, 3, "damaged/intact")
    (tmp_path / "gen-3" / "manifest.json").write_text("{")
    [opening] = find_openings(tmp_path, 3)
    assert opening.opened is None
    assert opening.why == wording


def test_generation_damaged_from_the_first_entry_is_a_possible_later_service(tmp_path: Path, wording) -> None:
    ledger = put_ledger(tmp_path, 3, "damaged/intact") / "ledger"
    for file in ledger.iterdir():
        file.write_bytes(b"\xff" * 64)
    [opening] = find_openings(tmp_path, 3)
    assert "None" not in opening.why
    assert opening.opened is None
    assert opening.why == wording


def test_winner_generation_is_read_with_its_ancestors(tmp_path: Path) -> None:
    old = put_ledger(tmp_path, 0, "damaged/intact")
    tail = tmp_path / "gen-2" / "ledger"
    tail.mkdir(parents=True)
    shutil.move(str(old / "ledger" / "ledger_168"), tail / "ledger_168.recovery")
    (tmp_path / "gen-2" / "manifest.json").write_text(json.dumps(plan_json(2, "Recover", [0])))
    [opening] = find_openings(tmp_path, 2)
    assert opening.opened is not None


def test_staging_reports_a_possible_later_service_without_changing_old_generations(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    put_ledger(tmp_path, 3, "damaged/intact")
    (tmp_path / "gen-3" / "manifest.json").write_text("{")
    before = {name: fingerprints(tmp_path / name) for name in ("gen-0", "gen-3")}
    report = stage(tmp_path, plan(9, doubtful=[3]), silent)
    assert report.survey is not None
    assert len(report.survey.possible_later_services) == 1
    assert report.survey.later_services == ()
    assert {name: fingerprints(tmp_path / name) for name in before} == before


@pytest.mark.parametrize("numbers", [[0], [9], [12]])
def test_plan_rejects_a_doubtful_generation_in_the_lineage_or_not_older_than_its_own(numbers: list[int]) -> None:
    with pytest.raises(BadPlan, match="doubtful"):
        plan(9, doubtful=numbers)
