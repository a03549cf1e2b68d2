"""Surveys generations with overlapping files: the same branch split differently, or an abandoned branch."""

import os
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.model.txid import TxID
from simulator.ledger import MEGABYTE
from unit.ccf.two_generations import Volume

Newer = Callable[[Volume], None]


@pytest.fixture
def volume(tmp_path: Path) -> Volume:
    return Volume(tmp_path)


@pytest.mark.parametrize(
    ("newer", "names", "found"),
    [
        (lambda it: it.recover(8, closed=True), {"ledger_9-14.committed"}, ("4.14", 1)),
        (lambda it: it.recover(8, closed=False), {"ledger_9"}, ("4.14", 1)),
        (lambda it: it.recover(19, closed=True), {"ledger_20-25.committed"}, ("4.25", 1)),
        (lambda it: it.recover(30, closed=True), {"ledger_31-36.committed"}, ("4.36", 1)),
        (lambda it: it.join(8, 34), {"ledger_9-19.committed", "ledger_20-30.committed", "ledger_31"}, ("2.34", 0)),
        (lambda it: it.join(8, 25), {"ledger_9-19.committed", "ledger_20"}, ("2.30", 0)),
        (lambda it: it.join(8, 10), {"ledger_9"}, ("2.30", 0)),
        (lambda it: it.join(30, 34), {"ledger_31"}, ("2.34", 0)),
    ],
    ids=[
        "recovered from less",
        "recovered from less, and not closed yet",
        "recovered from a little less",
        "recovered from all that is closed",
        "joined from a snapshot",
        "killed while it was given the entries",
        "killed soon",
        "joined from the last snapshot",
    ],
)
def test_survey_of_two_generations_finds_the_last_signature_of_the_current_branch(
    volume: Volume, newer: Newer, names: set[str], found: tuple[str, int]
) -> None:
    newer(volume)
    assert {path.name for path in volume.new.iterdir()} == names
    surveyed = survey([volume.old, volume.new])
    assert (surveyed.sound, str(surveyed.last_signed), surveyed.recovery_count) == (True, *found)


@pytest.mark.parametrize("up_to", [34, 25])
@pytest.mark.parametrize(("old", "new"), [(MEGABYTE, 1), (1, MEGABYTE)], ids=["smaller files", "larger files"])
def test_generations_with_different_chunk_boundaries_form_a_sound_ledger(
    tmp_path: Path, old: int, new: int, up_to: int
) -> None:
    """The chunk size changed between the generations. With `up_to=25`, the joiner was killed before it caught up."""
    volume = Volume(tmp_path, ends=(8, 30), chunk_size=old)
    volume.join(8, up_to, chunk_size=new)
    assert not {path.name for path in volume.new.iterdir()} & {path.name for path in volume.old.iterdir()}
    found = survey([volume.old, volume.new])
    assert (found.sound, found.last_signed) == (True, TxID(2, 34 if old == 1 or up_to == 34 else 30))


def test_older_file_is_left_out_when_several_newer_files_hold_its_entries(tmp_path):
    volume = Volume(tmp_path, ends=(8, 30), chunk_size=MEGABYTE)
    volume.join(8, 34, chunk_size=1)
    files = read_lineage([volume.old, volume.new]).committed
    assert {file.path.parent for file in files if file.first > 8} == {volume.new}


def test_hard_links_to_files_of_an_abandoned_branch_are_ignored(volume: Volume) -> None:
    """A history directory from before an operator upgrade can link every existing file."""
    volume.recover(8, closed=True)
    history = volume.root / "history"
    history.mkdir()
    for path in volume.old.glob("*.committed"):
        os.link(path, history / path.name)
    found = survey([volume.old, history, volume.new])
    assert (found.sound, found.last_signed, found.recovery_count) == (True, TxID(4, 14), 1)


def test_newer_file_is_used_when_an_abandoned_branch_has_the_same_file_name(volume: Volume) -> None:
    volume.recover(8, closed=True, up_to=19)
    assert {path.name for path in volume.new.iterdir()} == {"ledger_9-19.committed"}
    found = survey([volume.old, volume.new])
    assert (found.sound, found.last_signed) == (True, TxID(4, 19))


def test_file_missing_from_the_newer_generation_is_read_from_the_older_one(volume: Volume) -> None:
    shutil.copytree(volume.old, volume.new)
    (volume.new / "ledger_9-19.committed").unlink()
    found = survey([volume.old, volume.new])
    assert (found.sound, found.last_signed) == (True, TxID(2, 34))


@pytest.mark.parametrize("damage", ["nothing is left of the newer one", "the older one does not read"])
def test_ledger_is_not_sound_when_damage_prevents_comparing_the_branches(volume: Volume, damage: str, wording) -> None:
    volume.recover(8, closed=False)
    if damage == "the older one does not read":
        (volume.old / "ledger_9-19.committed").write_bytes(bytes(8) + b"x" * 100)
    else:
        (volume.new / "ledger_9").write_bytes(b"")
    found = survey([volume.old, volume.new])
    assert not found.sound
    assert found.problems[0] == wording
