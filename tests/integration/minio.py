"""A MinIO server on loopback, with the same credentials and bucket as the server in `bucket.py`."""

import base64
import hashlib
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from datetime import timedelta
from pathlib import Path

from ccf_operator.backup.s3_requests import Connection, SignedRequests
from ccf_operator.backup.store_errors import StoreFailed
from integration.bucket import BUCKET, KEY, SECRET
from support.programs.conda_programs import installed

PACKAGE = "minio-server=2025.01.20.14.49.07"
DOMAIN = "s3.localhost"
"""The server also accepts virtual-hosted requests under this name."""


@contextmanager
def serving_minio(directory: Path, authority: str | None = None) -> Iterator[str]:
    """Start the server, create the bucket, and yield the URL.

    For TLS, call `authority_and_certificate` with the same directory first, and pass the CA as `authority`.
    """
    if authority is not None:
        (certificates := directory / ".minio/certs").mkdir(parents=True)
        (directory / "cert.pem").rename(certificates / "public.crt")
        (directory / "key.pem").rename(certificates / "private.key")
    with closing(socket.socket()) as free:
        free.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{free.getsockname()[1]}"
    environment = {
        "HOME": str(directory),
        "MINIO_ROOT_USER": KEY,
        "MINIO_ROOT_PASSWORD": SECRET,
        "MINIO_SITE_REGION": "us-east-1",
        "MINIO_DOMAIN": DOMAIN,
        "MINIO_UPDATE": "off",
        "MINIO_CALLHOME_ENABLE": "off",
        "MINIO_BROWSER": "off",
    }
    command = [installed("minio", PACKAGE), "server", "--quiet", "--address", address, directory / "data"]
    with subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL) as server:
        try:
            endpoint = f"{'http' if authority is None else 'https'}://{address}"
            _create_first_bucket(server, requests_to(endpoint, BUCKET, authority))
            yield endpoint
        finally:
            server.kill()


def _create_first_bucket(server: subprocess.Popen[bytes], requests: SignedRequests) -> None:
    deadline = time.monotonic() + 60
    while True:
        try:
            requests.send("a new bucket", "PUT", "", {}, {})
            return
        except StoreFailed:
            if server.poll() is not None or time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def requests_to(endpoint: str, bucket: str, authority: str | None = None) -> SignedRequests:
    """Return a client that sends any request to a bucket, and does not repeat it."""
    credentials = {"access_key_id": KEY, "secret_access_key": SECRET, "token": None}
    trusted = {"root_certificate": authority} if authority is not None else {}
    connection = Connection({"read_timeout": timedelta(seconds=60), **trusted}, timedelta(0))
    return SignedRequests(connection, f"{endpoint}/{bucket}", "us-east-1", lambda: credentials)


def create_locked_bucket(endpoint: str, bucket: str, default_days: int | None = None) -> SignedRequests:
    """Create a bucket with Object Lock, and with a default retention if `default_days` is set."""
    requests = requests_to(endpoint, bucket)
    requests.send("a new bucket", "PUT", "", {}, {"x-amz-bucket-object-lock-enabled": "true"})
    if default_days is not None:
        rule = f"<Rule><DefaultRetention><Mode>GOVERNANCE</Mode><Days>{default_days}</Days></DefaultRetention></Rule>"
        body = (
            f"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>{rule}</ObjectLockConfiguration>"
        )
        checksum = {"content-md5": base64.b64encode(hashlib.md5(body.encode()).digest()).decode()}
        requests.send("the default retention", "PUT", "", {"object-lock": ""}, checksum, body.encode())
    return requests
