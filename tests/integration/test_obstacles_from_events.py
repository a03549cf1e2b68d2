"""Pod and PVC problems that only Events report appear in the status, and are cleared when they are resolved."""

from typing import Any

import pytest

from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from support.required_actions import required

MOUNT_ERROR = "mount failed: exit status 32"


def obstacles(watch: NetworkWatch, reason: str) -> list[dict[str, Any]]:
    return [one for one in watch.status.get("obstacles") or [] if one["reason"] == reason]


async def test_candidate_mount_failure_is_reported_until_the_mount_succeeds(world: World) -> None:
    operator = await world.operator()
    await world.open()
    await world.write()
    assert not [
        call for call in operator.proxy.calls if "fieldSelector" in call.query and call.path.endswith("/events")
    ]

    world.kubelet.trouble.unmountable = MOUNT_ERROR
    world.kubelet.kill(*world.majority())
    await world.watch.until(
        "every candidate has the kubelet's words",
        lambda s: (
            (found := s.attempt.get("candidates") or [])
            and all(MOUNT_ERROR in one.get("detail", "") for one in found)
            and all(one["stage"] == "Attaching" for one in found)
        ),
    )
    status = world.watch.status
    assert {one["source"] for one in obstacles(world.watch, "FailedMount")} == {"Kubelet"}
    assert MOUNT_ERROR in status["message"]
    assert MOUNT_ERROR in status["attempt"]["message"]
    assert MOUNT_ERROR in next(one["message"] for one in status["conditions"] if one["type"] == "Ready")
    assert required(status) == "RemoveObstacle"
    assert required(status, "targets")[0] in {one["object"] for one in obstacles(world.watch, "FailedMount")}

    world.kubelet.trouble.unmountable = None
    await world.recovered()
    await world.watch.until("that nothing is in the way", lambda s: not s.status.get("obstacles"))
    await world.assert_no_data_loss()


@pytest.mark.extended
@pytest.mark.usefixtures("controllers")
@pytest.mark.parametrize(
    ("storage_class", "reason", "words", "remedy"),
    [
        ("fast", "ProvisioningFailed", '"fast" not found', "kubectl describe storageclass fast"),
        (None, "FailedBinding", "no storage class is set", "kubectl get storageclasses,persistentvolumes"),
    ],
)
async def test_unbound_pvc_is_reported_with_the_controller_message_until_it_is_bound(
    world: World, storage_class: str | None, reason: str, words: str, remedy: str
) -> None:
    world.kubelet.trouble.unprovisioned.add(storage_class)
    await world.operator()
    await world.create(storage={"storageClassName": storage_class} if storage_class is not None else {})

    await world.watch.until("that it is told", lambda s: obstacles(s, reason))
    [one] = obstacles(world.watch, reason)
    assert (one["source"], one["object"].split()[0]) == ("Storage", "PersistentVolumeClaim")
    assert words in world.watch.status["message"]
    assert required(world.watch.status) == "RemoveObstacle"
    assert required(world.watch.status, "targets") == [one["object"]]
    assert remedy in world.watch.status["nextStep"]

    world.kubelet.trouble.unprovisioned.clear()
    await world.watch.until("members are asked to open", lambda s: s.status.get("phase") == "AwaitingOpen")
    await world.watch.until("that nothing is in the way", lambda s: not s.status.get("obstacles"))


@pytest.mark.extended
async def test_first_node_leaves_a_pending_pvc_after_the_default_class_changes(world: World) -> None:
    classes = "/apis/storage.k8s.io/v1/storageclasses"
    broken, working = f"broken-{world.namespace}", f"working-{world.namespace}"

    async def create_default(name: str) -> None:
        metadata = {"name": name, "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
        await world.api.ask("POST", classes, {"metadata": metadata, "provisioner": "test.example/disks"})

    async def claimed_classes() -> set[str]:
        claims = await world.api.get(f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims")
        return {claim["spec"].get("storageClassName") for claim in claims["items"]}

    world.kubelet.trouble.unprovisioned.add(broken)
    await create_default(broken)
    try:
        await world.operator()
        await world.create()
        await world.watch.until("that a PVC exists", lambda s: any(it.get("uid") for it in s.status.get("volumes", [])))
        assert await claimed_classes() == {broken}
    finally:
        await world.api.ask("DELETE", f"{classes}/{broken}")
    await create_default(working)
    try:
        await world.watch.until("members are asked to open", lambda s: s.status.get("phase") == "AwaitingOpen")
        assert working in await claimed_classes()
    finally:
        await world.api.ask("DELETE", f"{classes}/{working}")
