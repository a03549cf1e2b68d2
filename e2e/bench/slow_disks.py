"""Limits the write requests of the `ext4` volumes in the local test cluster."""

from collections.abc import Iterator
from contextlib import contextmanager

from e2e.cluster import disk_limits, machine
from e2e.cluster.layout import PERMANENT_MACHINES
from e2e.harness.faults import Faults

BYTES_PER_SECOND = 125_000_000
"""What a small cloud disk accepts."""
_UNLIMITED = 1_000_000


@contextmanager
def slow_disks(faults: Faults, writes: int) -> Iterator[None]:
    """Limit each volume for all processes of its Kubernetes node. Only a boot starts or ends a limit."""
    faults.ext4_volumes()  # The first call creates the disks.
    try:
        faults.power_off("all")
        boot_with_limits(faults, writes)
        yield
    finally:
        faults.power_off("all")
        faults.power_on("all")
        faults.recycle_volumes()


def boot_with_limits(faults: Faults, writes: int, host: str = "all") -> None:
    """Start one Kubernetes node, or all, after a power cut within `slow_disks`."""
    faults.power_on(host, disk_speed=BYTES_PER_SECOND)
    limit_writes(writes)


@contextmanager
def without_write_limit(writes: int) -> Iterator[None]:
    """Lift the limit of `writes` requests a second during the block, within `slow_disks`."""
    limit_writes(_UNLIMITED)
    try:
        yield
    finally:
        limit_writes(writes)


def limit_writes(per_second: int, *, except_on: str | None = None) -> None:
    """Change the limit within `slow_disks`. The Kubernetes node `except_on` gets a fast disk."""
    for one in filter(machine.is_running, PERMANENT_MACHINES):
        for disk in machine.disks(one):
            limit = _UNLIMITED if one.name == except_on else per_second
            disk_limits.limit_write_requests(one.cgroup, disk.device(), limit)
