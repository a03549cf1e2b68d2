"""Without the patch guard, the gateway tries each update of a node's pod in a dry run (rule 45)."""

from copy import deepcopy
from dataclasses import dataclass, field

import pytest

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model import labels
from unit.controller.api_server import Answer, ApiServer

PATH = "/api/v1/namespaces/default/pods/a"
POD = {
    "metadata": {"name": "a", "uid": "1", "labels": {labels.ROLE: "node"}},
    "spec": {"containers": [{"name": "ccf", "image": "app:1"}]},
}
MIRRORED = {"containers": [{"name": "ccf", "image": "mirror.example/app:1"}]}
EXITED = {"containerStatuses": [{"name": "ccf", "state": {"terminated": {"exitCode": 1}}}]}


@dataclass
class Mutating(ApiServer):
    """Adds `change` to the spec in each patch."""

    change: dict = field(default_factory=dict)
    dry_runs: int = 0
    is_dry_run: bool = False

    async def param_serialize(self, *request, query_params=(), **options):
        self.is_dry_run = "dryRun" in dict(query_params)
        return await super().param_serialize(*request, query_params=query_params, **options)

    async def call_api(self, method, path, body, *other, **options):
        before = deepcopy(self.objects)
        answer = await super().call_api(method, path, body and {**body, "spec": self.change}, *other, **options)
        if self.is_dry_run:
            self.objects, self.dry_runs = before, self.dry_runs + 1
        return Answer(answer.status, answer.body)


def label(gateway):
    return gateway.patch_pod("default", "a", "1", {labels.TRAFFIC: "true"})


def server_with(change, **pod):
    server = Mutating(change=change)
    server.replace(PATH, {**deepcopy(POD), **pod})
    return server


@pytest.mark.parametrize("change", [MIRRORED, {"activeDeadlineSeconds": 60}], ids=["image", "deadline"])
@pytest.mark.parametrize("update", ["label", "finalizer"])
async def test_update_that_would_stop_a_node_is_not_sent(change, update):
    server = server_with(change)
    gateway = Gateway(server)
    with pytest.raises(KubeError) as raised:
        await (label(gateway) if update == "label" else gateway.add_pod_finalizer("default", "a", "1"))
    assert reason_of(raised.value) is ObstacleReason.POD_REWRITTEN
    assert server.objects[PATH]["spec"] == POD["spec"]


@pytest.mark.parametrize(
    ("change", "pod", "has_guard", "dry_runs"),
    [
        pytest.param({}, {}, False, 1, id="harmless"),
        pytest.param({}, {}, True, 0, id="guard installed"),
        pytest.param(MIRRORED, {"status": EXITED}, False, 0, id="CCF has exited"),
    ],
)
async def test_other_updates_are_sent(change, pod, has_guard, dry_runs):
    server = server_with(change, **pod)
    await label(Gateway(server, has_patch_guard=has_guard))
    assert labels.TRAFFIC in server.objects[PATH]["metadata"]["labels"]
    assert server.dry_runs == dry_runs
