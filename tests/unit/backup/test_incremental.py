"""Incremental backups: what they pass over, and when they do not."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path

import pytest

from ccf_operator.backup.verification import verify_stored
from ccf_operator.contract.backup_report import BackupReport, Failure
from unit.backup.copies import NOON, chunk, copy, order, store_in, written_on
from unit.ccf.written_service import WrittenService
from unit.stage.volumes import silent


@pytest.fixture
def service(tmp_path: Path) -> Iterator[WrittenService]:
    """One that was backed up at noon, and has written a chunk since."""
    with written_on(tmp_path / "volume") as written:
        chunk(written)
        assert back_up(tmp_path, 0).verified
        chunk(written)
        yield written


def back_up(place: Path, hour: int, volume: str = "volume") -> BackupReport:
    """From the backup before it, by what that has reported."""
    last = place / "digest"
    wanted = order(f"hour-{hour}", base=last.read_text() if last.exists() else None)
    report = copy(place / volume, store_in(place / "store"), wanted, NOON + timedelta(hours=hour))
    last.write_text(report.manifest_digest or "")
    return report


def is_whole(place: Path, hour: int) -> bool | None:
    return verify_stored(store_in(place / "store"), f"hour-{hour}", place / "scratch", silent).verified


def first_stored_chunk(place: Path) -> Path:
    return place / "store" / "files" / store_in(place / "store").manifest("hour-0").chunks[0].digest


def rot(file: Path) -> None:
    """As disks do it: the time of the last change stays."""
    content, before = bytearray(file.read_bytes()), file.stat()
    content[100] ^= 1
    file.write_bytes(content)
    os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))


def test_old_chunks_are_not_read_on_the_volume(service: WrittenService, tmp_path: Path) -> None:
    next(tmp_path.glob("volume/gen-0/ledger/ledger_1-*")).write_bytes(b"")
    grown, unchanged = back_up(tmp_path, 1), back_up(tmp_path, 2)
    assert 0 == unchanged.sent_bytes < grown.sent_bytes
    assert (grown.verified, unchanged.verified, is_whole(tmp_path, 1), is_whole(tmp_path, 2)) == (True,) * 4


def test_old_chunks_are_read_back_once_a_day_however_many_backups_lie_between(
    service: WrittenService, tmp_path: Path
) -> None:
    rot(first_stored_chunk(tmp_path))
    assert back_up(tmp_path, 23).verified
    assert is_whole(tmp_path, 23) is False
    assert back_up(tmp_path, 24).verified
    assert is_whole(tmp_path, 23)


def test_a_chunk_that_is_gone_from_the_store_is_sent_again_at_once(service: WrittenService, tmp_path: Path) -> None:
    first_stored_chunk(tmp_path).unlink()
    assert back_up(tmp_path, 1).verified
    assert is_whole(tmp_path, 1)


def test_a_chunk_that_was_overwritten_in_the_store_is_sent_again_at_once(
    service: WrittenService, tmp_path: Path
) -> None:
    rot(stored := first_stored_chunk(tmp_path))
    os.utime(stored, (0, stored.stat().st_mtime + 1))
    assert back_up(tmp_path, 1).verified
    assert is_whole(tmp_path, 1)


def test_a_new_chunk_that_is_damaged_is_not_copied(service: WrittenService, tmp_path: Path) -> None:
    rot(next(tmp_path.glob("volume/gen-0/ledger/ledger_26-*")))
    assert "ledger_26-" in (back_up(tmp_path, 1).damage or "")


def test_another_ledger_with_the_same_names_has_no_base(service: WrittenService, tmp_path: Path) -> None:
    with written_on(tmp_path / "other") as other:
        chunk(other)
        report = back_up(tmp_path, 1, "other")
    assert report.failure is Failure.OTHER_BRANCH, "with a base, it would pass for the stored ledger"


def test_a_manifest_that_was_tampered_with_is_no_base(service: WrittenService, tmp_path: Path) -> None:
    manifest = tmp_path / "store" / "backups" / "hour-0.json"
    said = json.loads(manifest.read_text())
    said["chunks"][0] |= {key: said["chunks"][1][key] for key in ("digest", "size")}
    manifest.write_text(json.dumps(said))
    assert back_up(tmp_path, 1).verified
    assert is_whole(tmp_path, 1)
