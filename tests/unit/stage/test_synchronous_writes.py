import errno
import os
import subprocess
from pathlib import Path

import pytest

from ccf_operator.contract.stage_report import Outcome, parse_report, termination_message
from ccf_operator.stage import synchronous_writes
from ccf_operator.stage.staging import stage
from ccf_operator.stage.synchronous_writes import enable_synchronous_writes, why_unsupported
from support.ledgers.volumes import COMMITTED, plan, put_ledger, silent, with_snapshots

pytestmark = pytest.mark.linux


def mountinfo(kind, options="rw"):
    return (
        "21 1 0:20 / / rw,relatime - overlay overlay rw\n"
        f"36 21 8:16 /pv\\040one /volume rw,noatime shared:1 master:2 - {kind} /dev/sdb {options}\n"
    )


@pytest.fixture
def volume(tmp_path):
    """A directory on a file system that supports synchronous writes."""
    if problem := why_unsupported(Path("/proc/self/mountinfo").read_text(), tmp_path.stat().st_dev):
        pytest.skip(problem)
    return tmp_path


@pytest.fixture
def synced(monkeypatch):
    """The inode of each file that was synced."""
    inodes, fsync = set(), os.fsync
    monkeypatch.setattr(os, "fsync", lambda descriptor: (inodes.add(os.fstat(descriptor).st_ino), fsync(descriptor)))
    return inodes


def is_synchronous(path):
    return "S" in subprocess.run(["lsattr", "-d", path], capture_output=True, text=True, check=True).stdout.split()[0]


@pytest.mark.parametrize("kind", ["ext4", "xfs"])
def test_ext4_and_xfs_are_supported(kind):
    assert why_unsupported(mountinfo(kind), os.makedev(8, 16)) is None


@pytest.mark.parametrize(
    ("kind", "options", "cause"),
    [
        ("btrfs", "rw", "btrfs"),
        ("nfs4", "rw,sync", "nfs4"),
        ("virtiofs", "rw", "virtiofs"),
        ("ext4", "rw,nobarrier,data=ordered", "nobarrier"),
    ],
)
def test_other_storage_is_refused_with_its_cause(kind, options, cause):
    assert cause in why_unsupported(mountinfo(kind, options), os.makedev(8, 16))


def test_btrfs_is_named_although_no_mount_has_the_device_of_its_subvolume(tmp_path, monkeypatch):
    own = subprocess.run(["findmnt", "-no", "ID", "-T", tmp_path], capture_output=True, text=True, check=True)
    mounts = tmp_path / "mountinfo"
    mounts.write_text(f"{own.stdout.split()[-1]} 1 0:9999 / /volume rw - btrfs /dev/sdb rw,subvol=/\n")
    monkeypatch.setattr(synchronous_writes, "_MOUNTS", mounts)
    assert "is btrfs" in enable_synchronous_writes(tmp_path).problem


def test_a_device_that_is_not_listed_is_refused():
    assert "unknown" in why_unsupported(mountinfo("ext4"), os.makedev(8, 1))


def test_a_file_that_ccf_creates_later_is_synchronous(volume):
    report = stage(volume, plan(0, "Start", synchronous=True), silent)
    ledger = volume / "gen-0" / "ledger"
    assert list(ledger.iterdir()) == [], "CCF refuses to start a service in a directory that is not empty"
    (ledger / "ledger_1").touch()
    assert is_synchronous(ledger / "ledger_1")
    assert (report.sync.problem, report.sync.latency_ms is None) == (None, False)
    assert parse_report(termination_message(report)) == report


def test_writes_are_not_synchronous_unless_the_plan_requests_it(volume):
    assert stage(volume, plan(0, "Start"), silent).sync is None
    assert not is_synchronous(volume / "gen-0" / "ledger")


def test_the_copied_tail_of_a_candidate_is_synchronous_and_the_original_is_unchanged(volume):
    put_ledger(volume, 0, "damaged/intact")
    stage(volume, plan(1, synchronous=True), silent)
    assert is_synchronous(volume / "gen-1" / "ledger" / "ledger_168")
    assert not is_synchronous(volume / "gen-0" / "ledger" / "ledger_168")


def test_a_flag_that_new_files_do_not_inherit_is_a_problem(volume, monkeypatch):
    monkeypatch.setattr(synchronous_writes, "_SET_FLAGS", synchronous_writes._GET_FLAGS)
    check = enable_synchronous_writes(volume)
    assert (check.latency_ms, "inherit" in check.problem) == (None, True)


def test_a_node_still_starts_on_unsupported_storage(tmp_path, monkeypatch):
    monkeypatch.setattr(synchronous_writes, "FILE_SYSTEMS", ("another",))
    report = stage(tmp_path, plan(0, "Start", synchronous=True), silent)
    assert (report.outcome, report.sync.latency_ms) == (Outcome.STAGED, None)


def test_a_candidate_syncs_the_ledger_that_it_recovers(tmp_path, synced):
    old = put_ledger(tmp_path, 0, "damaged/intact") / "ledger"
    report = parse_report(termination_message(stage(tmp_path, plan(1), silent)))
    assert report.synced == 0
    assert {(old / name).stat().st_ino for name in (*COMMITTED, "ledger_168", ".")} <= synced


def test_a_joiner_syncs_the_history_that_it_links(tmp_path, synced):
    with_snapshots(tmp_path)
    service = stage(tmp_path, plan(1), silent).survey.service_key
    synced.clear()
    stage(tmp_path, plan(2, "Join", history={"leastSnapshot": 0, "lineage": [0], "service": service}), silent)
    linked = [*(tmp_path / "gen-2" / "history").iterdir(), *(tmp_path / "gen-2" / "snapshots").glob("snapshot_*")]
    assert len(linked) == len(COMMITTED) + 1
    assert {path.stat().st_ino for path in linked} <= synced


def test_nothing_is_claimed_if_the_earlier_ledger_cannot_be_synced(volume, monkeypatch):
    failing, fsync = (put_ledger(volume, 0, "damaged/intact") / "ledger" / "ledger_168").stat().st_ino, os.fsync

    def fail_for_one_file(descriptor):
        if os.fstat(descriptor).st_ino == failing:
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        fsync(descriptor)

    monkeypatch.setattr(os, "fsync", fail_for_one_file)
    report = stage(volume, plan(1, synchronous=True), silent)
    assert (report.outcome, report.synced, report.sync.latency_ms) == (Outcome.STAGED, None, None)
