"""Support for tests that back up a network and then lose its volumes."""

from __future__ import annotations

from ccf_operator.model import labels
from integration.world.world import NETWORK, World

CHUNKS_OF_10 = {"txCount": 10}
"""A snapshot every 10 transactions also closes a ledger chunk."""


async def unlabel_volumes(world: World) -> None:
    """Remove the network label from the network's PVCs, so that the operator cannot find them."""
    claims = f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims"
    for claim in (await world.api.get(f"{claims}?labelSelector={labels.NETWORK}={NETWORK}"))["items"]:
        await world.api.patch(f"{claims}/{claim['metadata']['name']}", {"metadata": {"labels": {labels.NETWORK: None}}})
