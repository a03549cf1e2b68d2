"""What recoveries in a row leave on a volume: the ledger once, and for each what came after the last snapshot."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.stage_report import Outcome
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from unit.stage.volumes import LEDGERS, plan, silent, with_snapshots

RECOVERIES = 5
NOTES = 16 << 10
"""Bytes of manifest, survey and the like in a generation, and of what was verified."""
TAIL = "ledger_168"
"""What follows the newest snapshot."""

SERVICE = survey([LEDGERS / "damaged" / "intact" / "ledger"]).service_key


def used(volume: Path) -> int:
    """Bytes on a volume: a file that has several names is there once."""
    files = (path.lstat() for path in volume.rglob("*") if path.is_file() and not path.is_symlink())
    return sum({stat.st_ino: stat.st_size for stat in files}.values())


def join(volume: Path, generation: int) -> None:
    """A node joins that was part of the service before: the primary sends it what follows the snapshot."""
    history = {"leastSnapshot": 1, "lineage": [generation - 1], "service": SERVICE, "joins": SERVICE}
    report = stage(volume, plan(generation, "Join", history=history), silent)
    assert report.snapshot == 167
    shutil.copy(volume / f"gen-{generation - 1}" / "ledger" / TAIL, volume / f"gen-{generation}" / "ledger")


def recover(volume: Path, generation: int) -> None:
    """The volume's ledger is the one that is chosen."""
    report = stage(volume, plan(generation, lineage=range(generation), history={"leastSnapshot": 1}), silent)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, 167)


@pytest.mark.parametrize("next_node", [join, recover])
def test_a_recovery_takes_room_only_for_what_follows_the_last_snapshot(
    tmp_path: Path, next_node: Callable[[Path, int], None]
) -> None:
    follows = (with_snapshots(tmp_path) / "ledger" / TAIL).stat().st_size
    before = used(tmp_path)
    for generation in range(1, RECOVERIES + 1):
        next_node(tmp_path, generation)
    assert used(tmp_path) - before <= RECOVERIES * (follows + NOTES)


def test_of_a_volume_that_keeps_lineages_alone_nothing_of_that_is_left(tmp_path: Path) -> None:
    before = used(with_snapshots(tmp_path))
    for generation in range(1, RECOVERIES + 1):
        join(tmp_path, generation)
    superseded = range(RECOVERIES)
    found = scrub(tmp_path, tmp_path, ScrubOrder(RECOVERIES, keep_snapshots=1, whole=True, remove=superseded), silent)
    assert found.removed == tuple(superseded)
    assert used(tmp_path) <= before + (RECOVERIES + 1) * NOTES
