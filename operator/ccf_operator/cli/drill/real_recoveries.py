"""Gives the real recoveries in a namespace precedence over a drill."""

from __future__ import annotations

import re
from contextlib import suppress

from ccf_operator.api.obstacle_status import Obstacle, ObstacleReason, ObstacleSource
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import Actor
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.cluster.network import Network, from_objects
from ccf_operator.cli.drill.inventory import LABEL
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.model import labels

_SHORTAGE = re.compile(
    r"Insufficient |Too many pods|exceed max volume count|enough free storage|find available persistent volumes"
)
"""The scheduler's reasons that deleting the drill's pods and PVCs can remove."""
_LATER = "Run the drill again after the recovery."


async def real_networks(kubectl: Kubectl) -> list[Network]:
    """Return the namespace's networks, without drills and those with an unreadable status. Raises KubectlFailed."""
    networks = []
    for raw in await kubectl.list(f"{labels.PLURAL}.{labels.GROUP}", f"!{LABEL}"):
        with suppress(Failure):
            networks.append(from_objects(raw, []))
    return networks


async def require_no_recovery(kubectl: Kubectl) -> None:
    """Raise Failure if a drill must not create a network in the namespace now. Raises KubectlFailed."""
    for network in await real_networks(kubectl):
        _refuse_start(network)


def _refuse_start(network: Network) -> None:
    """Raise Failure if the network is recovering.

    A recovery that waits for an administrator counts only if it lacks resources. That person may need a drill.
    """
    status = network.status
    waits_for_person = status.required_action is not None and status.required_action.actor is Actor.PERSON
    if _is_recovering(status) and (not waits_for_person or any(map(_is_shortage, status.obstacles))):
        why = f"Network {network.name} is recovering, and may need the resources that the drill would take."
        raise Failure(Exit.NOT_NOW, why, f"{_LATER} To test the backups now, use --filename in another cluster.")


def give_way(network: Network) -> None:
    """Raise Failure if the network's recovery lacks something that a drill uses."""
    obstacle = next(filter(_is_shortage, network.status.obstacles), None)
    if obstacle is not None and _is_recovering(network.status):
        why = f"The drill stopped, because the recovery of network {network.name} needs its resources."
        raise Failure(Exit.NOT_NOW, f"{why} {obstacle.object}: {obstacle.message}", _LATER)


def _is_recovering(status: NetworkStatus) -> bool:
    if status.phase is Phase.BLOCKED:
        return False
    if status.reason == Reason.RESTORING:
        return True
    return status.attempt is not None or status.start is not None or status.promotion is not None


def _is_shortage(obstacle: Obstacle) -> bool:
    if obstacle.source is ObstacleSource.SCHEDULER:
        return _SHORTAGE.search(obstacle.message) is not None
    return obstacle.reason in (ObstacleReason.QUOTA_EXCEEDED, ObstacleReason.PROVISIONING_FAILED)
