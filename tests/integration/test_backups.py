"""Tests backups, from creating a CCFBackup to restoring a network from it."""

import json
from collections.abc import Callable
from typing import Any

import pytest

from ccf_operator.model import labels
from ccf_operator.model.txid import TxID
from integration.backups import CHUNKS_OF_10, KEPT, backup, create_from_backup, unlabel_volumes, verified
from integration.gitops_replay import flux_apply, resource, showing
from integration.objects import until
from integration.operator_member import SECRET, usable
from integration.orphaned_volumes import adoptable_volumes
from integration.world.api import Raw
from integration.world.world import NETWORK, World
from support.required_actions import required


@pytest.mark.quick
async def test_backup_avoids_the_primary_is_verified_and_uploads_incrementally(world: World) -> None:
    await world.operator()
    await world.open(snapshots=CHUNKS_OF_10)
    for _ in range(12):
        await world.write()
    made = await verified(world, await backup(world, "first"))
    assert made["bytes"] == made["sentBytes"] > 0
    assert int(made["txID"].partition(".")[2]) >= 10
    [primary] = [one["node"] for one in world.watch.status["quorum"]["evidence"] if one["state"] == "Primary"]
    assert made["node"] != primary
    again = await verified(world, await backup(world, "second"))
    assert again["sentBytes"] < made["sentBytes"]
    await world.assert_no_data_loss()


async def test_backup_includes_the_last_write_without_an_operator_member_since_7_0_0(world: World) -> None:
    await world.operator()
    await world.open(1, image="registry.example/ccf-simulator:7.0.0", ccfVersion="7.0.0")
    last = await world.write()
    made = await verified(world, await backup(world, "first"))
    assert TxID.parse(made["txID"]) >= TxID.parse(last.tx_id)


async def verify_again(world: World, path: str, request: str) -> Raw:
    """Request another verification of a backup, and return the resulting Verified condition."""
    await world.api.patch(path, {"metadata": {"annotations": {labels.VERIFY_REQUEST: request}}})

    async def probe() -> Raw | None:
        status = (await world.api.get(path))["status"]
        answered = status["verification"].get("request") == request and not status["verification"].get("pod")
        return next(one for one in status["conditions"] if one["type"] == "Verified") if answered else None

    found: Raw = await until("that it was read again", probe)
    return found


async def test_verification_detects_a_tampered_chunk_and_a_tampered_manifest(world: World) -> None:
    """The next backup uploads the chunk again, although it is incremental."""
    room = {"accessModes": ["ReadWriteMany"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = {"metadata": {"name": "kept"}, "spec": room}
    await world.api.ask("POST", f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims", claim)
    await world.operator()
    await world.open(1, snapshots=CHUNKS_OF_10)
    for _ in range(12):
        await world.write()
    await verified(world, first := await backup(world, "first"))
    store = world.kubelet.volume("kept") / world.namespace / NETWORK
    said = json.loads((store / "backups" / "first.json").read_text())
    chunk = said["chunks"][0]
    (store / "files" / chunk["digest"]).write_bytes(bytes(chunk["size"]))
    found = await verify_again(world, first, "chunk")
    assert found["reason"] == "Damaged"
    assert chunk["name"] in found["message"]

    await verified(world, await backup(world, "second", verify="Incremental"))
    assert (await verify_again(world, first, "mended"))["reason"] == "Whole"

    (store / "backups" / "first.json").write_text(json.dumps({**said, "createdAt": "2100-01-01T00:00:00Z"}))
    found = await verify_again(world, first, "manifest")
    assert found["reason"] == "Damaged"


@pytest.mark.quick
async def test_deleted_network_without_volumes_is_restored_from_its_backup(world: World) -> None:
    await world.operator()
    await world.open(snapshots=CHUNKS_OF_10)
    for _ in range(12):
        await world.write()
    made = await verified(world, await backup(world, "first"))
    await world.delete()
    await world.watch.until("the end of the network", lambda s: s.gone)
    await unlabel_volumes(world)
    await create_from_backup(world)
    found = await world.watch.until("it can be decided", adoptable_volumes)
    [volume] = found["volumes"]
    assert volume["name"].endswith("-restored")
    await world.decide("Adopt", found["token"])
    await world.watch.until("a loss is to be approved", lambda s: s.status.get("reason") == "ApprovalRequired")
    await world.decide("Approve", world.watch.status["attempt"]["token"])
    await world.recovered()
    [node, *_] = [one["name"] for one in world.watch.nodes(serving=True)]
    lost = await world.consortium.missing(world.node(node), world.certificate())
    reached = TxID.parse(made["txID"])
    assert all(TxID.parse(entry.tx_id) > reached for entry in lost)
    assert len(lost) < len(world.consortium.committed)


def is_refused_because_of(status: Raw, network: str) -> bool:
    """Return whether an obstacle names this `namespace/name` as the network that continues the same ledger."""
    return any(one["reason"] == "NotRenderable" and network in one["message"] for one in status.get("obstacles") or [])


@pytest.mark.extended
async def test_restore_is_refused_while_the_original_service_runs(world: World) -> None:
    """The restored network has a different name from the original."""
    await world.operator()
    await world.open(snapshots=CHUNKS_OF_10)
    for _ in range(12):
        await world.write()
    await verified(world, await backup(world, "first"))
    source = {**KEPT, "prefix": f"{world.namespace}/{NETWORK}"}
    manifest = {
        "apiVersion": labels.API_VERSION,
        "kind": labels.KIND,
        "metadata": {"name": "twin"},
        "spec": {**world.watch.versions[-1]["spec"], "restore": {"source": source}},
    }
    networks = world.path.rpartition("/")[0]
    await world.api.ask("POST", networks, manifest)

    async def refused() -> bool:
        status = (await world.api.get(f"{networks}/twin")).get("status") or {}
        return is_refused_because_of(status, f"{world.namespace}/{NETWORK}")

    await until("that it is refused", refused)
    status = (await world.api.get(f"{networks}/twin"))["status"]
    assert "orphanedVolumes" not in status
    assert "run-a-drill.md" in status["message"]
    assert f"kubectl ccf drill {NETWORK} --from-backup -n {world.namespace}" in status["nextStep"]
    claims = await world.api.get(f"/api/v1/namespaces/{world.namespace}/persistentvolumeclaims")
    assert not any(claim["metadata"]["name"].startswith("twin") for claim in claims["items"])


@pytest.mark.extended
async def test_drill_recovers_a_backup_next_to_the_original_and_detects_damage(world: World) -> None:
    await world.operator()
    await world.open(1, snapshots=CHUNKS_OF_10)
    for _ in range(12):
        await world.write()
    made = await verified(world, await backup(world, "first"))
    marker = {"source": {**KEPT, "prefix": f"{world.namespace}/{NETWORK}"}}
    store = world.kubelet.volume("kept") / world.namespace / NETWORK

    async def apply(name: str, **changes: Any) -> str:
        manifest = resource(labels.KIND, name, **world.watch.versions[-1]["spec"] | changes)
        return str((await flux_apply(world, manifest)).stderr)

    async def drill(name: str) -> Raw:
        await apply(name, restoreDrill=marker)
        return (await showing(world, f"{labels.PLURAL}/{name}", "DrillFinished"))["restoreDrill"]

    async def has_stopped() -> bool:
        pods = await world.api.get(f"/api/v1/namespaces/{world.namespace}/pods")
        return not any(pod["metadata"]["name"].startswith("intact") for pod in pods["items"])

    stored = sorted(store.rglob("*"))
    result = await drill("intact")
    assert (result["result"], result.get("txID"), result["backup"]["name"]) == ("Recovered", made["txID"], "first")
    await until("that the drill has no pods", has_stopped)
    assert sorted(store.rglob("*")) == stored
    assert "cannot be added" in await apply(NETWORK, restoreDrill=marker)
    assert "cannot be added" in await apply("intact", restoreDrill=marker | {"backup": "first"})
    assert "cannot be added" in await apply("intact")
    assert "cannot be used with" in await apply("other", restoreDrill=marker, restore=marker)

    for file in (store / "files").iterdir():
        file.write_bytes(bytes(file.stat().st_size))
    result = await drill("damaged")
    assert result["result"] == "Failed"
    assert "corrupted" in result["message"]
    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_only_the_first_of_two_restores_of_a_backup_is_recovered(world: World) -> None:
    """If the original network is recreated, the recovery of its old volumes is also refused."""
    await world.operator()
    await world.open(1, snapshots=CHUNKS_OF_10)
    for _ in range(12):
        await world.write()
    await verified(world, await backup(world, "first"))
    source = {**KEPT, "prefix": f"{world.namespace}/{NETWORK}"}
    original = world.watch.versions[-1]["spec"]
    await world.delete()
    await world.watch.until("the end of the network", lambda s: s.gone)
    objects = world.path.rsplit("/", 2)[0]

    async def create(kind: str, plural: str, name: str, spec: Raw) -> None:
        manifest = {"apiVersion": labels.API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec}
        await world.api.ask("POST", f"{objects}/{plural}", manifest)

    async def showing(name: str, what: str, check: Callable[[Raw], object]) -> Raw:
        async def shows() -> Raw | None:
            status = (await world.api.get(f"{objects}/{labels.PLURAL}/{name}")).get("status") or {}
            return status if check(status) else None

        return await until(f"{name} to show {what}", shows)

    async def offered(name: str) -> Raw:
        return await showing(name, "a token", lambda status: "token" in (status.get("orphanedVolumes") or {}))

    async def refused(name: str) -> None:
        await showing(name, "a refusal", lambda status: is_refused_because_of(status, f"{world.namespace}/one"))

    async def adopt(name: str, shown: Raw) -> None:
        decision = {"network": name, "action": "Adopt", "token": shown["orphanedVolumes"]["token"]}
        await create(labels.DECISION_KIND, labels.DECISION_PLURAL, name, decision)

    for name in ("one", "two"):
        await create(labels.KIND, labels.PLURAL, name, {**original, "restore": {"source": source}})
    first, second = await offered("one"), await offered("two")
    assert (required(first, "decision"), required(second, "decision")) == ("Adopt", "Adopt")
    await adopt("one", first)
    await showing("one", "a request for approval", lambda status: status["reason"] == "ApprovalRequired")
    await adopt("two", second)
    await refused("two")

    world.watch.versions.clear()  # the new network is a different object
    await create(labels.KIND, labels.PLURAL, NETWORK, original)
    await adopt(NETWORK, await offered(NETWORK))
    await refused(NETWORK)


@pytest.mark.extended
async def test_backup_with_an_operator_member_includes_the_last_write(governed: World) -> None:
    world = governed
    await world.operator()
    await world.open(1, governance={"operatorMember": {"secretRef": {"name": SECRET}}})
    await world.watch.until("the operator's member is active", usable)
    last = await world.write()
    made = await verified(world, await backup(world, "first"))
    assert TxID.parse(made["txID"]) >= TxID.parse(last.tx_id)


@pytest.mark.extended
async def test_corruption_found_by_a_backup_appears_in_the_network_conditions(world: World) -> None:
    operator = await world.operator()
    await world.open(snapshots=CHUNKS_OF_10, storage={"scrubInterval": "0s"})
    for _ in range(12):
        await world.write()
    [primary, _] = world.majority()
    volume = next(one["volume"] for one in world.watch.nodes() if one["name"] != primary)
    [chunk] = world.kubelet.volume(volume).glob("gen-0/ledger/ledger_1-*")
    content = bytearray(chunk.read_bytes())
    content[len(content) // 2] ^= 1
    chunk.write_bytes(content)
    path = await backup(world, "first")

    async def has_failed() -> bool:
        return bool(((await world.api.get(path)).get("status") or {}).get("failures"))

    await until("that the first try has failed", has_failed)
    conditions = {one["type"]: one for one in (await world.api.get(world.path))["status"]["conditions"]}
    assert conditions["Recoverable"]["status"] == "False"
    assert volume in conditions["Recoverable"]["message"]
    assert chunk.name in conditions["LedgersIntact"]["message"]
    operator.clock.advance(30)
    await verified(world, path)


@pytest.mark.extended
async def test_recovery_skips_volume_snapshots_if_the_cluster_does_not_support_them(world: World) -> None:
    await world.operator()
    await world.open(
        1, recovery={"snapshotBefore": {"deadline": "1h"}, "standingApproval": {"allVolumesVerified": True}}
    )
    world.kubelet.kill(*world.majority())
    await world.until_awaiting_members()
    [candidate] = world.watch.attempt["candidates"]
    assert candidate["volumeSnapshot"]["state"] == "Skipped"
    assert "VolumeSnapshot" in candidate["volumeSnapshot"]["problem"]
