"""Tests the restore of a backup to a new volume, from which a network then recovers."""

import json
import threading
from datetime import timedelta
from pathlib import Path
from unittest.mock import Mock

import ccf.ledger
import pytest

from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.backup.__main__ import main
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.restoring import NotRestored, read_restored_snapshot, restore
from ccf_operator.contract.backup_order import Location, dump_order
from ccf_operator.contract.backup_report import parse_report
from ccf_operator.contract.scan_report import parse_report as parse_scan
from ccf_operator.model.txid import TxID
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.staging import stage
from support.backups.copies import NOON, copy, order, store_in, wanted
from support.ledgers.volumes import COMMITTED, fingerprints, names, plan, silent, with_snapshots


@pytest.fixture
def store(tmp_path: Path) -> BackupStore:
    with_snapshots(tmp_path / "volume")
    made = store_in(tmp_path / "store")
    copy(tmp_path / "volume", made, order("first"), NOON)
    return made


@pytest.fixture
def empty(tmp_path: Path) -> Path:
    (tmp_path / "new" / "lost+found").mkdir(parents=True)
    return tmp_path / "new"


def test_a_node_recovers_from_a_restored_volume(store: BackupStore, empty: Path) -> None:
    report = restore(empty, wanted(), store, silent)
    assert report.annotation is not None
    assert report.annotation.high_water_mark == TxID(2, 167)
    assert names(empty / "gen-0" / "ledger") == COMMITTED
    found = scan_volume(empty)
    assert found.annotation is not None
    assert found.annotation.service_key == report.annotation.service_key
    staged = stage(empty, plan(1), silent)
    assert staged.survey is not None
    assert staged.survey.last_signed == TxID(2, 167)


def test_restored_ledger_passes_the_validator_of_ccf(store: BackupStore, empty: Path) -> None:
    restore(empty, wanted("first"), store, silent)
    validator = ccf.ledger.LedgerValidator()
    for chunk in ccf.ledger.Ledger([str(empty / "gen-0" / "ledger")]):
        for transaction in chunk:
            validator.add_transaction(transaction)  # type: ignore[no-untyped-call]
    assert validator.last_verified_seqno == 167


def test_interrupted_restore_restarts_and_a_finished_restore_is_kept(store: BackupStore, empty: Path) -> None:
    (empty / "restoring" / "ledger").mkdir(parents=True)
    (empty / "restoring" / "ledger" / "ledger_1-42.committed").write_bytes(b"half")
    first = restore(empty, wanted("first"), store, silent)
    before = fingerprints(empty)
    assert restore(empty, wanted("first"), store, silent) == first
    assert fingerprints(empty) == before


def test_finished_restore_is_kept_after_the_stored_backups_change(
    store: BackupStore, empty: Path, tmp_path: Path
) -> None:
    """The report of the first pod was lost, so a second pod runs."""
    first = restore(empty, wanted(), store, silent)
    copy(tmp_path / "volume", store, order("second"), NOON + timedelta(hours=1))
    store.remove_manifest("first")
    assert restore(empty, wanted(), store, silent) == first


def test_damaged_backup_creates_no_generation_on_the_volume(store: BackupStore, empty: Path, tmp_path: Path) -> None:
    manifest = tmp_path / "store" / "backups" / "first.json"
    manifest.write_text(json.dumps({**json.loads(manifest.read_text()), "txId": "2.115"}))
    with pytest.raises(NotRestored, match=r"2\.167"):
        restore(empty, wanted("first"), store, silent)
    assert not (empty / "gen-0").exists()


def test_manifest_with_a_path_outside_the_ledger_directory_is_rejected(
    store: BackupStore, empty: Path, tmp_path: Path
) -> None:
    manifest = tmp_path / "store" / "backups" / "first.json"
    manifest.write_text(manifest.read_text().replace("ledger_1-42.committed", "../ledger_1-42.committed"))
    with pytest.raises(ValueError, match=r"\.\./ledger_1-42\.committed"):
        restore(empty, wanted("first"), store, silent)


def test_manifest_with_an_overlapping_chunk_is_rejected(
    store: BackupStore, empty: Path, tmp_path: Path, wording
) -> None:
    """Verification would not read the extra chunk."""
    manifest = tmp_path / "store" / "backups" / "first.json"
    document = json.loads(manifest.read_text())
    overlapping = {**document["chunks"][0], "name": "ledger_1-7.committed"}
    manifest.write_text(json.dumps({**document, "chunks": [*document["chunks"], overlapping]}))
    with pytest.raises(NotRestored) as refused:
        restore(empty, wanted("first"), store, silent)
    assert str(refused.value) == wording


def test_restore_refuses_a_volume_that_has_another_ledger(store: BackupStore, tmp_path: Path, wording) -> None:
    before = fingerprints(tmp_path / "volume")
    with pytest.raises(NotRestored) as refused:
        restore(tmp_path / "volume", wanted("first"), store, silent)
    assert str(refused.value) == wording
    assert fingerprints(tmp_path / "volume") == before


def test_commands_write_their_reports_to_the_termination_log(tmp_path: Path, empty: Path, wording) -> None:
    with_snapshots(tmp_path / "volume")
    (tmp_path / "scratch").mkdir()
    location, log = Location(prefix="default/bank"), tmp_path / "log"
    copying = dump_order(order("first", location=location))
    arguments = ["--volume", str(tmp_path / "volume"), "--scratch", str(tmp_path / "scratch")]
    also = ["--store", str(tmp_path / "kept"), "--termination-log", str(log)]
    assert main(["copy", "--order", copying, *arguments, *also]) == 0
    copied = parse_report(log.read_text())
    assert copied is not None
    assert copied.verified
    restoring = dump_order(wanted("first", location))
    assert main(["restore", "--order", restoring, "--volume", str(empty), *also]) == 0
    restored = parse_scan(log.read_text())
    assert restored is not None
    assert restored.annotation is not None
    missing = dump_order(wanted("second", location))
    assert main(["restore", "--order", missing, "--volume", str(empty), *also]) == 1
    assert parse_scan(log.read_text()).unrestorable
    assert "second" in log.read_text()
    assert "first" in log.read_text()
    assert parse_scan(log.read_text()).problems == wording


def test_restore_from_a_volume_snapshot_fails_when_a_chunk_is_missing(tmp_path: Path, wording) -> None:
    with_snapshots(tmp_path)
    assert read_restored_snapshot(tmp_path, silent).annotation is not None
    next(tmp_path.glob("gen-0/ledger/ledger_*-115.committed")).unlink()
    with pytest.raises(NotRestored) as refused:
        read_restored_snapshot(tmp_path, silent)
    assert str(refused.value) == wording


def test_volume_snapshot_without_a_ledger_is_unrestorable(tmp_path: Path) -> None:
    assert read_restored_snapshot(tmp_path, silent).unrestorable


def test_restored_volume_reports_the_ccf_versions_of_the_backup(
    store: BackupStore, empty: Path, tmp_path: Path
) -> None:
    """The operator uses these versions to reject an image that is too old for the ledger."""
    versions = LedgerVersions(oldest="6.0.28", newest="7.0.22", running="7.0.22", running_since=50)
    copy(tmp_path / "volume", store, order("second", versions=versions.model_dump()))
    annotation = restore(empty, wanted("second"), store, silent).annotation
    assert annotation is not None
    assert annotation.versions == versions


def test_chunks_are_verified_while_a_later_chunk_downloads(store, empty, monkeypatch):
    _, second, *_, last = store.manifest("first").chunks
    first_is_verified, read_file = threading.Event(), store.read_file

    def read_last_chunk_late(digest, target):
        assert digest != last.digest or first_is_verified.wait(10)
        read_file(digest, target)

    def log(event, file=None, **_):
        if (event, file) == ("surveying", second.name):
            first_is_verified.set()

    monkeypatch.setattr(store, "read_file", read_last_chunk_late)
    assert restore(empty, wanted(), store, log).annotation.high_water_mark == TxID(2, 167)


def test_second_pod_syncs_the_volume_before_it_reports_a_finished_restore(store, empty, monkeypatch):
    restore(empty, wanted(), store, silent)
    monkeypatch.setattr("ccf_operator.backup.restoring.sync_directory", sync := Mock())
    restore(empty, wanted(), store, silent)
    sync.assert_called_once_with(empty)
