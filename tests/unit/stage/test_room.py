"""After repeated recoveries, a volume holds the ledger once, plus the entries after the last snapshot for each."""

import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.stage_report import Outcome
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from support.ledgers.volumes import LEDGERS, plan, silent, with_snapshots

RECOVERIES = 5
METADATA_BYTES = 16 << 10
"""Bytes allowed for a generation's manifest, survey and similar files, and for the verification checkpoint."""
TAIL = "ledger_168"
"""The ledger file after the newest snapshot."""

SERVICE = survey([LEDGERS / "damaged" / "intact" / "ledger"]).service_key


def used_bytes(volume: Path) -> int:
    """Return the total size of the files on a volume, counting hard links once."""
    files = (path.lstat() for path in volume.rglob("*") if path.is_file() and not path.is_symlink())
    return sum({stat.st_ino: stat.st_size for stat in files}.values())


def join(volume: Path, generation: int) -> None:
    """Stage a joiner on a volume of the previous service. The primary sends it the entries after the snapshot."""
    history = {"leastSnapshot": 1, "lineage": [generation - 1], "service": SERVICE, "joins": SERVICE}
    report = stage(volume, plan(generation, "Join", history=history), silent)
    assert report.snapshot == 167
    shutil.copy(volume / f"gen-{generation - 1}" / "ledger" / TAIL, volume / f"gen-{generation}" / "ledger")


def recover(volume: Path, generation: int) -> None:
    """Stage a candidate on a volume that wins every recovery."""
    report = stage(volume, plan(generation, lineage=range(generation), history={"leastSnapshot": 1}), silent)
    assert (report.outcome, report.snapshot) == (Outcome.STAGED, 167)


@pytest.mark.parametrize("next_node", [join, recover])
def test_recovery_uses_disk_space_only_for_entries_after_the_last_snapshot(
    tmp_path: Path, next_node: Callable[[Path, int], None]
) -> None:
    follows = (with_snapshots(tmp_path) / "ledger" / TAIL).stat().st_size
    before = used_bytes(tmp_path)
    for generation in range(1, RECOVERIES + 1):
        next_node(tmp_path, generation)
    assert used_bytes(tmp_path) - before <= RECOVERIES * (follows + METADATA_BYTES)


def test_removing_superseded_generations_frees_the_space_used_by_recoveries(tmp_path: Path) -> None:
    before = used_bytes(with_snapshots(tmp_path))
    for generation in range(1, RECOVERIES + 1):
        join(tmp_path, generation)
    superseded = range(RECOVERIES)
    found = scrub(tmp_path, tmp_path, ScrubOrder(RECOVERIES, keep_snapshots=1, whole=True, remove=superseded), silent)
    assert found.removed == tuple(superseded)
    assert used_bytes(tmp_path) <= before + (RECOVERIES + 1) * METADATA_BYTES
