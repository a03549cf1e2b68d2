"""A running node deletes its oldest snapshots, also while a backup reads them."""

from pathlib import Path

import pytest

from ccf_operator.backup.object_store import BackupStore
from support.backups.copies import copy, order, store_in
from support.ledgers.volumes import with_snapshots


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
