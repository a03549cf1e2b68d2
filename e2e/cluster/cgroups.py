"""Control groups, of version 1 (one hierarchy for each controller) and of version 2 (one for all)."""

import os
import signal
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from e2e.cluster.layout import CGROUP
from e2e.cluster.say import ClusterError

_MOUNT = Path("/sys/fs/cgroup")
_REQUIRED = ("cpuset", "cpu", "memory", "pids")
# A kubelet also requires hugetlb if the host has it. Disk limits use io.
_DELEGATED = (*_REQUIRED, "hugetlb", "io")


def is_unified() -> bool:
    """Return whether the host uses cgroup v2."""
    return (_MOUNT / "cgroup.controllers").exists()


def offered_controllers() -> list[str]:
    if is_unified():
        return (_MOUNT / "cgroup.controllers").read_text().split()
    return [tasks.parent.name for tasks in _MOUNT.glob("*/tasks")]


def missing_controllers() -> list[str]:
    """Return the controllers that a kubelet requires and the host lacks."""
    return [controller for controller in _REQUIRED if controller not in offered_controllers()]


def _hierarchies() -> list[Path]:
    """Return the hierarchies in which the cluster's groups must exist."""
    if is_unified():
        return [_MOUNT]
    found = [path for path in _MOUNT.iterdir() if path.is_dir() and (path / "tasks").exists()]
    return sorted({path.resolve() for path in found})


def _places(group: str) -> list[Path]:
    """Return the group's directory in every hierarchy, including those that only runc uses."""
    roots = [_MOUNT, *(path.resolve() for path in _MOUNT.iterdir() if path.is_dir())]
    return sorted({root / group for root in roots if (root / group).is_dir()})


def directory(group: str, hierarchy: str = "pids") -> Path:
    """Return a group's directory. `hierarchy` applies only to v1, where the default one lists all processes."""
    return _MOUNT / group if is_unified() else _MOUNT / hierarchy / group


def create(group: str) -> None:
    """Create a group such as `ccf-e2e/machine-1` and its parents, so that its child groups can have limits."""
    for root in _hierarchies():
        path = root
        for part in group.split("/"):
            if is_unified():
                _delegate(path)
            path = path / part
            path.mkdir(exist_ok=True)
            _inherit_cpuset(path)
        if is_unified():
            _delegate(path)


def _delegate(path: Path) -> None:
    offered = (path / "cgroup.controllers").read_text().split()
    wanted = " ".join(f"+{controller}" for controller in _DELEGATED if controller in offered)
    try:
        (path / "cgroup.subtree_control").write_text(wanted)
    except OSError as error:
        raise ClusterError(
            f"The cgroup controllers cannot be enabled in {path}: {error.strerror}. If this is a container, use its "
            "host or a virtual machine instead."
        ) from error


def _inherit_cpuset(path: Path) -> None:
    """Copy the parent's cpuset. In cgroup v1, a new cpuset is empty and accepts no process."""
    for name in ("cpuset.cpus", "cpuset.mems"):
        file = path / name
        if not is_unified() and file.exists() and not file.read_text().strip():
            file.write_text((path.parent / name).read_text())


def enter_command(group: str) -> str:
    """Create a leaf group, and return a shell command that moves the shell into it."""
    path = directory(group)
    path.mkdir(parents=True, exist_ok=True)
    return f"echo $$ > {path}/cgroup.procs"


def processes(group: str) -> list[int]:
    """Process ids in the group and below."""
    root = directory(group)
    found: list[int] = []
    for below, _, _ in os.walk(root):
        with suppress(OSError):
            found += [int(line) for line in (Path(below) / "cgroup.procs").read_text().split()]
    return found


def processes_with(pid: int) -> list[int]:
    """All process ids in the group of one process."""
    for line in Path(f"/proc/{pid}/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers == ("" if is_unified() else "pids"):
            return [int(one) for one in (directory(path.lstrip("/")) / "cgroup.procs").read_text().split()]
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
        for below, _, _ in os.walk(place, topdown=False):
            for _ in range(100):
                try:
                    Path(below).rmdir()
                    break
                except FileNotFoundError:
                    break
                except OSError:
                    time.sleep(0.02)


def exists() -> bool:
    return bool(_places(CGROUP))
