"""The Lease while the operator that held it ends."""

from __future__ import annotations

import asyncio

import pytest

from ccf_operator.controller.replicas.leadership import Leadership
from ccf_operator.kube.gateway import Gateway
from unit.controller.api_server import ApiServer

LEASE = "/apis/coordination.k8s.io/v1/namespaces/operators/leases/ccf-operator"


async def test_a_lease_given_back_is_not_taken_again_while_the_rest_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ccf_operator.controller.replicas.leadership.POLL_EVERY", 0.001)
    monkeypatch.setattr("ccf_operator.controller.replicas.leadership.RENEW_EVERY", 0.001)
    server = ApiServer()
    leadership = Leadership(Gateway(server), "operators", "ccf-operator", "first")

    def holder() -> str:
        return str(server.objects[LEASE]["spec"]["holderIdentity"])

    async def work(_ended: asyncio.Event) -> None:
        renewed = len(server.read)
        while len(server.read) < renewed + 3:  # noqa: ASYNC110 - the server tells nobody
            await asyncio.sleep(0)
        assert holder() == "first"
        await leadership.give_back()
        assert holder() == ""
        for _ in range(100):
            await asyncio.sleep(0.001)
        assert holder() == ""

    async with asyncio.timeout(10):
        await leadership.lead(work, asyncio.Event())
