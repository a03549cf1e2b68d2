"""Reaches the attached zonal disks, for example to cut their power. `go/csi/driver/disk_store.go` has the layout.

As in a cloud, a disk stays attached to a Kubernetes node that is off. Its loop device therefore outlives that node.
"""

import errno
import fcntl
import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from e2e.cluster.api import wait_until
from e2e.cluster.commands import attempt
from e2e.cluster.disks import Disk, loop_devices, mount_namespace
from e2e.cluster.layout import ALL_MACHINES, Machine, csi_directory
from e2e.cluster.say import ClusterError


def cut_power(machines: Sequence[Machine]) -> None:
    """Discard the unsynced writes on the disks that these Kubernetes nodes have mounted, and fail every later one."""
    for link in _mounted(machines):
        with _second_mount(link.name) as (disk, process):
            disk.cut_power(process)


@contextmanager
def files_of(name: str) -> Iterator[Path]:
    """Yield the root directory of a disk. Raises ClusterError unless a Kubernetes node has mounted it."""
    with unchanged():
        if all(link.name != name for link in _mounted(ALL_MACHINES)):
            raise ClusterError(f"no Kubernetes node has mounted the disk {name}")
        with _second_mount(name) as (disk, process):
            yield Path(f"/proc/{process}/root") / disk.mount_point.relative_to("/")


@contextmanager
def _second_mount(name: str) -> Iterator[tuple[Disk, int]]:
    """Reach the file system of a mounted disk from another mount namespace. Yield the ID of a process in it."""
    disk = Disk(_root() / name)
    with mount_namespace() as process:
        disk.mount_point.mkdir(exist_ok=True)
        disk.mount(process)
        yield disk, process
    disk.mount_point.rmdir()


@contextmanager
def unchanged() -> Iterator[None]:
    """Keep the driver from attaching, detaching and mounting disks during the block."""
    if not _root().exists():
        yield
        return
    with (_root() / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def wait_until_unmounted(machines: Sequence[Machine]) -> None:
    """Wait until the kernel has unmounted the disks. Before that, a mount would reuse the stopped file system."""
    wait_until(lambda: not _mounted(machines), "the unmount of the zonal disks", 30)


def free_loop_devices() -> None:
    """Free the loop devices of all disks. The driver and the Kubernetes nodes must have stopped."""
    for device in _loop_devices():
        attempt(["losetup", "--detach", device])  # The device of a forced detach frees itself.
    wait_until(lambda: not _loop_devices(), "the release of the zonal disks' loop devices", 30)


def _root() -> Path:
    return csi_directory("disks").resolve()


def _loop_devices() -> list[Path]:
    numbers = [number for image, number in loop_devices().items() if image.parent == _root()]
    return [Path("/dev") / Path(f"/sys/dev/block/{os.major(one)}:{os.minor(one)}").resolve().name for one in numbers]


def _mounted(machines: Sequence[Machine]) -> list[Path]:
    """Return the links to the devices that these Kubernetes nodes have mounted. Each is named after its disk."""
    return [link for one in machines for link in _root().glob(f"attached/{one.name}/*") if _is_mounted(link)]


def _is_mounted(link: Path) -> bool:
    # After a reboot of the computer, the link can lead to a device of another program.
    if not link.exists() or loop_devices().get(Disk(_root() / link.name).image) != link.stat().st_rdev:
        return False
    try:
        os.close(os.open(link, os.O_RDONLY | os.O_EXCL))
    except OSError as error:
        if error.errno == errno.EBUSY:
            return True
        raise
    return False
