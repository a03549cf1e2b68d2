"""This module decides when it is worth an API request to check whether the namespace is being deleted.

Kubernetes deletes the contents of a namespace one kind at a time, in no fixed order. The pods can be gone before the
PVCs and the CCFNetwork have a deletion timestamp.
"""

from __future__ import annotations

from collections.abc import Mapping

from ccf_operator.api.deletion_status import DeletionReason
from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.domain.observation import Observation, PodView


def may_be_going(observation: Observation, pods: Mapping[str, PodView]) -> bool:
    """Return whether any object of the network is terminating or missing, or the namespace was reported as terminating.

    `pods` is the most recent list of pods.
    """
    status = observation.status
    return (
        observation.deleting
        or any(claim.deleting for claim in observation.claims.values())
        or any(pod.deleting for pod in pods.values())
        or any(record.pod_uid is not None and record.pod_name not in pods for record in status.nodes)
        or any(volume.uid is not None and volume.name not in observation.claims for volume in status.volumes)
        or any(obstacle.reason == ObstacleReason.NAMESPACE_TERMINATING for obstacle in status.obstacles)
        or (status.deletion is not None and status.deletion.reason is DeletionReason.NAMESPACE_TERMINATING)
    )
