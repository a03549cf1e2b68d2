"""Tests foreign objects whose names make the storage library fail an entire listing."""

import os
from pathlib import Path
from unittest.mock import Mock

import pytest
from obstore.store import LocalStore

from ccf_operator.backup import s3
from ccf_operator.backup.listing import list_location
from ccf_operator.backup.object_store import BackupStore
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.restoring import restore
from ccf_operator.backup.store_client import Version
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.backup_listing import Problem, log_line
from ccf_operator.contract.backup_order import Location, Retention
from ccf_operator.contract.backup_report import Failure
from support.backups.copies import copy, order, wanted, written_on
from support.ledgers.volumes import silent
from unit.backup.small_s3 import mounted_keys, serving_small_s3

DIRECTORIES = ("backups", "files", "expired")


def check_backups_work(directory, location, mounted):
    store = open_store(location, mounted)
    with written_on(directory / "volume"):
        for name in ("first", "second"):
            report = copy(directory / "volume", store, order(name, schedule="hourly", retention=Retention(1)))
    assert (report.verified, report.sent_bytes, report.removed, report.retention_failed) == (True, 0, ("first",), False)
    listing = list_location(location, mounted)
    assert [(one.problem, one.key.isprintable()) for one in listing.skipped] == [(Problem.FOREIGN, True)]
    assert "second" in log_line(listing)
    (directory / "new").mkdir()
    assert restore(directory / "new", wanted(), store, silent).annotation.backup.name == "second"


@pytest.mark.parametrize("name", ["/second.json", "./notes", "a\tb"])
def test_an_unusual_key_in_a_bucket_hides_no_backup(tmp_path, name):
    with serving_small_s3() as server:
        for directory in DIRECTORIES:
            server.store(f"bank/{directory}/{name}", b"")
        check_backups_work(tmp_path, server.location(), mounted_keys(tmp_path))


@pytest.mark.parametrize(
    ("name", "create"),
    [(b"Icon\r", Path.touch), (b"caf\xe9", Path.touch), (b"latest", lambda link: link.symlink_to("."))],
)
def test_an_unusual_file_on_a_volume_hides_no_backup(tmp_path, name, create):
    for directory in DIRECTORIES:
        (parent := tmp_path / "share" / "bank" / directory).mkdir(parents=True)
        create(parent / os.fsdecode(name))
        (parent / "unfinished.json#123").touch()
    check_backups_work(tmp_path, Location(prefix="bank"), tmp_path / "share")


def test_a_store_without_another_listing_names_the_object(tmp_path):
    (tmp_path / "backups").mkdir()
    (tmp_path / "backups" / "Icon\r").touch()
    with pytest.raises(StoreFailed, match=r"Icon.*Delete or rename") as raised:
        BackupStore(LocalStore(tmp_path)).manifest_names()
    assert raised.value.failure is Failure.REQUEST_REJECTED


def answering(*pages):
    documents = (f"<Result><EncodingType>url</EncodingType>{page}</Result>".encode() for page in pages)
    return Mock(send=Mock(side_effect=[({}, one) for one in documents]))


def test_every_page_of_encoded_keys_is_read():
    row = "<Contents><Key>{}</Key><Size>1</Size><LastModified>2026-03-01T12:00:00.000Z</LastModified></Contents>"
    more = "<IsTruncated>true</IsTruncated><NextContinuationToken>a+b</NextContinuationToken>"
    requests = answering(row.format("bank/files/%01") + more, row.format("bank%2Ffiles%2Fa"))
    listed = [one["path"] for page in s3.list_objects(requests, "bank/", "files") for one in page]
    assert listed == ["files/\x01", "files/a"]
    assert requests.send.call_args.args[3]["continuation-token"] == "a+b"


def test_versions_are_listed_with_encoded_keys():
    requests = answering(
        "<IsTruncated>true</IsTruncated><NextKeyMarker>bank/files/%01</NextKeyMarker>",
        "<Version><Key>bank%2Ffiles%2Fa</Key><VersionId>1</VersionId></Version>",
    )
    assert s3.earlier_versions(requests, "bank/", "files/") == [Version("files/a", "1")]
    assert requests.send.call_args.args[3].items() >= {"encoding-type": "url", "key-marker": "bank/files/\x01"}.items()
