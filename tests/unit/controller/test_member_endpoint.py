"""Tests how the executor applies the Service for members and the label that it selects."""

from copy import deepcopy
from unittest.mock import AsyncMock

import pytest

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.controller.execute.executor import Executor
from ccf_operator.controller.network_object import to_wire
from ccf_operator.controller.operator_member import OperatorMember
from ccf_operator.domain.effects import ApplyGovernanceService, ApplyPrimaryService, SetGovernanceLabel
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from ccf_operator.render.node_spec import Platform
from support.domain import given
from unit.controller.api_server import Answer, ApiServer


class CheckingServer(ApiServer):
    """Also checks the resourceVersion of a merge patch, as the real API server does."""

    async def call_api(self, method, path, body, selector, accept, **other):
        if method == "PATCH" and self._is_outdated(path, body["metadata"].get("resourceVersion")):
            return Answer(409, {"reason": "Conflict"})
        return await super().call_api(method, path, body, selector, accept, **other)


async def execute(gateway, effect):
    executor, status = Executor(gateway, Platform("operator:1"), OperatorMember(gateway.get_secret)), given.status()
    await executor.execute((effect,), {}, given.observation(status), status)
    return executor


def stored(server, resource, name):
    raw = {"metadata": {"name": name, "namespace": "default", "uid": "1", "resourceVersion": "1", "labels": {}}}
    server.objects[f"/api/v1/namespaces/default/{resource}/{name}"] = raw
    return raw


@pytest.mark.parametrize("change", ["nothing", "status", "pod"])
async def test_a_delayed_operator_does_not_add_the_label_after_a_change(change, monkeypatch) -> None:
    server = CheckingServer()
    gateway, pod = Gateway(server), stored(server, "pods", "a")

    def read_network(*_):
        if change == "pod":
            pod["metadata"]["resourceVersion"] = "2"
        status = given.status(attempt=given.attempt() if change == "status" else None)
        return {"metadata": {"name": "bank", "namespace": "default", "uid": given.UID}, "status": to_wire(status)}

    monkeypatch.setattr(Gateway, "get_network", AsyncMock(side_effect=read_network))
    await execute(gateway, SetGovernanceLabel("a", "1", given.OLD))
    assert (labels.GOVERNANCE in server.find("pods", "a")["metadata"]["labels"]) is (change == "nothing")


@pytest.mark.parametrize(
    ("name", "effect"), [("bank-governance", ApplyGovernanceService()), ("bank-primary", ApplyPrimaryService())]
)
async def test_another_owners_service_is_reported_but_does_not_block_the_network(name, effect) -> None:
    server = ApiServer()
    before = deepcopy(stored(server, "services", name))
    executor = await execute(Gateway(server), effect)
    assert [(it.about, it.reason) for it in executor.refusals] == [(f"Service {name}", ObstacleReason.NAME_TAKEN)]
    assert await executor.objects.names_taken() == ()
    assert server.find("services", name) == before


async def test_the_primary_service_leaves_its_name_to_a_network_with_that_name() -> None:
    server = ApiServer()
    server.objects["/apis/ccf.dev/v1alpha1/namespaces/default/ccfnetworks/bank-primary"] = {"metadata": {}}
    executor = await execute(Gateway(server), ApplyPrimaryService())
    assert [one.reason for one in executor.refusals] == [ObstacleReason.NAME_TAKEN]
    assert not any(path.endswith("/services/bank-primary") for path in server.objects)
