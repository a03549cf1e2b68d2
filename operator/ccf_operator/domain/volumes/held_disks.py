"""Finds the disks that Kubernetes still has attached to a deleted Node.

Only the advice depends on these results. The operator does not read VolumeAttachments, so it infers the attachment from
the pod that waits for the disk.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from hashlib import sha256

from ccf_operator.api.node_status import NodeRecord, PodState
from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import has_run, was_lost_with_its_host
from ccf_operator.domain.observation import CSIVolume, PersistentVolumeView

RELEASED_WITHIN = timedelta(minutes=8)
"""How long after the deletion of a Node its disks are normally attached elsewhere.

The pod garbage collector removes the Node's pods after 40 to 80 seconds. The attach/detach controller then waits six
minutes for an unmount that no kubelet will report.
"""

_ORDINARY_START = timedelta(seconds=30)
"""How long a pod can take to be scheduled and to mount a free disk."""

_ATTACHED_ELSEWHERE = "Volume is already "
"""The part of the attach/detach controller's Event that is the same in Kubernetes 1.34 and 1.37."""

_NOT_MOUNTED = (PodState.UNSCHEDULED, PodState.ATTACHING)


@dataclass(frozen=True)
class HeldDisk:
    """The disk for which the node `waiting` waits. The node `holder` used it on `host`, whose Node was deleted."""

    waiting: NodeRecord
    holder: NodeRecord
    host: str
    released_by: datetime
    obstacle: Obstacle | None
    """The report of Kubernetes that the disk is attached elsewhere, if there is one."""

    def is_overdue(self, now: datetime) -> bool:
        """Return whether Kubernetes should have released the disk by now."""
        return now >= self.released_by


def held_disks(context: ReadOnlyContext) -> list[HeldDisk]:
    """Return the disks that a pod cannot get until Kubernetes detaches them from a deleted Node."""
    wanted = (record for record in context.status.live_nodes() if record.stop is None)
    found = (_held_disk(context, record) for record in wanted if record.state in _NOT_MOUNTED)
    return [disk for disk in found if disk is not None]


def deletable_attachment(context: ReadOnlyContext, disk: HeldDisk) -> str | None:
    """Return the name of the VolumeAttachment whose deletion releases a disk, or None if that is unknown or too early.

    Kubernetes recreates the object while the old pod exists.
    """
    volume = _persistent_volume(context, disk.waiting)
    if volume is None or volume.csi is None or disk.holder.pod_name in context.observation.pods:
        return None
    return attachment_name(volume.csi, disk.host)


def attachment_name(volume: CSIVolume, host: str) -> str:
    """Return the name that Kubernetes gives a VolumeAttachment. It can never be that of another host's attachment."""
    return "csi-" + sha256(f"{volume.handle}{volume.driver}{host}".encode()).hexdigest()


def _persistent_volume(context: ReadOnlyContext, record: NodeRecord) -> PersistentVolumeView | None:
    volume = context.status.volume(record.volume)
    return context.observation.persistent_volumes.get(volume.persistent_volume or "") if volume is not None else None


def _held_disk(context: ReadOnlyContext, waiting: NodeRecord) -> HeldDisk | None:
    holder, machines = _last_user(context, waiting), context.observation.machines
    if machines is None or holder is None or holder.machine is None or holder.ended is None:
        return None
    if holder.machine.name in machines:
        return None  # A Node of that name can get the taint, or its kubelet reports that the disk is not mounted.
    reports = list(_storage_obstacles(context, waiting))
    obstacle = next((one for one in reports if _is_attached_elsewhere(one)), None)
    # Kubernetes writes that Event once, and only for a scheduled pod.
    is_likely = not reports and was_lost_with_its_host(holder) and _waits_for_zonal_disk(context, waiting)
    if obstacle is None and not is_likely:
        return None
    disk = HeldDisk(waiting, holder, holder.machine.name, holder.ended.at + RELEASED_WITHIN, obstacle)
    # Without a host, nothing shows whether Kubernetes has released the disk in time.
    return None if waiting.state is PodState.UNSCHEDULED and disk.is_overdue(context.now) else disk


def _last_user(context: ReadOnlyContext, waiting: NodeRecord) -> NodeRecord | None:
    """Return the last earlier node that ran on the volume, or whose host was lost while it may have had the disk."""
    earlier = (record for record in context.status.nodes_on_volume(waiting.volume) if record is not waiting)
    users = (record for record in earlier if has_run(record) or was_lost_with_its_host(record))
    return max(users, key=lambda record: record.generation, default=None)


def _storage_obstacles(context: ReadOnlyContext, waiting: NodeRecord) -> Iterator[Obstacle]:
    for one in context.status.obstacles:
        is_about_mount = one.source in (ObstacleSource.STORAGE, ObstacleSource.KUBELET)
        if is_about_mount and one.object_name in (waiting.pod_name, waiting.volume):
            yield one


def _is_attached_elsewhere(obstacle: Obstacle) -> bool:
    return obstacle.reason == ObstacleReason.FAILED_ATTACH_VOLUME and _ATTACHED_ELSEWHERE in obstacle.message


def _waits_for_zonal_disk(context: ReadOnlyContext, waiting: NodeRecord) -> bool:
    """Return whether a pod has waited unusually long for a disk that any host of a zone or a region can attach."""
    disk = _persistent_volume(context, waiting)
    keys = [key for term in (disk.affinity if disk is not None else None) or () for key in term]
    is_zonal = bool(keys) and all(key.endswith(("/zone", "/region")) for key in keys)
    return is_zonal and context.now - waiting.planned_at >= _ORDINARY_START
