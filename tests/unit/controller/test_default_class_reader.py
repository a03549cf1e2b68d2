import asyncio
from collections.abc import Mapping
from typing import Any
from unittest.mock import AsyncMock

import pytest

from ccf_operator.api.node_status import Command
from ccf_operator.controller.observe.default_class_reader import INTERVAL, DefaultClassReader
from ccf_operator.domain.observation import Observation
from ccf_operator.kube.errors import Forbidden
from ccf_operator.kube.gateway import Gateway
from support.domain import given
from unit.controller.api_server import Answer


def waiting(command: Command = Command.JOIN, storage: dict[str, str] | None = None, **claim: Any) -> Observation:
    pending = given.claim("v-a", **{"phase": "Pending", "volume_name": None, "storage_class": "old", **claim})
    status = given.status(given.record("a", command=command), volumes=[given.volume("v-a")])
    return given.observation(status, spec=given.spec(storage=storage or {}), claims={"v-a": pending})


class Harness:
    """A reader with a clock that the test sets."""

    def __init__(self) -> None:
        self.now = 0.0
        self.dry_run = AsyncMock(return_value={"spec": {"storageClassName": "new"}})
        self.reader = DefaultClassReader(self.dry_run, clock=lambda: self.now)

    async def after_interval(self, observation: Observation) -> Mapping[str, str]:
        self.reader.latest(observation)
        self.now += INTERVAL
        self.reader.latest(observation)
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})
        return self.reader.latest(observation)


async def test_default_class_is_read_for_each_pending_pvc_after_its_creation() -> None:
    harness = Harness()
    assert await harness.after_interval(waiting()) == {"uid-v-a": "new"}
    [manifest] = harness.dry_run.await_args.args
    assert manifest["metadata"]["name"] != "v-a"
    assert "storageClassName" not in manifest["spec"]
    assert harness.reader.latest(waiting(uid="another")) == {}


@pytest.mark.parametrize("result", [Forbidden("exceeded quota"), {"spec": {}}], ids=["refused", "no default"])
async def test_class_is_unknown_if_the_dry_run_shows_none(result: object) -> None:
    harness = Harness()
    harness.dry_run.side_effect = [result]
    assert await harness.after_interval(waiting()) == {}


@pytest.mark.parametrize(
    "observation",
    [
        pytest.param(waiting(phase="Bound", volume_name="pv"), id="bound"),
        pytest.param(waiting(volume_name="pv"), id="recreated for a retained volume"),
        pytest.param(waiting(storage_class=None), id="Kubernetes assigns the next default"),
        pytest.param(waiting(storage={"storageClassName": "old"}), id="the spec names the class"),
        pytest.param(waiting(Command.RECOVER), id="a candidate needs this very volume"),
    ],
)
async def test_no_dry_run_is_sent_for_a_pvc_that_must_not_be_replaced(observation: Observation) -> None:
    harness = Harness()
    assert await harness.after_interval(observation) == {}
    harness.dry_run.assert_not_awaited()


async def test_gateway_marks_the_request_as_a_dry_run() -> None:
    client = AsyncMock()
    client.param_serialize.return_value, client.call_api.return_value = (), Answer(201, {"spec": {}})
    manifest = {"kind": "PersistentVolumeClaim", "metadata": {"namespace": "bank", "name": "v"}}
    assert await Gateway(client).create_in_dry_run(manifest) == {"spec": {}}
    assert client.param_serialize.await_args.kwargs["query_params"] == [("dryRun", "All")]
