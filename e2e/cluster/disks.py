"""Volumes that lose their unsynced writes in a power cut: each is an ext4 file system on a loop device.

All Kubernetes nodes share one kernel, so killing their processes leaves the page cache intact. Shutting a file system
down without flushing its journal discards everything that has not reached the device, as a power cut does.

A disk is mounted only in the mount namespace of its Kubernetes node. The kernel therefore unmounts it and frees its
loop device when the last process of that node exits. A frozen file system stays until it is thawed.
"""

import errno
import fcntl
import os
import struct
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from e2e.cluster.api import wait_until
from e2e.cluster.commands import attempt, run
from e2e.cluster.layout import VOLUME_OWNER
from e2e.cluster.say import ClusterError

_SIZE = "20G"
"""The image is a sparse file, so it occupies only what was written."""
_EXT4_IOC_SHUTDOWN = 0x8004587D
_EXT4_GOING_FLAGS_NOLOGFLUSH = 2
_FIFREEZE = 0xC0045877
_FITHAW = 0xC0045878


@dataclass(frozen=True)
class Disk:
    """A file system image and its mount point. `process` is the ID of any process in the mount namespace."""

    mount_point: Path

    @property
    def image(self) -> Path:
        return self.mount_point.with_suffix(".img")

    def create(self) -> None:
        """Create an empty file system, unless the image exists."""
        if self.image.exists():
            return
        attempt(["modprobe", "-q", "loop"])
        self.mount_point.mkdir(parents=True, exist_ok=True)
        unfinished = self.image.with_suffix(".new")
        options = f"root_owner={VOLUME_OWNER}:{VOLUME_OWNER},lazy_journal_init=1"
        run(["mkfs.ext4", "-q", "-F", "-E", options, unfinished, _SIZE])
        unfinished.rename(self.image)

    def mount(self, process: int) -> None:
        """Mount the file system, unless it is mounted. After a power cut, this replays its journal."""
        if not self._is_mounted(process):
            run(["nsenter", f"--mount=/proc/{process}/ns/mnt", "mount", "-o", "loop", self.image, self.mount_point])

    def cut_power(self, process: int) -> None:
        """Discard all unsynced writes, and fail every later one. Does nothing if the disk is not mounted."""
        if self._is_mounted(process):
            self.thaw(process)
            self._ioctl(process, _EXT4_IOC_SHUTDOWN, _EXT4_GOING_FLAGS_NOLOGFLUSH)

    def freeze(self, process: int) -> None:
        """Sync the disk, and block every later write until `thaw`. A blocked writer cannot be killed."""
        if not self._is_mounted(process):
            raise ClusterError(f"{self.image} is not mounted")
        self._ioctl(process, _FIFREEZE, already_done=errno.EBUSY)

    def thaw(self, process: int) -> None:
        """Let the blocked writes continue. Does nothing if the disk is not frozen or not mounted."""
        if self._is_mounted(process):
            self._ioctl(process, _FITHAW, already_done=errno.EINVAL)

    def thaw_orphaned(self) -> None:
        """Thaw a disk without a process in its mount namespace. A second mount reaches the same file system."""
        if self.image.resolve() in loop_devices():
            with mount_namespace() as process:
                self.mount(process)
                self.thaw(process)

    def root(self, process: int) -> Path:
        """Return the path of the mounted file system for processes outside the mount namespace."""
        return Path(f"/proc/{process}/root") / self.mount_point.relative_to("/")

    def device(self) -> str:
        """Return the loop device of a mounted disk as `major:minor`."""
        number = loop_devices()[self.image.resolve()]
        return f"{os.major(number)}:{os.minor(number)}"

    def _is_mounted(self, process: int) -> bool:
        """Compare the device with this image's loop device, so that a fault never affects another file system."""
        return loop_devices().get(self.image.resolve()) == self.root(process).stat().st_dev

    def _ioctl(self, process: int, request: int, argument: int = 0, *, already_done: int | None = None) -> None:
        """Send a request to the file system, and ignore the error `already_done`. Check `_is_mounted` first."""
        root = os.open(self.root(process), os.O_RDONLY)
        try:
            fcntl.ioctl(root, request, struct.pack("I", argument))
        except OSError as error:
            if error.errno != already_done:
                raise
        finally:
            os.close(root)


@contextmanager
def mount_namespace() -> Iterator[int]:
    """Create a private mount namespace for the block, and yield the ID of the only process in it."""
    command = ["unshare", "--mount", "--propagation", "private", "sh", "-c", "echo ready; exec cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        if process.stdout is None or not process.stdout.readline():
            raise ClusterError("unshare could not create a mount namespace")
        yield process.pid


def wait_until_detached(disks: Sequence[Disk]) -> None:
    """Wait until the kernel has freed the loop devices. Before that, a mount would reuse the stopped file system."""
    images = {disk.image.resolve() for disk in disks}
    wait_until(lambda: not images & loop_devices().keys(), "the release of the volumes' loop devices", 30)


def loop_devices() -> dict[Path, int]:
    """Return the number of each attached loop device, by the path of its image."""
    found = {}
    for device in Path("/sys/block").glob("loop*"):
        with suppress(OSError):  # The device is not attached.
            major, minor = (device / "dev").read_text().split(":")
            image = Path((device / "loop" / "backing_file").read_text().strip())
            found[image] = os.makedev(int(major), int(minor))
    return found
