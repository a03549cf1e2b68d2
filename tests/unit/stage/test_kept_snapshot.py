"""A node deletes its oldest snapshots. The newest verified one survives in a subdirectory."""

import errno
import os
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest

from ccf_operator.ccf.ledger.snapshots import complete_snapshots, is_proven, snapshot_file
from ccf_operator.stage.kept_snapshot import keep_snapshot
from ccf_operator.stage.scrub import ScrubOrder, scrub
from ccf_operator.stage.staging import stage
from support.ledgers.volumes import flip_bit, names, plan, silent, with_snapshots, write_during_the_read

PROVEN, UNPROVEN, OLDER = "snapshot_42_45.committed", "snapshot_167_174.committed", "snapshot_13_20.committed"


@pytest.fixture
def snapshots(tmp_path: Path) -> Path:
    return with_snapshots(tmp_path) / "snapshots"


def scrub_once(volume: Path):
    return scrub(volume, volume, ScrubOrder(0, keep_snapshots=3), silent)


def delete_as_the_node_does(snapshots: Path) -> None:
    """Three newer snapshots, which a power failure has torn, displace the others."""
    for path in snapshots.glob("snapshot_*"):
        path.unlink()
    for seqno in (200, 300, 400):
        (snapshots / f"snapshot_{seqno}_{seqno + 5}.committed").write_bytes(b"torn")


def keep_older(snapshots: Path) -> None:
    (snapshots / "kept").mkdir()
    (snapshots / "kept" / OLDER).write_bytes(b"older")


def refuse_links(monkeypatch: pytest.MonkeyPatch) -> None:
    def link(*_paths, **_options):
        raise OSError(errno.EOPNOTSUPP, "Operation not supported")

    monkeypatch.setattr(os, "link", link)


def test_recovery_starts_from_the_verified_snapshot_after_the_node_deleted_it(tmp_path: Path) -> None:
    snapshots = with_snapshots(tmp_path) / "snapshots"
    scrub_once(tmp_path)
    delete_as_the_node_does(snapshots)
    assert scrub_once(tmp_path).newest_snapshot == 42
    assert stage(tmp_path, plan(1, history={"leastSnapshot": 1}), silent).snapshot == 42


def test_snapshot_is_copied_without_hard_links(
    tmp_path: Path, snapshots: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    refuse_links(monkeypatch)
    scrub_once(tmp_path)
    delete_as_the_node_does(snapshots)
    assert scrub_once(tmp_path).newest_snapshot == 42


def test_kept_snapshot_takes_no_space_and_releases_the_older_one(tmp_path: Path, snapshots: Path) -> None:
    keep_older(snapshots)
    assert scrub_once(tmp_path).snapshots == 2
    assert names(snapshots / "kept") == {PROVEN}
    assert (snapshots / "kept" / PROVEN).samefile(snapshots / PROVEN)


def test_newer_kept_snapshot_stays_until_the_committed_files_verify_it(tmp_path: Path, snapshots: Path) -> None:
    """A joiner keeps the snapshot that it starts from."""
    keep_snapshot(snapshots, snapshot_file(snapshots / UNPROVEN), silent)
    scrub_once(tmp_path)
    assert names(snapshots / "kept") == {PROVEN, UNPROVEN}


def test_older_snapshot_stays_if_there_is_no_room_to_copy_the_newer_one(
    snapshots: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    keep_older(snapshots)
    refuse_links(monkeypatch)
    monkeypatch.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=(snapshots / PROVEN).stat().st_size))
    keep_snapshot(snapshots, snapshot_file(snapshots / PROVEN), silent)
    assert names(snapshots / "kept") == {OLDER}
    assert names(snapshots) == {PROVEN, UNPROVEN, "kept"}


def test_fetched_snapshot_replaces_a_damaged_kept_one(tmp_path: Path, snapshots: Path) -> None:
    intact = (snapshots / PROVEN).read_bytes()
    scrub_once(tmp_path)
    flip_bit(snapshots / PROVEN, 100)
    (snapshots / PROVEN).unlink()
    (snapshots / PROVEN).write_bytes(intact)
    keep_snapshot(snapshots, snapshot_file(snapshots / PROVEN), silent)
    assert complete_snapshots([snapshots])[-1].path.read_bytes() == intact


def test_scrub_survives_a_node_that_deletes_snapshots_while_they_are_read(
    tmp_path: Path, snapshots: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    scrub_once(tmp_path)
    reads = []

    def delete_during_the_report(snapshot, survey):
        reads.append(snapshot.seqno)
        if reads.count(167) == 2:
            delete_as_the_node_does(snapshots)
        return is_proven(snapshot, survey)

    monkeypatch.setattr("ccf_operator.stage.history.is_proven", delete_during_the_report)
    found = scrub_once(tmp_path)
    assert (found.proven_snapshots, found.unproven_snapshots) == ((42,), ())


def test_kept_snapshot_of_an_earlier_generation_is_reported_and_pruned(tmp_path: Path, snapshots: Path) -> None:
    shutil.copytree(snapshots.parent, tmp_path / "gen-1")
    shutil.rmtree(snapshots)
    snapshots.mkdir()
    keep_older(snapshots)
    assert scrub(tmp_path, tmp_path, ScrubOrder(1, keep_snapshots=1), silent).generations_with_snapshots == (0,)
    os.link(snapshots / "kept" / OLDER, snapshots / OLDER)
    order = ScrubOrder(1, keep_snapshots=1, prune=[0])
    assert scrub(tmp_path, tmp_path, order, silent).generations_with_snapshots == ()


def test_kept_snapshot_stays_if_the_node_deletes_the_newer_one_before_it_is_kept(
    tmp_path: Path, snapshots: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    keep_older(snapshots)

    def delete_while_it_is_read(snapshot, survey):
        if (proven := is_proven(snapshot, survey)) and snapshot.path.name == PROVEN:
            delete_as_the_node_does(snapshots)
        return proven

    monkeypatch.setattr("ccf_operator.stage.history.is_proven", delete_while_it_is_read)
    scrub_once(tmp_path)
    assert names(snapshots / "kept") == {OLDER}


@pytest.mark.parametrize("whole", [False, True])
def test_scrub_keeps_a_snapshot_although_the_node_replaces_them_all_during_the_read(
    tmp_path: Path, snapshots: Path, whole: bool
) -> None:
    say = write_during_the_read(snapshots.parent)
    found = scrub(tmp_path, tmp_path, ScrubOrder(0, keep_snapshots=3, whole=whole), say)
    assert (found.newest_snapshot, found.damage) == (42, None)
    assert names(snapshots / "kept") == {PROVEN}
