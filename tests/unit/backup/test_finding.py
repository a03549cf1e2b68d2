"""Tests the lookup of a stored backup for a CCFBackup that did not create it."""

from pathlib import Path

import pytest

from ccf_operator.backup.__main__ import main
from ccf_operator.backup.verification import verify_volume
from ccf_operator.contract.backup_order import Location, VerifyOrder, dump_order
from ccf_operator.contract.backup_report import BackupReport, parse_report
from support.backups.copies import NOON, copy, order, store_in
from support.ledgers.volumes import fingerprints, silent, with_snapshots


@pytest.fixture
def copied(tmp_path: Path) -> BackupReport:
    with_snapshots(tmp_path / "volume")
    return copy(tmp_path / "volume", store_in(tmp_path / "store" / "bank"), order("first"))


def find(tmp_path: Path, backup: str, prefix: str = "bank") -> BackupReport:
    wanted, log = dump_order(VerifyOrder(Location(prefix=prefix), backup)), tmp_path / "log"
    main(["find", "--order", wanted, "--store", str(tmp_path / "store"), "--termination-log", str(log)])
    report = parse_report(log.read_text())
    assert report is not None
    return report


def test_the_report_describes_the_stored_backup(copied: BackupReport, tmp_path: Path) -> None:
    found = find(tmp_path, "first").existing
    assert found is not None
    assert (found.content.tx_id, found.content.manifest_digest) == (copied.tx_id, copied.manifest_digest)
    assert (found.created_at, found.network, found.network_uid) == (NOON, "bank", "uid-of-bank")


@pytest.mark.parametrize(("backup", "prefix"), [("second", "bank"), ("first", "shop"), ("invalid", "bank")])
def test_absent_or_invalid_backup_is_reported_as_missing(
    copied: BackupReport, tmp_path: Path, backup: str, prefix: str
) -> None:
    (tmp_path / "store" / "bank" / "backups" / "invalid.json").write_text("{")
    report = find(tmp_path, backup, prefix)
    assert (report.existing, report.verified) == (None, False)


def test_a_manifest_in_a_newer_format_is_not_missing(copied: BackupReport, tmp_path: Path) -> None:
    (tmp_path / "store" / "bank" / "backups" / "first.json").write_text('{"version": 2}')
    report = find(tmp_path, "first")
    assert (report.existing, report.verified) == (None, None)


def test_name_conflict_reports_the_existing_backup_and_changes_nothing(copied: BackupReport, tmp_path: Path) -> None:
    before = fingerprints(tmp_path / "store")
    report = copy(tmp_path / "volume", store_in(tmp_path / "store" / "bank"), order("first", backup_uid="new"))
    assert (report.tx_id, report.existing) == (None, find(tmp_path, "first").existing)
    assert fingerprints(tmp_path / "store") == before


def test_a_snapshot_is_verified_without_knowing_its_generation(tmp_path: Path) -> None:
    assert verify_volume(tmp_path, None, silent).verified is False
    with_snapshots(tmp_path)
    assert verify_volume(tmp_path, None, silent) == verify_volume(tmp_path, 0, silent)
