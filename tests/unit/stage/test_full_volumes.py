"""Volumes that are full although they report free bytes: quotas, exhausted inodes, missing statistics."""

import errno
import os
import tempfile
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ccf_operator.contract.stage_report import Outcome
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from support.ledgers.volumes import plan, put_ledger, silent, with_snapshots


@pytest.mark.parametrize("code", [errno.ENOSPC, errno.EDQUOT])
def test_a_candidate_does_not_start_with_too_few_inodes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, code: int
) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    create, opened = tempfile.TemporaryFile, list[Any]()

    def create_at_most_three(**options: Any) -> Any:
        if sum(not file.closed for file in opened) == 3:
            raise OSError(code, os.strerror(code))
        opened.append(create(**options))
        return opened[-1]

    monkeypatch.setattr(tempfile, "TemporaryFile", create_at_most_three)
    assert stage(tmp_path, plan(1), silent).outcome is Outcome.NO_ROOM
    assert all(file.closed for file in opened)


@pytest.mark.linux
def test_a_candidate_does_not_start_where_writes_fail(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    monkeypatch.setattr(tempfile, "TemporaryFile", lambda **_options: Path("/dev/full").open("wb"))  # noqa: SIM115
    assert stage(tmp_path, plan(1), silent).outcome is Outcome.NO_ROOM


@pytest.mark.parametrize(("inodes", "free_inodes", "is_full"), [(100, 0, True), (100, 50, False), (0, 0, False)])
def test_a_scrubber_reports_no_free_space_without_free_inodes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, inodes: int, free_inodes: int, is_full: bool
) -> None:
    with_snapshots(tmp_path)
    blocks = {"f_frsize": 1, "f_blocks": 1000, "f_bfree": 900, "f_bavail": 900}
    monkeypatch.setattr(os, "statvfs", lambda _path: SimpleNamespace(f_files=inodes, f_favail=free_inodes, **blocks))
    report = scrub(tmp_path, tmp_path, ScrubOrder(0, keep_snapshots=1), silent)
    assert (report.free_bytes, report.size_bytes) == (0 if is_full else 900, 1000)
