"""The benchmark's script renders pods with the operator's code, so a change of that code can break it."""

import asyncio
from unittest.mock import Mock, create_autospec

from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels, names
from e2e.bench.by_script import Script
from e2e.bench.setup import Setup
from support.releases.released import read
from support.specs.orders import NETWORK, PLATFORM, spec


def test_script_creates_a_candidate_on_each_volume_of_a_running_network() -> None:
    status = read("75ddacb7", "status/running.json")
    before = {
        "metadata": {"name": NETWORK.name, "namespace": NETWORK.namespace, "uid": NETWORK.uid},
        "spec": spec().model_dump(mode="json", by_alias=True, exclude_unset=True),
        "status": status,
    }
    *killed, survivor = (node["name"] for node in status["nodes"])
    script = Script(Setup(Mock(), Mock(), before, killed, survivor), PLATFORM)
    gateway = create_autospec(Gateway, instance=True)

    asyncio.run(script.create(gateway, script.candidates))

    pods = [call.args[0] for call in gateway.create.await_args_list if call.args[0]["kind"] == "Pod"]
    assert [pod["metadata"]["labels"][labels.ROLE] for pod in pods] == [labels.Role.CANDIDATE.value] * 3
    for pod in pods:
        ports = [port for container in pod["spec"]["containers"] for port in container.get("ports", ())]
        assert {"name": "join", "containerPort": names.JOIN_PORT} in ports
    volumes = [volume for pod in pods for volume in pod["spec"]["volumes"] if "persistentVolumeClaim" in volume]
    assert {it["persistentVolumeClaim"]["claimName"] for it in volumes} == {node["volume"] for node in status["nodes"]}
