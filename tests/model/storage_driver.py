"""A storage driver with the faults of a cloud's: disks that expand slowly or not at all, and hosts at their limit."""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from ccf_operator.contract.scrub_report import ScrubReport
from ccf_operator.domain.observation import ClaimView, EventView, PendingResize
from ccf_operator.kube.errors import Forbidden
from ccf_operator.kube.parsing.events import event_view
from ccf_operator.kube.parsing.storage import claim_view
from ccf_operator.model.quantities import to_bytes

RESIZE_PENDING = "Waiting for user to (re-)start a pod to finish file system resize of volume on node."
NO_RESIZE = (
    "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize"
)
NOT_REGISTERED = "driver name disk.example.com not found in the list of registered CSI drivers"
AT_LIMIT = "rpc error: code = ResourceExhausted desc = max number of volumes (8) already attached to instance"


@dataclass
class Disk:
    """The sizes of one PVC, as Kubernetes quantities. `capacity` is that of the file system."""

    requested: str
    capacity: str
    requested_at: datetime | None = None
    grown_at: datetime | None = None
    """When the disk reached the requested size, if its file system has not followed yet."""


@dataclass
class StorageDriver:
    """Sizes are modelled only for the PVCs in `disks`. Those that are created while it is not empty are added."""

    disks: dict[str, Disk] = field(default_factory=dict)
    ledger_bytes: int = 1
    """How much each volume holds."""
    expansion_time: timedelta = timedelta(minutes=1)
    expansion_error: str | None = None
    """Why the cloud refuses to expand disks."""
    allows_expansion: bool = True
    """Whether the StorageClass lets the API server accept a larger request."""
    expands_online: bool = True
    """Whether a mounted file system grows. Otherwise, it grows at the next mount."""
    is_down: bool = False
    """Whether new mounts fail. Running pods keep theirs."""
    hosts_at_limit: set[str] = field(default_factory=set)
    """The hosts that attach no further disk, although the scheduler believes that they can."""

    def repair(self) -> None:
        self.expansion_error, self.is_down = None, False
        self.allows_expansion = True
        self.hosts_at_limit.clear()

    def add_disk(self, name: str, size: str) -> None:
        self.disks.setdefault(name, Disk(size, size))

    def refusal_of_expansion(self) -> Forbidden | None:
        return None if self.allows_expansion else Forbidden(NO_RESIZE, status=403)

    def fixed_size(self, claims: Iterable[str]) -> frozenset[str]:
        """Return those of the PVCs whose expansion a dry run would refuse."""
        return frozenset(() if self.allows_expansion else claims)

    def request(self, name: str, size: str, now: datetime) -> None:
        if (disk := self.disks.get(name)) is not None and disk.requested != size:
            disk.requested, disk.requested_at = size, now

    def tick(self, now: datetime) -> None:
        for disk in self.disks.values():
            if disk.requested_at and now - disk.requested_at >= self.expansion_time and not self.expansion_error:
                disk.requested_at, disk.grown_at = None, now

    def grow_file_system(self, name: str) -> bool:
        """Return whether the disk had grown, so that its file system has more space now."""
        disk = self.disks.get(name)
        if disk is None or disk.grown_at is None:
            return False
        disk.capacity, disk.grown_at = disk.requested, None
        return True

    def fits_ledger(self, name: str) -> bool:
        return name not in self.disks or self.ledger_bytes <= to_bytes(self.disks[name].capacity)

    def measured(self, name: str, report: ScrubReport) -> ScrubReport:
        """Return a scrubber's report with the sizes of the disk."""
        if name not in self.disks:
            return report
        size = to_bytes(self.disks[name].capacity)
        free = size - self.ledger_bytes if report.free_bytes else 0
        return replace(report, size_bytes=size, free_bytes=free, ledger_bytes=self.ledger_bytes)

    def with_sizes(self, view: ClaimView) -> ClaimView:
        if (disk := self.disks.get(view.name)) is None:
            return view
        return replace(
            view,
            requested=disk.requested,
            capacity=disk.capacity if view.phase == "Bound" else "",
            expansion_problem=self._expansion_problem() if disk.requested_at else None,
            pending_resize=PendingResize(RESIZE_PENDING, disk.grown_at) if disk.grown_at else None,
        )

    def _expansion_problem(self) -> str | None:
        """Return `expansion_error` as the operator reads it from a PVC."""
        conditions = (
            [{"type": "ControllerResizeError", "message": self.expansion_error}] if self.expansion_error else []
        )
        return claim_view({"metadata": {"name": "", "uid": ""}, "status": {"conditions": conditions}}).expansion_problem

    def mount_failure(self, host: str | None) -> tuple[str, str] | None:
        """Return the reason and the message of the Event that keeps a new pod on this host from starting."""
        if host in self.hosts_at_limit:
            return "FailedAttachVolume", f'AttachVolume.Attach failed for volume "pv" : {AT_LIMIT}'
        return ("FailedMount", NOT_REGISTERED) if self.is_down and host is not None else None


def repeated_event(reason: str, message: str, first: datetime, last: datetime) -> EventView:
    """Return an Event as the operator parses it."""
    times = {"deprecatedFirstTimestamp": first.isoformat(), "deprecatedLastTimestamp": last.isoformat()}
    return event_view({"reason": reason, "note": message, **times})
