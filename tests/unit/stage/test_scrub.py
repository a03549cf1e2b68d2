"""The scrubber verifies a volume, which is mounted read-only except for the paths that it may change."""

import os
import shutil
from contextlib import closing
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.ledger.checkpoints import SAMPLE, SAMPLES
from ccf_operator.ccf.ledger.snapshots import complete_snapshots
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.scrub_report import ScrubReport, dump_report, parse_report
from ccf_operator.contract.stage_report import ExitCode
from ccf_operator.model.txid import TxID
from ccf_operator.stage.__main__ import main
from ccf_operator.stage.kept_snapshot import keep_snapshot
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from simulator.ledger_file import LedgerFile
from support.ledgers.volumes import (
    LEDGERS,
    fail_on_reading,
    fingerprints,
    flip_bit,
    names,
    plan,
    put_ledger,
    silent,
    surveyed_files,
    with_snapshots,
)


@pytest.fixture
def volume(tmp_path: Path) -> Path:
    with_snapshots(tmp_path)
    return tmp_path


def test_intact_ledger_is_verified_up_to_its_last_committed_file(volume: Path) -> None:
    before = fingerprints(volume / "gen-0")
    found = scrub(volume, volume, ScrubOrder(0, keep_snapshots=2), silent)
    assert (found.up_to, found.damage, found.snapshots, found.newest_snapshot) == (TxID(2, 167), None, 2, 42)
    assert found.snapshot_bytes == next(volume.glob("gen-0/snapshots/snapshot_167_*")).stat().st_size
    assert 0 < found.free_bytes < found.size_bytes
    assert fingerprints(volume / "gen-0").items() >= before.items()


def test_report_lists_proven_and_unproven_snapshots(volume: Path) -> None:
    """The evidence for the newest snapshot is in an uncommitted file."""
    (volume / "gen-0" / "snapshots" / "snapshot_115_120.committed").write_bytes(b"damaged")
    found = parse_report(dump_report(scrub(volume, volume, ScrubOrder(0, keep_snapshots=3), silent)))
    assert found is not None
    assert (found.proven_snapshots, found.unproven_snapshots) == ((42,), (167, 115))


def test_recovery_after_a_scrub_verifies_only_the_newest_files(volume: Path) -> None:
    scrub(volume, volume, ScrubOrder(0, keep_snapshots=2), silent)
    assert surveyed_files(volume, plan(1)) == ["ledger_116-167.committed", "ledger_168"]


@pytest.mark.parametrize(
    ("offset", "whole", "is_found"),
    [
        pytest.param(100, False, True, id="in a sample"),
        pytest.param(SAMPLE, False, False, id="between samples"),
        pytest.param(SAMPLE, True, True, id="between samples, and all is read"),
    ],
)
def test_corruption_after_verification_is_detected_by_a_sample_or_a_full_read(
    volume: Path, offset: int, whole: bool, is_found: bool
) -> None:
    scrub(volume, volume, ScrubOrder(0, keep_snapshots=2), silent)
    second = volume / "gen-0" / "ledger" / "ledger_43-115.committed"
    assert second.stat().st_size > SAMPLES * SAMPLE
    flip_bit(second, offset)
    found = scrub(volume, volume, ScrubOrder(0, keep_snapshots=2, whole=whole), silent)
    assert (found.damage is not None) is is_found


def test_pruning_removes_old_snapshots_and_keeps_the_newest_proven_snapshot(volume: Path) -> None:
    """The evidence for the newest snapshot is in an uncommitted file."""
    snapshots = volume / "gen-0" / "snapshots"
    (snapshots / "snapshot_13_20.committed").write_bytes(b"")
    found = scrub(volume, volume, ScrubOrder(0, keep_snapshots=1), silent)
    assert names(snapshots) == {"snapshot_42_45.committed", "snapshot_167_174.committed", "kept"}
    assert found.snapshots == 2


@pytest.mark.parametrize("listings_before", [1, 2, 3])
def test_snapshot_that_is_completed_during_a_scrub_is_kept_if_the_limit_allows_it(
    volume: Path, monkeypatch: pytest.MonkeyPatch, listings_before: int
) -> None:
    late = volume / "gen-0" / "snapshots" / "snapshot_13_20.committed"
    listings = count(1)

    def list_then_complete(directories):
        listed = complete_snapshots(directories)
        if next(listings) == listings_before:
            late.write_bytes(b"")
        return listed

    monkeypatch.setattr("ccf_operator.stage.scrub.complete_snapshots", list_then_complete)
    scrub(volume, volume, ScrubOrder(0, keep_snapshots=3), silent)
    assert late.exists()


def test_old_snapshots_of_earlier_generations_are_pruned(tmp_path: Path) -> None:
    """The node started from the newest of these snapshots, so both generations share that file."""
    with_snapshots(tmp_path)
    old, new = (tmp_path / f"gen-{number}" / "snapshots" for number in (0, 1))
    (old / "snapshot_13_20.committed").write_bytes(b"")
    (old / "snapshot_15_30").write_bytes(b"")
    stage(tmp_path, plan(1, history={"leastSnapshot": 1}), silent)
    tail = tmp_path / "gen-1" / "ledger" / "ledger_168"
    with closing(LedgerFile.open_to_write(tail)) as file:  # as CCF does when it has recovered it
        file.finish()
        file.commit(183)
    found = scrub(tmp_path, tmp_path, ScrubOrder(1, keep_snapshots=1), silent)
    assert (found.damage, found.newest_snapshot) == (None, 167)
    assert names(old) == names(new) == {"snapshot_167_174.committed"}


def test_unfinished_snapshot_is_removed_once_a_later_snapshot_is_proven(volume: Path) -> None:
    """The snapshot at 35 has its evidence at 41, so the snapshot at 42 supersedes it."""
    snapshots = volume / "gen-0" / "snapshots"
    for name in ("snapshot_35_41", ".snapshot_34_40.committed.part", "snapshot_36_43", "snapshot_170_176"):
        (snapshots / name).write_bytes(b"x")
    scrub(volume, volume, ScrubOrder(0, keep_snapshots=2), silent)
    assert {name for name in names(snapshots) if not name.endswith(".committed")} == {
        "kept",
        "snapshot_36_43",
        "snapshot_170_176",
    }


def test_files_outside_the_writable_mount_are_unchanged(volume: Path, tmp_path: Path) -> None:
    obsolete = Path("gen-0/snapshots/snapshot_13_20.committed")
    (volume / obsolete).write_bytes(b"")
    before = fingerprints(volume / "gen-0")
    shutil.copytree(volume / obsolete.parent, tmp_path / "writable" / obsolete.parent)
    scrub(volume, tmp_path / "writable", ScrubOrder(0, keep_snapshots=1), silent)
    assert not (tmp_path / "writable" / obsolete).exists()
    assert fingerprints(volume / "gen-0") == before


def test_generations_that_are_not_needed_are_emptied_and_stay_claimed(tmp_path: Path) -> None:
    for number in (0, 1):
        put_ledger(tmp_path, number, "damaged/intact")
    order = ScrubOrder(1, keep_snapshots=1, whole=True, remove=[0])
    assert scrub(tmp_path, tmp_path, order, silent).removed == (0,)
    assert names(tmp_path / "gen-0") == {"manifest.json", "removed"}
    assert scrub(tmp_path, tmp_path, order, silent).removed == (0,)


@pytest.mark.parametrize("removals", [0, 1], ids=["before the first directory", "after it"])
def test_next_scrubber_reports_the_removals_of_a_killed_scrubber(tmp_path: Path, removals: int) -> None:
    for number in (0, 1, 2):
        put_ledger(tmp_path, number, "damaged/intact")
    left, remove = iter(range(removals)), shutil.rmtree

    def remove_or_die(directory: Path) -> None:
        if next(left, None) is None:
            raise SystemExit
        remove(directory)

    with pytest.MonkeyPatch.context() as disk:
        disk.setattr(shutil, "rmtree", remove_or_die)
        with pytest.raises(SystemExit):
            scrub(tmp_path, tmp_path, ScrubOrder(2, keep_snapshots=1, whole=True, remove=[0, 1]), silent)
    assert scrub(tmp_path, tmp_path, ScrubOrder(2, keep_snapshots=1), silent).removed == (0,)


@pytest.mark.parametrize(
    ("whole", "lost", "removed"),
    [(True, "nothing", (0,)), (False, "nothing", ()), (True, "ledger_1-*", ()), (True, "ledger_*", ())],
    ids=["the newer one is complete", "not all of it was read", "it lacks its beginning", "it is empty"],
)
def test_last_complete_copy_of_the_ledger_is_not_removed(
    tmp_path: Path, whole: bool, lost: str, removed: tuple[int, ...]
) -> None:
    old, new = (put_ledger(tmp_path, number, "damaged/intact") / "ledger" for number in (0, 1))
    for path in new.glob(lost):
        path.unlink()
    found = scrub(tmp_path, tmp_path, ScrubOrder(1, keep_snapshots=1, whole=whole, remove=[0]), silent)
    assert (found.removed, old.exists()) == (removed, not removed)


@pytest.mark.parametrize("named", [0, 1], ids=["its ancestor", "itself"])
def test_order_to_remove_a_part_of_the_verified_ledger_is_refused(volume: Path, tmp_path: Path, named: int) -> None:
    stage(volume, plan(1), silent)
    log = tmp_path / "termination-log"
    before = [fingerprints(volume / f"gen-{number}") for number in (0, 1)]
    flags = [f"--volume={volume}", f"--writable={volume}", f"--termination-log={log}", "--keep-snapshots=1", "--whole"]
    assert main(["scrub", *flags, "--generation=1", f"--remove={named}"]) == ExitCode.FAILED
    assert f"needs gen-{named}" in log.read_text()
    assert [fingerprints(volume / f"gen-{number}") for number in (0, 1)] == before


def test_no_generation_is_removed_when_the_current_ledger_is_damaged(tmp_path: Path) -> None:
    for damage, facts in {
        "committed-chunk-bits-flipped": ["ledger_116-167.committed", "2.115"],
        "the last file": ["116", "167"],
        "all files": [],
    }.items():
        volume = tmp_path / damage
        put_ledger(volume, 0, "damaged/intact")
        new = put_ledger(volume, 1, f"damaged/{damage}" if "-" in damage else "damaged/intact")
        for path in new.glob("ledger/*") if damage == "all files" else new.glob("ledger/ledger_116-167.committed"):
            if "-" not in damage:
                path.unlink()
        before = fingerprints(volume / "gen-0")
        found = scrub(volume, volume, ScrubOrder(1, keep_snapshots=1, whole=True, remove=[0]), silent)
        if facts:
            assert all(fact in (found.damage or "") for fact in facts)
        else:  # An empty ledger has no damaged file to report, and no verified signature.
            assert (found.damage, found.up_to, found.ledger_bytes) == (None, None, 0)
        assert found.removed == ()
        assert fingerprints(volume / "gen-0") == before


def test_scrub_command_writes_its_report_to_the_termination_log(volume: Path) -> None:
    log = volume / "termination-log"
    arguments = ["--volume", str(volume), "--writable", str(volume), "--generation", "0", "--keep-snapshots", "1"]
    assert main(["scrub", *arguments, "--termination-log", str(log)]) == 0
    found = parse_report(log.read_text())
    assert found is not None
    assert found.up_to == TxID(2, 167)


def test_scrub_command_fails_instead_of_reporting_damage_when_the_generation_is_missing(tmp_path: Path) -> None:
    log = tmp_path / "termination-log"
    arguments = ["--volume", str(tmp_path), "--writable", str(tmp_path), "--generation", "0", "--keep-snapshots", "1"]
    assert main(["scrub", *arguments, "--termination-log", str(log)]) == 1
    assert "FileNotFoundError" in log.read_text()


@pytest.mark.linux
def test_a_snapshot_that_cannot_be_read_is_not_proven(volume: Path) -> None:
    fail_on_reading(next((volume / "gen-0" / "snapshots").glob("snapshot_42_*")))
    found = scrub(volume, volume, ScrubOrder(0, keep_snapshots=3), silent)
    assert (found.up_to, found.damage, found.unproven_snapshots) == (TxID(2, 167), None, (167, 42))
    fail_on_reading(next((volume / "gen-0" / "snapshots").glob("snapshot_167_*")))
    assert stage(volume, plan(1, history={"leastSnapshot": 1}), silent).exit_code is ExitCode.STAGED


@pytest.mark.linux
def test_scrub_command_reports_an_io_error_in_its_exit_code(volume: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: Path("/proc/self/mem").read_bytes())
    arguments = ["--volume", str(volume), "--writable", str(volume), "--generation", "0", "--keep-snapshots", "1"]
    assert main(["scrub", *arguments, "--termination-log", str(volume / "log")]) == ExitCode.DISK_ERROR


def run_scrub_command(volume: Path, generation: int, *arguments: str) -> ScrubReport:
    log, where = volume / "termination-log", ["--volume", str(volume), "--writable", str(volume)]
    assert main(["scrub", *where, "--generation", str(generation), "--termination-log", str(log), *arguments]) == 0
    found = parse_report(log.read_text())
    assert found is not None
    return found


@pytest.mark.parametrize(
    ("lost", "removed"),
    [((), (0,)), (("ledger_116-*", "ledger_168*"), ())],
    ids=["it ends where it did", "it has lost its newest files"],
)
def test_old_generation_is_kept_when_the_current_ledger_has_lost_its_newest_files(
    tmp_path: Path, lost: tuple[str, ...], removed: tuple[int, ...]
) -> None:
    old, new = (put_ledger(tmp_path, number, "damaged/intact") / "ledger" for number in (0, 1))
    for path in [path for pattern in lost for path in new.glob(pattern)]:
        path.unlink()
    found = run_scrub_command(tmp_path, 1, "--keep-snapshots", "1", "--whole", "--remove", "0", "--at-least", "2.167")
    assert (found.damage, found.removed, old.exists()) == (None, removed, not removed)


@pytest.mark.parametrize(
    ("keep", "lost", "left"),
    [
        pytest.param(1, "nothing", {900, 42}, id="the newest that is proven stays, and later ones"),
        pytest.param(4, "nothing", {900, 42, 30}, id="a file with two names counts once"),
        pytest.param(1, "ledger_116-*", {900, 42, 30, 13}, id="all stay beside a damaged ledger"),
    ],
)
def test_pruning_a_generation_before_the_lineage_removes_only_snapshots(
    tmp_path: Path, keep: int, lost: str, left: set[int]
) -> None:
    """The node started from the snapshot at 42.

    The snapshot at 900 belongs to a lost branch and displaces none of the node's snapshots.
    """
    with_snapshots(tmp_path).rename(tmp_path / "gen-2")
    needed, old = (put_ledger(tmp_path, number, "damaged/intact") for number in (0, 1))
    for generation in (needed, old):
        for name in ("snapshot_13_20", "snapshot_30_35", "snapshot_900_905"):
            (generation / "snapshots" / f"{name}.committed").write_bytes(b"")
    own = tmp_path / "gen-2" / "snapshots"
    os.link(own / "snapshot_42_45.committed", old / "snapshots" / "snapshot_42_45.committed")
    for path in (tmp_path / "gen-2" / "ledger").glob(lost):
        path.unlink()
    untouched = (needed, old / "ledger", own)
    keep_snapshot(own, complete_snapshots([own])[-1], silent)
    before = [fingerprints(it) for it in untouched]
    found = run_scrub_command(tmp_path, 2, "--keep-snapshots", str(keep), "--whole", "--prune", "1")
    assert {int(name.split("_")[1]) for name in names(old / "snapshots")} == left
    assert [fingerprints(it) for it in untouched] == before
    assert (found.removed, found.generations_with_snapshots) == ((), (0, 1))


def put_unproven_snapshots(generation: Path, *seqnos: int) -> None:
    for seqno in seqnos:
        (generation / "snapshots" / f"snapshot_{seqno}_{seqno + 5}.committed").write_bytes(b"")


def test_no_snapshots_are_pruned_if_the_ledger_proves_none(tmp_path: Path) -> None:
    generations = [put_ledger(tmp_path, number, "damaged/intact") for number in (0, 1)]
    for generation in generations:
        put_unproven_snapshots(generation, 13, 30)
    scrub(tmp_path, tmp_path, ScrubOrder(1, keep_snapshots=1, whole=True, prune=[0]), silent)
    assert [len(names(generation / "snapshots")) for generation in generations] == [2, 2]


def test_snapshots_of_an_abandoned_branch_do_not_displace_current_ones(tmp_path: Path) -> None:
    current = with_snapshots(tmp_path).rename(tmp_path / "gen-1")
    put_unproven_snapshots(current, 13)
    put_unproven_snapshots(put_ledger(tmp_path, 0, "damaged/intact"), 900)
    scrub(tmp_path, tmp_path, ScrubOrder(1, keep_snapshots=3, whole=True, prune=[0]), silent)
    assert "snapshot_13_18.committed" in names(current / "snapshots")


def test_generation_that_no_node_used_is_not_marked_as_removed(tmp_path: Path) -> None:
    (tmp_path / "gen-0").mkdir()
    put_ledger(tmp_path, 1, "damaged/intact")
    scrub(tmp_path, tmp_path, ScrubOrder(1, keep_snapshots=1, whole=True, remove=[0]), silent)
    assert names(tmp_path / "gen-0") == set()


def test_interrupted_removal_of_a_generation_is_completed(tmp_path: Path) -> None:
    old, _current = (put_ledger(tmp_path, number, "damaged/intact") for number in (0, 1))
    (old / "removed").touch()
    scrub(tmp_path, tmp_path, ScrubOrder(1, keep_snapshots=1, whole=True, remove=[0]), silent)
    assert names(old) == {"manifest.json", "removed"}


def test_damage_that_a_second_read_does_not_confirm_is_not_reported(
    volume: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    misread = survey([LEDGERS / "damaged" / "committed-chunk-bits-flipped" / "ledger"])
    monkeypatch.setattr("ccf_operator.stage.scrub.survey_on_volume", lambda *_: misread)
    assert scrub(volume, volume, ScrubOrder(0, keep_snapshots=2), silent).damage is None


def test_missing_read_permission_is_an_error_and_not_damage(volume: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    open_file = Path.open

    def refuse_ledger_files(path: Path, *arguments: Any, **options: Any) -> Any:
        if path.name.startswith("ledger_"):
            raise PermissionError(path)
        return open_file(path, *arguments, **options)

    monkeypatch.setattr(Path, "open", refuse_ledger_files)
    with pytest.raises(PermissionError):
        scrub(volume, volume, ScrubOrder(0, keep_snapshots=2), silent)
