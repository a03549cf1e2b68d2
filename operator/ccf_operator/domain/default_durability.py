"""Decides the durability of a network whose spec sets none.

The CRD cannot have a default, because the API server would add it to existing networks and so roll them.
"""

from __future__ import annotations

from collections.abc import Iterable

from ccf_operator.api.durability import Durability
from ccf_operator.api.status import NetworkStatus


def is_periodic_by_default(status: NetworkStatus, node_pods: Iterable[Durability] = ()) -> bool:
    """Return whether the default is Periodic, which it is unless a release without durability created the network.

    `node_pods` has the durability of each existing node pod. The pods decide if the status was lost.
    """
    if status.volumes or status.service.public_key is not None:
        return bool(status.periodic_by_default)
    return Durability.NONE not in node_pods
