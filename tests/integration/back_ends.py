"""The storage back ends that `test_store_contract.py` runs against.

To add one, write a context manager that starts its server on loopback and yields a `BackEnd`, and add it to
`BACK_ENDS`.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from obstore.store import LocalStore

from ccf_operator.backup import azure_credentials, gcs_credentials
from ccf_operator.contract.backup_order import AUTHORITIES, Location
from integration import azurite
from integration.bucket import BUCKET, KEYS, authority_and_certificate, plain_client, serving_bucket
from integration.gcs_stand_in import serving_gcs
from integration.minio import serving_minio
from support.service_account_keys import key_file


@dataclass(frozen=True)
class BackEnd:
    """A running back end.

    `location` has an empty prefix, and each test replaces it. `mounted` is what the backup pod mounts: the credentials,
    or the volume. `root` is an obstore client for the whole bucket, with which a test changes objects directly.

    `missing` is a location whose bucket does not exist, and `wrong_credentials` is a directory with credentials that
    the server rejects. Either is None if the back end has no such failure. No error may contain one of the `secrets`.
    `archive` moves the object with the given path to an archive tier, if the back end has one.
    """

    location: Location
    mounted: Path
    root: Any
    missing: Location | None = None
    wrong_credentials: Path | None = None
    secrets: tuple[str, ...] = field(default=(), repr=False)
    archive: Callable[[str], None] | None = None


def mount_secret(directory: Path, keys: Mapping[str, str]) -> Path:
    """Write the keys of a Secret to a new directory, as the kubelet does."""
    directory.mkdir()
    for name, value in keys.items():
        (directory / name).write_text(value)
    return directory


def _s3(directory: Path, endpoint: str, authority: str | None = None) -> BackEnd:
    keys = KEYS | ({AUTHORITIES: authority} if authority is not None else {})
    location, wrong = Location("", BUCKET, endpoint), "a-wrong-secret"
    return BackEnd(
        location,
        mount_secret(directory / "credentials", keys),
        plain_client(endpoint, authority=authority),
        missing=replace(location, bucket="another"),
        wrong_credentials=mount_secret(directory / "wrong", keys | {"AWS_SECRET_ACCESS_KEY": wrong}),
        secrets=(KEYS["AWS_SECRET_ACCESS_KEY"], wrong),
    )


@contextmanager
def _versitygw(directory: Path) -> Iterator[BackEnd]:
    with serving_bucket(directory) as endpoint:
        yield _s3(directory, endpoint)


@contextmanager
def _minio(directory: Path) -> Iterator[BackEnd]:
    authority, _ = authority_and_certificate(directory, "127.0.0.1")  # With TLS, uploads use another checksum.
    with serving_minio(directory, authority) as endpoint:
        yield _s3(directory, endpoint, authority)


@contextmanager
def _volume(directory: Path) -> Iterator[BackEnd]:
    yield BackEnd(Location(""), directory, LocalStore(directory))


@contextmanager
def _azurite(directory: Path, key: str, right: str, wrong: str) -> Iterator[BackEnd]:
    with azurite.serving_azurite(directory) as server:
        yield BackEnd(
            server.location,
            mount_secret(directory / "credentials", {key: right}),
            server.client(),
            missing=replace(server.location, bucket="another") if key == azure_credentials.KEY else None,
            wrong_credentials=mount_secret(directory / "wrong", {key: wrong}),
            secrets=(right[-20:], wrong[-20:]),
            archive=lambda path: server.put(
                f"{azurite.CONTAINER}/{path}", "comp=tier", {"x-ms-access-tier": "Archive"}
            ),
        )


def _azurite_with_key(directory: Path) -> AbstractContextManager[BackEnd]:
    return _azurite(directory, azure_credentials.KEY, azurite.KEY, azurite.WRONG_KEY)


def _azurite_with_sas(directory: Path) -> AbstractContextManager[BackEnd]:
    wrong = azurite.container_sas(key=azurite.WRONG_KEY)
    return _azurite(directory, azure_credentials.SAS_TOKEN, azurite.container_sas(), wrong)


@contextmanager
def _gcs_stand_in(directory: Path) -> Iterator[BackEnd]:
    with serving_bucket(directory) as endpoint, serving_gcs(endpoint) as server:
        yield BackEnd(
            server.location,
            mount_secret(directory / "credentials", {gcs_credentials.KEY_FILE: key_file()}),
            plain_client(endpoint),
            missing=replace(server.location, bucket="another"),
            wrong_credentials=mount_secret(directory / "wrong", {gcs_credentials.KEY_FILE: key_file("revoked")}),
            secrets=("eyJ", "MII"),  # the start of every JWT and of every RSA key
        )


BACK_ENDS = {
    "azurite-key": _azurite_with_key,
    "azurite-sas": _azurite_with_sas,
    "gcs-stand-in": _gcs_stand_in,
    "versitygw": _versitygw,
    "minio": _minio,
    "volume": _volume,
}
"""Each function takes an empty directory and returns a context manager."""
