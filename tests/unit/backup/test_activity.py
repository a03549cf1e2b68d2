"""Tests the progress deadline. A file that blocks its readers stands for a volume whose storage is lost."""

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path

import pytest

from ccf_operator.backup.__main__ import main
from ccf_operator.backup.activity import Activity, run_with_deadline
from ccf_operator.contract.backup_order import RestoreOrder, dump_order
from ccf_operator.contract.backup_report import Failure, parse_report
from ccf_operator.contract.scan_report import parse_report as parse_scan
from support.backups.copies import copy, order, store_in
from support.ledgers.volumes import silent, with_snapshots


@contextmanager
def hanging(path: Path) -> Iterator[None]:
    """Block every attempt to open the file until the context exits."""
    content = path.read_bytes()
    path.unlink()
    os.mkfifo(path)
    try:
        yield
    finally:
        with path.open("r+b", buffering=0):  # This unblocks the readers, which then read an empty file.
            path.unlink()
        path.write_bytes(content)


def run(place: Path, command: str, wanted: str, volume: str) -> str:
    """Run the command and return its termination message."""
    (place / "scratch").mkdir(exist_ok=True)
    paths = {"volume": volume, "scratch": "scratch", "store": "store", "termination-log": "report"}
    main([command, "--order", wanted, *(part for it, name in paths.items() for part in (f"--{it}", str(place / name)))])
    return (place / "report").read_text()


def test_backup_fails_with_no_progress_when_the_volume_hangs(tmp_path: Path) -> None:
    with_snapshots(tmp_path / "volume")
    (tmp_path / "volume" / "verified").mkdir()
    (tmp_path / "volume" / "verified" / "ledger.json").write_text("{}")
    wanted = order("first", progress_deadline=0.5)
    with hanging(tmp_path / "volume" / "verified" / "ledger.json"):
        report = parse_report(run(tmp_path, "copy", dump_order(wanted), "volume"))
    assert report is not None
    assert (report.tx_id, report.failure) == (None, Failure.NO_PROGRESS)
    assert "0.5" in report.problem


def test_restore_fails_at_the_deadline_when_the_storage_hangs(tmp_path: Path) -> None:
    with_snapshots(tmp_path / "volume")
    store = store_in(tmp_path / "store" / "bank")
    copy(tmp_path / "volume", store, order("first"))
    [file] = [one for one in store.manifest("first").chunks if one.name == "ledger_43-115.committed"]
    wanted = RestoreOrder(order("first").location, None, "again", "default", "uid", "volume", progress_deadline=0.5)
    (tmp_path / "new").mkdir()
    with hanging(tmp_path / "store" / "bank" / "files" / file.digest):
        report = parse_scan(run(tmp_path, "restore", dump_order(wanted), "new"))
    assert report is not None
    [problem] = report.problems
    assert "0.5" in problem, "the deadline"
    assert not (tmp_path / "new" / "gen-0").exists()


def test_work_that_makes_progress_can_outlast_the_deadline() -> None:
    now = [0.0]
    caller, checked = threading.current_thread(), threading.Event()

    def clock() -> float:
        if threading.current_thread() is caller:
            checked.set()
        return now[0]

    activity = Activity(silent, clock)

    def work() -> str:
        for _ in range(10):
            now[0] += 0.008
            checked.clear()
            assert checked.wait(60), "the caller checks the deadline during each step"
            activity.advance()
        return "done"

    assert run_with_deadline(work, activity, timedelta(seconds=0.01)) == "done"


def test_exception_in_the_worker_thread_reaches_the_caller() -> None:
    def work() -> None:
        raise FileNotFoundError("gone")

    with pytest.raises(FileNotFoundError, match="gone"):
        run_with_deadline(work, Activity(silent), timedelta(seconds=60))
