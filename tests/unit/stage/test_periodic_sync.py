import errno
import os
import signal
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest

from ccf_operator.runtime import directory_watch
from ccf_operator.stage import periodic_sync
from ccf_operator.stage.periodic_sync import LedgerSyncer


@pytest.fixture(autouse=True, params=[True, False], ids=["with inotify", "without inotify"])
def has_inotify(request, monkeypatch):
    def refuse(*_arguments):
        raise OSError(errno.EMFILE, os.strerror(errno.EMFILE))

    if not request.param:
        monkeypatch.setattr(directory_watch, "call_libc", refuse)
    return request.param


@pytest.fixture
def synced(monkeypatch):
    """The names of the files that were synced. The directory is `.`."""
    names = []
    monkeypatch.setattr(periodic_sync, "sync_file", lambda path: names.append(path.name))
    monkeypatch.setattr(periodic_sync, "sync_directory", lambda _path: names.append("."))
    monkeypatch.setattr(periodic_sync, "_RELIST_AFTER", 0)
    return names


def append(path):
    with path.open("ab") as file:
        file.write(b"entry")


def sync_once(syncer, synced, **options):
    synced.clear()
    syncer.sync(**options)
    return sorted(synced)


def test_only_changes_are_synced(tmp_path, synced):
    syncer = LedgerSyncer(tmp_path)
    append(tmp_path / "ledger_1")
    assert sync_once(syncer, synced) == [".", "ledger_1"]
    assert sync_once(syncer, synced) == []
    append(tmp_path / "ledger_1")
    assert sync_once(syncer, synced) == ["ledger_1"]


def test_a_chunk_that_was_closed_between_two_syncs_is_synced_under_its_new_name(tmp_path, synced):
    syncer = LedgerSyncer(tmp_path)
    append(tmp_path / "ledger_1")
    syncer.sync()
    append(tmp_path / "ledger_1")
    (tmp_path / "ledger_1").rename(tmp_path / "ledger_1-9.committed")
    append(tmp_path / "ledger_10")
    assert sync_once(syncer, synced) == [".", "ledger_1-9.committed", "ledger_10"]
    assert sync_once(syncer, synced, final=True) == ["ledger_10"]


@pytest.mark.linux
def test_a_new_chunk_of_a_long_ledger_needs_no_listing_and_no_older_file(tmp_path, synced, monkeypatch, has_inotify):
    monkeypatch.setattr(periodic_sync, "REMEMBERED", 3)
    monkeypatch.setattr(periodic_sync, "sync_files_in", lambda _path: synced.append("*"))
    syncer = LedgerSyncer(tmp_path)
    for seqno in range(1, 10):
        append(tmp_path / f"ledger_{seqno}-{seqno}.committed")
    assert "*" in sync_once(syncer, synced)
    monkeypatch.setattr(os, "scandir", listing := Mock(wraps=os.scandir))
    append(tmp_path / "ledger_10-10.committed")
    assert sync_once(syncer, synced) == [".", "ledger_10-10.committed"]
    assert listing.called is not has_inotify


@pytest.mark.linux
def test_a_file_whose_event_was_lost_is_synced(tmp_path, synced):
    syncer = LedgerSyncer(tmp_path)
    append(tmp_path / "a")
    syncer.sync()
    for _ in range(int(Path("/proc/sys/fs/inotify/max_queued_events").read_text()) // 4 + 1):
        (tmp_path / "a").rename(tmp_path / "b").rename(tmp_path / "a")
    append(tmp_path / "ledger_1")
    assert "ledger_1" in sync_once(syncer, synced)


def test_a_new_file_is_synced_after_the_sync_of_its_directory_failed(tmp_path, synced, monkeypatch):
    syncer = LedgerSyncer(tmp_path)
    syncer.sync()
    append(tmp_path / "ledger_1")
    with monkeypatch.context() as patch:
        patch.setattr(periodic_sync, "sync_directory", Mock(side_effect=OSError(errno.ENOSPC, "full")))
        syncer.sync()
    assert sync_once(syncer, synced) == [".", "ledger_1"]


@pytest.mark.parametrize(("code", "recovers"), [(errno.ENOSPC, True), (errno.EIO, False)])
def test_a_failure_is_reported_and_an_io_error_is_permanent(tmp_path, monkeypatch, code, recovers):
    def fail(_path):
        raise OSError(code, os.strerror(code))

    syncer = LedgerSyncer(tmp_path, synced_at=0.0)
    append(tmp_path / "ledger_1")
    with monkeypatch.context() as patch:
        patch.setattr(periodic_sync, "sync_file", fail)
        syncer.sync()
    assert (syncer.to_json()["error"], syncer.synced_at) == (os.strerror(code), 0.0)
    syncer.sync()
    assert (syncer.error is None, syncer.synced_at > 0) == (recovers, recovers)


def test_the_program_syncs_once_more_after_sigterm(tmp_path, synced, monkeypatch):
    def ccf_writes_and_exits(_signals, _timeout):
        append(tmp_path / "ledger_1")
        return signal.SIGTERM

    monkeypatch.setattr(signal, "pthread_sigmask", lambda *_: None)
    monkeypatch.setattr(signal, "sigtimedwait", ccf_writes_and_exits)
    assert periodic_sync.main(str(tmp_path), "127.0.0.1:0") == 0
    assert "ledger_1" in synced


@pytest.mark.component
def test_the_program_imports_no_ledger_reader():
    program = "import sys, ccf_operator.stage.periodic_sync; print(*sys.modules)"
    imported = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True).stdout
    assert not {"ccf_operator.ccf", "ccf_operator.contract", "hashlib", "pydantic"} & set(imported.split())
