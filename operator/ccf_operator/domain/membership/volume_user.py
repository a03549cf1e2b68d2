"""This module tracks the user ID that owns the files on the volumes.

Starting with CCF 7.0.5, no other user can read those files. The API server rejects a change to `spec.pods.runAsUser`
once the service exists. If a change gets through because of an older CRD or a previous operator release, it affects no
pod.
"""

from collections import Counter

from ccf_operator.api.pod_settings import UserAssignment
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.quorum.service import ServiceView


def volume_user(context: ReadOnlyContext, service: ServiceView) -> int | None:
    """Return the user ID to record as the owner of the files on the volumes.

    The recorded ID stays while any live node runs as that user, or while there is no primary. Otherwise the result is
    the most common ID among the trusted nodes, and the primary's ID wins a tie. Nodes can differ because previous
    operator releases created each node from the spec at that time.
    """
    recorded, leader = context.status.run_as_user, context.observation.pods.get(service.primary or "")
    of_leader = leader.run_as_user if leader is not None else None
    users = [
        (record.node_id, pod.run_as_user) for record in context.status.live_nodes() if (pod := context.pod(record))
    ]
    if of_leader is None or recorded in {user for _, user in users} - {None}:
        return recorded
    trusted = service.trusted
    count = Counter(user for node, user in users if node in trusted and user is not None)
    return max(count, key=lambda user: (count[user], user == of_leader), default=of_leader)


def with_volume_user(spec: CCFNetworkSpec, status: NetworkStatus) -> CCFNetworkSpec:
    """Return the spec for creating pods, with `runAsUser` set to the user that owns the volumes.

    If the platform assigns the user, the spec stays unchanged, because a different `runAsUser` would start a rollout.
    """
    if spec.pods.user_assignment is UserAssignment.PLATFORM or status.run_as_user in (None, spec.pods.run_as_user):
        return spec
    pods = spec.pods.model_copy(update={"run_as_user": status.run_as_user})
    return spec.model_copy(update={"pods": pods})
