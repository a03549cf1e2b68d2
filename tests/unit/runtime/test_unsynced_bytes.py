"""Pages that are not yet on disk count toward a pod's memory limit, so every writer of large files syncs in pieces."""

import errno
import itertools
import os
import random
from io import BytesIO

import pytest

from ccf_operator.backup.archive.local_ledger import LocalLedger
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.backup.volume import open_volume
from ccf_operator.ccf.ledger.entries import FILE_HEADER
from ccf_operator.contract.backup_report import Failure
from ccf_operator.runtime import disk_sync
from ccf_operator.stage.durable_files import copy_file, copy_stream_unsynced
from support.backups.copies import store_in, written_on

LIMIT = 1000
CONTENT = random.Random(0).randbytes(10 * LIMIT + 7)


@pytest.fixture
def most_unsynced(monkeypatch):
    """Return a function that gives the most bytes of a file that were ever written but not synced."""
    sizes, sync = {}, os.fsync

    def recording(descriptor):
        found = os.fstat(descriptor)
        sizes.setdefault(found.st_ino, []).append(found.st_size)
        sync(descriptor)

    def measure(path):
        synced = [0, *sizes.get(path.stat().st_ino, ()), path.stat().st_size]
        return max(after - before for before, after in itertools.pairwise(synced))

    monkeypatch.setattr(disk_sync, "MAX_UNSYNCED", LIMIT)
    monkeypatch.setattr(os, "fsync", recording)
    return measure


def back_up_in_parts(target):
    pieces = [CONTENT[start : start + 300] for start in range(0, len(CONTENT), 300)]
    open_volume(target.parents[1], "").put_parts(f"files/{target.name}", lambda: iter(pieces))


def back_up_at_once(target):
    open_volume(target.parents[1], "").put(f"files/{target.name}", CONTENT)


def restore(target):
    store, source = store_in(target.with_name("store")), target.with_name("source")
    source.write_bytes(CONTENT)
    store.read_file(store.ensure_file(source, len(CONTENT), ()), target)


def copy_on_volume(target):
    target.with_name("source").write_bytes(CONTENT)
    copy_file(target.with_name("source"), target)


def receive(target):
    copy_stream_unsynced(BytesIO(CONTENT), len(CONTENT), target, lambda _written: None)


@pytest.mark.parametrize("write", [back_up_in_parts, back_up_at_once, restore, copy_on_volume, receive])
def test_large_file_is_synced_in_pieces(tmp_path, most_unsynced, write):
    target = tmp_path / "files" / "large"
    target.parent.mkdir()
    write(target)
    assert target.read_bytes() == CONTENT
    assert most_unsynced(target) == LIMIT


def test_open_chunk_of_a_standby_is_synced_in_pieces(tmp_path, most_unsynced):
    with written_on(tmp_path / "active") as service:
        for _ in range(3):
            service.write_transactions(20)
            service.sign()
    closed, growing = sorted((tmp_path / "active/gen-0/ledger").iterdir(), key=lambda it: not it.suffix)
    (copied := tmp_path / "standby").mkdir()
    ledger = LocalLedger(tmp_path, copied)
    content = closed.read_bytes()
    ledger.append(content[FILE_HEADER : int.from_bytes(content[:FILE_HEADER], "little")])
    ledger.append(growing.read_bytes()[FILE_HEADER:])
    assert (copied / growing.name).read_bytes() == growing.read_bytes()
    assert growing.stat().st_size > 2 * LIMIT >= most_unsynced(copied / growing.name)


def test_backup_pvc_that_fails_a_sync_in_the_middle_keeps_no_file(tmp_path, monkeypatch):
    """Linux reports a failed write to only one sync, so the final one would succeed."""
    (tmp_path / "files").mkdir()
    client, errors = open_volume(tmp_path, ""), [OSError(errno.ENOSPC, "No space left on device")]

    def fail_once(descriptor):
        if errors and os.fstat(descriptor).st_size == LIMIT:
            raise errors.pop()

    monkeypatch.setattr(disk_sync, "MAX_UNSYNCED", LIMIT)
    monkeypatch.setattr(os, "fsync", fail_once)
    with pytest.raises(StoreFailed) as failed:
        client.put("files/large", CONTENT)
    assert failed.value.failure is Failure.STORE_FULL
    assert list((tmp_path / "files").iterdir()) == []
