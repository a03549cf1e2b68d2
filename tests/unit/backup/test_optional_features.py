"""Backups on S3 servers that lack an optional feature, or that require one."""

import base64
import gc
import hashlib
import json
import re
import sys
from datetime import timedelta

import pytest

from ccf_operator.backup.manifest import load
from ccf_operator.backup.object_store import Corrupted
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.s3_requests import Connection, proxy_for
from ccf_operator.backup.store_client import PART
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_report import Failure
from ccf_operator.inputs.user_text import BadInput
from support.backups.copies import chunk, copy, order, written_on
from unit.backup.small_s3 import mounted_keys, serving_small_s3

pytestmark = pytest.mark.component

LOCKED = {"object_lock_mode": "GOVERNANCE", "object_lock_days": 1}
LARGE = bytes(range(256)) * (PART // 256) + b"the second part"
DIGEST = hashlib.sha256(LARGE).hexdigest()


@pytest.fixture
def s3():
    with serving_small_s3() as served:
        yield served


@pytest.fixture
def opened(s3, tmp_path):
    # The library repeats a request that gets the status 501 for a quarter of this time.
    return lambda **settings: open_store(s3.location(**settings), mounted_keys(tmp_path), None, timedelta(seconds=4))


@pytest.fixture
def volume(tmp_path):
    with written_on(tmp_path / "volume") as service:
        chunk(service)
    return tmp_path / "volume"


@pytest.fixture
def large(tmp_path):
    (tmp_path / "large").write_bytes(LARGE)
    return tmp_path / "large"


def has(request, start):
    return any(name.startswith(start) for name in request.headers)


@pytest.mark.parametrize("refusal", [(501, "NotImplemented"), (400, "InvalidArgument"), None], ids=str)
def test_a_manifest_is_written_once_without_conditional_writes(s3, opened, volume, refusal):
    s3.refuse = lambda request: refusal if has(request, "if-none-match") else None
    store = opened()
    assert copy(volume, store, order("first")).verified
    first = store.manifest("first")
    with pytest.raises(FileExistsError):
        store.add_manifest(first.model_copy(update={"backup_uid": "another"}))
    assert store.manifest("first") == first


@pytest.mark.parametrize("winner", ["this pod", "another pod"])
def test_a_conflict_is_a_success_only_if_the_manifest_is_the_same(s3, opened, volume, winner):
    def refuse(request):
        if has(request, "if-none-match"):
            s3.store(request.key, request.body if winner == "this pod" else b"{}")
            return 412, "PreconditionFailed"
        return None

    s3.refuse = refuse
    if winner == "this pod":
        assert copy(volume, opened(), order("first")).verified
    else:
        with pytest.raises(FileExistsError):
            copy(volume, opened(), order("first"))


def test_a_manifest_is_written_once_if_the_reads_of_manifests_are_denied(s3, opened, volume):
    s3.refuse = lambda request: (403, "AccessDenied") if request.method == "GET" and ".json" in request.key else None
    store = opened()
    assert copy(volume, store, order("first")).verified
    with pytest.raises(FileExistsError):
        store.add_manifest(load(s3.objects["bank/backups/first.json"]))


def test_objects_are_deleted_without_bulk_delete(s3, opened, volume):
    s3.refuse = lambda request: (400, "InvalidRequest") if "delete" in request.query else None
    store = opened()
    copy(volume, store, order("first"))
    store.remove_manifest("first")
    assert store.manifest_names() == []


SERVERS = {
    "requires any checksum": lambda request: has(request, "x-amz-checksum") or has(request, "content-md5"),
    "rejects new checksums": lambda request: not has(request, "x-amz-checksum"),
    "rejects every checksum": lambda request: not has(request, "x-amz-checksum") and not has(request, "content-md5"),
    "requires Content-MD5": lambda request: has(request, "content-md5"),
}


@pytest.mark.parametrize("accepts", SERVERS.values(), ids=SERVERS)
def test_uploads_use_a_checksum_that_the_server_accepts(s3, opened, volume, large, accepts):
    s3.refuse = lambda request: (400, "InvalidRequest") if request.method == "PUT" and not accepts(request) else None
    store = opened(server_side_encryption="AES256")
    store.add_file(large, DIGEST, len(LARGE))
    assert s3.objects[f"bank/files/{DIGEST}"] == LARGE
    s3.requests.clear()
    assert copy(volume, store, order("first")).verified
    uploads = [request for request in s3.requests if request.method == "PUT"]
    assert all(map(accepts, uploads))
    assert {request.headers["x-amz-server-side-encryption"] for request in uploads} == {"AES256"}


@pytest.mark.parametrize(
    ("refusal", "failure", "attempts"),
    [((400, "BadDigest"), Failure.STORE_FAILING, 1), ((400, "KMS.DisabledException"), Failure.REQUEST_REJECTED, 3)],
)
def test_an_upload_that_cannot_succeed_fails(s3, opened, tmp_path, refusal, failure, attempts):
    s3.refuse = lambda _request: refusal
    (tmp_path / "small").write_bytes(b"small")
    with pytest.raises(StoreFailed, match=refusal[1]) as failed:
        opened().ensure_file(tmp_path / "small", 5, ())
    assert (failed.value.failure, sum(one.method == "PUT" for one in s3.requests)) == (failure, attempts)


def test_only_the_first_request_of_a_multipart_upload_has_the_lock(s3, opened, large):
    busy = [(503, "SlowDown")]
    s3.refuse = lambda request: busy.pop() if busy and request.method == "PUT" else None
    opened(**LOCKED, server_side_encryption="aws:kms", sse_kms_key_id="key").add_file(large, DIGEST, len(LARGE))
    assert s3.objects[f"bank/files/{DIGEST}"] == LARGE
    first, *parts, last = s3.requests
    assert first.headers["x-amz-object-lock-mode"] == "GOVERNANCE"
    assert first.headers["x-amz-server-side-encryption-aws-kms-key-id"] == "key"
    assert not any(has(one, "x-amz-object-lock") or has(one, "x-amz-server-side") for one in (*parts, last))
    assert [base64.b64decode(one.headers["content-md5"]) for one in parts] == [
        hashlib.md5(one.body).digest() for one in parts
    ]


def test_a_locked_upload_of_a_changed_file_is_aborted(s3, opened, large):
    with pytest.raises(Corrupted):
        opened(**LOCKED).add_file(large, "0" * 64, len(LARGE))
    assert (s3.objects, s3.requests[-1].method) == ({}, "DELETE")


def test_an_error_in_a_successful_response_fails_a_locked_upload(s3, opened, large):
    s3.refuse = lambda request: (200, "AccessDenied") if request.method == "POST" and request.body else None
    with pytest.raises(StoreFailed) as failed:
        opened(**LOCKED).add_file(large, DIGEST, len(LARGE))
    assert failed.value.failure is Failure.ACCESS_DENIED


def test_a_locked_upload_gets_credentials_from_the_pod_identity_agent(s3, large, tmp_path, monkeypatch):
    s3.store("agent", json.dumps({"AccessKeyId": "id", "SecretAccessKey": "secret", "Token": "session"}).encode())
    (tmp_path / "token").write_text("token-of-the-pod")
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", f"{s3.endpoint}/agent")
    monkeypatch.setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", str(tmp_path / "token"))
    open_store(s3.location(**LOCKED), tmp_path).add_file(large, DIGEST, len(LARGE))
    to_agent, *to_bucket = s3.requests
    assert to_agent.headers["authorization"] == "token-of-the-pod"
    assert {one.headers["x-amz-security-token"] for one in to_bucket} == {"session"}


@pytest.mark.parametrize("variable", ["AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_FULL_URI"])
def test_an_incomplete_workload_identity_is_refused(s3, tmp_path, monkeypatch, variable):
    monkeypatch.setenv(variable, s3.endpoint)
    with pytest.raises(ValueError, match="identity"):
        open_store(s3.location(), tmp_path)


def test_signed_requests_ignore_aws_settings_and_load_no_service_model(s3, opened, monkeypatch):
    monkeypatch.delattr("botocore.loaders.JSONFileLoader.load_file")  # The image and the plugin have no models.
    for name in ("AWS_PROFILE", "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_DEFAULT_REGION"):
        monkeypatch.setenv(name, "other")
    assert opened(region="my_region").earlier_versions("backups/") == []
    (request,) = s3.requests
    assert re.search(r"Credential=a-key/\d+/my_region/s3/", request.headers["authorization"])
    assert request.headers["x-amz-content-sha256"] == hashlib.sha256(b"").hexdigest()


def test_an_uploaded_part_is_released_without_a_garbage_collection(s3, request):
    gc.disable()
    request.addfinalizer(gc.enable)
    connection, references = Connection({"read_timeout": timedelta(seconds=60)}, timedelta(0)), sys.getrefcount(LARGE)
    connection.send("a part", "PUT", f"{s3.endpoint}/backups/part", {}, LARGE)
    remaining = sys.getrefcount(LARGE)
    assert remaining == references


def test_virtual_hosted_requests_name_the_bucket_in_the_host(s3, opened, volume, large):
    endpoint = s3.endpoint.replace("127.0.0.1", "s3.localhost")
    store = opened(endpoint=f"{endpoint}/", virtual_hosted=True, proxy=s3.endpoint, **LOCKED)
    assert copy(volume, store, order("first")).verified
    store.add_file(large, DIGEST, len(LARGE))
    assert {request.host for request in s3.requests} == {endpoint.replace("http://", "backups.")}


def test_virtual_hosted_requests_need_a_host_name(opened):
    with pytest.raises(BadInput, match="addressingStyle"):
        opened(virtual_hosted=True)


@pytest.mark.parametrize(
    ("host", "is_direct"),
    [("s3.example", True), ("a.s3.example", True), ("as3.example", False), ("10.1.2.3", True), ("11.1.2.3", False)],
)
def test_signed_requests_bypass_the_proxy_for_excluded_hosts(host, is_direct):
    options = {"proxy_url": "http://proxy.example", "proxy_excludes": ".s3.example, 10.0.0.0/8"}
    assert proxy_for(f"https://{host}:9000/backups", options) == (None if is_direct else "http://proxy.example")
