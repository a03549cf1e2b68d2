"""Tests object storage that fails during a backup. The cause is reported, and the next attempt resumes the upload."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from ccf_operator.backup.__main__ import main
from ccf_operator.contract.backup_order import Location, dump_order
from ccf_operator.contract.backup_report import BackupReport, Failure, parse_report
from ccf_operator.model.txid import TxID
from integration.bucket import BUCKET, KEY, SECRET, serving_bucket
from integration.faulty_store import FaultyStore, cut, faulty, refuse
from support.backups.copies import order
from support.ledgers.volumes import with_snapshots

DEADLINE = 4.0
"""The number of seconds that a backup may run without progress."""


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    with serving_bucket(tmp_path_factory.mktemp("s3")) as endpoint:
        yield endpoint


@pytest.fixture
def store(server: str) -> Iterator[FaultyStore]:
    with faulty(server) as between:
        yield between


class Copier:
    """Runs the program of the backup pod."""

    def __init__(self, place: Path, store: FaultyStore) -> None:
        self._place, self._store = place, store
        with_snapshots(place / "volume")
        for directory in ("keys", "scratch"):
            (place / directory).mkdir()
        self.use_keys(KEY, SECRET)

    def use_keys(self, key: str, secret: str) -> None:
        """Write these credentials to the mounted Secret."""
        (self._place / "keys" / "AWS_ACCESS_KEY_ID").write_text(key)
        (self._place / "keys" / "AWS_SECRET_ACCESS_KEY").write_text(secret)

    def run(self) -> BackupReport:
        """Run a backup, and return its report."""
        location = Location(f"{self._place.name}/bank", BUCKET, self._store.endpoint)
        wanted = dump_order(order("first", location=location, progress_deadline=DEADLINE))
        paths = {"volume": "volume", "scratch": "scratch", "store": "keys", "termination-log": "report"}
        arguments = [part for option, name in paths.items() for part in (f"--{option}", str(self._place / name))]
        main(["copy", "--order", wanted, *arguments])
        report = parse_report((self._place / "report").read_text())
        assert report is not None
        return report


@pytest.fixture
def copier(tmp_path: Path, store: FaultyStore) -> Copier:
    return Copier(tmp_path, store)


@pytest.mark.parametrize(
    ("trouble", "failure"),
    [
        (refuse(503, "SlowDown"), Failure.STORE_FAILING),
        (refuse(500, "InternalError"), Failure.STORE_FAILING),
        (refuse(507, "XMinioStorageFull"), Failure.STORE_FULL),
        (refuse(403, "QuotaExceeded"), Failure.STORE_FULL),
        (refuse(403, "InvalidAccessKeyId"), Failure.ACCESS_DENIED),
        (cut, Failure.STORE_UNREACHABLE),
    ],
    ids=["slow-down", "error", "full", "over-quota", "keys-rotated", "gone"],
)
def test_storage_failure_is_classified_and_the_retry_resumes_the_upload(
    copier: Copier, store: FaultyStore, trouble: Callable[[str, str], None], failure: Failure
) -> None:
    store.after_files(2, trouble)
    failed = copier.run()
    assert (failed.tx_id, failed.failure) == (None, failure), failed.problem
    store.before = lambda _method, _path: None
    already = set(store.stored)
    assert len(already) >= 2
    made = copier.run()
    assert (made.tx_id, made.verified) == (TxID(2, 167), True)
    assert 0 < made.sent_bytes < made.bytes
    assert len(store.stored) == len(set(store.stored))


def test_backup_fails_as_unreachable_if_the_storage_stops_responding(copier: Copier, store: FaultyStore) -> None:
    store.after_files(2, store.hang)
    failed = copier.run()
    assert (failed.tx_id, failed.failure) == (None, Failure.STORE_UNREACHABLE), failed.problem


def test_backup_is_incomplete_until_its_manifest_is_stored(copier: Copier, store: FaultyStore) -> None:
    def before(method: str, path: str) -> None:
        if method == "PUT" and path.endswith("/first.json"):
            refuse(500, "InternalError")(method, path)

    store.before = before
    assert copier.run().tx_id is None
    store.before = lambda _method, _path: None
    made = copier.run()
    assert (made.sent_bytes, made.verified) == (0, True)


def test_wrong_credentials_report_access_denied_and_corrected_credentials_succeed(copier: Copier) -> None:
    copier.use_keys(KEY, "rotated")
    refused = copier.run()
    assert refused.failure is Failure.ACCESS_DENIED
    copier.use_keys(KEY, SECRET)
    assert copier.run().verified
