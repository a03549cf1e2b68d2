"""Power cuts and speed limits on real loop devices. `make demo-vm` also runs these tests on cgroup v2."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from e2e.cluster import cgroups, debian, disk_limits
from e2e.cluster.disks import Disk, wait_until_detached


@contextmanager
def mounted(disk: Disk) -> Iterator[int]:
    """Mount the disk in a new mount namespace, and yield the ID of the only process in it."""
    command = ["unshare", "--mount", "--propagation", "private", "sh", "-c", "echo ready; exec cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        process.stdout.readline()
        disk.mount(process.pid)
        yield process.pid
    wait_until_detached([disk])


def test_power_cut_loses_unsynced_writes_and_keeps_synced_and_synchronous_ones(tmp_path: Path) -> None:
    debian.ensure_packages()
    disk = Disk(tmp_path / "01")
    disk.create()
    with mounted(disk) as process:
        root = disk.root(process)
        (root / "synchronous").mkdir()
        subprocess.run(["chattr", "+S", root / "synchronous"], check=True)
        with (root / "ledger").open("wb", buffering=0) as file:
            file.write(b"synced")
            os.fsync(file.fileno())
            file.write(b", then only written")
        (root / "synchronous" / "ledger").write_text("written")
        (root / "unsynced").write_text("written")
        disk.cut_power(process)

    with mounted(disk) as process:
        root = disk.root(process)
        # The journal can hold the new size of a file whose last block was not written.
        assert (root / "ledger").read_bytes().rstrip(b"\0") == b"synced"
        assert (root / "synchronous" / "ledger").read_text() == "written"
        assert not (root / "unsynced").exists() or (root / "unsynced").read_text() == ""


@pytest.fixture
def group() -> Iterator[str]:
    name = f"ccf-disk-test-{os.getpid()}"
    cgroups.create(name)
    yield name
    cgroups.remove(name)


def test_limited_group_counts_what_its_descendants_read(tmp_path: Path, group: str) -> None:
    if not disk_limits.are_available():
        pytest.skip("the kernel cannot limit the speed of disks")
    disk, size = Disk(tmp_path / "01"), 2**20
    disk.create()
    with mounted(disk) as process:
        ledger = disk.root(process) / "ledger"
        ledger.write_bytes(bytes(size))
        disk_limits.limit(group, disk.device(), 10 * size)
        enter = f"{cgroups.enter_command(f'{group}/pod')} && {disk_limits.share_command(group)}"
        read = f"dd if={ledger} of=/dev/null bs=64k iflag=direct"
        subprocess.run(["unshare", "--mount", "sh", "-c", f"{enter} && {read}"], check=True)

        assert size <= disk_limits.bytes_read(group) < 2 * size
