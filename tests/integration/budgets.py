"""Reads PodDisruptionBudgets after the real disruption controller has evaluated them."""

import asyncio
from typing import Any

from integration.world.world import World

PATIENCE = 30.0


async def allowed(world: World, number: int) -> None:
    """Wait until the controller has observed the current budget and allows `number` disruptions."""
    async with asyncio.timeout(PATIENCE):
        while [one["status"]["disruptionsAllowed"] for one in await settled(world)] != [number]:  # noqa: ASYNC110
            await asyncio.sleep(0.1)  # poll the controller's result


async def settled(world: World) -> list[dict[str, Any]]:
    """Return the budgets after the controller has observed their current generations."""
    while True:
        found: list[dict[str, Any]] = (
            await world.api.get(f"/apis/policy/v1/namespaces/{world.namespace}/poddisruptionbudgets")
        )["items"]
        if all(one["status"].get("observedGeneration") == one["metadata"]["generation"] for one in found):
            return found
        await asyncio.sleep(0.1)
