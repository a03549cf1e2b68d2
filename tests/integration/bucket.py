"""A real S3 server that stores one bucket in a directory."""

import ipaddress
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import NameOID
from obstore.store import S3Store

from support.programs.go_programs import build_program

BUCKET, LOCKED = "backups", "locked"
"""The bucket that always exists, and the one that `make_locked_bucket` creates."""
KEY, SECRET = "a-key", "a-secret-that-nobody-sees"
KEYS = {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET}


@contextmanager
def serving_bucket(directory: Path, *options: str, host: str = "127.0.0.1", port: int = 0) -> Iterator[str]:
    """Run the server, and yield its URL. `options` are passed to the server."""
    root = directory / "buckets"
    (root / BUCKET).mkdir(parents=True, exist_ok=True)
    with closing(socket.socket()) as free:
        free.bind((host, 0))
        port = port or free.getsockname()[1]
    environment = {**os.environ, "ROOT_ACCESS_KEY": KEY, "ROOT_SECRET_KEY": SECRET}
    versions = directory / "versions"
    versions.mkdir(exist_ok=True)
    command = [_versitygw(), "--port", f"{host}:{port}", *options, "posix", "--versioning-dir", str(versions)]
    command.append(str(root))
    with subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL) as server:
        try:
            _wait_until_it_listens(host, port)
            yield f"{'https' if '--cert' in options else 'http'}://{host}:{port}"
        finally:
            server.terminate()


def plain_client(endpoint: str, bucket: str = BUCKET, authority: str | None = None) -> S3Store:
    """Return a client for a whole bucket. `authority` is the CA of a server with TLS."""
    options = {"root_certificate": authority} if authority is not None else {"allow_http": True}
    return S3Store(bucket, endpoint=endpoint, access_key_id=KEY, secret_access_key=SECRET, client_options=options)


@dataclass(frozen=True)
class PrivateStore:
    """A server with a certificate from a private CA. `options` start another server with the same certificate."""

    endpoint: str
    directory: Path
    authority: str
    options: tuple[str, ...]


@contextmanager
def serving_private_bucket(directory: Path, host: str = "127.0.0.1") -> Iterator[PrivateStore]:
    """Like `serving_bucket`, but with TLS."""
    authority, options = authority_and_certificate(directory, host)
    with serving_bucket(directory, *options, host=host) as endpoint:
        yield PrivateStore(endpoint, directory, authority, tuple(options))


def make_locked_bucket(directory: Path, endpoint: str) -> Path:
    """Create a bucket with Object Lock on the server that uses `directory`. Return the bucket's directory."""
    administer(endpoint, "create-bucket", "--owner", KEY, "--bucket", LOCKED, "--object-lock-enabled-for-bucket")
    return directory / "buckets" / LOCKED


def administer(endpoint: str, *words: str) -> None:
    """Run one of the server's administration commands."""
    command = [_versitygw(), "admin", "--access", KEY, "--secret", SECRET, "--endpoint-url", endpoint]
    command.append("--allow-insecure")  # the server's CA is private
    done = subprocess.run([*command, *words], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr


def authority_and_certificate(directory: Path, host: str) -> tuple[str, list[str]]:
    """Create a CA and a certificate for `host`. Return the CA's PEM and the server options for that certificate."""
    authority_key, key = ec.generate_private_key(ec.SECP256R1()), ec.generate_private_key(ec.SECP256R1())
    now, issuer = datetime.now(UTC), x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "Private authority")])

    def certificate(of: ec.EllipticCurvePublicKey, subject: x509.Name, extension: x509.ExtensionType) -> str:
        builder = x509.CertificateBuilder().subject_name(subject).issuer_name(issuer).public_key(of)
        builder = builder.serial_number(x509.random_serial_number()).not_valid_before(now - timedelta(hours=1))
        builder = builder.not_valid_after(now + timedelta(days=1)).add_extension(extension, critical=False)
        return builder.sign(authority_key, hashes.SHA256()).public_bytes(Encoding.PEM).decode()

    here = x509.SubjectAlternativeName([x509.IPAddress(ipaddress.ip_address(host))])
    server = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "store")])
    (directory / "cert.pem").write_text(certificate(key.public_key(), server, here))
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    (directory / "key.pem").write_bytes(private)
    authority = certificate(authority_key.public_key(), issuer, x509.BasicConstraints(ca=True, path_length=None))
    return authority, ["--cert", str(directory / "cert.pem"), "--key", str(directory / "key.pem")]


def _versitygw() -> str:
    return str(build_program("versitygw", "github.com/versity/versitygw/cmd/versitygw"))


def _wait_until_it_listens(host: str, port: int) -> None:
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline:
        with suppress(OSError), socket.create_connection((host, port), 1):
            return
        time.sleep(0.05)
    raise AssertionError("the S3 server does not listen")
