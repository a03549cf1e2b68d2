"""A search reports an empty location only if it has proof."""

import json
import shutil
import socket
from datetime import timedelta

import pytest

from ccf_operator.backup.__main__ import main
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.store_client import Version
from ccf_operator.contract.backup_listing import dump_location
from ccf_operator.contract.backup_order import Location
from ccf_operator.contract.backup_search import parse_report
from support.backups.copies import copy, order, store_in
from support.ledgers.volumes import with_snapshots
from unit.backup.small_s3 import mounted_keys, serving_small_s3

BANK = Location("prod/bank")


@pytest.fixture
def search(tmp_path):
    def run(location=BANK, mounted=tmp_path, own="new"):
        log = tmp_path / "report"
        options = [f"--store={mounted}", f"--termination-log={log}", "--own", own]
        code = main(["search", "--order", dump_location(location), *options])
        result, _ = parse_report(log.read_text())
        assert code == (result == "Failed")
        return result

    return run


@pytest.fixture
def manifest(tmp_path):
    with_snapshots(tmp_path / "volume")
    copy(tmp_path / "volume", store_in(tmp_path / "written"), order("first"))
    [written] = (tmp_path / "written").rglob("first.json")
    shutil.copytree(written.parent.parent, tmp_path / BANK.prefix)
    return tmp_path / BANK.prefix / "backups/first.json"


def test_pvc_is_empty_only_if_it_is_mounted(search, tmp_path):
    assert search(mounted=tmp_path / "absent") == "Failed"
    assert search() == "Empty"
    assert not (tmp_path / "prod").exists()
    (tmp_path / BANK.prefix / "files").mkdir(parents=True)
    assert search() == "Empty"


def test_unreachable_endpoint_is_not_empty(search, tmp_path, monkeypatch):
    monkeypatch.setattr("ccf_operator.backup.searching.REQUEST_TIMEOUT", timedelta(milliseconds=100))
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        location = Location(BANK.prefix, "backups", f"http://127.0.0.1:{closed.getsockname()[1]}")
        assert search(location, mounted_keys(tmp_path)) == "Failed"
    assert "prod/bank in bucket backups" in (tmp_path / "report").read_text()


def test_search_needs_no_access_to_the_directory_of_an_archive(search, tmp_path):
    with serving_small_s3() as s3:
        s3.refuse = lambda request: (403, "AccessDenied") if "archive" in request.query.get("prefix", "") else None
        assert search(s3.location(), mounted_keys(tmp_path)) == "Empty"


def test_backups_are_attributed_to_their_network(search, manifest):
    assert search() == "Found"
    assert search(own=order("first").network_uid) == "Own"


def test_parent_of_a_location_is_not_empty(search, manifest):
    assert search(Location("prod")) == "Failed"


def test_chunks_without_a_manifest_are_not_empty(search, manifest):
    manifest.unlink()
    assert search() == "Failed"


@pytest.mark.parametrize("content", ["", "{", "{}", None], ids=["truncated", "damaged", "foreign", "newer"])
def test_unreadable_manifest_is_not_empty(search, manifest, content):
    shutil.rmtree(manifest.parent.parent / "files")
    manifest.write_text(json.dumps(json.loads(manifest.read_text()) | {"version": 99}) if content is None else content)
    assert search() == "Failed"


def test_deleted_objects_of_a_versioned_bucket_are_not_empty(search, tmp_path, monkeypatch):
    (tmp_path / BANK.prefix).mkdir(parents=True)
    monkeypatch.setattr(BackupStore, "earlier_versions", lambda _, start: [Version(f"{start}first.json", "1")])
    assert search() == "Failed"


@pytest.mark.parametrize(
    ("query", "refusal", "result"),
    [
        ("prefix", None, "Empty"),
        ("prefix", (403, "InvalidAccessKeyId"), "Failed"),
        ("prefix", (404, "NoSuchBucket"), "Failed"),
        ("prefix", (404, ""), "Failed"),
        ("prefix", (200, ""), "Failed"),
        (None, (200, "NotAListing"), "Failed"),
        ("versions", (403, "AccessDenied"), "Failed"),
        ("versions", (501, "NotImplemented"), "Empty"),
    ],
)
def test_bucket_is_empty_only_if_it_can_be_listed(search, tmp_path, query, refusal, result):
    with serving_small_s3() as server:
        server.refuse = lambda request: refusal if query in (None, *request.query) else None
        assert search(server.location(), mounted_keys(tmp_path)) == result
        assert {request.method for request in server.requests} == {"GET"}
