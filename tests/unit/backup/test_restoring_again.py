"""Tests a restore to a volume that already holds the result of another `spec.restore`."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from ccf_operator.api.restore_status import RestoredBackup
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.restoring import NotRestored, read_restored_snapshot, restore
from ccf_operator.model.txid import TxID
from ccf_operator.stage.staging import stage
from support.backups.copies import NOON, chunk, copy, order, store_in, wanted, written_on
from support.ledgers.volumes import fingerprints, plan, silent, with_snapshots


@pytest.fixture
def store(tmp_path: Path) -> BackupStore:
    """Return a store with the backups `monday` and `tuesday`. The volume `new` already holds `tuesday`."""
    made = store_in(tmp_path / "store")
    with written_on(tmp_path / "volume") as service:
        copy(tmp_path / "volume", made, order("monday"), NOON)
        chunk(service)
        copy(tmp_path / "volume", made, order("tuesday"), NOON + timedelta(days=1))
    (tmp_path / "new").mkdir()
    restored(tmp_path, made, None, "first spec")
    return made


def restored(tmp_path: Path, store: BackupStore, name: str | None, digest: str) -> RestoredBackup | None:
    annotation = restore(tmp_path / "new", replace(wanted(name), digest=digest), store, silent).annotation
    return annotation.backup if annotation is not None else None


def described(store: BackupStore, name: str) -> RestoredBackup:
    manifest = store.manifest(name)
    return RestoredBackup(name=name, created_at=manifest.created_at, tx_id=manifest.tx_id)


def test_another_backup_replaces_the_restored_one(store: BackupStore, tmp_path: Path) -> None:
    assert restored(tmp_path, store, "monday", "second spec") == described(store, "monday")
    survey = stage(tmp_path / "new", plan(1), silent).survey
    assert survey is not None
    assert survey.last_signed == store.manifest("monday").tx_id


def test_the_default_is_chosen_again_after_the_name_is_removed(store: BackupStore, tmp_path: Path) -> None:
    restored(tmp_path, store, "monday", "second spec")
    assert restored(tmp_path, store, None, "third spec") == described(store, "tuesday")


def test_a_backup_with_the_same_name_in_another_source_replaces_it(store: BackupStore, tmp_path: Path) -> None:
    other = store_in(tmp_path / "other store")
    with_snapshots(tmp_path / "other")
    copy(tmp_path / "other", other, order("tuesday", backup_uid="another"))
    assert restored(tmp_path, other, "tuesday", "second spec") == described(other, "tuesday")


def test_the_same_backup_is_not_downloaded_again(store: BackupStore, tmp_path: Path) -> None:
    for file in store.manifest("tuesday").files:
        store.remove_file(file.digest)
    assert restored(tmp_path, store, "tuesday", "second spec") == described(store, "tuesday")


def test_a_mistyped_name_leaves_the_restored_backup_on_the_volume(store: BackupStore, tmp_path: Path) -> None:
    before = fingerprints(tmp_path / "new")
    with pytest.raises(NotRestored):
        restored(tmp_path, store, "mnoday", "second spec")
    assert fingerprints(tmp_path / "new") == before


def test_a_backup_that_a_node_has_started_from_is_not_replaced(store: BackupStore, tmp_path: Path) -> None:
    stage(tmp_path / "new", plan(1), silent)
    before = fingerprints(tmp_path / "new")
    with pytest.raises(NotRestored):
        restored(tmp_path, store, "monday", "second spec")
    assert fingerprints(tmp_path / "new") == before


def test_a_restored_snapshot_reports_its_last_transaction(tmp_path: Path) -> None:
    with_snapshots(tmp_path)
    annotation = read_restored_snapshot(tmp_path, silent).annotation
    assert annotation is not None
    assert annotation.backup is not None
    assert annotation.backup.tx_id is not None
    assert annotation.backup.tx_id >= TxID(2, 167)
    assert annotation.final
