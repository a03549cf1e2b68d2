"""Volumes that a node of another user has written: nobody takes what cannot be read for damage."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from ccf_operator.backup.copying import copy_ledger
from ccf_operator.contract.stage_report import Outcome
from ccf_operator.stage.__main__ import main
from ccf_operator.stage.ownership import OwnedByAnotherUser, require_readable_files
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from unit.backup.copies import order, store_in
from unit.stage.volumes import plan, put_ledger, silent

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to another user")

NODE, ANOTHER = 1000, 2000
LAST = "gen-0/ledger/ledger_116-167.committed"


@pytest.fixture
def volume() -> Iterator[Path]:
    """A volume that belongs to the user of its node, and can be read by all but for its last committed file."""
    with tempfile.TemporaryDirectory() as name:  # pytest's own is for its user alone
        root = Path(name)
        put_ledger(root, 0, "damaged/intact")
        for path in (root, *root.rglob("*")):
            os.chown(path, NODE, NODE)
            path.chmod(0o755 if path.is_dir() else 0o644)
        root.chmod(0o777)
        (root / LAST).chmod(0o600)
        yield root


@pytest.fixture
def unreadable(volume: Path) -> Iterator[Path]:
    """The same, while the test runs as another user, without root's rights."""
    os.seteuid(ANOTHER)
    yield volume
    os.seteuid(0)


def test_the_user_that_can_read_it_is_named(unreadable: Path) -> None:
    with pytest.raises(OwnedByAnotherUser) as refused:
        require_readable_files(unreadable)
    for fact in (LAST, str(NODE), str(ANOTHER), "spec.pods.runAsUser"):
        assert fact in str(refused.value)


def test_a_candidate_does_not_recover_the_part_that_it_can_read(unreadable: Path) -> None:
    report = stage(unreadable, plan(1), silent)
    assert report.outcome is Outcome.FAILED
    assert "spec.pods.runAsUser" in report.error
    assert str(NODE) in report.error
    assert not (unreadable / "gen-1").exists()


def test_a_scrubber_reports_no_damage(unreadable: Path) -> None:
    with pytest.raises(OwnedByAnotherUser):
        scrub(unreadable, unreadable, ScrubOrder(generation=0, keep_snapshots=1), silent)


def test_people_are_told_why_a_volume_that_was_found_could_not_be_read(unreadable: Path) -> None:
    with pytest.raises(OwnedByAnotherUser) as refused:
        scan_volume(unreadable)
    said = unreadable / "said"
    assert main(["scan", "--volume", str(unreadable), "--termination-log", str(said)]) != 0
    assert str(refused.value) in said.read_text()


def test_a_backup_is_none_of_the_part_that_can_be_read(unreadable: Path) -> None:
    (unreadable / "scratch").mkdir()
    with pytest.raises(OwnedByAnotherUser):
        copy_ledger(unreadable, order("first"), store_in(unreadable / "store"), unreadable / "scratch", silent)


def test_what_everybody_may_read_is_refused_to_nobody(volume: Path) -> None:
    (volume / LAST).chmod(0o644)
    os.seteuid(ANOTHER)
    try:
        require_readable_files(volume)
    finally:
        os.seteuid(0)


@pytest.mark.parametrize(("private", "mode"), [("history", 0o700), ("history/ledger_116-167.committed", 0o600)])
def test_unreadable_history_is_reported(volume: Path, private: str, mode: int) -> None:
    history = volume / "gen-0/history"
    history.mkdir(mode=0o755)
    (volume / LAST).rename(history / Path(LAST).name).chmod(0o644)
    os.chown(history, NODE, NODE)
    (volume / "gen-0" / private).chmod(mode)
    os.seteuid(ANOTHER)
    try:
        with pytest.raises(OwnedByAnotherUser, match=f"gen-0/{private} "):
            require_readable_files(volume)
    finally:
        os.seteuid(0)
