"""Tests backups and retention in buckets that never replace an object, and that delete one only after a period."""

import hashlib
from datetime import UTC, datetime, timedelta

import pytest

from ccf_operator.backup.opening import open_store
from ccf_operator.backup.store_client import PART
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.backup.stored_files import StoredFile
from ccf_operator.contract.backup_order import Retention
from support.backups.copies import chunk, copy, order, written_on
from unit.backup.small_s3 import mounted_keys, serving_small_s3

pytestmark = pytest.mark.component

AZURE, GCS, DENIED = (409, "BlobImmutableDueToPolicy"), (403, "RetentionPolicyNotMet"), (403, "AccessDenied")
LOCK_DAYS = 5


class Bucket:
    def __init__(self, s3, directory):
        self.s3, self.volume, self.refusal = s3, directory / "volume", AZURE
        self.store = open_store(s3.location(), mounted_keys(directory))
        s3.refuse = self.refuse

    def refuse(self, request):
        if request.method == "GET" or request.key not in self.s3.objects:
            return None
        age = datetime.now(UTC) - self.s3.written_at[request.key]
        return None if request.method == "DELETE" and age.days >= LOCK_DAYS else self.refusal

    def back_up(self, name, after_days=0, keep_last=1):
        for key in self.s3.written_at:
            self.s3.written_at[key] -= timedelta(days=after_days)
        scheduled = order(name, schedule="daily", retention=Retention(keep_last))
        return copy(self.volume, self.store, scheduled, datetime.now(UTC))


@pytest.fixture
def bucket(tmp_path):
    with written_on(tmp_path / "volume") as service:
        chunk(service, 1)
    with serving_small_s3() as s3:
        yield Bucket(s3, tmp_path)


@pytest.mark.parametrize("refusal", [AZURE, GCS, DENIED], ids=str)
def test_backup_expires_when_its_lock_ends_and_its_files_get_the_whole_grace_period(bucket, refusal):
    bucket.refusal = refusal
    bucket.back_up("b")
    stored, digest = bucket.store.manifest("b"), "0" * 64
    own_file = StoredFile(name=stored.chunks[0].name, size=stored.chunks[0].size, digest=digest, end=digest)
    bucket.store.add_manifest(stored.model_copy(update={"backup": "a", "chunks": (own_file,)}))
    bucket.s3.store(f"bank/files/{digest}", b"Only backup a needs this file.")
    for name in "cd":
        locked = bucket.back_up(name, 2)
        assert (locked.removed, locked.retention_failed) == ((), refusal == DENIED)
    assert bucket.store.expired_at().keys() == {"a", "b", "c"}
    assert bucket.back_up("e", 2).removed == ("a", "b")
    assert digest in bucket.store.files()
    assert bucket.back_up("f", 2, keep_last=9).problem is None
    assert digest not in bucket.store.files()
    bucket.back_up("g", LOCK_DAYS, keep_last=9)
    assert not bucket.store.expired_at()


@pytest.mark.parametrize("refusal", [AZURE, GCS, DENIED], ids=str)
def test_backup_reuses_the_old_files_of_an_interrupted_backup(bucket, refusal, monkeypatch):
    monkeypatch.setattr("ccf_operator.backup.reservation.RESERVATION_WAIT", timedelta())
    bucket.refusal = refusal
    bucket.back_up("a")
    del bucket.s3.objects["bank/backups/a.json"]
    assert bucket.back_up("b", 2).verified


def test_damaged_file_is_repaired_when_its_lock_ends(bucket):
    bucket.back_up("a")
    key = f"bank/files/{bucket.store.manifest('a').chunks[0].digest}"
    bucket.s3.objects[key] = bucket.s3.objects[key][::-1]
    with pytest.raises(StoreFailed, match=AZURE[1]):
        bucket.back_up("b")
    assert bucket.back_up("b", LOCK_DAYS).verified


def test_backups_and_retention_work_if_a_policy_requires_conditional_writes(bucket, tmp_path):
    def refuse(request):
        if request.method != ("POST" if "uploadId" in request.query else "PUT"):
            return None
        if "if-none-match" not in request.headers:
            return DENIED
        return (412, "PreconditionFailed") if request.key in bucket.s3.objects else None

    bucket.s3.refuse = refuse
    (large := tmp_path / "large").write_bytes(content := bytes(PART + 1))
    for _ in range(2):
        bucket.store.ensure_file(large, len(content), ())
    assert bucket.s3.objects[f"bank/files/{hashlib.sha256(content).hexdigest()}"] == content
    bucket.back_up("a")
    assert bucket.back_up("b").removed == ("a",)
