"""What backups need from storage. Every test runs against every back end in `back_ends.py`, without an API server."""

import hashlib
import os
import uuid
from dataclasses import replace

import obstore
import pytest

from ccf_operator.backup.archive import listing_hint
from ccf_operator.backup.archive.claiming import claim
from ccf_operator.backup.archive.log import Moved
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.object_store import Corrupted
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.restoring import NotRestored, restore
from ccf_operator.backup.searching import search
from ccf_operator.backup.store_client import PART
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.backup.verification import verify_stored
from ccf_operator.contract.backup_report import Failure
from ccf_operator.model.txid import TxID
from integration.back_ends import BACK_ENDS
from support.backups.archive_logs import failover, ship
from support.backups.copies import copy, order, wanted
from support.ledgers.volumes import silent, with_snapshots


@pytest.fixture(scope="module", params=BACK_ENDS)
def back_end(request, tmp_path_factory):
    with BACK_ENDS[request.param](tmp_path_factory.mktemp(request.param)) as running:
        yield running


@pytest.fixture
def location(back_end):
    return replace(back_end.location, prefix=f"{uuid.uuid4().hex}/bank")


@pytest.fixture
def store(back_end, location):
    return open_store(location, back_end.mounted)


@pytest.fixture
def volume(tmp_path):
    with_snapshots(tmp_path / "volume")
    return tmp_path / "volume"


@pytest.fixture
def empty_volume(tmp_path):
    (tmp_path / "new").mkdir()
    return tmp_path / "new"


def test_a_backup_is_verified_and_restored(store, volume, empty_volume):
    report = copy(volume, store, order("first"))
    assert (report.tx_id, report.verified, report.problem) == (TxID(2, 167), True, None)
    assert copy(volume, store, order("second")).sent_bytes == 0
    assert restore(empty_volume, wanted(), store, silent).annotation.high_water_mark == TxID(2, 167)


def test_search_reports_empty_only_for_a_readable_location_without_backups(back_end, location, store, volume):
    assert search(location, back_end.mounted, ())[0] == "Empty"
    for unreadable in ((back_end.missing, back_end.mounted), (location, back_end.wrong_credentials)):
        if None not in unreadable:
            with pytest.raises(StoreFailed):
                search(*unreadable, ())
    copy(volume, store, order("first", verify=False))
    assert search(location, back_end.mounted, ())[0] == "Found"


def test_a_manifest_is_never_overwritten(store, volume):
    copy(volume, store, order("first"))
    first = store.manifest("first")
    assert copy(volume, store, order("first", backup_uid="another")).tx_id is None
    with pytest.raises(FileExistsError):
        store.add_manifest(first.model_copy(update={"backup_uid": "another"}))
    assert store.manifest("first") == first


def test_an_upload_to_the_archive_loses_to_an_earlier_claim(store):
    east = LogWriter(store)
    ship(east, 3)
    report = claim(failover(), LogWriter(store))
    assert (report.result, report.tx_id) == ("Done", TxID(2, 3))
    with pytest.raises(Moved):
        ship(east)
    assert east.refresh_head().ownership.owner.name == "west"


def test_hint_for_listings_can_be_replaced_and_can_be_wrong(store):
    ship(LogWriter(store), 3)
    for number in (2, 900):
        listing_hint.write(store.client, number)
        assert (listing_hint.read(store.client), LogWriter(store).refresh_head().number) == (number, 3)


def test_a_large_file_is_uploaded_in_parts(store, tmp_path):
    content = os.urandom(2 * PART + 17)
    digest = hashlib.sha256(content).hexdigest()
    (tmp_path / "large").write_bytes(content)
    store.add_file(tmp_path / "large", digest, len(content))
    store.read_file(digest, tmp_path / "back")
    assert (tmp_path / "back").read_bytes() == content
    store.remove_file(digest)
    store.remove_file(digest)
    assert store.files() == {}


def test_missing_bucket_is_reported_as_no_bucket(back_end, tmp_path):
    if back_end.missing is None:
        pytest.skip("this back end has no buckets, or its credentials are valid for only one")
    store = open_store(back_end.missing, back_end.mounted)
    for request in (store.files, lambda: verify_stored(store, "first", tmp_path, silent)):
        with pytest.raises(StoreFailed) as missing:
            request()
        assert missing.value.failure is Failure.NO_BUCKET


def test_a_missing_file_is_damage_that_the_next_backup_repairs(store, volume, tmp_path):
    copy(volume, store, order("first"))
    store.remove_file(store.manifest("first").chunks[1].digest)
    assert verify_stored(store, "first", tmp_path / "scratch", silent).verified is False
    assert copy(volume, store, order("second", verify=False)).sent_bytes > 0
    assert verify_stored(store, "first", tmp_path / "scratch", silent).verified


def test_archived_file_is_reported_and_uploaded_again(back_end, location, store, volume, tmp_path):
    if back_end.archive is None:
        pytest.skip("this back end has no archive tier")
    copy(volume, store, order("first"))
    back_end.archive(f"{location.prefix}/files/{store.manifest('first').chunks[1].digest}")
    with pytest.raises(StoreFailed) as archived:
        verify_stored(store, "first", tmp_path / "scratch", silent)
    assert archived.value.failure is Failure.OBJECT_ARCHIVED
    assert copy(volume, store, order("second", verify=False)).sent_bytes > 0
    assert verify_stored(store, "first", tmp_path / "scratch", silent).verified


def test_wrong_credentials_are_reported_as_access_denied_without_their_values(back_end, location):
    if back_end.wrong_credentials is None:
        pytest.skip("this back end checks no credentials")
    with pytest.raises(StoreFailed) as refused:
        open_store(location, back_end.wrong_credentials).files()
    assert refused.value.failure is Failure.ACCESS_DENIED
    assert [secret for secret in back_end.secrets if secret in str(refused.value)] == []


def test_a_changed_backup_is_neither_verified_nor_restored(back_end, location, store, volume, empty_volume):
    copy(volume, store, order("first"))
    chunk = f"{location.prefix}/files/{store.manifest('first').chunks[1].digest}"
    manifest = f"{location.prefix}/backups/first.json"

    def read(path):
        return bytes(obstore.get(back_end.root, path).bytes())

    intact = read(chunk)
    obstore.put(back_end.root, chunk, intact[:-1] + b"x")
    assert copy(volume, store, order("first")).verified is False
    with pytest.raises(Corrupted):
        restore(empty_volume, wanted("first"), store, silent)
    obstore.put(back_end.root, chunk, intact)

    obstore.put(back_end.root, manifest, read(manifest).replace(b"2.167", b"2.166"))
    assert "2.166" in copy(volume, store, order("first")).problem
    with pytest.raises(NotRestored, match=r"2\.166"):
        restore(empty_volume, wanted("first"), store, silent)
    assert not (empty_volume / "gen-0").exists()
