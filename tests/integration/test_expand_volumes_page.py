"""Follows docs/operate/expand-volumes.md on a running network."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.controller.observe.fixed_size_reader import GROWTH
from ccf_operator.kube.errors import KubeError
from ccf_operator.kube.gateway import Gateway
from ccf_operator.kube.refusal_reasons import reason_of
from integration.world.api import ApiError
from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from support.docs.pages import Reading
from support.docs.terminal import Terminal
from support.required_actions import required

MERGE = "application/merge-patch+json"


@pytest.fixture
def terminal(personal_environment: dict[str, str], tmp_path: Path) -> Iterator[Terminal]:
    with Terminal(tmp_path, personal_environment) as opened:
        yield opened


def condition(watch: NetworkWatch, kind: str) -> dict[str, Any]:
    return next((dict(one) for one in watch.status.get("conditions") or [] if one["type"] == kind), {})


async def storage_class(world: World, *, expands: bool) -> str:
    """Create a StorageClass for this test. The simulated kubelets provision a volume for any PVC."""
    name = f"disks-{world.namespace}"
    made = {"metadata": {"name": name}, "provisioner": "test.example/disks", "allowVolumeExpansion": expands}
    await world.api.ask("POST", "/apis/storage.k8s.io/v1/storageclasses", made)
    return name


@asynccontextmanager
async def growing_volumes(world: World) -> AsyncIterator[None]:
    """Expand each volume to the size that its PVC requests, as a storage driver does."""
    path = f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims"

    async def grow() -> None:
        while True:
            for claim in (await world.api.get(path))["items"]:
                wanted, status = claim["spec"]["resources"]["requests"], claim.get("status") or {}
                if status.get("phase") == "Bound" and status.get("capacity") != wanted:
                    one = f"{path}/{claim['metadata']['name']}/status"
                    await world.api.ask("PATCH", one, {"status": {"capacity": wanted}}, content_type=MERGE)
            await asyncio.sleep(0.2)

    driver = asyncio.create_task(grow())
    try:
        yield
    finally:
        driver.cancel()
        with suppress(asyncio.CancelledError):
            await driver


async def test_documented_commands_expand_the_volumes(world: World, terminal: Terminal) -> None:
    page = Reading("operate/expand-volumes.md", __file__)

    async def follow(section: str) -> str:
        return await asyncio.to_thread(terminal.follow, page.section(section))

    disks = await storage_class(world, expands=True)
    await world.operator()
    await world.open(
        storage={"storageClassName": disks, "size": "10Gi", "scrubInterval": "1s"}, snapshots={"txCount": 10}
    )
    for _ in range(12):
        await world.write()
    await world.watch.until(
        "all volumes are measured", lambda s: condition(s, "VolumeFilling").get("status") in ("True", "False")
    )
    await follow("Check the free space")

    async with growing_volumes(world):
        shown = await follow("Increase the size")
    assert disks in shown
    assert shown.count("20Gi") >= 3
    await world.watch.until("they have grown", lambda s: condition(s, "VolumesExpanding")["status"] == "False")
    assert any(condition_of(status) == "Expanding" for status in world.watch.statuses())
    assert "deleted" not in await follow("Delete unused PVCs")  # Every PVC is in use.
    page.finish()
    await world.assert_no_data_loss()


def condition_of(status: dict[str, Any]) -> str | None:
    found = (one for one in status.get("conditions") or [] if one["type"] == "VolumesExpanding")
    return next((str(one["reason"]) for one in found), None)


@pytest.mark.extended
async def test_a_refused_expansion_is_reported_and_the_network_keeps_serving(world: World) -> None:
    disks = await storage_class(world, expands=False)
    await world.operator()
    await world.open(storage={"storageClassName": disks, "size": "10Gi"})
    await world.api.patch(world.path, {"spec": {"storage": {"size": "20Gi"}}})

    await world.watch.until("it is told", lambda s: condition(s, "VolumesExpanding")["reason"] == "Refused")
    assert "must support resize" in condition(world.watch, "VolumesExpanding")["message"]
    await world.watch.until("what to do", lambda s: required(s.status) == "RemoveObstacle")
    assert world.watch.status["obstacles"][0]["reason"] == "ExpansionNotAllowed"
    await world.write()
    assert condition(world.watch, "Ready")["status"] == "True"


@pytest.mark.extended
@pytest.mark.parametrize("refused", [True, False], ids=["a LimitRange refuses it", "the volumes do not grow"])
async def test_a_mistyped_size_can_be_corrected(world: World, refused: bool) -> None:
    world.forbidden = list  # type: ignore[method-assign]  # The LimitRange causes these refusals, and not RBAC.
    namespace = f"/api/v1/namespaces/{world.namespace}"

    async def requests() -> list[str]:
        claims = (await world.api.get(f"{namespace}/persistentvolumeclaims"))["items"]
        return [one["spec"]["resources"]["requests"]["storage"] for one in claims]

    async def until_requested(size: str) -> None:
        async with asyncio.timeout(30):
            while set(await requests()) != {size}:  # noqa: ASYNC110
                await asyncio.sleep(0.1)

    if refused:
        limits = [{"type": "PersistentVolumeClaim", "max": {"storage": "100Gi"}}]
        await world.api.ask(
            "POST", f"{namespace}/limitranges", {"metadata": {"name": "max"}, "spec": {"limits": limits}}
        )
    disks = await storage_class(world, expands=True)
    await world.operator()
    await world.open(1, storage={"storageClassName": disks, "size": "10Gi"}, pods={"hostSpread": "Preferred"})

    await world.api.patch(world.path, {"spec": {"storage": {"size": "20Ti"}}})
    if refused:
        await world.api.patch(world.path, {"spec": {"nodes": 2}})
        await world.watch.until("the new PVC is refused", lambda s: len(s.status.get("obstacles") or []) > 1)
    else:
        await until_requested("20Ti")
    with pytest.raises(ApiError, match="minimumSize"):
        await world.api.patch(world.path, {"spec": {"storage": {"size": "9Gi"}}})

    await world.api.patch(world.path, {"spec": {"storage": {"size": "20Gi"}}})
    if refused:
        await world.watch.until("the new node runs", lambda s: sum(bool(one.get("nodeId")) for one in s.nodes()) == 2)
    await until_requested("20Gi")


@pytest.mark.parametrize("expands", [True, False])
async def test_dry_run_shows_whether_the_class_allows_expansion_and_changes_nothing(
    world: World, gateway: Gateway, expands: bool
) -> None:
    path = f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims"
    size = {"requests": {"storage": "1Gi"}}
    spec = {"accessModes": ["ReadWriteOnce"], "resources": size}
    spec["storageClassName"] = await storage_class(world, expands=expands)
    await world.api.ask("POST", path, {"metadata": {"name": "full"}, "spec": spec})
    await world.api.ask("PATCH", f"{path}/full/status", {"status": {"phase": "Bound"}}, content_type=MERGE)

    reason = None
    try:
        await gateway.expand_claim_in_dry_run(world.namespace, "full", str((1 << 30) + GROWTH))
    except KubeError as error:
        reason = reason_of(error)
    assert reason == (None if expands else "ExpansionNotAllowed")
    assert (await world.api.get(f"{path}/full"))["spec"]["resources"] == size
