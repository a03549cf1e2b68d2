"""The gateway recognizes each way in which a real API server refuses or rewrites the update of a node's pod."""

import pytest

from ccf_operator.api.obstacle_status import ObstacleReason
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.refusal_reasons import reason_of
from ccf_operator.model import labels
from integration.mutating_webhook import mutating_pods, use_mirror

TOLERATION = {"key": "example.test/pool", "operator": "Exists"}
SPEC = {"containers": [{"name": "ccf", "image": "app:1"}], "activeDeadlineSeconds": 7200, "tolerations": [TOLERATION]}
MUTATIONS = {
    "image": use_mirror,
    "shorter deadline": lambda spec: spec.update(activeDeadlineSeconds=60),
    "longer deadline": lambda spec: spec.update(activeDeadlineSeconds=9000),
    "no deadline": lambda spec: spec.pop("activeDeadlineSeconds"),
    "pull policy": lambda spec: spec["containers"][0].update(imagePullPolicy="Always"),
    "container": lambda spec: spec["containers"].append({"name": "proxy", "image": "proxy:1"}),
    "tolerations": lambda spec: spec["tolerations"].remove(TOLERATION),
}


async def test_rewritten_update_changes_nothing_and_has_its_own_reason(control_plane, gateway, namespace, tmp_path):
    await gateway.create(
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": namespace, "name": "a"}, "spec": SPEC}
    )
    before = await gateway.get_pod(namespace, "a")

    async with mutating_pods(control_plane, namespace, tmp_path) as webhook:
        for name, webhook.mutate in MUTATIONS.items():
            with pytest.raises(KubeError) as refused:
                await gateway.patch_pod(namespace, "a", before["metadata"]["uid"], {labels.TRAFFIC: "true"})
            assert reason_of(refused.value) is ObstacleReason.POD_REWRITTEN, (name, refused.value)

    assert (await gateway.get_pod(namespace, "a"))["spec"] == before["spec"]
