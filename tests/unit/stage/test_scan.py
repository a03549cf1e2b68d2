import json
import shutil
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.scan_report import ScanReport
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.staging import stage
from support.ledgers.volumes import LEDGERS, UID, fingerprints, plan, plan_json, put_ledger, silent, with_snapshots


def annotation_of(volume: Path) -> VolumeAnnotation:
    found = scan_volume(volume).annotation
    assert found is not None
    return found


def test_scan_identifies_the_network_and_service_without_changing_the_volume(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    before = fingerprints(tmp_path)
    found = annotation_of(tmp_path)
    assert (found.lineage, found.next_generation, found.recovery_count) == ([0], 1, 0)
    assert found.network_uid == UID
    assert found.service_key == key_fingerprint((LEDGERS / "damaged/previous_service_cert.pem").read_text())
    assert key_fingerprint(found.service_certificate) == found.service_key
    assert fingerprints(tmp_path) == before


@pytest.mark.parametrize("node", ["lagging/n2", "divergent/n0", "divergent/n1"])
def test_manually_copied_ledger_needs_no_manifest(tmp_path: Path, node: str) -> None:
    shutil.copytree(LEDGERS / node / "ledger", tmp_path / "gen-0" / "ledger")
    found = annotation_of(tmp_path)
    assert found.network_uid is None
    assert found.service_key == key_fingerprint((LEDGERS / Path(node).parent / "previous_service_cert.pem").read_text())


def test_later_generations_without_a_ledger_are_skipped(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    for number in (1, 3):
        (tmp_path / f"gen-{number}" / "ledger").mkdir(parents=True)
    (tmp_path / "gen-4").mkdir()
    (tmp_path / "lost+found").mkdir()
    found = annotation_of(tmp_path)
    assert (found.lineage, found.next_generation) == ([0], 5)
    assert len(scan_volume(tmp_path).problems) == 3


def test_lineage_of_a_winner_generation_includes_its_ancestors(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    tail = tmp_path / "gen-2" / "ledger"
    tail.mkdir(parents=True)
    (tmp_path / "gen-0" / "ledger" / "ledger_168").rename(tail / "ledger_168")
    (tmp_path / "gen-2" / "manifest.json").write_text(json.dumps(plan_json(2, "Recover", [0])))
    assert annotation_of(tmp_path).lineage == [0, 2]


def test_volume_without_a_ledger_gets_no_annotation(tmp_path: Path, wording) -> None:
    report = scan_volume(tmp_path)
    [problem] = report.problems
    assert report == ScanReport(problems=(problem,))
    assert problem == wording
    (tmp_path / "gen-0" / "ledger").mkdir(parents=True)
    assert scan_volume(tmp_path).annotation is None


def test_generation_whose_node_never_ran_is_not_in_the_lineage(tmp_path: Path) -> None:
    with_snapshots(tmp_path)
    history = {"leastSnapshot": 1, "lineage": [0], "service": survey([tmp_path / "gen-0" / "ledger"]).service_key}
    assert stage(tmp_path, plan(1, "Join", history=history), silent).snapshot == 167
    assert annotation_of(tmp_path).lineage == [0]
