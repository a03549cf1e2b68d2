"""Files that are unreadable because a node wrote them as another user are not treated as damaged."""

import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from ccf_operator.backup.copying import copy_ledger
from ccf_operator.contract.stage_report import ExitCode, Outcome, parse_report, termination_message
from ccf_operator.model.node_command import Command
from ccf_operator.stage.__main__ import main
from ccf_operator.stage.ownership import OwnedByAnotherUser, require_readable_files
from ccf_operator.stage.scan import scan_volume
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from support.backups.copies import order, store_in
from support.ledgers.volumes import plan, put_ledger, silent

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to another user")

NODE_UID, OTHER_UID = 1000, 2000
LAST_CHUNK = "gen-0/ledger/ledger_116-167.committed"


@pytest.fixture
def volume() -> Iterator[Path]:
    """A volume owned by the node's user. Other users can read everything except the last committed file."""
    with tempfile.TemporaryDirectory() as name:  # Other users cannot access pytest's tmp_path.
        root = Path(name)
        put_ledger(root, 0, "damaged/intact")
        for path in (root, *root.rglob("*")):
            os.chown(path, NODE_UID, NODE_UID)
            path.chmod(0o755 if path.is_dir() else 0o644)
        root.chmod(0o777)
        (root / LAST_CHUNK).chmod(0o600)
        yield root


@pytest.fixture
def unreadable(volume: Path) -> Iterator[Path]:
    """The same volume, while the test runs as another user without root privileges."""
    os.seteuid(OTHER_UID)
    yield volume
    os.seteuid(0)


def test_error_names_the_unreadable_file_and_its_owner(unreadable: Path) -> None:
    with pytest.raises(OwnedByAnotherUser) as refused:
        require_readable_files(unreadable)
    for fact in (LAST_CHUNK, str(NODE_UID), str(OTHER_UID), "spec.pods.runAsUser"):
        assert fact in str(refused.value)


def test_candidate_fails_instead_of_recovering_a_partly_readable_ledger(unreadable: Path) -> None:
    report = stage(unreadable, plan(1), silent)
    assert report.outcome is Outcome.FAILED
    assert "spec.pods.runAsUser" in report.error
    assert str(NODE_UID) in report.error
    assert not (unreadable / "gen-1").exists()


def test_scrubber_raises_an_ownership_error_instead_of_reporting_damage(unreadable: Path) -> None:
    with pytest.raises(OwnedByAnotherUser):
        scrub(unreadable, unreadable, ScrubOrder(generation=0, keep_snapshots=1), silent)


def test_scan_writes_the_ownership_error_to_its_termination_message(unreadable: Path) -> None:
    with pytest.raises(OwnedByAnotherUser) as refused:
        scan_volume(unreadable)
    said = unreadable / "said"
    assert main(["scan", "--volume", str(unreadable), "--termination-log", str(said)]) != 0
    assert str(refused.value) in said.read_text()


def test_backup_fails_instead_of_copying_a_partly_readable_ledger(unreadable: Path) -> None:
    (unreadable / "scratch").mkdir()
    with pytest.raises(OwnedByAnotherUser):
        copy_ledger(unreadable, order("first"), store_in(unreadable / "store"), unreadable / "scratch", silent)


def test_world_readable_files_of_another_user_are_accepted(volume: Path) -> None:
    (volume / LAST_CHUNK).chmod(0o644)
    os.seteuid(OTHER_UID)
    try:
        require_readable_files(volume)
    finally:
        os.seteuid(0)


@pytest.mark.parametrize(("private", "mode"), [("history", 0o700), ("history/ledger_116-167.committed", 0o600)])
def test_unreadable_history_is_reported(volume: Path, private: str, mode: int) -> None:
    history = volume / "gen-0/history"
    history.mkdir(mode=0o755)
    (volume / LAST_CHUNK).rename(history / Path(LAST_CHUNK).name).chmod(0o644)
    os.chown(history, NODE_UID, NODE_UID)
    (volume / "gen-0" / private).chmod(mode)
    os.seteuid(OTHER_UID)
    try:
        with pytest.raises(OwnedByAnotherUser, match=f"gen-0/{private} "):
            require_readable_files(volume)
    finally:
        os.seteuid(0)


@pytest.mark.parametrize("mode", [0o755, 0o700])
@pytest.mark.parametrize("command", [Command.START, Command.JOIN])
def test_new_volume_of_root_is_reported_as_unwritable_with_the_usual_exit_code(command: Command, mode: int) -> None:
    with tempfile.TemporaryDirectory() as name:
        Path(name).chmod(mode)
        os.seteuid(NODE_UID)
        try:
            report = stage(Path(name), plan(0, command=command), silent)
        finally:
            os.seteuid(0)
    assert report.exit_code is ExitCode.FAILED
    assert parse_report(termination_message(report)).unwritable


def test_unreadable_file_does_not_make_a_volume_unwritable(unreadable: Path) -> None:
    assert "unwritable" not in stage(unreadable, plan(1), silent).to_json()
