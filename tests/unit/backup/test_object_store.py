"""Tests the headers sent to an S3 server, and the errors reported for its responses."""

import hashlib
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import ClassVar

import pytest

from ccf_operator.backup.opening import open_store
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_order import Location

ANSWER = (
    b"<?xml version='1.0'?><Error><Code>InvalidToken</Code><Message>The provided token is malformed.</Message>"
    b"<Token-0>session-token</Token-0><AWSAccessKeyId>key-id</AWSAccessKeyId></Error>"
)


class Refusing(BaseHTTPRequestHandler):
    """Rejects the session token and echoes it in the response, as S3 does."""

    def do_GET(self) -> None:
        self.send_response(400)
        self.send_header("content-length", str(len(ANSWER)))
        self.end_headers()
        self.wfile.write(ANSWER)

    def log_message(self, *_: object) -> None:
        pass


class Accepting(BaseHTTPRequestHandler):
    """Accepts every upload and records its headers."""

    headers_seen: ClassVar[list[dict[str, str]]] = []

    def do_PUT(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.headers_seen.append({name.lower(): value for name, value in self.headers.items()})
        self.send_response(200)
        self.send_header("etag", "x")
        self.send_header("content-length", "0")
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def serving(handler: type[BaseHTTPRequestHandler]) -> Iterator[str]:
    server = HTTPServer(("127.0.0.1", 0), handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}"
    server.shutdown()
    server.server_close()


@pytest.fixture
def credentials(tmp_path: Path) -> Path:
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"):
        (tmp_path / name).write_text("x")
    return tmp_path


def test_error_omits_credentials_that_the_server_echoes(credentials: Path) -> None:
    with serving(Refusing) as endpoint:
        store = open_store(Location(prefix="bank", bucket="backups", endpoint=endpoint), credentials)
        with pytest.raises(StoreFailed, match="The provided token is malformed") as refused:
            store.manifest("x")
    assert "session-token" not in str(refused.value)
    assert "key-id" not in str(refused.value)


def test_upload_has_the_server_side_encryption_headers(credentials: Path) -> None:
    key = "arn:aws:kms:eu-west-1:1:key/2"
    (credentials / "chunk").write_bytes(b"content")
    with serving(Accepting) as endpoint:
        location = Location("bank", "backups", endpoint, server_side_encryption="aws:kms", sse_kms_key_id=key)
        store = open_store(location, credentials)
        store.add_file(credentials / "chunk", hashlib.sha256(b"content").hexdigest(), 7)
    [headers] = Accepting.headers_seen
    assert headers["x-amz-server-side-encryption"] == "aws:kms"
    assert headers["x-amz-server-side-encryption-aws-kms-key-id"] == key


def test_connection_lost_during_a_download_is_a_storage_failure_and_not_corruption(credentials):
    class Disconnecting(Refusing):
        def do_GET(self):
            self.send_response(200)
            self.send_header("content-length", "100")
            self.end_headers()
            self.wfile.write(b"half")

    with serving(Disconnecting) as endpoint, pytest.raises(StoreFailed):
        open_store(Location("bank", "backups", endpoint), credentials).read_file("0" * 64, credentials / "file")
