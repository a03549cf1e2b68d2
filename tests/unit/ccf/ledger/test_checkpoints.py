from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.checkpoints import (
    SAMPLE,
    Checkpoint,
    VerifiedLedger,
    digest_all_bytes,
    digest_samples,
    dump,
    load,
    spread,
)
from ccf_operator.ccf.ledger.files import LedgerFile, chain
from ccf_operator.ccf.ledger.lineage import Lineage, read_lineage
from ccf_operator.ccf.ledger.survey import Survey, survey_lineage
from ccf_operator.model.txid import TxID
from unit.ccf.written_service import WrittenService
from unit.stage.volumes import lose_a_bit

LEDGERS = Path(__file__).parents[3] / "fixtures" / "ccf" / "ledgers"


def write_chunks(service: WrittenService, count: int) -> None:
    for _ in range(count):
        service.business(3)
        service.sign(end_chunk=True)


@pytest.fixture
def service(tmp_path: Path) -> WrittenService:
    """One whose ledger, in `ledger`, has seven committed files, and goes on."""
    service = WrittenService(tmp_path / "ledger")
    service.create()
    service.nodes({"b": "Trusted"})
    service.service_status("Open")
    write_chunks(service, 7)
    return service


def ledger(tmp_path: Path) -> Lineage:
    return read_lineage([tmp_path / "ledger"])


def resumed(lineage: Lineage, verified: VerifiedLedger) -> tuple[Survey, list[str]]:
    """A survey that goes on from what was verified, and the names of the files that it has read."""
    read: list[str] = []

    def note(file: LedgerFile, offset: int) -> None:
        if offset == 0:
            read.append(file.path.name)

    return survey_lineage(lineage, note, verified.part_of(chain(lineage.committed))), read


@pytest.mark.parametrize("more", [0, 1, 5])
def test_only_what_came_after_the_last_survey_is_read_and_nothing_else_is_found(
    service: WrittenService, tmp_path: Path, more: int
) -> None:
    verified = load(dump(survey_lineage(ledger(tmp_path)).verified))
    write_chunks(service, more)
    service.nodes({"c": "Trusted"})
    service.sign()
    lineage = ledger(tmp_path)
    found, read = resumed(lineage, verified)
    assert found == survey_lineage(lineage)
    assert len(read) == max(1, more) + 1


@pytest.mark.parametrize("name", ["damaged/intact", "lagging/n0"])
def test_of_real_ledgers_the_same_is_found(name: str) -> None:
    lineage = read_lineage([LEDGERS / name / "ledger"])
    whole = survey_lineage(lineage)
    found, read = resumed(lineage, whole.verified)
    assert found == whole
    assert len(read) < len(lineage.committed) + len(lineage.tail)


def test_a_file_that_has_changed_is_read_again_and_all_after_it(service: WrittenService, tmp_path: Path) -> None:
    lineage = ledger(tmp_path)
    verified = survey_lineage(lineage).verified
    third = lineage.committed[2].path
    os.utime(third, ns=(0, 0))
    _, read = resumed(lineage, verified)
    assert read[0] <= third.name
    assert [file.path.name for file in lineage.committed][-5:] == read[-5:]


def test_a_file_that_was_changed_in_place_is_read_again_though_nothing_outside_shows_it(
    service: WrittenService, tmp_path: Path
) -> None:
    lineage = ledger(tmp_path)
    verified = survey_lineage(lineage).verified
    third = lineage.committed[2].path
    lose_a_bit(third, third.stat().st_size // 2)
    found, read = resumed(lineage, verified)
    assert third.name in read
    assert not found.sound


MIB = 1 << 20


@pytest.mark.parametrize(
    ("offset", "is_noticed"),
    [
        pytest.param(0, True, id="the head"),
        pytest.param(MIB - 1, True, id="the end of the table of entries"),
        pytest.param(MIB - SAMPLE, True, id="its beginning"),
        pytest.param((MIB - SAMPLE) // 3, True, id="a sample between them"),
        pytest.param(SAMPLE, False, id="what is between the samples: the next whole reading notices that"),
    ],
)
def test_of_a_long_file_samples_are_looked_at(tmp_path: Path, offset: int, is_noticed: bool) -> None:
    path = tmp_path / "ledger_1-9.committed"
    path.write_bytes(bytes(MIB))
    before = digest_samples(path, MIB)
    lose_a_bit(path, offset)
    assert (digest_samples(path, MIB) != before) is is_noticed


@pytest.mark.parametrize("sizes", [[50], [200_000] * 3, [50, 700_000, 50]], ids=["short", "long", "a long entry"])
def test_a_survey_digests_each_byte_of_a_file_once(service: WrittenService, tmp_path: Path, sizes: list[int]) -> None:
    """It goes back in a file for an entry that is longer than a block."""
    for size in sizes:
        service.write({"app.records": {b"key": os.urandom(size)}})
    service.sign(end_chunk=True)
    lineage = ledger(tmp_path)
    noted = [one.digest for one in survey_lineage(lineage).verified.files]
    assert noted == [digest_all_bytes(file.path, lambda _offset: None) for file in lineage.committed]


def test_a_ledger_that_ends_earlier_is_gone_on_with_all_the_same(service: WrittenService, tmp_path: Path) -> None:
    """As that of a joiner that starts from a snapshot: it is given the files up to there."""
    verified = survey_lineage(ledger(tmp_path)).verified
    lineage = Lineage(ledger(tmp_path).committed[:5], ())
    found, read = resumed(lineage, verified)
    assert found == survey_lineage(lineage)
    assert len(read) < 5


def test_a_checkpoint_of_another_ledger_proves_nothing(service: WrittenService, tmp_path: Path) -> None:
    """Signatures are over the whole tree: what follows fits only the ledger that it belongs to."""
    lineage = ledger(tmp_path)
    verified = survey_lineage(lineage).verified
    forged = [replace(one, peaks=tuple((height, bytes(32)) for height, _ in one.peaks)) for one in verified.checkpoints]
    found, _ = resumed(lineage, replace(verified, checkpoints=tuple(forged)))
    assert not found.sound


def test_damage_after_a_checkpoint_is_found(service: WrittenService, tmp_path: Path) -> None:
    verified = survey_lineage(ledger(tmp_path)).verified
    write_chunks(service, 2)
    last = ledger(tmp_path).committed[-1].path
    content = bytearray(last.read_bytes())
    content[60] ^= 1
    last.write_bytes(content)
    found, _ = resumed(ledger(tmp_path), verified)
    assert not found.sound


def test_what_is_behind_a_hole_is_not_verified(service: WrittenService, tmp_path: Path) -> None:
    lineage = ledger(tmp_path)
    lineage.committed[3].path.unlink()
    found = survey_lineage(ledger(tmp_path))
    assert [one.name for one in found.verified.files] == [file.path.name for file in lineage.committed[:3]]


@pytest.mark.parametrize("cut", [0, 10, 64, 65, -1])
def test_what_was_not_written_whole_is_refused(service: WrittenService, tmp_path: Path, cut: int, wording) -> None:
    content = dump(survey_lineage(ledger(tmp_path)).verified)
    with pytest.raises(ValueError) as refused:  # noqa: PT011
        load(content[:cut])
    assert str(refused.value) == wording


def test_checkpoints_are_ever_farther_apart() -> None:
    every = [Checkpoint(files, TxID(2, files), (), {}, (), None, 0) for files in range(1, 101)]
    assert [one.files for one in spread(every)] == [36, 68, 84, 92, 96, 98, 99, 100]
    assert spread(spread(every)) == spread(every)
