"""On a real API server, the operator confirms the helper pods that it creates, and no others."""

import pytest

from ccf_operator.controller.orphaned_pods import OrphanedPods
from ccf_operator.controller.pod_creation import create_helper_pod
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.parsing.pods import pod_view
from ccf_operator.model import labels
from ccf_operator.model.names import NetworkRef
from ccf_operator.render.helper_pods import scanner_pod
from integration.objects import until
from support.specs import orders


@pytest.fixture
async def operator(operator_kubeconfig):
    async with await Gateway.connect(str(operator_kubeconfig)) as gateway:
        yield gateway


@pytest.fixture
def manifest(namespace):
    return scanner_pod(orders.spec(), NetworkRef("bank", namespace, orders.NETWORK.uid), "operator:1", "claim", "uid")


async def test_new_pod_gets_its_uid_and_keeps_the_gates_of_other_software(operator, namespace, manifest) -> None:
    queue = {"name": "example.com/queue"}
    manifest["spec"]["schedulingGates"].append(queue)
    await create_helper_pod(operator, operator.create, manifest, None)
    [pod] = await operator.list_pods(namespace, "bank")
    assert pod["metadata"]["annotations"][labels.ORIGINAL_UID] == pod["metadata"]["uid"]
    assert (pod["spec"]["schedulingGates"], pod_view(pod).may_be_copy) == ([queue], False)


async def test_existing_pod_is_never_confirmed(operator, namespace, manifest) -> None:
    await operator.create(manifest)
    await create_helper_pod(operator, operator.create, manifest, None)
    [pod] = await operator.list_pods(namespace, "bank")
    assert (pod_view(pod).is_gated, pod_view(pod).may_be_copy) == (True, True)


async def test_pod_restored_without_its_network_is_stopped(operator, namespace, manifest) -> None:
    del manifest["metadata"]["ownerReferences"], manifest["spec"]["schedulingGates"]
    del manifest["spec"]["containers"][0]["env"]  # as release 0.5.0 created it
    await operator.create(manifest)
    [pod] = await operator.list_pods(namespace, "bank")

    async def stopped():
        return pod_view(await operator.get_pod(namespace, pod["metadata"]["name"])).has_deadline or None

    orphans = OrphanedPods(operator)
    orphans.on_pod(pod)
    try:
        await until("the pod is stopped", stopped)
    finally:
        await orphans.close()
