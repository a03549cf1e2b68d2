"""Background work respects the API server's Retry-After header."""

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
async def role_binding_work(gateway: Gateway) -> AsyncIterator[None]:
    running = asyncio.create_task(RoleBindingFinalizers(gateway, "binding", ("default",)).run())
    yield
    await cancel_and_wait(running)


@asynccontextmanager
async def orphaned_pod_work(gateway: Gateway) -> AsyncIterator[None]:
    pods = OrphanedPods(gateway)
    pods.network_gone("default", "bank")
    metadata = {"namespace": "default", "name": "a", "uid": "a", "labels": {labels.NETWORK: "bank"}}
    pods.on_pod({"metadata": {**metadata, "deletionTimestamp": "then", "finalizers": [labels.POD_FINALIZER]}})
    yield
    await pods.close()


@pytest.mark.parametrize("work", [role_binding_work, orphaned_pod_work])
async def test_lease_requests_continue_after_a_429_while_background_work_waits(
    work: Callable[[Gateway], AbstractAsyncContextManager[None]],
) -> None:
    codes: list[int] = []
    server = ApiServer(refuses={"configmaps"}, refusal=Answer(429, {}, {"Retry-After": "60"}))
    gateway = Gateway(server, answered=lambda _method, code: codes.append(code))
    with pytest.raises(Unavailable):
        await gateway.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "a", "name": "b"}})
    async with work(gateway):
        # Use a task so that the background tasks run first. This server responds without yielding.
        await asyncio.create_task(gateway.get_lease("default", "leader"))
    assert codes == [429, 404]
