"""Backups on a volume: what is synced to disk, and file systems that lack features."""

import errno
import os
from pathlib import Path

import pytest

from ccf_operator.backup.object_store import Corrupted
from ccf_operator.backup.opening import open_store
from ccf_operator.backup.store_client import PART
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.backup.volume import open_volume
from ccf_operator.contract.backup_order import Location
from ccf_operator.contract.backup_report import Failure
from support.backups.copies import chunk, copy, order, written_on


@pytest.fixture
def volume(tmp_path):
    with written_on(tmp_path / "volume") as service:
        chunk(service)
    return tmp_path / "volume"


@pytest.fixture
def share(tmp_path):
    (tmp_path / "share").mkdir()
    return tmp_path / "share"


def path_of(descriptor):
    return Path(f"/proc/self/fd/{descriptor}").readlink()


def fail(monkeypatch, function, number, when=lambda *_: True):
    """Make a function of `os` fail. Return the list of the calls that failed."""
    real, failed = getattr(os, function), []

    def failing(*arguments, **options):
        if when(*arguments):
            failed.append(arguments)
            raise OSError(number, os.strerror(number))
        return real(*arguments, **options)

    monkeypatch.setattr(os, function, failing)
    return failed


@pytest.mark.linux
def test_a_manifest_appears_only_after_its_files_are_on_disk(volume, share, monkeypatch):
    """The model keeps only what was synced: the content of a file, and the entries of a directory."""
    contents, entries, sync = set(), set(), os.fsync

    def survives(path):
        names = [one for one in (path, *path.parents) if share in one.parents]
        return path.stat().st_ino in contents and entries.issuperset(names)

    def recording(descriptor):
        path = path_of(descriptor)
        if path.is_dir():
            entries.update(path.iterdir())
        elif share in path.parents:
            assert not (share / "default/bank/backups/first.json").exists()
            if path.parent.name == "backups":
                assert all(map(survives, share.glob("default/bank/files/*")))
            contents.add(path.stat().st_ino)
        sync(descriptor)

    monkeypatch.setattr(os, "fsync", recording)
    assert copy(volume, open_store(Location("default/bank"), share), order("first")).verified
    stored = [path for path in share.rglob("*") if path.is_file()]
    assert [survives(path) for path in stored] == [True] * 3


@pytest.mark.parametrize("number", [errno.EPERM, errno.EOPNOTSUPP, errno.EACCES], ids=errno.errorcode.get)
@pytest.mark.linux
def test_a_share_needs_no_hard_links_permissions_or_directory_sync(volume, share, monkeypatch, number):
    links = fail(monkeypatch, "link", number)
    fail(monkeypatch, "chmod", errno.EPERM)
    fail(monkeypatch, "fsync", errno.EINVAL, lambda it: path_of(it).is_dir() and path_of(it).is_relative_to(share))
    store = open_store(Location("bank"), share)
    assert copy(volume, store, order("first")).verified
    assert links
    with pytest.raises(FileExistsError):
        store.add_manifest(store.manifest("first"))
    assert [path.name for path in (share / "bank/backups").iterdir()] == ["first.json"]


@pytest.mark.parametrize("has_links", [True, False])
def test_a_manifest_that_appears_during_a_write_is_kept(share, monkeypatch, has_links):
    client, manifest = open_volume(share, "bank"), share / "bank/backups/first.json"
    manifest.parent.mkdir()
    if not has_links:
        fail(monkeypatch, "link", errno.EPERM)
    monkeypatch.setattr(os, "fsync", lambda _descriptor: manifest.exists() or manifest.write_text("theirs"))
    with pytest.raises(FileExistsError):
        client.create("backups/first.json", b"ours")
    assert manifest.read_text() == "theirs"


@pytest.mark.parametrize(
    ("number", "failure"),
    [
        (errno.EIO, Failure.STORE_FAILING),
        (errno.EDQUOT, Failure.STORE_FULL),
        (errno.EROFS, Failure.ACCESS_DENIED),
        (errno.EHOSTDOWN, Failure.STORE_UNREACHABLE),
    ],
)
@pytest.mark.parametrize("of_directory", [False, True])
@pytest.mark.linux
def test_a_failed_sync_fails_the_backup(volume, share, monkeypatch, number, failure, of_directory):
    store = open_store(Location("bank"), share)
    fail(monkeypatch, "fsync", number, lambda it: path_of(it).is_dir() == of_directory)
    with pytest.raises(StoreFailed) as failed:
        copy(volume, store, order("first"))
    assert failed.value.failure is failure
    assert (store.manifest_names(), list(share.rglob("*#*"))) == ([], [])


def test_large_file_with_a_wrong_digest_is_not_stored(share, tmp_path):
    (tmp_path / "large").write_bytes(bytes(PART + 1))
    with pytest.raises(Corrupted):
        open_store(Location("bank"), share).add_file(tmp_path / "large", "0" * 64, PART + 1)
    assert list((share / "bank/files").iterdir()) == []
