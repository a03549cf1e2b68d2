"""Tests object storage that needs more than a Secret: a private CA, workload identity or Object Lock."""

import hashlib
import json
import os
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from ccf_operator.backup.opening import open_store
from ccf_operator.backup.store_client import PART
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_order import AUTHORITIES, Location
from ccf_operator.contract.backup_report import Failure
from integration.bucket import BUCKET, KEY, LOCKED, SECRET, PrivateStore, make_locked_bucket, serving_private_bucket
from integration.minio import requests_to
from support.backups.copies import copy, order
from support.ledgers.volumes import with_snapshots

ANSWER = """<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>
<AccessKeyId>{key}</AccessKeyId><SecretAccessKey>{secret}</SecretAccessKey><SessionToken></SessionToken>
<Expiration>{until}</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>"""


@pytest.fixture
def credentials(tmp_path: Path) -> Path:
    mounted = tmp_path / "credentials"
    mounted.mkdir()
    (mounted / "AWS_ACCESS_KEY_ID").write_text(KEY)
    (mounted / "AWS_SECRET_ACCESS_KEY").write_text(SECRET)
    return mounted


@pytest.fixture(scope="module")
def store(tmp_path_factory: pytest.TempPathFactory) -> Iterator[PrivateStore]:
    with serving_private_bucket(tmp_path_factory.mktemp("store")) as served:
        yield served


def test_bucket_with_a_private_ca_is_reachable_only_if_the_ca_is_mounted(
    store: PrivateStore, credentials: Path, tmp_path: Path
) -> None:
    with_snapshots(tmp_path / "volume")
    location = Location("private", BUCKET, store.endpoint)
    with pytest.raises(StoreFailed, match="InvalidCertificate UnknownIssuer") as untrusted:
        open_store(location, credentials, patience=timedelta(seconds=4)).files()
    assert untrusted.value.failure is Failure.STORE_UNREACHABLE
    (credentials / AUTHORITIES).write_text(store.authority)
    assert copy(tmp_path / "volume", open_store(location, credentials), order("first")).verified


@contextmanager
def token_service(expected: str, of: PrivateStore) -> Iterator[str]:
    """Run a mock of AWS STS that exchanges a pod's token for credentials, and yield its URL."""

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            asked = self.path + self.rfile.read(int(self.headers.get("content-length") or 0)).decode()
            until = (datetime.now(UTC) + timedelta(hours=1)).strftime("%Y-%m-%dT%H:%M:%SZ")
            known = "AssumeRoleWithWebIdentity" in asked and expected in asked
            answer = ANSWER.format(key=KEY, secret=SECRET, until=until).encode() if known else b""
            self.send_response(200 if known else 403)
            self.send_header("content-length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        def log_message(self, *_: object) -> None:
            pass

    server = HTTPServer(("127.0.0.1", 0), Handler)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(of.options[1], of.options[3])
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"https://127.0.0.1:{server.server_port}"
    server.shutdown()
    server.server_close()


def test_backup_gets_credentials_through_workload_identity(
    store: PrivateStore, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with_snapshots(tmp_path / "volume")
    (tmp_path / "mounted").mkdir()
    (tmp_path / "mounted" / AUTHORITIES).write_text(store.authority)
    (tmp_path / "token").write_text("token-of-the-pod")
    location = Location("identity", BUCKET, store.endpoint)
    with pytest.raises(ValueError, match="identity"):
        open_store(location, tmp_path / "mounted")
    with token_service("token-of-the-pod", store) as sts:
        monkeypatch.setenv("AWS_WEB_IDENTITY_TOKEN_FILE", str(tmp_path / "token"))
        monkeypatch.setenv("AWS_ROLE_ARN", "arn:aws:iam::123456789012:role/backups")
        monkeypatch.setenv("AWS_ENDPOINT_URL_STS", sts)
        identified = open_store(location, tmp_path / "mounted")
        assert copy(tmp_path / "volume", identified, order("first")).verified
        assert identified.earlier_versions("backups/") == []  # This request does not use the storage library.


@pytest.mark.parametrize("size", [1, PART + 1])
def test_uploads_over_tls_have_the_cheapest_checksum(store, credentials, tmp_path, size):
    (credentials / AUTHORITIES).write_text(store.authority)
    (tmp_path / "file").write_bytes(bytes(size))
    opened = open_store(Location("checksums", BUCKET, store.endpoint), credentials)
    key = f"checksums/files/{opened.ensure_file(tmp_path / 'file', size, ())}"
    requests = requests_to(store.endpoint, BUCKET, store.authority)
    headers, _ = requests.send(key, "HEAD", key, {}, {"x-amz-checksum-mode": "ENABLED"})
    assert "x-amz-checksum-crc64nvme" in headers
    assert "x-amz-checksum-sha256" not in headers


def test_every_uploaded_object_gets_the_object_lock_retention(
    store: PrivateStore, credentials: Path, tmp_path: Path
) -> None:
    with_snapshots(tmp_path / "volume")
    (credentials / AUTHORITIES).write_text(store.authority)
    content = os.urandom(PART + 1)
    (tmp_path / "large").write_bytes(content)
    files = make_locked_bucket(store.directory, store.endpoint)
    location = Location("bank", LOCKED, store.endpoint, object_lock_mode="GOVERNANCE", object_lock_days=30)
    sends = open_store(location, credentials)
    assert copy(tmp_path / "volume", sends, order("first")).verified
    sends.add_file(tmp_path / "large", hashlib.sha256(content).hexdigest(), len(content))
    kept = [path for path in files.rglob("*") if path.is_file()]
    assert len(kept) == 6
    for path in kept:
        lock = json.loads(os.getxattr(path, "user.object-retention"))
        assert lock["Mode"] == "GOVERNANCE"
        assert datetime.fromisoformat(lock["RetainUntilDate"]) > datetime.now(UTC) + timedelta(days=29)
