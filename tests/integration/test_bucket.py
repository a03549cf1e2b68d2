"""A bucket of a real S3 server."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.backup.object_store import PART, Corrupted, StoreFailed, open_store
from ccf_operator.backup.restoring import NotRestored, restore
from ccf_operator.contract.backup_order import Location
from ccf_operator.model.txid import TxID
from integration.bucket import BUCKET, KEY, SECRET, serving_bucket
from unit.backup.copies import copy, order, wanted
from unit.stage.volumes import silent, with_snapshots


@pytest.fixture(scope="module")
def directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Of the server, with all that is stored."""
    return tmp_path_factory.mktemp("s3")


@pytest.fixture(scope="module")
def location(directory: Path) -> Iterator[Location]:
    with serving_bucket(directory) as endpoint:
        yield Location(prefix="default/bank", bucket=BUCKET, endpoint=endpoint)


@pytest.fixture
def credentials(tmp_path: Path) -> Path:
    mounted = tmp_path / "credentials"
    mounted.mkdir()
    (mounted / "AWS_ACCESS_KEY_ID").write_text(f"{KEY}\n")
    (mounted / "AWS_SECRET_ACCESS_KEY").write_text(SECRET)
    return mounted


def test_a_ledger_is_copied_to_a_bucket_and_read_back(location: Location, credentials: Path, tmp_path: Path) -> None:
    with_snapshots(tmp_path / "volume")
    store = open_store(location, credentials)
    report = copy(tmp_path / "volume", store, order("first"))
    assert (report.tx_id, report.verified, report.problem) == (TxID(2, 167), True, None)
    assert copy(tmp_path / "volume", store, order("second")).sent_bytes == 0
    again = copy(tmp_path / "volume", store, order("first", backup_uid="another"))
    assert "first" in (again.problem or "")
    with pytest.raises(FileExistsError):
        store.add_manifest(store.manifest("first"))


def test_a_large_file_is_sent_in_parts_and_comes_back_whole(
    location: Location, credentials: Path, tmp_path: Path
) -> None:
    content = os.urandom(3 * PART + 17)
    digest = hashlib.sha256(content).hexdigest()
    (tmp_path / "large").write_bytes(content)
    store = open_store(location, credentials)
    store.add_file(tmp_path / "large", digest, len(content))
    store.read_file(digest, tmp_path / "back")
    assert (tmp_path / "back").read_bytes() == content
    store.remove_file(digest)
    assert digest not in store.files()


def test_what_the_store_refuses_is_said_without_the_credentials(location: Location, credentials: Path) -> None:
    with pytest.raises(StoreFailed) as missing:
        open_store(replace(location, bucket="another"), credentials).files()
    (credentials / "AWS_SECRET_ACCESS_KEY").write_text("wrong")
    with pytest.raises(StoreFailed) as refused:
        open_store(location, credentials).files()
    assert "NoSuchBucket" in str(missing.value)
    assert "SignatureDoesNotMatch" in str(refused.value)
    assert SECRET not in str(refused.value) + str(missing.value)


def test_nothing_that_was_tampered_with_passes_for_whole_or_is_restored(
    directory: Path, location: Location, credentials: Path, tmp_path: Path
) -> None:
    with_snapshots(tmp_path / "volume")
    store = open_store(replace(location, prefix="tampered"), credentials)
    copy(tmp_path / "volume", store, order("first"))
    (tmp_path / "new").mkdir()
    there = directory / "buckets" / BUCKET / "tampered"
    chunk, manifest = there / "files" / store.manifest("first").chunks[1].digest, there / "backups" / "first.json"

    whole = chunk.read_bytes()
    chunk.write_bytes(whole[:-1] + b"x")
    assert copy(tmp_path / "volume", store, order("first")).verified is False
    with pytest.raises(Corrupted):
        restore(tmp_path / "new", wanted("first"), store, silent)
    chunk.write_bytes(whole)

    manifest.write_text(manifest.read_text().replace("2.167", "2.166"))
    assert "2.166" in (copy(tmp_path / "volume", store, order("first")).problem or "")
    with pytest.raises(NotRestored, match=r"2\.166"):
        restore(tmp_path / "new", wanted("first"), store, silent)
    assert not (tmp_path / "new" / "gen-0").exists()
