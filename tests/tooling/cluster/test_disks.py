"""Power cuts, freezes and speed limits on real loop devices. `make demo-vm` also runs these tests on cgroup v2."""

import fcntl
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from e2e.cluster import cgroups, debian, disk_limits
from e2e.cluster.api import wait_until
from e2e.cluster.disks import Disk, mount_namespace, wait_until_detached
from e2e.cluster.say import ClusterError


@contextmanager
def mounted(disk: Disk) -> Iterator[int]:
    """Mount the disk in a new mount namespace, and yield the ID of the only process in it."""
    with mount_namespace() as process:
        disk.mount(process)
        yield process
    wait_until_detached([disk])


def test_power_cut_loses_unsynced_writes_and_keeps_synced_and_synchronous_ones(disk: Disk) -> None:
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
def disk(tmp_path: Path) -> Iterator[Disk]:
    debian.ensure_packages()
    disk = Disk(tmp_path / "01")
    disk.create()
    yield disk
    disk.thaw_orphaned()


@pytest.mark.parametrize("release", [Disk.thaw, Disk.cut_power])
def test_frozen_disk_blocks_a_writer_until_it_is_released(disk: Disk, release: Callable[[Disk, int], None]) -> None:
    with mounted(disk) as process:
        ledger = disk.root(process) / "ledger"
        disk.freeze(process)
        disk.freeze(process)
        writer = subprocess.Popen(["touch", ledger])
        wait_until(lambda: "disk sleep" in Path(f"/proc/{writer.pid}/status").read_text(), "a blocked write", 30)
        assert not ledger.exists()

        release(disk, process)
        writer.wait(30)


def test_frozen_disk_is_released_after_its_mount_namespace_is_gone(disk: Disk) -> None:
    with mount_namespace() as process:
        disk.mount(process)
        disk.freeze(process)
    assert disk.device()

    disk.thaw_orphaned()
    wait_until_detached([disk])


def test_faults_of_an_unmounted_disk_never_reach_the_host(disk: Disk, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(fcntl, "ioctl", lambda *_: pytest.fail("the host's file system got a request"))
    with pytest.raises(ClusterError):
        disk.freeze(os.getpid())
    disk.thaw(os.getpid())
    disk.cut_power(os.getpid())


@pytest.fixture
def group() -> Iterator[str]:
    name = f"ccf-disk-test-{os.getpid()}"
    cgroups.create(name)
    yield name
    cgroups.remove(name)


def test_limit_on_write_requests_slows_down_a_synchronous_file(tmp_path: Path, group: str) -> None:
    if not disk_limits.are_available():
        pytest.skip("the kernel cannot limit the speed of disks")
    disk = Disk(tmp_path / "01")
    disk.create()
    with mounted(disk) as process:
        disk_limits.limit_write_requests(group, disk.device(), 50)
        enter = f"{cgroups.enter_command(f'{group}/pod')} && {disk_limits.share_command(group)}"
        write = f"dd if=/dev/zero of={disk.root(process) / 'ledger'} bs=500 count=100 oflag=sync"
        began = time.monotonic()
        subprocess.run(["unshare", "--mount", "sh", "-c", f"{enter} && {write}"], check=True)

        assert time.monotonic() - began > 1.5
