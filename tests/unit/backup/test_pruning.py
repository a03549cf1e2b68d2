"""Tests what the retention policy leaves in a bucket. The manifests have no ledgers."""

import os
from unittest.mock import Mock

import pytest

from ccf_operator.backup.archive.log import MARKER, LogReader
from ccf_operator.backup.catalog import Catalog
from ccf_operator.backup.catalog_reading import skipped_object
from ccf_operator.backup.manifest import dump
from ccf_operator.backup.pruning import apply_retention, delete_unneeded_files
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_listing import Problem
from ccf_operator.contract.backup_order import Retention
from ccf_operator.contract.backup_report import Failure
from support.backups.copies import order, store_in
from support.ledgers.volumes import silent
from unit.backup.manifests import backup

OLD_FILE = f"files/{'1' * 64}"
KEEP_ONE = Retention(1)


class Bucket:
    """A bucket with an old file, and a new one that shows the storage's time."""

    def __init__(self, root):
        self.root, self.store = root, store_in(root)
        self.put(OLD_FILE, is_old=True)
        self.put(f"files/{'2' * 64}")

    def put(self, key, content=b"{", is_old=False):
        self.store.client.put(key, content)
        if is_old:
            os.utime(self.root / key, (0, 0))

    def has(self, key):
        return (self.root / key).exists()

    def prune(self, schedule="hourly", retention=KEEP_ONE, skipped=(), is_listed=True):
        """Apply the policy to the backups `old` and `new`."""
        old, new = backup("old", 1, schedule=schedule), backup("new", 2, schedule=schedule, files="2")
        for one in (old, new) if is_listed else (old,):
            self.put(f"backups/{one.backup}.json", dump(one))
        return apply_retention(order("new", retention=retention), self.store, Catalog((old, new), skipped), new, silent)


@pytest.fixture
def bucket(tmp_path, monkeypatch):
    monkeypatch.setattr("ccf_operator.backup.catalog_reading.key_fingerprint", str)  # The certificates are only names.
    return Bucket(tmp_path)


def test_backup_that_just_expired_keeps_its_files(bucket):
    assert bucket.prune().removed == ["old"]
    assert bucket.has(OLD_FILE)
    assert bucket.has("expired/old.json")


@pytest.mark.parametrize("situation", [{"schedule": None}, {"retention": None}, {"is_listed": False}], ids=str)
def test_nothing_expires_without_a_schedule_a_policy_or_the_new_manifest(bucket, situation):
    pruned = bucket.prune(**situation)
    assert (pruned.removed, pruned.problem) == ([], None)
    assert bucket.has("backups/old.json")


def test_nothing_expires_while_a_manifest_has_a_newer_format(bucket):
    newer = skipped_object("backups/newer.json", ValueError()).model_copy(update={"problem": Problem.NEWER_FORMAT})
    assert "newer format" in bucket.prune(skipped=(newer,)).problem
    assert bucket.has("backups/old.json")


@pytest.mark.parametrize("key", ["backups/damaged.json", "expired/damaged.json"])
def test_no_file_is_deleted_while_a_manifest_is_unreadable(bucket, key):
    bucket.put(key, dump(backup("damaged"))[:-20])
    assert key in delete_unneeded_files(bucket.store)
    assert bucket.has(OLD_FILE)


@pytest.mark.parametrize(
    ("failure", "has_marker", "is_kept"),
    [
        pytest.param(Failure.ACCESS_DENIED, False, False, id="a policy covers only the backups"),
        pytest.param(Failure.ACCESS_DENIED, True, True, id="a policy hides an archive"),
        pytest.param(Failure.STORE_FAILING, False, True, id="the storage fails"),
    ],
)
def test_files_stay_if_an_unreadable_archive_may_need_them(bucket, monkeypatch, failure, has_marker, is_kept):
    monkeypatch.setattr(LogReader, "needed_indexes", Mock(side_effect=StoreFailed(failure, "No.")))
    if has_marker:
        bucket.put(f"files/{MARKER}")
    problem = delete_unneeded_files(bucket.store)
    assert bucket.has(OLD_FILE) is is_kept
    assert (problem is not None) is is_kept


@pytest.mark.parametrize(("files", "is_kept"), [("1", True), ("2", False)])
def test_old_file_stays_only_if_a_backup_needs_it(bucket, files, is_kept):
    bucket.put("backups/current.json", dump(backup("current", files=files)))
    assert delete_unneeded_files(bucket.store) is None
    assert bucket.has(OLD_FILE) is is_kept
