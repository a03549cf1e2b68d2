"""Restores a cluster's backup objects and its network after both were lost."""

import pytest

from ccf_operator.model import labels
from integration.backups import CHUNKS_OF_10, unlabel_volumes
from integration.cel_messages import message_of
from integration.objects import until
from integration.orphaned_volumes import adoptable_volumes, collect_garbage
from integration.world.api import ApiError, Raw
from integration.world.world import NETWORK, World

KEPT = {"persistentVolumeClaim": {"claimName": "kept"}}


@pytest.mark.extended
async def test_recreated_backups_adopt_their_copies_and_a_corrected_restore_takes_effect(world: World) -> None:
    objects = world.path.rsplit("/", 2)[0]
    backups = f"{objects}/{labels.BACKUP_PLURAL}"

    async def create(path: str, kind: str, metadata: Raw, spec: Raw) -> None:
        manifest = {"apiVersion": labels.API_VERSION, "kind": kind, "metadata": metadata, "spec": spec}
        await world.api.ask("POST", path, manifest)

    async def showing(name: str, reason: str) -> Raw:
        async def probe() -> Raw | None:
            found = await world.api.get(f"{backups}/{name}")
            conditions = (found.get("status") or {}).get("conditions") or []
            return found if any(one["reason"] == reason for one in conditions) else None

        return await until(f"backup {name} to show {reason}", probe)

    async def offered(backup: str) -> Raw:
        def shows(watch) -> Raw | None:
            found = adoptable_volumes(watch)
            return found if found is not None and found["volumes"][0]["backup"]["name"] == backup else None

        return await world.watch.until(f"backup {backup} is offered", shows)

    await world.operator()
    await world.open(1, snapshots=CHUNKS_OF_10)
    spec, saved = {"network": NETWORK, "destination": KEPT}, {}
    for name in ("monday", "tuesday"):
        for _ in range(12):
            await world.write()
        await create(backups, labels.BACKUP_KIND, {"name": name}, spec)
        saved[name] = await showing(name, "Whole")
        await world.api.ask("DELETE", f"{backups}/{name}")
    network = {**world.watch.versions[-1]["spec"], "restore": {"source": KEPT}}
    await world.delete()
    await world.watch.until("the end of the network", lambda s: s.gone)
    await unlabel_volumes(world)
    await collect_garbage(world)

    annotations = saved["monday"]["metadata"]["annotations"]
    assert annotations == {labels.STARTED_AS: "monday"}
    await create(backups, labels.BACKUP_KIND, {"name": "monday", "annotations": annotations}, spec)
    await create(backups, labels.BACKUP_KIND, {"name": "tuesday"}, spec)  # as a GitOps tool would
    scheduled = {**spec, "schedule": {"name": "nightly", "keepLast": 1}}
    await create(backups, labels.BACKUP_KIND, {"name": "nightly-20200301-0200"}, scheduled)
    await showing("nightly-20200301-0200", "Gone")
    for name, original in saved.items():
        status = (await showing(name, "Adopted"))["status"]
        assert all(status[key] == original["status"][key] for key in ("txID", "manifestDigest", "bytes"))
        assert status["completedAt"] <= original["status"]["completedAt"]

    world.watch.versions.clear()
    await create(f"{objects}/{labels.PLURAL}", labels.KIND, {"name": NETWORK}, network)
    wrong = await offered("tuesday")
    with pytest.raises(ApiError, match=message_of("", "orphanedVolumes")):
        await world.api.patch(world.path, {"spec": {"restore": None}})
    await world.api.patch(world.path, {"spec": {"restore": {"backup": "monday"}}})
    right = await offered("monday")
    assert right["token"] != wrong["token"]
    await world.decide("Adopt", right["token"])
    await world.watch.until("approval is required", lambda s: s.status.get("reason") == "ApprovalRequired")
    tx_id = saved["monday"]["status"]["txID"]
    assert [one["txID"] for one in world.watch.attempt["candidates"]] == [tx_id]
    [backup] = world.watch.status["adopted"]["backups"].values()
    assert (backup["name"], backup["txID"]) == ("monday", tx_id)

    await world.api.patch(f"{backups}/monday", {"metadata": {"annotations": {labels.VERIFY_REQUEST: "now"}}})
    await showing("monday", "Whole")
    stored = world.kubelet.volume("kept") / world.namespace / NETWORK / "backups"
    assert {path.stem for path in stored.iterdir()} == set(saved)
