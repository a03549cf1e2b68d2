"""What can wait leaves an API server alone that has asked for it."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager

import pytest

from ccf_operator.controller.namespace_rights import RoleBindingFinalizers
from ccf_operator.controller.orphaned_pods import OrphanedPods
from ccf_operator.kube.errors import Unavailable
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from ccf_operator.runtime.cancellation import cancel_and_wait
from unit.controller.api_server import Answer, ApiServer


@asynccontextmanager
async def rights(gateway: Gateway) -> AsyncIterator[None]:
    running = asyncio.create_task(RoleBindingFinalizers(gateway, "binding", ("default",)).run())
    yield
    await cancel_and_wait(running)


@asynccontextmanager
async def orphans(gateway: Gateway) -> AsyncIterator[None]:
    pods = OrphanedPods(gateway)
    pods.network_gone("default", "bank")
    metadata = {"namespace": "default", "name": "a", "uid": "a", "labels": {labels.NETWORK: "bank"}}
    pods.on_pod({"metadata": {**metadata, "deletionTimestamp": "then", "finalizers": [labels.POD_FINALIZER]}})
    yield
    await pods.close()


@pytest.mark.parametrize("work", [rights, orphans])
async def test_after_a_429_the_lease_is_asked_for_and_nothing_that_can_wait(
    work: Callable[[Gateway], AbstractAsyncContextManager[None]],
) -> None:
    codes: list[int] = []
    server = ApiServer(refuses={"configmaps"}, refusal=Answer(429, {}, {"Retry-After": "60"}))
    gateway = Gateway(server, answered=lambda _method, code: codes.append(code))
    with pytest.raises(Unavailable):
        await gateway.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "a", "name": "b"}})
    async with work(gateway):
        # A task, so that those of the work run first; this server answers without a pause.
        await asyncio.create_task(gateway.get_lease("default", "leader"))
    assert codes == [429, 404]
