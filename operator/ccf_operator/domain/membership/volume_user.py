"""The user that the files on the volumes belong to.

From CCF 7.0.5 on nobody else can read them. The API server refuses another `spec.pods.runAsUser` once the service
exists; what gets past it, through an older definition or an earlier operator, changes no pod.
"""

from __future__ import annotations

from collections import Counter

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.quorum.service import ServiceView


def volume_user(context: ReadOnlyContext, service: ServiceView) -> int | None:
    """The user on record, as long as a node runs as that; else that of most nodes of the service, if any leads it.

    They may differ, for earlier operators made each node as the spec was then. Of as many, that of the primary counts.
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
    """The spec as pods are made of it."""
    if status.run_as_user in (None, spec.pods.run_as_user):
        return spec
    pods = spec.pods.model_copy(update={"run_as_user": status.run_as_user})
    return spec.model_copy(update={"pods": pods})
