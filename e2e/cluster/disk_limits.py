"""Limits the speed at which a control group uses a disk: with `io.max` in cgroup v2, and with `blkio` in v1."""

from e2e.cluster import cgroups


def are_available() -> bool:
    """Return whether the host has the controller for these limits."""
    if cgroups.is_unified():
        return "io" in cgroups.offered_controllers()
    return (cgroups.directory("", "blkio") / "blkio.throttle.read_bps_device").exists()


def share_command(group: str) -> str:
    """Return a shell command, for a private mount namespace, that applies a group's limits to all descendants.

    Only v1 needs it, because child groups do not inherit the limits there. Hiding the hierarchy keeps runc from moving
    containers to such groups.
    """
    if cgroups.is_unified():
        return "true"
    return f"echo $$ > {cgroups.directory(group, 'blkio')}/cgroup.procs && umount {cgroups.directory('', 'blkio')}"


def limit(group: str, device: str, bytes_per_second: int) -> None:
    """Limit a group's reads, and separately its writes. In v1, the kernel's background writes stay unlimited."""
    directory = cgroups.directory(group, "blkio")
    if cgroups.is_unified():
        (directory / "io.max").write_text(f"{device} rbps={bytes_per_second} wbps={bytes_per_second}")
        return
    for direction in ("read", "write"):
        (directory / f"blkio.throttle.{direction}_bps_device").write_text(f"{device} {bytes_per_second}")


def limit_write_requests(group: str, device: str, per_second: int) -> None:
    """Limit the number of a group's write requests, and keep its other limits. The file system's journal is exempt."""
    directory = cgroups.directory(group, "blkio")
    if cgroups.is_unified():
        (directory / "io.max").write_text(f"{device} wiops={per_second}")
    else:
        (directory / "blkio.throttle.write_iops_device").write_text(f"{device} {per_second}")
