"""Keeps the pods of a recovery on the hosts that have their disks, unless such a host cannot run its pod.

A disk needs far longer to move than its previous pod needs to free the host's CPU and memory. `render/scheduling.py`
therefore lets a pod with a preferred host wait for that.
"""

from __future__ import annotations

from datetime import datetime, timedelta

from ccf_operator.api.node_status import Command, NodeRecord, PodState
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.machines import is_cordoned, is_machine_gone

HOST_WAIT = timedelta(seconds=8)
"""How long a pod with a preferred host may stay unscheduled. A losing candidate can need four seconds to leave."""


def preferred_host(context: ReadOnlyContext, volume: VolumeRecord, command: Command) -> str | None:
    """Return the host on which a recovery need not reattach a volume, unless a joiner would share it with a node."""
    status, machines = context.status, context.observation.machines
    if status.attempt is None or all(candidate.volume != volume.name for candidate in status.attempt.candidates):
        return None
    if volume.machine is None or is_machine_gone(machines, volume.machine) or is_cordoned(machines, volume.machine):
        return None
    previous = (it for it in status.nodes_on_volume(volume.name) if it.generation == volume.next_generation - 1)
    if any(_never_got_a_host(record, context.now) for record in previous):
        return None
    staying = (record for record in status.live_nodes() if record.stop is None)
    taken = {record.machine.name if record.machine is not None else record.preferred_host for record in staying}
    return None if command is Command.JOIN and volume.machine in taken else volume.machine


def _never_got_a_host(record: NodeRecord, now: datetime) -> bool:
    return record.machine is None and now - record.planned_at > HOST_WAIT


def why_host_is_given_up(context: ReadOnlyContext, record: NodeRecord) -> str | None:
    """Return why a node must be replaced by one that has no preferred host, or None.

    The scheduler can leave the pod in its queue for five minutes if the host was cordoned or tainted in the meantime,
    and Karpenter before 1.5 adds no host for a pod that prefers one by name. A node whose staging pod has finished is
    kept, because its successor would have to repeat that work.
    """
    pod = context.pod(record)
    if record.preferred_host is None or record.state is not PodState.UNSCHEDULED:
        return None
    if pod is None or pod.follows_staging_pod or context.now - (record.state_since or context.now) <= HOST_WAIT:
        return None
    return f"Its pod was not scheduled on Kubernetes node {record.preferred_host}, so the next one may run anywhere."
