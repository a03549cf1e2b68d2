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
from support.ledgers.volumes import flip_bit
from support.ledgers.written_service import WrittenService

LEDGERS = Path(__file__).parents[3] / "fixtures" / "ccf" / "ledgers"


def write_chunks(service: WrittenService, count: int) -> None:
    for _ in range(count):
        service.write_transactions(3)
        service.sign(end_chunk=True)


@pytest.fixture
def service(tmp_path: Path) -> WrittenService:
    """Return a running service that has seven committed files in the directory `ledger`."""
    service = WrittenService(tmp_path / "ledger")
    service.create()
    service.set_node_statuses({"b": "Trusted"})
    service.service_status("Open")
    write_chunks(service, 7)
    return service


def ledger(tmp_path: Path) -> Lineage:
    return read_lineage([tmp_path / "ledger"])


def resumed(lineage: Lineage, verified: VerifiedLedger) -> tuple[Survey, list[str]]:
    """Resume a survey from `verified`. Return the result and the names of the files that were read."""
    read: list[str] = []

    def note(file: LedgerFile, offset: int) -> None:
        if offset == 0:
            read.append(file.path.name)

    return survey_lineage(lineage, note, verified.part_of(chain(lineage.committed))), read


@pytest.mark.parametrize("more", [0, 1, 5])
def test_resumed_survey_skips_verified_files_and_matches_a_full_survey(
    service: WrittenService, tmp_path: Path, more: int
) -> None:
    verified = load(dump(survey_lineage(ledger(tmp_path)).verified))
    write_chunks(service, more)
    service.set_node_statuses({"c": "Trusted"})
    service.sign()
    lineage = ledger(tmp_path)
    found, read = resumed(lineage, verified)
    assert found == survey_lineage(lineage)
    assert len(read) == max(1, more) + 1


@pytest.mark.parametrize("name", ["damaged/intact", "lagging/n0"])
def test_resumed_survey_of_a_real_ledger_matches_a_full_survey(name: str) -> None:
    lineage = read_lineage([LEDGERS / name / "ledger"])
    whole = survey_lineage(lineage)
    found, read = resumed(lineage, whole.verified)
    assert found == whole
    assert len(read) < len(lineage.committed) + len(lineage.tail)


def test_changed_file_and_all_later_files_are_read_again(service: WrittenService, tmp_path: Path) -> None:
    lineage = ledger(tmp_path)
    verified = survey_lineage(lineage).verified
    third = lineage.committed[2].path
    os.utime(third, ns=(0, 0))
    _, read = resumed(lineage, verified)
    assert read[0] <= third.name
    assert [file.path.name for file in lineage.committed][-5:] == read[-5:]


def test_corrupted_file_is_read_again_although_its_metadata_is_unchanged(
    service: WrittenService, tmp_path: Path
) -> None:
    lineage = ledger(tmp_path)
    verified = survey_lineage(lineage).verified
    third = lineage.committed[2].path
    flip_bit(third, third.stat().st_size // 2)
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
def test_sample_digest_of_a_large_file_detects_changes_only_within_the_samples(
    tmp_path: Path, offset: int, is_noticed: bool
) -> None:
    path = tmp_path / "ledger_1-9.committed"
    path.write_bytes(bytes(MIB))
    before = digest_samples(path, MIB)
    flip_bit(path, offset)
    assert (digest_samples(path, MIB) != before) is is_noticed


@pytest.mark.parametrize("sizes", [[50], [200_000] * 3, [50, 700_000, 50]], ids=["short", "long", "a long entry"])
def test_a_survey_digests_each_byte_of_a_file_once(service: WrittenService, tmp_path: Path, sizes: list[int]) -> None:
    """The survey seeks backwards in a file when an entry is longer than a block."""
    for size in sizes:
        service.write({"app.records": {b"key": os.urandom(size)}})
    service.sign(end_chunk=True)
    lineage = ledger(tmp_path)
    noted = [one.digest for one in survey_lineage(lineage).verified.files]
    assert noted == [digest_all_bytes(file.path, lambda _offset: None) for file in lineage.committed]


def test_survey_of_a_shorter_ledger_resumes_from_an_earlier_checkpoint(service: WrittenService, tmp_path: Path) -> None:
    """A joiner that starts from a snapshot has such a ledger, because it receives only the files up to the snapshot."""
    verified = survey_lineage(ledger(tmp_path)).verified
    lineage = Lineage(ledger(tmp_path).committed[:5], ())
    found, read = resumed(lineage, verified)
    assert found == survey_lineage(lineage)
    assert len(read) < 5


def test_survey_resumed_from_a_checkpoint_of_another_ledger_is_not_sound(
    service: WrittenService, tmp_path: Path
) -> None:
    """A signature covers the whole Merkle tree, so later entries verify only against their own ledger."""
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


def test_files_after_a_gap_are_not_recorded_as_verified(service: WrittenService, tmp_path: Path) -> None:
    lineage = ledger(tmp_path)
    lineage.committed[3].path.unlink()
    found = survey_lineage(ledger(tmp_path))
    assert [one.name for one in found.verified.files] == [file.path.name for file in lineage.committed[:3]]


@pytest.mark.parametrize("cut", [0, 10, 64, 65, -1])
def test_truncated_checkpoint_file_is_refused(service: WrittenService, tmp_path: Path, cut: int, wording) -> None:
    content = dump(survey_lineage(ledger(tmp_path)).verified)
    with pytest.raises(ValueError) as refused:  # noqa: PT011
        load(content[:cut])
    assert str(refused.value) == wording


def test_older_checkpoints_are_kept_at_increasing_intervals() -> None:
    every = [Checkpoint(files, TxID(2, files), (), {}, (), None) for files in range(1, 101)]
    assert [one.files for one in spread(every)] == [36, 68, 84, 92, 96, 98, 99, 100]
    assert spread(spread(every)) == spread(every)
