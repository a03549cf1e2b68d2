"""Saving and restoring named backups of etcd."""

from pathlib import Path

import pytest

from e2e.cluster import etcd_backups
from e2e.cluster.say import ClusterError


@pytest.fixture
def etcd(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("CCF_OPERATOR_STATE", str(tmp_path))
    (tmp_path / "etcd" / "member").mkdir(parents=True)
    return tmp_path / "etcd" / "member"


def test_restore_discards_later_changes_and_can_be_repeated(etcd: Path) -> None:
    (etcd / "db").write_text("before")
    etcd_backups.save("a")
    (etcd / "db").write_text("after")
    (etcd / "wal").write_text("after")
    etcd_backups.restore("a")
    assert {file.name: file.read_text() for file in etcd.iterdir()} == {"db": "before"}
    (etcd / "db").write_text("after")
    etcd_backups.restore("a")
    assert (etcd / "db").read_text() == "before", "what is kept stays kept"


def test_saving_under_the_same_name_replaces_the_backup(etcd: Path) -> None:
    (etcd / "db").write_text("one")
    etcd_backups.save("a")
    (etcd / "db").write_text("two")
    etcd_backups.save("a")
    etcd_backups.restore("a")
    assert (etcd / "db").read_text() == "two"


@pytest.mark.parametrize("name", ["", "..", "../etcd", "a/b", "-"])
def test_invalid_backup_name_is_refused(etcd: Path, name: str) -> None:
    with pytest.raises(ClusterError, match="no name"):
        etcd_backups.save(name)


def test_restoring_a_missing_backup_fails_and_changes_nothing(etcd: Path) -> None:
    (etcd / "db").write_text("now")
    with pytest.raises(ClusterError, match="nothing is kept as b"):
        etcd_backups.restore("b")
    assert (etcd / "db").read_text() == "now"
