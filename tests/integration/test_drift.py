"""The operator immediately reverts external changes to the objects that it has applied."""

import asyncio
from collections.abc import Callable
from contextlib import aclosing

import pytest

from integration.world.api import Raw
from integration.world.proxy import Call
from integration.world.world import World

REPAIR_TIMEOUT = 30.0
"""A timeout in seconds that is much shorter than the interval between periodic reconciles."""


@pytest.mark.quick
async def test_changed_service_and_deleted_disruption_budget_are_restored(world: World) -> None:
    await world.operator()
    await world.open(nodes=1)
    services = f"/api/v1/namespaces/{world.namespace}/services"
    budgets = f"/apis/policy/v1/namespaces/{world.namespace}/poddisruptionbudgets"
    selector = (await world.api.get(f"{services}/bank"))["spec"]["selector"]
    await until_matches(world, budgets, "bank-trusted", bool)
    [budget] = (await world.api.get(budgets))["items"]

    await world.api.patch(f"{services}/bank", {"spec": {"selector": {"ccf.dev/traffic": "false"}}})
    await until_matches(world, services, "bank", lambda service: service["spec"]["selector"] == selector)

    await world.api.ask("DELETE", f"{budgets}/{budget['metadata']['name']}")
    uid = budget["metadata"]["uid"]
    await until_matches(world, budgets, budget["metadata"]["name"], lambda found: found["metadata"]["uid"] != uid)


async def test_service_deleted_before_the_apply_response_arrives_is_recreated(world: World) -> None:
    services, deleted = f"/api/v1/namespaces/{world.namespace}/services", asyncio.Event()

    async def delete_once(call: Call) -> None:
        if (call.method, call.path) == ("PATCH", f"{services}/bank") and not deleted.is_set():
            await world.api.ask("DELETE", call.path)
            deleted.set()
            await operator.until_idle()

    operator = await world.operator(after=delete_once)
    await world.create(nodes=1)
    async with asyncio.timeout(REPAIR_TIMEOUT):
        await deleted.wait()
    await until_matches(world, services, "bank", bool)


async def until_matches(world: World, collection: str, name: str, wanted: Callable[[Raw], bool]) -> None:
    """Wait until an object satisfies `wanted`."""
    async with asyncio.timeout(REPAIR_TIMEOUT), aclosing(world.api.watch(collection)) as changes:
        async for change in changes:
            if any(wanted(raw) for raw in change.items if raw["metadata"]["name"] == name):
                return
