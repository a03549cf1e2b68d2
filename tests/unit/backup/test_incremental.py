"""Tests which files an incremental backup skips, and when it reads the whole ledger."""

import json
import os
from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path

import pytest

from ccf_operator.backup.verification import verify_stored
from ccf_operator.contract.backup_report import BackupReport, Failure
from support.backups.copies import NOON, chunk, copy, order, store_in, written_on
from support.ledgers.volumes import silent
from support.ledgers.written_service import WrittenService


@pytest.fixture
def service(tmp_path: Path) -> Iterator[WrittenService]:
    """Yield a service that was backed up at noon and has written one chunk since."""
    with written_on(tmp_path / "volume") as written:
        chunk(written)
        assert back_up(tmp_path, 0).verified
        chunk(written)
        yield written


def back_up(place: Path, hour: int, volume: str = "volume") -> BackupReport:
    """Create a backup whose base is the manifest digest that the previous backup reported."""
    last = place / "digest"
    wanted = order(f"hour-{hour}", base=last.read_text() if last.exists() else None)
    report = copy(place / volume, store_in(place / "store"), wanted, NOON + timedelta(hours=hour))
    last.write_text(report.manifest_digest or "")
    return report


def is_intact(place: Path, hour: int) -> bool | None:
    return verify_stored(store_in(place / "store"), f"hour-{hour}", place / "scratch", silent).verified


def first_stored_chunk(place: Path) -> Path:
    return place / "store" / "files" / store_in(place / "store").manifest("hour-0").chunks[0].digest


def flip_bit(file: Path) -> None:
    """Flip a bit and keep the modification time, as disk corruption does."""
    content, before = bytearray(file.read_bytes()), file.stat()
    content[100] ^= 1
    file.write_bytes(content)
    os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))


def test_incremental_backup_does_not_read_old_chunks_on_the_volume(service: WrittenService, tmp_path: Path) -> None:
    next(tmp_path.glob("volume/gen-0/ledger/ledger_1-*")).write_bytes(b"")
    grown, unchanged = back_up(tmp_path, 1), back_up(tmp_path, 2)
    assert 0 == unchanged.sent_bytes < grown.sent_bytes
    assert (grown.verified, unchanged.verified, is_intact(tmp_path, 1), is_intact(tmp_path, 2)) == (True,) * 4


def test_old_chunks_are_verified_again_one_day_after_the_last_full_backup(
    service: WrittenService, tmp_path: Path
) -> None:
    flip_bit(first_stored_chunk(tmp_path))
    assert back_up(tmp_path, 23).verified
    assert is_intact(tmp_path, 23) is False
    assert back_up(tmp_path, 24).verified
    assert is_intact(tmp_path, 23)


def test_next_backup_uploads_a_deleted_chunk_again(service: WrittenService, tmp_path: Path) -> None:
    first_stored_chunk(tmp_path).unlink()
    assert back_up(tmp_path, 1).verified
    assert is_intact(tmp_path, 1)


def test_next_backup_uploads_an_overwritten_chunk_again(service: WrittenService, tmp_path: Path) -> None:
    flip_bit(stored := first_stored_chunk(tmp_path))
    os.utime(stored, (0, stored.stat().st_mtime + 1))
    assert back_up(tmp_path, 1).verified
    assert is_intact(tmp_path, 1)


def test_incremental_backup_reports_damage_in_a_new_chunk(service: WrittenService, tmp_path: Path) -> None:
    flip_bit(next(tmp_path.glob("volume/gen-0/ledger/ledger_26-*")))
    assert "ledger_26-" in (back_up(tmp_path, 1).damage or "")


def test_different_ledger_with_the_same_file_names_is_refused(service: WrittenService, tmp_path: Path) -> None:
    with written_on(tmp_path / "other") as other:
        chunk(other)
        report = back_up(tmp_path, 1, "other")
    assert report.failure is Failure.OTHER_BRANCH, "with a base, it would pass for the stored ledger"


def test_modified_manifest_is_not_used_as_a_base(service: WrittenService, tmp_path: Path) -> None:
    manifest = tmp_path / "store" / "backups" / "hour-0.json"
    document = json.loads(manifest.read_text())
    document["chunks"][0] |= {key: document["chunks"][1][key] for key in ("digest", "size")}
    manifest.write_text(json.dumps(document))
    assert back_up(tmp_path, 1).verified
    assert is_intact(tmp_path, 1)
