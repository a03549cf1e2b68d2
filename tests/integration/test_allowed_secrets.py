"""The operator creates no pod with a Secret that the chart value `allowedSecrets` does not allow."""

import json

import pytest
import yaml

from ccf_operator.model import labels
from integration.conftest import CHART, Helm
from integration.operator_member import SECRET
from integration.world.network_watch import NetworkWatch
from integration.world.world import NETWORK, World
from support.specs.additions import AGENT, TOKEN

VARIABLE = "CCF_OPERATOR_ALLOWED_SECRETS"
BUCKET = {"s3": {"bucket": "ledgers", "endpoint": "https://127.0.0.1:1", "credentialsSecretRef": {"name": "bucket"}}}
SIDECARS = {
    "volumes": [{"name": "keys", "secret": {"secretName": "keys"}}],
    "sidecars": [
        {"name": "variable", "image": AGENT["image"], "env": [TOKEN]},
        {"name": "volume", "image": AGENT["image"], "volumeMounts": [{"name": "keys", "mountPath": "/keys"}]},
        {"name": "harmless", "image": AGENT["image"]},
    ],
}


def has_pod_obstacle(watch: NetworkWatch, reason: str) -> bool:
    obstacles = watch.status.get("obstacles") or []
    return any(obstacle["reason"] == reason and obstacle["object"].startswith("Pod ") for obstacle in obstacles)


@pytest.mark.parametrize(("value", "expected"), [(None, "*/*"), ([], "none"), (["a/b", "*/c-*"], "a/b,*/c-*")])
def test_chart_passes_the_patterns_to_the_operator(helm: Helm, value: list[str] | None, expected: str) -> None:
    flags = ("--set=crd.install=false", f"--set-json=allowedSecrets={json.dumps(value)}")
    deployment = yaml.safe_load(helm("template", str(CHART), "-s", "templates/deployment.yaml", *flags))
    assert {"name": VARIABLE, "value": expected} in deployment["spec"]["template"]["spec"]["containers"][0]["env"]


@pytest.mark.parametrize("spec", [{"pods": SIDECARS}, {"restore": {"source": BUCKET}}], ids=["node", "restore"])
async def test_pod_with_a_refused_secret_is_not_created(world: World, monkeypatch, spec: dict) -> None:
    monkeypatch.setenv(VARIABLE, "another-namespace/*")
    await world.operator()
    await world.create(**spec)
    await world.watch.until("the pod is refused", lambda watch: has_pod_obstacle(watch, "SecretNotAllowed"))
    assert "allowedSecrets" in world.watch.status["nextStep"]
    assert not [pod for pod in world.watch.pods.values() if "secret" in json.dumps(pod["spec"])]


@pytest.mark.extended
@pytest.mark.parametrize(
    "spec",
    [
        {"env": [{"name": "KEY", "valueFrom": {"secretKeyRef": {"name": SECRET, "key": "tls.key"}}}]},
        {"restore": {"source": {"s3": BUCKET["s3"] | {"credentialsSecretRef": {"name": SECRET}}}}},
    ],
    ids=["node", "restore"],
)
async def test_pod_with_the_secret_of_an_operator_member_is_not_created_by_default(governed: World, spec: dict) -> None:
    await governed.operator()
    await governed.create(**spec)
    await governed.watch.until("the pod is refused", lambda watch: has_pod_obstacle(watch, "SecretNotAllowed"))
    assert f"{SECRET} (an operator member's key)" in json.dumps(governed.watch.status)
    assert not [pod for pod in governed.watch.pods.values() if "secret" in json.dumps(pod["spec"])]


@pytest.mark.extended
async def test_revoked_secrets_stop_a_backup_and_sidecars_but_not_a_recovery(world: World, monkeypatch) -> None:
    operator = await world.operator()
    await world.open(pods=SIDECARS)
    await world.write()
    await operator.stop()
    monkeypatch.setenv(VARIABLE, "none")
    operator = await world.operator()

    backup = {"apiVersion": labels.API_VERSION, "kind": labels.BACKUP_KIND, "metadata": {"name": "refused"}}
    path = f"/apis/{labels.API_VERSION}/namespaces/{world.namespace}/{labels.BACKUP_PLURAL}"
    await world.api.ask("POST", path, backup | {"spec": {"network": NETWORK, "destination": BUCKET}})
    await operator.proxy.until(lambda call: "/refused/status" in call.path and b"SecretNotAllowed" in call.body)

    world.kubelet.kill(*world.majority())
    await world.recovered()
    await world.assert_no_data_loss()
    pods = [world.watch.pods[node["name"]]["spec"] for node in world.watch.nodes(serving=True)]
    assert {container["name"] for pod in pods for container in pod["containers"]} - {"sync"} == {"ccf", "harmless"}
    assert "secret" not in json.dumps(pods)

    await operator.stop()
    monkeypatch.delenv(VARIABLE)
    await world.operator()
    await world.watch.until("the sidecars are reported", lambda watch: has_pod_obstacle(watch, "SidecarOmitted"))
