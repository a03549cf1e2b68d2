"""A webhook that does not respond delays a write by its `timeoutSeconds`, which defaults to 10 and can be 30."""

import asyncio
from dataclasses import dataclass

import pytest

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.kube.errors import KubeError, Unavailable
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.kube.request_queue import AT_ONCE
from unit.controller import virtual_time
from unit.controller.api_server import Answer, ApiServer

WEBHOOK_ERROR = 'Internal error occurred: failed calling webhook "pods.policy.example": context deadline exceeded'


@dataclass
class SlowServer(ApiServer):
    """Delays each request whose method and path contain `matches`."""

    seconds: float = 30
    matches: str = "POST /api/v1/namespaces/default/pods"

    async def call_api(self, method, path, *request, **options):
        if self.matches in f"{method} {path}":
            await asyncio.sleep(self.seconds)
        return await super().call_api(method, path, *request, **options)


def manifest(name, kind="Pod"):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"namespace": "default", "name": name}}


@pytest.mark.parametrize("seconds", [10, 30, 34, 15 + 34])
def test_write_waits_as_long_as_the_api_server(seconds):
    server = SlowServer(seconds=seconds)
    virtual_time.run(Gateway(server).create(manifest("candidate")))
    assert server.find("pods", "candidate") is not None


def test_webhook_that_fails_closed_is_named():
    refusal = Answer(500, {"reason": "InternalError", "message": WEBHOOK_ERROR})
    with pytest.raises(KubeError) as raised:
        virtual_time.run(Gateway(SlowServer(refuses={"pods"}, refusal=refusal)).create(manifest("candidate")))
    assert reason_of(raised.value) is ObstacleReason.WEBHOOK_FAILED


@pytest.mark.parametrize(
    "send",
    [
        pytest.param(lambda gateway: gateway.get_pod("default", "a"), id="read"),
        pytest.param(lambda gateway: gateway.replace_lease(manifest("leader", "Lease")), id="Lease"),
    ],
)
def test_reads_and_the_lease_keep_the_short_limit(send):
    with pytest.raises(Unavailable, match="within 10 s"):
        virtual_time.run(send(Gateway(SlowServer(seconds=11, matches="/"))))


def test_slow_pod_writes_delay_neither_reads_nor_other_writes():
    async def main():
        gateway = Gateway(SlowServer())
        slow = [asyncio.create_task(gateway.create(manifest(f"pod-{number}"))) for number in range(2 * AT_ONCE)]
        await asyncio.sleep(1)

        assert not gateway.is_busy()
        assert await gateway.get_pod("default", "pod-0") is None
        assert await gateway.create(manifest("files", "ConfigMap")) == "created"
        assert not any(task.done() for task in slow)

    virtual_time.run(main())
