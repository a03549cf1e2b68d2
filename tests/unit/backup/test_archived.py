"""A lifecycle rule moves objects to an archive tier, where they are listed but cannot be read."""

import hashlib
from datetime import UTC, datetime, timedelta

import pytest

from ccf_operator.backup import repairs
from ccf_operator.backup.object_store import Corrupted
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.restoring import restore
from ccf_operator.backup.store_errors import Archived
from ccf_operator.contract.backup_order import Retention
from support.backups.copies import chunk, copy, order, wanted, written_on
from support.ledgers.volumes import silent
from unit.backup.small_s3 import mounted_keys, serving_small_s3

pytestmark = pytest.mark.component


@pytest.fixture
def s3():
    with serving_small_s3() as served:
        yield served


@pytest.fixture
def store(s3, tmp_path):
    return open_store(s3.location(), mounted_keys(tmp_path))


@pytest.fixture
def first(store, tmp_path):
    """The report of a backup of six chunks. The ledger has grown since."""
    with written_on(tmp_path / "volume") as service:
        for _ in range(5):
            chunk(service)
        report = copy(tmp_path / "volume", store, order("first"))
        chunk(service)
    return report


def archive(s3, keys, upload="replaces it"):
    """Archive objects. `upload` is what happens to a later upload with the same key."""
    keys = set(keys)

    def refuse(request):
        if request.method == "DELETE" or (request.method == "PUT" and upload == "replaces it"):
            keys.discard(request.key)
        is_refused = request.method == "GET" or upload == "is refused"
        return (403, "InvalidObjectState") if request.key in keys and is_refused else None

    s3.refuse = refuse
    return keys


def files(s3):
    return [key for key in s3.objects if key.startswith("bank/files/")]


@pytest.mark.parametrize("verify", ["Full", "Incremental", "None"])
@pytest.mark.parametrize("which", ["one file", "all files", "everything"])
def test_a_new_backup_uploads_archived_files_again(s3, store, first, tmp_path, verify, which):
    archive(s3, {"one file": files(s3)[2:3], "all files": files(s3), "everything": s3.objects}[which])
    base = first.manifest_digest if verify == "Incremental" else None
    report = copy(tmp_path / "volume", store, order("second", verify=verify != "None", base=base))
    (tmp_path / "new").mkdir()
    assert restore(tmp_path / "new", wanted("second"), store, silent).annotation.high_water_mark == report.tx_id
    assert (report.sent_bytes == report.bytes) == (which != "one file")


@pytest.mark.parametrize("upload", ["is refused", "inherits the tier"])
def test_an_archived_object_is_deleted_if_an_upload_does_not_replace_it(s3, store, first, tmp_path, upload):
    remaining = archive(s3, s3.objects, upload)
    assert copy(tmp_path / "volume", store, order("second")).verified
    assert remaining == {"bank/backups/first.json"}


def test_an_archived_object_is_not_deleted_for_a_damaged_source(s3, store, tmp_path):
    digest = hashlib.sha256(b"intact").hexdigest()
    s3.store(f"bank/files/{digest}", b"intact")
    archive(s3, s3.objects, "is refused")
    (tmp_path / "chunk").write_bytes(b"broken")
    with pytest.raises(Corrupted):
        store.replace_file(tmp_path / "chunk", digest, 6)
    assert list(s3.objects.values()) == [b"intact"]


def test_a_file_that_disappears_before_it_is_read_back_is_uploaded_again(s3, store, first, tmp_path):
    earlier, lost = set(files(s3)), []

    def lose_one_new_file(request):
        if request.method == "GET" and request.key in set(files(s3)) - earlier and not lost:
            lost.append(request.key)
            del s3.objects[request.key]

    s3.refuse = lose_one_new_file
    assert copy(tmp_path / "volume", store, order("second")).verified
    assert lost[0] in s3.objects


def test_a_backup_fails_if_new_objects_are_archived_immediately(s3, store, first, tmp_path):
    s3.refuse = lambda request: (409, "BlobArchived") if request.method == "GET" and "/files/" in request.key else None
    with pytest.raises(Archived):
        copy(tmp_path / "volume", store, order("second", verify=False))
    assert store.manifest_names() == ["first"]


def test_a_sample_of_a_long_ledger_includes_its_oldest_file(s3, store, first, tmp_path, monkeypatch):
    monkeypatch.setattr(repairs, "SAMPLE", 1)
    s3.requests.clear()
    copy(tmp_path / "volume", store, order("second", verify=False))
    assert len([one for one in s3.requests if one.method == "GET" and "/files/" in one.key]) <= 3
    s3.written_at[files(s3)[3]] -= timedelta(days=30)
    remaining = archive(s3, files(s3)[3:6])
    copy(tmp_path / "volume", store, order("third", verify=False))
    assert remaining == set()


def test_retention_keeps_the_files_of_an_archived_manifest(s3, store, first, tmp_path):
    s3.store(snapshot := f"bank/files/{'0' * 64}", b"perhaps a snapshot of the first backup")
    archive(s3, ["bank/backups/first.json"])
    hourly = order("second", schedule="hourly", retention=Retention(keep_last=1))
    assert copy(tmp_path / "volume", store, hourly, datetime.now(UTC) + timedelta(days=2)).verified
    assert snapshot in s3.objects
