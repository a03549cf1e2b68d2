"""Tests the verification of ledgers alongside the nodes that write them."""

from typing import Any

import pytest

from integration.backups import CHUNKS_OF_10
from integration.ledger_checks import verified
from integration.operator_member import SECRET, usable
from integration.world.network_watch import NetworkWatch
from integration.world.world import World

FREQUENT_SCRUBBING = {"scrubInterval": "1s"}


def ledgers_intact(watch: NetworkWatch) -> dict[str, Any]:
    [found] = [one for one in watch.status.get("conditions") or [] if one["type"] == "LedgersIntact"]
    return dict(found)


@pytest.mark.quick
async def test_scrubbing_verifies_every_volume_and_detects_corruption(world: World) -> None:
    await world.operator()
    await world.open(snapshots=CHUNKS_OF_10, storage=FREQUENT_SCRUBBING)
    for _ in range(12):
        await world.write()
    found = await world.watch.until(
        "all volumes are verified", lambda s: len(verified(s)) == 3 and min(verified(s).values()) >= 10 and verified(s)
    )
    assert ledgers_intact(world.watch)["status"] == "True"
    volume = min(found)
    first = min((world.kubelet.root / "volumes" / volume / "gen-0" / "ledger").glob("ledger_1-*.committed"))
    content = bytearray(first.read_bytes())
    content[len(content) // 2] ^= 1
    first.write_bytes(content)
    await world.watch.until("it is told", lambda s: ledgers_intact(s)["status"] == "False")
    [node] = [one["name"] for one in world.watch.nodes(volume=volume)]
    message = ledgers_intact(world.watch)["message"]
    assert volume in message
    assert f"delete pod {node}" in message
    await world.assert_no_data_loss()


@pytest.mark.extended
async def test_scrubbing_detects_corruption_on_a_spare_volume(governed: World) -> None:
    world = governed
    await world.operator()
    member = {"operatorMember": {"secretRef": {"name": SECRET}}}
    await world.open(snapshots=CHUNKS_OF_10, governance=member, recovery={"quorumLossWindow": "30s"})
    await world.watch.until("the operator's member is active", usable)
    for _ in range(12):
        await world.write()
    await world.until_replicated()
    await world.api.patch(world.path, {"spec": {"nodes": 2, "storage": FREQUENT_SCRUBBING}})

    def verified_spare_volumes(watch: NetworkWatch) -> list[str]:
        checks = {one["name"]: one.get("check") or {} for one in watch.status["volumes"]}
        return [name for name, check in checks.items() if check.get("withoutNode") and check.get("wholeAt")]

    [volume] = await world.watch.until("the spare volume is verified", verified_spare_volumes)
    await world.watch.until("so are the others", lambda s: ledgers_intact(s)["status"] == "True")
    first = min((world.kubelet.root / "volumes" / volume / "gen-0" / "ledger").glob("ledger_1-*.committed"))
    first.write_bytes(first.read_bytes()[:-100])
    await world.watch.until("it is told", lambda s: f"delete pvc {volume}" in ledgers_intact(s)["message"])
    assert ledgers_intact(world.watch)["reason"] == "SpareVolumeDamaged"
    await world.assert_no_data_loss()
