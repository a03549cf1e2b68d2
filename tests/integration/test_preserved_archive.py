"""An archive in a MinIO bucket whose Object Lock preserves deleted and overwritten objects."""

from dataclasses import replace
from datetime import timedelta
from uuid import uuid4

import pytest

from ccf_operator.backup.archive import rules
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.restoring import restore_archive
from ccf_operator.backup.archive.signalling import ArchiverSignals, FollowerSignals
from ccf_operator.backup.opening import open_store
from ccf_operator.contract.backup_order import Location
from ccf_operator.contract.site_signals import Heartbeat
from integration.bucket import KEYS
from integration.minio import create_locked_bucket, serving_minio
from support.backups.archive_logs import order_of, ship
from support.backups.copies import wanted, written_on
from support.backups.followed_archive import FollowedArchive, entries_of, write
from support.ledgers.volumes import silent

RECORDS = range(1, 12)


@pytest.fixture(scope="module")
def endpoint(tmp_path_factory):
    with serving_minio(tmp_path_factory.mktemp("server")) as endpoint:
        create_locked_bucket(endpoint, "locked")
        yield endpoint


@pytest.fixture
def archive(tmp_path, endpoint):
    (keys := tmp_path / "keys").mkdir()
    for name, value in KEYS.items():
        (keys / name).write_text(value)
    archive = FollowedArchive(tmp_path)
    location = Location(uuid4().hex, "locked", endpoint, object_lock_mode="COMPLIANCE", object_lock_days=30)
    archive.store = open_store(location, keys)
    return archive


@pytest.fixture(autouse=True)
def service(archive):
    with written_on(archive.source) as service:
        fill(archive, service, segments=len(RECORDS) - 1)
        yield service


def fill(archive, service, segments):
    archive.log = LogWriter(archive.store)
    archive.index()
    for _ in range(segments):
        write(service)
        archive.segment()


def delete(archive, numbers):
    for number in numbers:
        archive.store.client.delete(record_path(number))


def assert_restores_everything(archive, *, warns):
    report = restore_archive(archive.standby, replace(wanted(), archive=True), archive.store, silent)
    assert entries_of(archive.standby) == entries_of(archive.source)
    assert ("deleted" in (report.annotation.backup.warning or "")) == warns


@pytest.mark.parametrize("deleted", [(1, 5), (9, 10, 11), RECORDS], ids=["earlier", "newest", "all"])
def test_restore_uses_deleted_records(archive, deleted):
    delete(archive, deleted)
    assert_restores_everything(archive, warns=RECORDS[-1] in deleted)


def test_restore_uses_overwritten_records(archive):
    for number in RECORDS:
        archive.store.client.put(record_path(number), b"overwritten")
    assert_restores_everything(archive, warns=False)


@pytest.mark.parametrize(
    ("segments", "deleted", "warns"),
    [(0, (), True), (2, (), False), (2, (1, 2, 3), True)],
    ids=["new log is behind", "new log is ahead", "new log is ahead and deleted"],
)
def test_restore_uses_the_longer_ledger_of_a_location_that_was_filled_twice(archive, service, segments, deleted, warns):
    delete(archive, RECORDS)
    fill(archive, service, segments)
    delete(archive, deleted)
    assert_restores_everything(archive, warns=warns)


@pytest.mark.parametrize("default_days", [None, 1])
def test_signals_are_replaced_in_a_locked_bucket(tmp_path, endpoint, default_days):
    create_locked_bucket(endpoint, bucket := uuid4().hex, default_days)
    log = LogWriter(open_store(Location("bank", bucket, endpoint), tmp_path / "keys"))
    ship(log)
    for state, has_unusable_image in (("UnusableImage", True), ("Ready", False)):
        ship(log)
        west = FollowerSignals(order_of("west", has_unusable_image=has_unusable_image), log.require_conditional_writes)
        west.step(log.signals, report := rules.describe(log.head))
        east = ArchiverSignals(order_of(), timedelta)
        east.step(log.signals, log, report)
        assert east.complete(report).standbys.sites["west"].state == state
        assert log.signals.read(Heartbeat).tx_id == log.head.tx_id
