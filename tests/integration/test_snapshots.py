"""Tests long ledgers. Nodes start from snapshots, but every volume still holds the complete ledger."""

import shutil

import pytest

from ccf_operator.ccf.ledger.snapshots import complete_snapshots
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.configuration_keys import keys_of
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.domain.governance.snapshots import LEAST
from ccf_operator.model import labels, names
from ccf_operator.model.txid import TxID
from ccf_operator.stage import fresh_snapshot
from integration.ledger_checks import verified
from integration.manifests import VERSION
from integration.objects import until
from integration.world.api import Raw
from integration.world.network_watch import NetworkWatch
from integration.world.world import World
from support.required_actions import nodes_to_trust

EVERY_10 = {"txCount": 10}


def startup_seqnos(world: World) -> dict[str, int]:
    """Return each serving node's startup seqno, from which it has replayed or replicated the ledger."""
    return {one["name"]: world.node(one["name"]).startup_seqno for one in world.watch.nodes(serving=True)}


def simulator_supports(capability: Capability) -> bool:
    """Return whether the simulated CCF version has this capability."""
    return supports(CCFVersion.parse(VERSION), capability)


async def bring_snapshots_to_every_volume(world: World) -> None:
    """Copy the snapshots as scrubbers do, or wait until the backups fetch them.

    Every volume needs them, because the choice between equal ledgers ignores snapshots.
    """
    running = {one["volume"]: f"gen-{one['generation']}" for one in world.watch.nodes(serving=True)}
    directories = [world.kubelet.root / "volumes" / volume / name / "snapshots" for volume, name in running.items()]

    async def have_the_newest() -> bool:
        newest = {max((one.seqno for one in complete_snapshots([it])), default=0) for it in directories}
        return len(newest) == 1 and 0 not in newest

    if "snapshots.backup_fetch.enabled" in keys_of(CCFVersion.parse(VERSION)):
        await until("that backups have fetched the newest snapshot", have_the_newest)
        return
    for snapshot in [path for directory in directories for path in directory.glob("snapshot_*.committed")]:
        for directory in directories:
            if not (directory / snapshot.name).exists():
                shutil.copyfile(snapshot, directory / snapshot.name)


async def assert_complete_history(world: World) -> None:
    """Assert that every node has all committed entries, and serves receipts for the oldest and the newest."""
    await world.assert_no_data_loss()
    for one in world.watch.nodes(serving=True):
        for entry in (world.consortium.committed[0], world.consortium.committed[-1]):
            await world.consortium.receipt(world.node(one["name"]), world.certificate(), entry.tx_id)


@pytest.mark.extended
async def test_nodes_start_from_snapshots_in_two_consecutive_recoveries(world: World) -> None:
    await world.operator()
    await world.open(snapshots=EVERY_10)
    for _ in range(2):
        for _ in range(12):
            await world.write()
        await world.until_replicated()
        await bring_snapshots_to_every_volume(world)
        world.kubelet.kill(*[one["name"] for one in world.watch.nodes(serving=True)])
        await world.recovered()
        assert min(startup_seqnos(world).values()) > 10
        await assert_complete_history(world)


@pytest.mark.extended
async def test_winner_is_not_chosen_until_the_concurrent_ledger_comparison_finishes(world: World) -> None:
    await world.operator()
    await world.open(snapshots=EVERY_10, storage={"scrubInterval": "1s"}, recovery={"compareBeforeStart": "0s"})
    for _ in range(30):
        await world.write()
    await world.watch.until("all are verified", lambda s: len(it := verified(s)) == 3 and min(it.values()) >= 30)
    world.kubelet.trouble.held_roles.add(labels.Role.COMPARER.value)
    world.kubelet.kill(*[one["name"] for one in world.watch.nodes(serving=True)])

    def replayed(watch: NetworkWatch) -> list[Raw]:
        candidates = (watch.status.get("attempt") or {}).get("candidates", [])
        return [one for one in candidates if one.get("survey") and one.get("progress", 0) >= 30]

    await world.watch.until("all have replayed", lambda s: len(replayed(s)) == 3)
    assert [(it.get("result"), it["survey"]["uncomparedBytes"] > 0) for it in replayed(world.watch)] == [
        (None, True)
    ] * 3
    world.kubelet.trouble.held_roles.remove(labels.Role.COMPARER.value)
    await world.recovered()
    scrubbers = {names.scrubber(one["name"]) for one in world.watch.nodes(serving=True)}
    await world.watch.until("the recovered nodes are scrubbed", lambda s: scrubbers & set(s.pods))
    await assert_complete_history(world)


async def test_new_volumes_join_a_service_that_was_recovered_from_a_snapshot(world: World) -> None:
    """The winner refuses joiners that start before its snapshot, so they first receive the earlier history."""
    await world.operator()
    await world.open(nodes=1, snapshots=EVERY_10, recovery={"standingApproval": {"allVolumesVerified": True}})
    for _ in range(12):
        await world.write()
    await world.until_replicated()
    await world.api.patch(world.path, {"spec": {"nodes": 3}})
    world.kubelet.kill(*[one["name"] for one in world.watch.nodes(serving=True)])
    await world.recovered()
    assert min(startup_seqnos(world).values()) > 10
    await assert_complete_history(world)


@pytest.mark.extended
async def test_operator_without_a_member_requests_timed_snapshots_from_the_primary(world: World) -> None:
    """The node was planned before the spec had an interval, so it takes no timed snapshots automatically."""
    await world.operator()
    await world.open(nodes=1, image="registry.example/ccf-simulator:7.0.34", ccfVersion="7.0.24")
    await world.api.patch(world.path, {"spec": {"snapshots": {"timeInterval": "1s"}}})
    first = await world.watch.until("one is asked for", lambda s: s.status.get("requestedSnapshot"))
    for _ in range(LEAST):
        await world.write()
    await world.watch.until("and another", lambda s: s.status["requestedSnapshot"] != first)
    committed = TxID.parse(world.watch.status["requestedSnapshot"]["committed"])

    async def snapshot_exists() -> bool:
        made = complete_snapshots((world.kubelet.root / "volumes").glob("*/gen-0/snapshots"))
        return any(one.seqno > committed.seqno for one in made)

    await until("the snapshot is made", snapshot_exists)


@pytest.fixture
def large_ledger(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make any ledger too large for a joiner to download before it starts."""
    monkeypatch.setattr(fresh_snapshot, "FEW_BYTES", 0)


async def add_node_whose_backfill_waits(world: World) -> Raw:
    """Open a network, and add a fourth node on a new volume. Return its record after it has caught up."""
    await world.operator()
    await world.open(snapshots=EVERY_10, pods={"hostSpread": "Preferred"})
    for _ in range(12):
        await world.write()
    await world.until_replicated()
    return await add_node(world)


async def add_node(world: World) -> Raw:
    """Add a node to a service that has a snapshot, and keep its backfill pod from starting."""
    world.kubelet.trouble.held_roles.add(labels.Role.BACKFILL.value)
    await world.api.patch(world.path, {"spec": {"nodes": 4}})
    await world.watch.until("it asks to be trusted", lambda s: nodes_to_trust(s.status))
    [new] = world.watch.nodes(joinedAt=None)
    await world.consortium.trust(world.node(world.majority()[0]), world.certificate(), new["nodeId"])
    await world.watch.until("it has caught up", lambda s: s.nodes(name=new["name"], serving=True))
    return new


@pytest.mark.extended
@pytest.mark.usefixtures("large_ledger")
async def test_new_node_joins_without_a_sender_if_the_ledger_is_known_to_fit_its_volume(world: World) -> None:
    await world.operator()
    await world.open(snapshots=EVERY_10, pods={"hostSpread": "Preferred"}, storage={"scrubInterval": "1s"})
    for _ in range(80):  # enough that the open chunk is less than a tenth of the ledger
        last = await world.write()
    most = (int(last.tx_id.partition(".")[2]) + 4) * 9 // 10 + 1
    await world.watch.until("most of it is measured", lambda s: max(verified(s).values(), default=0) >= most)
    await world.api.patch(world.path, {"spec": {"storage": {"scrubInterval": "24h"}}})
    world.kubelet.trouble.held_roles.add(labels.Role.SENDER.value)
    new = await add_node(world)
    assert world.node(new["name"]).startup_seqno >= 10
    if simulator_supports(Capability.LEDGER_CHUNKS):  # nodes also serve the chunks before the snapshot
        for _ in range(12):  # so that the chunk with the snapshot's evidence is closed
            await world.write()
        world.kubelet.trouble.held_roles.remove(labels.Role.BACKFILL.value)
        await world.watch.until("it is whole", lambda s: s.nodes(name=new["name"], backfill=None))


def recoverable(watch: NetworkWatch) -> str:
    return str(next(one["reason"] for one in watch.status["conditions"] if one["type"] == "Recoverable"))


@pytest.mark.usefixtures("large_ledger")
async def test_new_node_counts_for_quorum_immediately_but_gets_traffic_only_after_backfill(world: World) -> None:
    new = await add_node_whose_backfill_waits(world)
    assert world.node(new["name"]).startup_seqno >= 10
    assert not list((world.kubelet.root / "volumes" / new["volume"]).glob("gen-0/*/ledger_1-*"))
    await world.watch.until("the volume does not count", lambda s: recoverable(s) == "LedgersIncomplete")
    await world.watch.until("the others serve clients", lambda s: s.status["readyNodes"] == "3/4")
    assert labels.TRAFFIC not in world.watch.pods[new["name"]]["metadata"]["labels"]

    backup = next(name for name in world.majority()[1:] if name != new["name"])
    world.kubelet.kill(backup)
    await world.watch.until("its end is seen", lambda s: not s.nodes(name=backup, serving=True))
    await world.write()  # the quorum is three of four, so this commit needs the new node
    world.kubelet.trouble.held_roles.clear()
    await world.watch.until("it is whole", lambda s: s.nodes(name=new["name"], backfill=None))
    await world.watch.until("it gets clients", lambda s: labels.TRAFFIC in s.pods[new["name"]]["metadata"]["labels"])
    await assert_complete_history(world)


@pytest.mark.extended
@pytest.mark.usefixtures("large_ledger")
async def test_volume_with_a_pending_backfill_does_not_win_a_recovery_and_is_completed_later(world: World) -> None:
    new = await add_node_whose_backfill_waits(world)
    await world.write()
    await world.until_replicated()
    world.kubelet.kill(*[one["name"] for one in world.watch.nodes(serving=True)])
    await world.until_awaiting_members()
    assert world.watch.attempt["winner"]["volume"] != new["volume"]
    await world.recovered(4)
    assert new["volume"] in {one["volume"] for one in world.watch.nodes(serving=True)}
    await assert_complete_history(world)
