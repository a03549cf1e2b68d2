"""A running node deletes its oldest snapshots, also while a backup reads them."""

from pathlib import Path

import pytest

from ccf_operator.backup.copying import copy_ledger
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.repairs import Repairs
from support.backups.copies import NOON, copy, order, store_in
from support.ledgers.volumes import silent, with_snapshots, write_during_the_read


@pytest.mark.parametrize(("deleted_at", "expected"), [("ledger_", 1), ("snapshot_", 0)])
def test_backup_succeeds_if_the_node_deletes_the_snapshot_during_the_upload(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, deleted_at: str, expected: int
) -> None:
    volume = with_snapshots(tmp_path / "volume").parent
    snapshot, ensure_file = next(volume.glob("gen-0/snapshots/snapshot_42_*")), BackupStore.ensure_file

    def delete_and_upload(store, source, *arguments):
        if source.name.startswith(deleted_at):
            snapshot.unlink(missing_ok=True)
        return ensure_file(store, source, *arguments)

    monkeypatch.setattr(BackupStore, "ensure_file", delete_and_upload)
    store = store_in(tmp_path / "store")
    assert copy(volume, store, order("first")).verified
    assert len(store.manifest("first").snapshots) == expected


def test_backup_has_a_snapshot_although_the_node_replaces_them_all_during_the_read(tmp_path: Path) -> None:
    generation, store = with_snapshots(tmp_path / "volume"), store_in(tmp_path / "store")
    (scratch := tmp_path / "scratch").mkdir()
    say = write_during_the_read(generation)
    assert copy_ledger(generation.parent, order("first"), store, scratch, say, lambda: NOON).verified
    assert [one.name for one in store.manifest("first").snapshots] == ["snapshot_42_45.committed"]


def test_stored_snapshot_is_repaired_from_the_kept_one(tmp_path: Path) -> None:
    generation, store = with_snapshots(tmp_path / "volume"), store_in(tmp_path / "store")
    copy(generation.parent, store, order("first"))
    (stored,) = store.manifest("first").snapshots
    (kept := generation / "snapshots/kept").mkdir()
    (kept.parent / stored.name).rename(kept / stored.name)
    store.remove_file(stored.digest)

    Repairs(generation.parent, 0, store, silent).fetch(stored, tmp_path / "fetched")

    assert store.is_intact(stored.digest)
