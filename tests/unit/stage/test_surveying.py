"""What was verified on a volume before is not read again by whoever comes next."""

from __future__ import annotations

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
from unit.stage.volumes import lose_a_bit, plan, put_ledger, silent, surveyed, with_snapshots

SECOND = "ledger_43-115.committed"
"""A file that is longer than its samples, and not the last committed one."""


def size(tmp_path: Path) -> int:
    return sum(path.stat().st_size for path in (tmp_path / "gen-0" / "ledger").iterdir())


def test_the_second_candidate_verifies_the_end_only_and_tells_all_it_reads_as_progress(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    first, second = Reading(), Reading()
    reports = [stage(tmp_path, plan(1), silent, first), stage(tmp_path, plan(2), silent, second)]
    assert reports[0].survey == reports[1].survey
    assert first.done == second.done == second.total == size(tmp_path)
    assert surveyed(tmp_path, plan(3)) == ["ledger_116-167.committed", "ledger_168"]


@pytest.mark.parametrize(
    ("name", "offset"),
    [
        pytest.param("ledger_1-42.committed", 1000, id="in a sample"),
        pytest.param(SECOND, SAMPLE, id="between samples"),
        pytest.param("ledger_116-167.committed", 1000, id="in the last committed file"),
    ],
)
def test_a_candidate_finds_a_bit_that_was_lost_since_it_was_verified(tmp_path: Path, name: str, offset: int) -> None:
    """CCF would start from the snapshot after it, and the volume could win against a whole one."""
    ledger = with_snapshots(tmp_path) / "ledger"
    survey_and_checkpoint(tmp_path, read_lineage([ledger]), silent, Reading())
    lose_a_bit(ledger / name, offset)
    report = stage(tmp_path, plan(1, history={"leastSnapshot": 1}), silent)
    assert report.survey is not None
    assert (report.survey.sound, report.snapshot) == (False, None)
    assert report.survey.last_signed == survey_lineage(read_lineage([ledger])).last_signed


class Killed(Exception):
    """The process has ended here."""


@pytest.mark.parametrize("killed_at", [None, "surveying"])
def test_whoever_follows_that_candidate_finds_it_too(tmp_path: Path, killed_at: str | None) -> None:
    """A joiner goes by samples."""

    def say(event: str, **_facts: object) -> None:
        if event == killed_at:
            raise Killed

    ledger = put_ledger(tmp_path, 0, "damaged/intact") / "ledger"
    lineage = read_lineage([ledger])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    lose_a_bit(ledger / SECOND, SAMPLE)
    assert survey_on_volume(tmp_path, lineage, silent, Reading()).sound
    with suppress(Killed):
        stage(tmp_path, plan(1), say)
    assert not survey_on_volume(tmp_path, lineage, silent, Reading()).sound


def test_what_has_all_its_bytes_is_as_good_as_just_verified(tmp_path: Path) -> None:
    """However old the note was; and the joiner that follows the candidate need not read it all either."""
    lineage = read_lineage([put_ledger(tmp_path, 0, "damaged/intact") / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    late, joiner = time.time() + 2 * CHECKPOINT_MAX_AGE, Reading()
    said: list[str] = []
    survey_all_bytes(tmp_path, lineage, lambda event, **_facts: said.append(event), Reading(), lambda: late)
    assert said == ["verified-before", "surveying", "surveying"]
    survey_on_volume(tmp_path, lineage, silent, joiner, lambda: late + 60)
    assert joiner.done < size(tmp_path) / 2


def test_a_note_without_digests_of_all_bytes_is_as_good_as_nothing(tmp_path: Path) -> None:
    lineage = read_lineage([put_ledger(tmp_path, 0, "damaged/intact") / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    kept = tmp_path / VERIFIED / "ledger.json"
    note = json.loads(kept.read_bytes().partition(b"\n")[2])
    body = json.dumps({**note, "version": 3, "files": [file[:4] for file in note["files"]]}).encode()
    kept.write_bytes(hashlib.sha256(body).hexdigest().encode() + b"\n" + body)
    assert read_verified(tmp_path).skipped == 0
    assert surveyed(tmp_path, plan(1)) == [file.path.name for file in (*lineage.committed, *lineage.tail)]


@pytest.mark.parametrize("wrong", [b"", b"{}", b"x" * 1000], ids=["empty", "no digest", "garbage"])
def test_what_does_not_read_is_as_good_as_nothing(tmp_path: Path, wrong: bytes) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    lineage = read_lineage([tmp_path / "gen-0" / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    (tmp_path / VERIFIED / "ledger.json").write_bytes(wrong)
    reading = Reading()
    assert survey_on_volume(tmp_path, lineage, silent, reading) == survey_lineage(lineage)
    assert reading.done == size(tmp_path)


def test_what_seems_damaged_from_a_checkpoint_on_is_read_whole(tmp_path: Path) -> None:
    """It may be the checkpoint that is wrong: nothing vouches for it."""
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


def test_what_was_verified_long_ago_is_read_again(tmp_path: Path) -> None:
    """A disk may have lost bits since, of which a node that starts from a snapshot would notice nothing."""
    put_ledger(tmp_path, 0, "damaged/intact")
    lineage = read_lineage([tmp_path / "gen-0" / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    soon, late = Reading(), Reading()
    now = time.time()
    survey_on_volume(tmp_path, lineage, silent, soon, lambda: now + CHECKPOINT_MAX_AGE / 2)
    survey_on_volume(tmp_path, lineage, silent, late, lambda: now + CHECKPOINT_MAX_AGE)
    assert soon.done < late.done == size(tmp_path)


def test_going_on_from_a_checkpoint_makes_the_first_files_no_younger(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    lineage = read_lineage([tmp_path / "gen-0" / "ledger"])
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    first = read_verified(tmp_path).read_at
    survey_and_checkpoint(tmp_path, lineage, silent, Reading())
    assert read_verified(tmp_path).read_at == first > 0


def test_a_volume_that_cannot_be_written_is_surveyed_all_the_same(tmp_path: Path) -> None:
    put_ledger(tmp_path, 0, "damaged/intact")
    (tmp_path / VERIFIED).write_text("in the way")
    lineage = read_lineage([tmp_path / "gen-0" / "ledger"])
    assert survey_and_checkpoint(tmp_path, lineage, silent, Reading()).sound
