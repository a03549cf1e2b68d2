"""Buckets with Object Lock, and the errors that only a real S3 server produces. These tests need no API server."""

import hashlib
import os
import uuid
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import obstore
import pytest

from ccf_operator.backup.listing import list_location
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.restoring import NotRestored, restore
from ccf_operator.backup.s3_listing import earlier_versions
from ccf_operator.backup.store_client import PART
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.backup.verification import verify_stored
from ccf_operator.contract.backup_order import Location, Retention
from ccf_operator.contract.backup_report import Failure
from integration.back_ends import mount_secret
from integration.bucket import BUCKET, KEYS, plain_client, serving_bucket
from integration.faulty_store import faulty, refuse
from integration.minio import DOMAIN, create_locked_bucket, requests_to, serving_minio
from support.backups.copies import chunk, copy, order, wanted, written_on
from support.ledgers.volumes import silent

SERVERS = {"minio": serving_minio, "versitygw": serving_bucket}


@pytest.fixture(scope="module", params=SERVERS)
def endpoint(request, tmp_path_factory):
    with SERVERS[request.param](tmp_path_factory.mktemp(request.param)) as served:
        yield served


@pytest.fixture
def keys(tmp_path):
    return mount_secret(tmp_path / "keys", KEYS)


class LockedBucket:
    """A new bucket with Object Lock. The operator locks the objects, unless the bucket has a default retention."""

    def __init__(self, endpoint, keys, default_days=None):
        self.location = Location("default/bank", f"locked-{uuid.uuid4().hex}", endpoint)
        self.requests = create_locked_bucket(endpoint, self.location.bucket, default_days)
        self.root = plain_client(endpoint, self.location.bucket)
        lock = {} if default_days else {"object_lock_mode": "GOVERNANCE", "object_lock_days": 30}
        self.store = open_store(replace(self.location, **lock), keys)

    def paths(self, directory=""):
        return [one["path"] for one in obstore.list(self.root, f"default/bank/{directory}").collect()]

    def delete(self, paths):
        for path in paths:
            self.requests.send(path, "DELETE", path, {}, {})


@pytest.fixture
def bucket(endpoint, keys):
    return LockedBucket(endpoint, keys)


@pytest.fixture
def reports(bucket, tmp_path):
    """Three hourly backups, of which the retention policy has expired the first."""
    made, hourly = {}, {"schedule": "hourly", "retention": Retention(keep_last=2)}
    with written_on(tmp_path / "volume") as service:
        for name in ("expired", "older", "newest"):
            chunk(service)
            made[name] = copy(tmp_path / "volume", bucket.store, order(name, **hourly))
    assert made["newest"].removed == ("expired",)
    return made


@pytest.fixture
def restored(bucket, keys, tmp_path):
    def run(name=None, **settings):
        (volume := tmp_path / uuid.uuid4().hex).mkdir()
        store = open_store(replace(bucket.location, **settings), keys)
        return restore(volume, wanted(name), store, silent).annotation.high_water_mark

    return run


@pytest.mark.parametrize("default_days", [None, 30])
def test_small_and_large_files_are_locked(endpoint, keys, tmp_path, default_days):
    bucket, content = LockedBucket(endpoint, keys, default_days), os.urandom(PART + 1)
    (tmp_path / "large").write_bytes(content)
    bucket.store.add_file(tmp_path / "large", digest := hashlib.sha256(content).hexdigest(), len(content))
    bucket.store.read_file(digest, tmp_path / "back")
    with written_on(tmp_path / "volume"):
        assert copy(tmp_path / "volume", bucket.store, order("first")).verified
    assert len(bucket.paths()) == 3
    for path in bucket.paths():
        version = obstore.head(bucket.root, path)["version"]
        with pytest.raises(StoreFailed, match=r"(?i)lock|WORM"):
            bucket.requests.send(path, "DELETE", path, {"versionId": version}, {})


def test_deleted_backups_are_reported_and_can_be_restored_by_name(bucket, keys, reports, restored):
    bucket.delete(bucket.paths())
    with pytest.raises(NotRestored, match=r"spec\.restore\.backup.*newest \(") as refused:
        restored()
    assert "expired (" not in str(refused.value)
    assert list_location(bucket.location, keys).warning == str(refused.value)
    assert restored("newest") == reports["newest"].tx_id
    assert bucket.paths() == []


def test_a_restore_does_not_fall_back_from_a_deleted_backup(bucket, reports, restored):
    bucket.delete(["default/bank/backups/newest.json"])
    with pytest.raises(NotRestored, match=r"newest \(.*older \("):
        restored()
    assert restored("older") == reports["older"].tx_id


def test_deleted_older_backups_and_deleted_files_do_not_stop_a_restore(bucket, reports, restored):
    bucket.delete(["default/bank/backups/older.json", *bucket.paths("files")])
    assert restored() == reports["newest"].tx_id


def test_an_expired_backup_is_restored_only_by_name(bucket, reports, restored):
    for name in ("older", "newest"):
        bucket.store.expire_manifest(bucket.store.manifest(name))
    bucket.store.forget_expired("newest")
    with pytest.raises(NotRestored, match="no backups"):
        restored()
    assert restored("expired") == reports["expired"].tx_id


def test_overwritten_objects_are_restored_from_their_locked_versions(bucket, reports, restored, tmp_path):
    for path in bucket.paths():
        obstore.put(bucket.root, path, b"encrypted")
    assert verify_stored(bucket.store, "newest", tmp_path / "scratch", silent).verified is False
    with pytest.raises(NotRestored, match=r"newest \("):
        restored()
    assert restored("newest") == reports["newest"].tx_id


def test_restore_needs_the_permission_to_list_versions_only_for_deleted_backups(endpoint, bucket, reports, restored):
    with faulty(endpoint) as proxy:
        proxy.before = lambda method, path: refuse(403, "AccessDenied")(method, path) if "versions" in path else None
        assert restored(endpoint=proxy.endpoint) == reports["newest"].tx_id
        bucket.delete(bucket.paths())
        for name in (None, "newest"):
            with pytest.raises(NotRestored, match="s3:ListBucketVersions"):
                restored(name, endpoint=proxy.endpoint)


def test_versions_are_listed_across_pages(bucket):
    for path in ("a b+é", "a b+é", "a b+é", "c", "c"):
        obstore.put(bucket.root, f"default/bank/{path}", b"x")
    complete = earlier_versions(bucket.requests, "default/bank/", "")
    assert [one.path for one in complete] == ["a b+é", "a b+é", "c"]
    send = bucket.requests.send
    bucket.requests.send = lambda *request: send(*request[:3], request[3] | {"max-keys": "2"}, {})
    assert earlier_versions(bucket.requests, "default/bank/", "") == complete


def test_a_lock_on_a_bucket_without_object_lock_is_rejected(endpoint, keys, tmp_path):
    store = open_store(Location("bank", BUCKET, endpoint, object_lock_mode="GOVERNANCE", object_lock_days=1), keys)
    with written_on(tmp_path / "volume"), pytest.raises(StoreFailed, match=r"(?i)lock") as failed:
        copy(tmp_path / "volume", store, order("first"))
    assert failed.value.failure is Failure.REQUEST_REJECTED


def test_minio_accepts_virtual_hosted_requests(tmp_path_factory, keys, tmp_path):
    with serving_minio(tmp_path_factory.mktemp("minio")) as served, written_on(tmp_path / "volume"):
        # The server is also the proxy, so that the name needs no DNS record.
        location = Location("bank", BUCKET, served.replace("127.0.0.1", DOMAIN), virtual_hosted=True, proxy=served)
        store = open_store(location, keys)
        assert copy(tmp_path / "volume", store, order("first")).verified
        assert store.earlier_versions("backups/") == []
        assert obstore.head(plain_client(served), "bank/backups/first.json")


def test_wrong_region_is_reported_as_the_failure_reason(endpoint, keys):
    with pytest.raises(StoreFailed) as failed:
        open_store(Location("bank", BUCKET, endpoint, region="eu-west-1"), keys).files()
    assert failed.value.failure is Failure.WRONG_REGION, failed.value


@pytest.mark.parametrize("hours", [-1, 1])
def test_wrong_clock_is_reported_as_clock_skew(endpoint, monkeypatch, hours):
    monkeypatch.setattr("botocore.auth.get_current_datetime", lambda: datetime.now(UTC) + timedelta(hours=hours))
    with pytest.raises(StoreFailed) as failed:
        earlier_versions(requests_to(endpoint, BUCKET), "", "")
    assert failed.value.failure is Failure.CLOCK_SKEW, failed.value
