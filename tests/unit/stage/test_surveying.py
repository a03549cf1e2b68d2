"""A checkpoint on the volume lets later pods skip the files that are already verified."""

import hashlib
import json
import time
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.checkpoints import SAMPLE, dump, load
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import survey_lineage
from ccf_operator.contract.layout import VERIFIED
from ccf_operator.stage.checkpoint_file import read_verified
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.staging import stage
from ccf_operator.stage.surveying import CHECKPOINT_MAX_AGE, survey_all_bytes, survey_and_checkpoint, survey_on_volume
from support.ledgers.volumes import flip_bit, plan, put_ledger, silent, surveyed_files, with_snapshots

SECOND = "ledger_43-115.committed"
"""A file that is longer than its samples, and not the last committed one."""


def ledger_size(tmp_path: Path) -> int:
    return sum(path.stat().st_size for path in (tmp_path / "gen-0" / "ledger").iterdir())


def test_second_candidate_verifies_only_the_newest_files_and_counts_all_reads_as_progress(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    first, second = Reading(), Reading()
    reports = [stage(tmp_path, plan(1), silent, first), stage(tmp_path, plan(2), silent, second)]
    assert reports[0].survey == reports[1].survey
    assert first.done == second.done == second.total == ledger_size(tmp_path)
    assert surveyed_files(tmp_path, plan(3)) == ["ledger_116-167.committed", "ledger_168"]


@pytest.mark.parametrize(
    ("name", "offset"),
    [
        pytest.param("ledger_1-42.committed", 1000, id="in a sample"),
        pytest.param(SECOND, SAMPLE, id="between samples"),
        pytest.param("ledger_116-167.committed", 1000, id="in the last committed file"),
    ],
)
def test_candidate_detects_a_bit_flipped_after_verification(tmp_path: Path, name: str, offset: int) -> None:
    """Otherwise CCF would start from a snapshot after the damage, and the volume could win against an intact one."""
    ledger = with_snapshots(tmp_path) / "ledger"
    survey_and_checkpoint(tmp_path, read_lineage([ledger]), silent, Reading())
    flip_bit(ledger / name, offset)
    report = stage(tmp_path, plan(1, history={"leastSnapshot": 1}), silent)
    assert report.survey is not None
    assert (report.survey.sound, report.snapshot) == (False, None)
    assert report.survey.last_signed == survey_lineage(read_lineage([ledger])).last_signed


class Killed(Exception):
    """Simulates the process being killed."""


@pytest.mark.parametrize("killed_at", [None, "surveying"])
def test_corruption_found_by_a_candidate_is_detected_by_later_surveys(tmp_path: Path, killed_at: str | None) -> None:
    """A joiner normally checks only samples."""

    def say(event: str, **_facts: object) -> None:
        if event == killed_at:
            raise Killed

    ledger = put_ledger(tmp_path, 0, "damaged/intact") / "ledger"
    lineage = read_lineage([ledger])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    flip_bit(ledger / SECOND, SAMPLE)
    assert survey_on_volume(tmp_path, lineage, silent, Reading()).sound
    with suppress(Killed):
        stage(tmp_path, plan(1), say)
    assert not survey_on_volume(tmp_path, lineage, silent, Reading()).sound


def test_matching_digests_renew_an_expired_checkpoint(tmp_path: Path) -> None:
    """The checkpoint's age does not matter, and the next joiner does not need to read the whole ledger either."""
    lineage = read_lineage([put_ledger(tmp_path, 0, "damaged/intact") / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    late, joiner = time.time() + 2 * CHECKPOINT_MAX_AGE, Reading()
    said: list[str] = []
    survey_all_bytes(tmp_path, lineage, lambda event, **_facts: said.append(event), Reading(), lambda: late)
    assert said == ["verified-before", "surveying", "surveying"]
    survey_on_volume(tmp_path, lineage, silent, joiner, lambda: late + 60)
    assert joiner.done < ledger_size(tmp_path) / 2


def test_checkpoint_without_full_file_digests_is_ignored(tmp_path: Path) -> None:
    lineage = read_lineage([put_ledger(tmp_path, 0, "damaged/intact") / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    kept = tmp_path / VERIFIED / "ledger.json"
    note = json.loads(kept.read_bytes().partition(b"\n")[2])
    body = json.dumps({**note, "version": 3, "files": [file[:4] for file in note["files"]]}).encode()
    kept.write_bytes(hashlib.sha256(body).hexdigest().encode() + b"\n" + body)
    assert read_verified(tmp_path).skipped == 0
    assert surveyed_files(tmp_path, plan(1)) == [file.path.name for file in (*lineage.committed, *lineage.tail)]


@pytest.mark.parametrize("wrong", [b"", b"{}", b"x" * 1000], ids=["empty", "no digest", "garbage"])
def test_malformed_checkpoint_is_ignored(tmp_path: Path, wrong: bytes) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    lineage = read_lineage([tmp_path / "gen-0" / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    (tmp_path / VERIFIED / "ledger.json").write_bytes(wrong)
    reading = Reading()
    assert survey_on_volume(tmp_path, lineage, silent, reading) == survey_lineage(lineage)
    assert reading.done == ledger_size(tmp_path)


def test_whole_ledger_is_read_when_verification_from_a_checkpoint_fails(tmp_path: Path) -> None:
    """The checkpoint is not authenticated, so it can be wrong while the ledger is intact."""
    put_ledger(tmp_path, 0, "damaged/intact")
    lineage = read_lineage([tmp_path / "gen-0" / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    kept = tmp_path / VERIFIED / "ledger.json"
    known = load(kept.read_bytes())
    forged = [replace(one, peaks=tuple((height, bytes(32)) for height, _ in one.peaks)) for one in known.checkpoints]
    kept.write_bytes(dump(replace(known, checkpoints=tuple(forged))))
    assert survey_on_volume(tmp_path, lineage, silent, Reading()) == survey_lineage(lineage)


def test_a_file_that_was_replaced_is_read_again(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    lineage = read_lineage([tmp_path / "gen-0" / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    first = lineage.committed[0].path
    first.write_bytes(bytes(first.stat().st_size))
    assert not survey_on_volume(tmp_path, lineage, silent, Reading()).sound


def test_whole_ledger_is_read_when_the_checkpoint_has_expired(tmp_path: Path) -> None:
    """The disk may have corrupted data since then. A node that starts from a snapshot would not notice."""
    put_ledger(tmp_path, 0, "damaged/intact")
    lineage = read_lineage([tmp_path / "gen-0" / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    soon, late = Reading(), Reading()
    now = time.time()
    survey_on_volume(tmp_path, lineage, silent, soon, lambda: now + CHECKPOINT_MAX_AGE / 2)
    survey_on_volume(tmp_path, lineage, silent, late, lambda: now + CHECKPOINT_MAX_AGE)
    assert soon.done < late.done == ledger_size(tmp_path)


def test_resuming_from_a_checkpoint_keeps_its_verification_time(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    lineage = read_lineage([tmp_path / "gen-0" / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    first = read_verified(tmp_path).read_at
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    assert read_verified(tmp_path).read_at == first > 0


def test_survey_succeeds_when_the_checkpoint_cannot_be_written(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    (tmp_path / VERIFIED).write_text("in the way")
    lineage = read_lineage([tmp_path / "gen-0" / "ledger"])
    assert survey_and_checkpoint(tmp_path, lineage, silent, Reading()).sound
