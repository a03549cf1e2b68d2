"""Control groups, of version 1 (one hierarchy for each controller) and of version 2 (one for all)."""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from e2e.cluster.layout import CGROUP
from e2e.cluster.say import ClusterError

_MOUNT = Path("/sys/fs/cgroup")
_BLOCK_IO = _MOUNT / "blkio"
_NEEDED = ("cpuset", "cpu", "memory", "pids")


def _unified() -> bool:
    return (_MOUNT / "cgroup.controllers").exists()


def _hierarchies() -> list[Path]:
    """Return the hierarchies in which the cluster's groups must exist."""
    if _unified():
        return [_MOUNT]
    found = [path for path in _MOUNT.iterdir() if path.is_dir() and (path / "tasks").exists()]
    return sorted({path.resolve() for path in found})


def _places(group: str) -> list[Path]:
    """Return the group's directory in every hierarchy, including those that only runc uses."""
    roots = [_MOUNT, *(path.resolve() for path in _MOUNT.iterdir() if path.is_dir())]
    return sorted({root / group for root in roots if (root / group).is_dir()})


def _tracking_root() -> Path:
    """Return the hierarchy that is used to list the processes of a group."""
    return _MOUNT if _unified() else _MOUNT / "pids"


def create(group: str) -> None:
    """Create a group such as `ccf-e2e/machine-1` and its parents, so that its child groups can have limits."""
    for root in _hierarchies():
        path = root
        for part in group.split("/"):
            if _unified():
                _delegate(path)
            path = path / part
            path.mkdir(exist_ok=True)
            _inherit_cpuset(path)
        if _unified():
            _delegate(path)


def _delegate(path: Path) -> None:
    offered = (path / "cgroup.controllers").read_text().split()
    for controller in _NEEDED:
        if controller in offered:
            with suppress(OSError):
                (path / "cgroup.subtree_control").write_text(f"+{controller}")


def _inherit_cpuset(path: Path) -> None:
    """Copy the parent's cpuset. In cgroup v1, a new cpuset is empty and accepts no process."""
    for name in ("cpuset.cpus", "cpuset.mems"):
        file = path / name
        if not _unified() and file.exists() and not file.read_text().strip():
            file.write_text((path.parent / name).read_text())


def enter_command(group: str) -> str:
    """Create a leaf group, and return a shell command that moves the shell into it."""
    path = _tracking_root() / group
    path.mkdir(parents=True, exist_ok=True)
    return f"echo $$ > {path}/cgroup.procs"


def can_limit_devices() -> bool:
    """Return whether the host has the `blkio` controller of version 1."""
    return (_BLOCK_IO / "blkio.throttle.read_bps_device").exists()


def share_limits_command(group: str) -> str:
    """Return a shell command, for a private mount namespace, that applies a group's device limits to all descendants.

    Child groups do not inherit these limits. Hiding the hierarchy keeps runc from moving containers to such groups.
    """
    return f"echo $$ > {_BLOCK_IO / group}/cgroup.procs && umount {_BLOCK_IO}"


def limit_device(group: str, device: str, bytes_per_second: int) -> None:
    """Limit a group's reads, and separately its synced writes. The kernel's background writes stay unlimited."""
    for direction in ("read", "write"):
        (_BLOCK_IO / group / f"blkio.throttle.{direction}_bps_device").write_text(f"{device} {bytes_per_second}")


def bytes_read(group: str) -> int:
    """Return how many bytes a group has read from the devices on which it is limited."""
    limited = (_BLOCK_IO / group / "blkio.throttle.read_bps_device").read_text().split()[::2]
    rows = map(str.split, (_BLOCK_IO / group / "blkio.throttle.io_service_bytes").read_text().splitlines())
    return sum(int(row[2]) for row in rows if row[0] in limited and row[1] == "Read")


def processes(group: str) -> list[int]:
    """Process ids in the group and below."""
    root = _tracking_root() / group
    found: list[int] = []
    for directory, _, _ in os.walk(root):
        with suppress(OSError):
            found += [int(line) for line in (Path(directory) / "cgroup.procs").read_text().split()]
    return found


def processes_with(pid: int) -> list[int]:
    """All process ids in the group of one process."""
    for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers == ("" if _unified() else "pids"):
            return [int(one) for one in (_tracking_root() / path.lstrip("/") / "cgroup.procs").read_text().split()]
    raise ClusterError(f"process {pid} is in no control group")


def stop_all(groups: Sequence[str]) -> None:
    """Send SIGSTOP to every process in the groups and below. It lists them all first, so that they stop together."""
    for pid in [pid for group in groups for pid in processes(group)]:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGSTOP)


def kill_all(group: str, *, first: tuple[int, ...] = ()) -> None:
    """SIGKILL every process in the group and below, `first` before the others, until none is left."""
    for pid in first:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    deadline = time.monotonic() + 30
    while pids := processes(group):
        for pid in pids:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        if time.monotonic() > deadline:
            raise ClusterError(f"processes {pids} of {group} do not die")
        time.sleep(0.02)


def remove(group: str) -> None:
    """Remove the group and its children from every hierarchy. Their processes must have exited."""
    for place in _places(group):
        for directory, _, _ in os.walk(place, topdown=False):
            for _ in range(100):
                try:
                    Path(directory).rmdir()
                    break
                except FileNotFoundError:
                    break
                except OSError:
                    time.sleep(0.02)


def exists() -> bool:
    return bool(_places(CGROUP))
