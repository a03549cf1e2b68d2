"""Verifying a ledger during its transfer shortens the later survey and does not change its result."""

import shutil
import threading
from pathlib import Path

from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.stage.background_survey import AT_A_TIME, surveying_in_background
from ccf_operator.stage.checkpoint_file import read_verified
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.surveying import survey_on_volume
from support.backups.copies import chunk, written_on
from support.ledgers.volumes import silent


def receive_ledger(tmp_path: Path) -> Path:
    """Return a volume whose `history` received and surveyed a ledger with more files than one batch."""
    with written_on(tmp_path / "source") as service:
        for _ in range(2 * AT_A_TIME):
            chunk(service)
    files = [file.path for file in read_lineage([tmp_path / "source/gen-0/ledger"]).committed]
    (history := tmp_path / "target/history").mkdir(parents=True)
    at_the_end = threading.Event()

    def say(_event: str, **fields: object) -> None:
        if fields["upTo"] == files[-1].name:
            at_the_end.set()

    with surveying_in_background(history.parent, history, say):
        for path in files:
            Path(shutil.copy(path, history / "partial")).rename(history / path.name)
        assert at_the_end.wait(60)
    return history.parent


def test_survey_after_a_background_survey_reads_only_the_last_file(tmp_path: Path) -> None:
    volume, reading = receive_ledger(tmp_path), Reading()
    lineage = read_lineage([volume / "history"])
    assert survey_on_volume(volume, lineage, silent, reading) == survey([volume / "history"])
    assert reading.total == lineage.committed[-1].path.stat().st_size


def test_file_changed_after_the_background_survey_is_found_to_be_damaged(tmp_path: Path) -> None:
    volume = receive_ledger(tmp_path)
    lineage = read_lineage([volume / "history"])
    content = bytearray(lineage.committed[3].path.read_bytes())
    content[len(content) // 2] ^= 1
    lineage.committed[3].path.write_bytes(content)
    assert not survey_on_volume(volume, lineage, silent, Reading()).sound


def test_checkpoint_is_unchanged_when_no_files_arrive(tmp_path: Path) -> None:
    volume = receive_ledger(tmp_path)
    before = read_verified(volume)
    (volume / "another").mkdir()
    with surveying_in_background(volume, volume / "another", silent):
        pass
    assert read_verified(volume) == before
