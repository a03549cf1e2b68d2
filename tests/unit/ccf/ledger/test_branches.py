"""Generations of one volume whose files overlap: of one branch, in other files, or of a branch that was not chosen."""

from __future__ import annotations

import os
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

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
def test_what_both_generations_hold(volume: Volume, newer: Newer, names: set[str], found: tuple[str, int]) -> None:
    newer(volume)
    assert {path.name for path in volume.new.iterdir()} == names
    surveyed = survey([volume.old, volume.new])
    assert (surveyed.sound, str(surveyed.last_signed), surveyed.recovery_count) == (True, *found)


@pytest.mark.parametrize("up_to", [34, 25])
@pytest.mark.parametrize(("old", "new"), [(MEGABYTE, 1), (1, MEGABYTE)], ids=["smaller files", "larger files"])
def test_files_that_end_elsewhere(tmp_path: Path, old: int, new: int, up_to: int) -> None:
    """The size of the files was changed between the two, and the joiner was killed, or not."""
    volume = Volume(tmp_path, ends=(8, 30), chunk_size=old)
    volume.join(8, up_to, chunk_size=new)
    assert not {path.name for path in volume.new.iterdir()} & {path.name for path in volume.old.iterdir()}
    found = survey([volume.old, volume.new])
    assert (found.sound, found.last_signed) == (True, TxID(2, 34 if old == 1 or up_to == 34 else 30))


def test_links_to_files_of_a_lost_branch_are_left_out_too(volume: Volume) -> None:
    """An earlier version linked all that was there."""
    volume.recover(8, closed=True)
    history = volume.root / "history"
    history.mkdir()
    for path in volume.old.glob("*.committed"):
        os.link(path, history / path.name)
    found = survey([volume.old, history, volume.new])
    assert (found.sound, found.last_signed, found.recovery_count) == (True, TxID(4, 14), 1)


def test_a_file_of_a_lost_branch_may_have_the_name_of_one_of_ours(volume: Volume) -> None:
    volume.recover(8, closed=True, up_to=19)
    assert {path.name for path in volume.new.iterdir()} == {"ledger_9-19.committed"}
    found = survey([volume.old, volume.new])
    assert (found.sound, found.last_signed) == (True, TxID(4, 19))


def test_a_file_that_the_newer_generation_has_lost_is_read_in_the_older_one(volume: Volume) -> None:
    shutil.copytree(volume.old, volume.new)
    (volume.new / "ledger_9-19.committed").unlink()
    found = survey([volume.old, volume.new])
    assert (found.sound, found.last_signed) == (True, TxID(2, 34))


@pytest.mark.parametrize("damage", ["nothing is left of the newer one", "the older one does not read"])
def test_where_it_cannot_be_told_the_ledger_is_not_sound(volume: Volume, damage: str, wording) -> None:
    volume.recover(8, closed=False)
    if damage == "the older one does not read":
        (volume.old / "ledger_9-19.committed").write_bytes(bytes(8) + b"x" * 100)
    else:
        (volume.new / "ledger_9").write_bytes(b"")
    found = survey([volume.old, volume.new])
    assert not found.sound
    assert found.problems[0] == wording
