"""Finds the disks that Kubernetes still has attached to a deleted Node.

Only the advice depends on these results. The operator does not read VolumeAttachments, so it infers the attachment from
the pod that waits for the disk.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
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
    """The disk for which the node `waiting` waits."""

    waiting: NodeRecord
    holders: Mapping[str, NodeRecord]
    """The deleted Nodes that may have the disk, each with the node that used it or waited for it there."""
    released_by: datetime
    obstacle: Obstacle | None
    """The report of Kubernetes that the disk is attached elsewhere, if there is one."""

    def is_overdue(self, now: datetime) -> bool:
        """Return whether Kubernetes should have released the disk by now."""
        return now >= self.released_by


@dataclass(frozen=True)
class _Holder:
    record: NodeRecord
    host: str
    released_by: datetime


def held_disks(context: ReadOnlyContext) -> list[HeldDisk]:
    """Return the disks that a pod cannot get until Kubernetes detaches them from a deleted Node."""
    wanted = (record for record in context.status.live_nodes() if record.stop is None)
    found = (_held_disk(context, record) for record in wanted if record.state in _NOT_MOUNTED)
    return [disk for disk in found if disk is not None]


def deletable_attachments(context: ReadOnlyContext, disk: HeldDisk) -> dict[str, str]:
    """Return the VolumeAttachments whose deletion releases a disk, each with its Node, if their names are known.

    Kubernetes recreates such an object while the old pod exists, so it is left out until then.
    """
    volume = _persistent_volume(context, disk.waiting)
    if volume is None or volume.csi is None:
        return {}
    hosts = (host for host, holder in disk.holders.items() if holder.pod_name not in context.observation.pods)
    return {attachment_name(volume.csi, host): host for host in hosts}


def attachment_name(volume: CSIVolume, host: str) -> str:
    """Return the name that Kubernetes gives a VolumeAttachment. A later host with the same name gets it again."""
    return "csi-" + sha256(f"{volume.handle}{volume.driver}{host}".encode()).hexdigest()


def _persistent_volume(context: ReadOnlyContext, record: NodeRecord) -> PersistentVolumeView | None:
    volume = context.status.volume(record.volume)
    return context.observation.persistent_volumes.get(volume.persistent_volume or "") if volume is not None else None


def _held_disk(context: ReadOnlyContext, waiting: NodeRecord) -> HeldDisk | None:
    holders = list(_possible_holders(context, waiting))
    if not holders:
        return None
    if context.now < holders[0].released_by:
        holders = holders[:1]  # The first Node normally still has the disk, so the later ones only waited for it.
    last = holders[-1]
    reports = list(_storage_obstacles(context, waiting))
    obstacle = next((one for one in reports if is_attached_elsewhere(one)), None)
    # Kubernetes writes that Event once, and only for a scheduled pod.
    is_likely = not reports and was_lost_with_its_host(last.record) and _waits_for_zonal_disk(context, waiting)
    if obstacle is None and not is_likely:
        return None
    disk = HeldDisk(waiting, {one.host: one.record for one in holders}, last.released_by, obstacle)
    # Without a host, nothing shows whether Kubernetes has released the disk in time.
    return None if waiting.state is PodState.UNSCHEDULED and disk.is_overdue(context.now) else disk


def _possible_holders(context: ReadOnlyContext, waiting: NodeRecord) -> Iterator[_Holder]:
    """Yield the deleted Nodes that may have a volume attached, oldest first.

    They hosted the last node that mounted it, or a later one that was lost with its host before a mount was seen.
    """
    earlier = (record for record in context.status.nodes_on_volume(waiting.volume) if record is not waiting)
    users: list[NodeRecord] = []
    for record in sorted(earlier, key=lambda record: record.generation):
        if _has_mounted(record):
            users = [record]
        elif was_lost_with_its_host(record):
            users.append(record)
    for record in users:
        if record.ended is None or record.machine is None:
            continue
        # A Node that exists can get the taint, or its kubelet reports that the disk is not mounted.
        if record.machine.name in context.observation.deleted_machines:
            yield _Holder(record, record.machine.name, record.ended.at + RELEASED_WITHIN)


def _has_mounted(record: NodeRecord) -> bool:
    """Return whether a node's pod is known to have mounted its volume. A pod gets its address only after that."""
    return has_run(record) or record.pod_ip is not None


def _storage_obstacles(context: ReadOnlyContext, waiting: NodeRecord) -> Iterator[Obstacle]:
    for one in context.status.obstacles:
        is_about_mount = one.source in (ObstacleSource.STORAGE, ObstacleSource.KUBELET)
        if is_about_mount and one.object_name in (waiting.pod_name, waiting.volume):
            yield one


def is_attached_elsewhere(obstacle: Obstacle) -> bool:
    """Return whether Kubernetes reports that a disk does not attach because another Node has it."""
    return obstacle.reason == ObstacleReason.FAILED_ATTACH_VOLUME and _ATTACHED_ELSEWHERE in obstacle.message


def _waits_for_zonal_disk(context: ReadOnlyContext, waiting: NodeRecord) -> bool:
    """Return whether a pod has waited unusually long for a disk that any host of a zone or a region can attach."""
    disk = _persistent_volume(context, waiting)
    keys = [key for term in (disk.affinity if disk is not None else None) or () for key in term]
    is_zonal = bool(keys) and all(key.endswith(("/zone", "/region")) for key in keys)
    return is_zonal and context.now - waiting.planned_at >= _ORDINARY_START
