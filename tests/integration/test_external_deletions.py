"""Tests deleting objects that a network depends on, with the real controllers. No operator action may lose data."""

import json
import re
import shlex
import subprocess
from typing import Any

import pytest

from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from support.required_actions import required

pytestmark = pytest.mark.usefixtures("controllers")


async def test_deleting_pvcs_in_use_keeps_the_ledgers_and_the_next_steps_recover_the_network(
    world: World,
) -> None:
    world.kubelet.reclaim_policy = "Delete"
    await world.operator()
    await world.open()
    for _ in range(3):
        await world.write()
    await world.until_replicated()
    volumes = await bound(world)

    delete_claims(world)
    await world.watch.until(
        "that it is said while all nodes serve",
        lambda s: recoverable(s) == ("False", "ClaimsTerminating") and condition(s, "Ready")["status"] == "True",
    )
    assert world.watch.status["phase"] == "Running"

    world.kubelet.kill(*(lost := world.majority()))
    await world.watch.until("that it waits", lambda s: s.status["reason"] == "VolumesTaken")
    assert await bound(world) == volumes
    assert await ledgers_are_there(world, volumes)

    follow(world, world.watch.status["nextStep"])
    await world.watch.until("claims anew", lambda s: s.status["nextStep"].count("claimRef") == len(lost), within=60)
    follow(world, world.watch.status["nextStep"])
    await world.recovered()
    await world.assert_no_data_loss()
    assert await ledgers_are_there(world, volumes)


@pytest.mark.extended
async def test_namespace_with_a_running_network_is_deleted_with_only_namespaced_permissions(world: World) -> None:
    """The deletion includes the operator's RBAC permissions, which stay for as long as it needs them."""
    await world.operator()
    await world.open()

    await world.api.ask("DELETE", f"/api/v1/namespaces/{world.namespace}")

    await world.api.gone(f"/api/v1/namespaces/{world.namespace}", within=60)
    assert not [one for one in world.watch.statuses() if one.get("attempt")], "nothing can be made there any more"


@pytest.mark.extended
async def test_protected_network_keeps_its_ledgers_if_no_policy_protects_its_namespace(world: World) -> None:
    world.kubelet.reclaim_policy = "Delete"
    await world.operator()
    await world.open()
    volumes = await bound(world)

    await world.api.ask("DELETE", f"/api/v1/namespaces/{world.namespace}")
    await world.watch.until("the end of the nodes", lambda s: s.gone or all(one.get("ended") for one in s.nodes()))
    await world.watch.until("the advice", lambda s: "patch pv" in s.status.get("nextStep", ""))
    assert await bound(world) == volumes

    follow(world, world.watch.status["nextStep"])
    await world.api.gone(f"/api/v1/namespaces/{world.namespace}", within=120)
    assert await ledgers_are_there(world, volumes)


@pytest.mark.extended
async def test_deletion_of_the_operator_role_binding_is_not_blocked(world: World) -> None:
    operator = await world.operator()
    await operator.until_idle()  # a watch that began later would be forbidden
    bindings = f"/apis/rbac.authorization.k8s.io/v1/namespaces/{world.namespace}/rolebindings"
    binding = f"{bindings}/ccf-operator-system-ccf-operator-networks"

    await world.api.ask("DELETE", binding)

    await world.api.gone(binding, within=30)


def delete_claims(world: World) -> None:
    done = world.control_plane.kubectl(
        "-n", world.namespace, "delete", "pvc", "-l", "ccf.dev/network=bank", "--wait=false"
    )
    assert done.returncode == 0, done.stderr


def follow(world: World, step: str) -> None:
    """Run the commands about volumes in `nextStep`: KeepVolumes has no `requiredAction.command`."""
    commands = re.findall(r"kubectl (patch pv [^;']*'[^']*')", step)
    assert commands, step
    for command in commands:
        done: subprocess.CompletedProcess[str] = world.control_plane.kubectl(*shlex.split(command))
        assert done.returncode == 0, (command, done.stderr)


def condition(watch: NetworkWatch, kind: str) -> dict[str, Any]:
    return next((one for one in watch.status.get("conditions") or [] if one["type"] == kind), {})


def recoverable(watch: NetworkWatch) -> tuple[str, str]:
    found = condition(watch, "Recoverable")
    return found.get("status", ""), found.get("reason", "")


async def bound(world: World) -> dict[str, str]:
    """Return the PersistentVolume name of each existing PVC."""
    claims = await world.api.get(f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims")
    return {one["metadata"]["name"]: one["spec"].get("volumeName", "") for one in claims["items"]}


async def ledgers_are_there(world: World, volumes: dict[str, str]) -> bool:
    held = [world.kubelet.volume(name) / "gen-0" / "manifest.json" for name in volumes]
    for name in volumes.values():
        await world.api.get(f"/api/v1/persistentvolumes/{name}")
    return all(json.loads(path.read_bytes())["volume"] for path in held)


@pytest.mark.extended
async def test_deleted_persistent_volume_is_reported_as_terminating_and_then_as_missing(
    world: World,
) -> None:
    await world.operator()
    await world.open()
    await world.write()
    [claim, *_] = sorted(volumes := await bound(world))
    path = f"/api/v1/persistentvolumes/{volumes[claim]}"

    await world.api.ask("DELETE", path)
    await world.watch.until(
        "that it goes, and what to do",
        lambda s: recoverable(s) == ("False", "VolumesTerminating") and required(s.status) == "KeepVolumes",
    )
    assert volumes[claim] in condition(world.watch, "Recoverable")["message"]

    await world.api.patch(path, {"metadata": {"finalizers": None}})
    await world.watch.until("that it is gone", lambda s: recoverable(s) == ("False", "VolumesMissing"))
    assert world.watch.status["deletion"]["objects"] == [claim]
    assert claim in condition(world.watch, "Recoverable")["message"]
    await world.running()

    world.kubelet.kill(*world.majority())
    await world.recovered()
    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_terminating_kubernetes_node_is_reported_with_its_pods(world: World) -> None:
    await world.operator()
    await world.open()
    [pod, *_] = sorted(world.watch.pods)
    path = f"/api/v1/nodes/{(machine := world.machine(pod))}"
    await world.api.patch(path, {"metadata": {"finalizers": ["autoscaler.example/drain"]}})

    await world.api.ask("DELETE", path)

    await world.watch.until(
        "that it is said, and what to do",
        lambda s: recoverable(s) == ("False", "MachinesTerminating") and required(s.status) == "KeepVolumes",
    )
    assert {machine, pod} <= set(world.watch.status["deletion"]["objects"])
    assert f"kubectl get node {machine}" in world.watch.status["nextStep"]
    await world.running()
    await world.write()
