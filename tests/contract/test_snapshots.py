"""Tests when nodes take snapshots, which ones they can start from, and what they then lack (CCF facts §5, §14)."""

import asyncio
import shutil
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.ledger.snapshots import complete_snapshots, is_proven
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.stage.fetch_snapshot import SnapshotFetcher
from contract.sandbox import RunningNode, Sandbox, until
from contract.services import EVERY_50, another_snapshot, copy_snapshots_to, newest_snapshot, open_service, write
from contract.versions import LTS
from simulator.exits import INTERNAL_ERROR, NodeExit
from simulator.versions import Build

pytestmark = pytest.mark.extended


def _history(sandbox: Sandbox, node: RunningNode, seqno: int) -> Path:
    """Copy the committed chunks up to `seqno` to a new directory, and return the directory."""
    chunks = sandbox.root / f"history-{seqno}"
    chunks.mkdir()
    for path in node.ledger.glob("*.committed"):
        if int(path.name.removesuffix(".committed").partition("-")[2]) <= seqno:
            shutil.copy(path, chunks)
    return chunks


async def _receipt(node: RunningNode, txid: str) -> int:
    return await node.status(f"/node/receipt?transaction_id={txid}")


async def test_ledger_proves_every_complete_snapshot(sandbox: Sandbox) -> None:
    node = await open_service(sandbox, transactions=60)
    await newest_snapshot(node)
    found = survey([node.ledger])
    assert all(is_proven(one, found) for one in complete_snapshots([node.directory / "snapshots"]))


async def test_primary_takes_a_snapshot_at_the_opening_and_after_each_tx_count(sandbox: Sandbox) -> None:
    node = await open_service(sandbox)
    first, _ = await newest_snapshot(node)
    await write(sandbox, node, 60)
    second, _ = await newest_snapshot(node, after=first)
    assert second - first >= 50
    assert any(chunk.name.endswith(f"-{second}.committed") for chunk in node.ledger.iterdir())


async def test_joiner_with_snapshot_and_history_writes_only_later_entries_and_serves_receipts(sandbox: Sandbox) -> None:
    service = await open_service(sandbox, 60)
    seqno, snapshot = await newest_snapshot(service, after=50)
    copy_snapshots_to(sandbox, "n1", snapshot)
    joiner = await sandbox.join(
        "n1", service, ledger={"read_only_directories": [str(_history(sandbox, service, seqno))]}
    )
    await sandbox.trust(service, joiner)
    await until(lambda: joiner.caught_up_with(service))
    assert (await joiner.get("/node/state"))["startup_seqno"] == seqno
    assert await joiner.status("/node/ready/app") == 204
    assert min(int(path.name.split("_")[1].split("-")[0].split(".")[0]) for path in joiner.ledger.iterdir()) > seqno
    newest = (await joiner.get("/node/commit"))["transaction_id"]
    assert [await _receipt(joiner, txid) for txid in ("2.1", f"2.{seqno}", newest)] == [200, 200, 200]


async def test_joiner_without_history_serves_no_receipt_until_the_chunks_arrive(sandbox: Sandbox) -> None:
    service = await open_service(sandbox, 60)
    seqno, snapshot = await newest_snapshot(service, after=50)
    copy_snapshots_to(sandbox, "n1", snapshot)
    empty = sandbox.root / "empty"
    empty.mkdir()
    joiner = await sandbox.join("n1", service, ledger={"read_only_directories": [str(empty)]})
    await sandbox.trust(service, joiner)
    await until(lambda: joiner.caught_up_with(service))
    newest = (await joiner.get("/node/commit"))["transaction_id"]
    assert await _receipt(joiner, newest) == 202
    for chunk in _history(sandbox, service, seqno).iterdir():
        shutil.copy(chunk, empty)
    assert await _receipt(joiner, newest) == 200


async def test_node_started_from_a_snapshot_refuses_a_joiner_with_an_older_startup_seqno(sandbox: Sandbox) -> None:
    service = await open_service(sandbox, 60)
    seqno, snapshot = await newest_snapshot(service, after=50)
    certificate = await service.service_certificate()
    await service.node.stop()
    copy_snapshots_to(sandbox, "again", snapshot)
    recovered = await sandbox.recover("again", certificate, ledger=service.ledger)
    await sandbox.serving(recovered)
    assert (await recovered.get("/node/state"))["startup_seqno"] == seqno
    late = await sandbox.join("late", recovered)
    ended = await late.ended()
    assert ended.code == INTERNAL_ERROR
    assert "StartupSeqnoIsOld" in ended.reason


async def test_recovery_reaches_the_same_txid_with_and_without_a_snapshot(sandbox: Sandbox) -> None:
    service = await open_service(sandbox, 60)
    _, snapshot = await newest_snapshot(service, after=50)
    certificate = await service.service_certificate()
    await service.node.stop()
    copy_snapshots_to(sandbox, "with", snapshot)
    recovered = [await sandbox.recover(name, certificate, ledger=service.ledger) for name in ("with", "without")]
    for one in recovered:
        await sandbox.serving(one)
    created = [(await one.get("/node/network"))["current_service_create_txid"] for one in recovered]
    assert created[0] == created[1]
    await sandbox.open(recovered[0], previous=certificate)
    await sandbox.submit_shares(recovered[0])

    async def is_open() -> bool:
        return await recovered[0].status("/node/ready/app") == 204

    await until(is_open)
    assert await _receipt(recovered[0], "2.1") == 200


async def test_joiner_with_a_snapshot_beyond_the_end_of_the_ledger_stops_commits(sandbox: Sandbox) -> None:
    service = await open_service(sandbox, 60)
    _, snapshot = await newest_snapshot(service, after=50)
    certificate = await service.service_certificate()
    await service.node.stop()
    short = sandbox.root / "short"
    short.mkdir()
    shutil.copy(min(service.ledger.glob("*.committed"), key=lambda path: len(path.name)), short)
    recovered = await sandbox.recover("again", certificate, ledger=short)
    await sandbox.serving(recovered)
    copy_snapshots_to(sandbox, "ahead", snapshot)
    ahead = await sandbox.join("ahead", recovered)

    async def counts() -> bool:
        return len((await recovered.get("/node/consensus"))["details"]["configs"][-1]["nodes"]) == 2

    await until(counts)
    joined_at = (await recovered.get("/node/consensus"))["details"]["configs"][-1]["idx"]
    await until(lambda: _has_signature_after(recovered, joined_at))
    committed = (await recovered.get("/node/commit"))["transaction_id"]
    assert int(committed.split(".")[1]) < joined_at
    assert await ahead.state() == "PartOfPublicNetwork"


async def _has_signature_after(node: RunningNode, seqno: int) -> bool:
    return bool((await node.get("/node/state"))["last_signed_seqno"] > seqno)


@pytest.mark.parametrize("damage", ["a bit", "the end"])
async def test_joiner_of_ccf_6_exits_on_a_damaged_snapshot(sandbox: Sandbox, damage: str) -> None:
    """Later releases skip such a snapshot."""
    sandbox.build = Build.of(LTS)
    service = await open_service(sandbox)
    _, snapshot = await newest_snapshot(service)
    data = bytearray(snapshot.read_bytes())
    if damage == "a bit":
        data[len(data) // 2] ^= 1
    else:
        del data[-100:]
    copy_snapshots_to(sandbox, "n1")
    (sandbox.root / "n1/snapshots" / snapshot.name).write_bytes(data)
    with pytest.raises(NodeExit) as ended:
        await _join_until_exit(sandbox, "n1", service)
    assert ended.value.code == 1


async def _join_until_exit(sandbox: Sandbox, name: str, service: RunningNode) -> None:
    joiner = await sandbox.join(name, service)
    raise await joiner.ended()


async def test_ccf_6_exits_on_a_snapshot_that_the_previous_identity_does_not_endorse(sandbox: Sandbox) -> None:
    sandbox.build = Build.of(LTS)
    first = await open_service(sandbox)
    _, snapshot = await newest_snapshot(first)
    other = await sandbox.start("other")
    await sandbox.serving(other)
    copy_snapshots_to(sandbox, "again", snapshot)
    certificate = await other.service_certificate()
    recovered = await sandbox.recover("again", certificate, ledger=first.ledger)
    ended = await recovered.ended()
    assert ended.code == 1
    assert "does not endorse" in ended.reason


async def test_recovery_uses_the_first_of_two_overlapping_read_only_directories(sandbox: Sandbox) -> None:
    """If the older directory is first, CCF recovers an abandoned branch without a warning (CCF facts §14.4)."""
    old = await open_service(sandbox)
    chosen_up_to, _ = await newest_snapshot(old)
    await write(sandbox, old, 60)
    lost_up_to, _ = await newest_snapshot(old, after=chosen_up_to)
    first = await old.service_certificate()
    await old.node.stop()
    new = await sandbox.recover("new", first, read_only=[_history(sandbox, old, chosen_up_to)], snapshots=EVERY_50)
    await sandbox.serving(new)
    await sandbox.open(new, previous=first)
    await sandbox.submit_shares(new)

    async def is_open() -> bool:
        return await new.status("/node/ready/app") == 204

    await until(is_open)
    await write(sandbox, new, lost_up_to + 50)
    new_up_to, _ = await newest_snapshot(new, after=lost_up_to)
    second = await new.service_certificate()
    await new.node.stop()
    older, newer = _history(sandbox, old, lost_up_to), _history(sandbox, new, new_up_to)

    async def recovered(name: str, *directories: Path) -> tuple[str, int]:
        node = await sandbox.recover(name, second, read_only=directories)
        await sandbox.serving(node)
        network = await node.get("/node/network")
        return network["current_service_create_txid"], network["recovery_count"]

    assert await recovered("newest-first", newer, older) == (f"6.{new_up_to + 1}", 2)
    assert await recovered("oldest-first", older, newer) == (f"4.{lost_up_to + 1}", 1)


async def test_snapshot_is_fetched_only_if_the_interface_allows_it_and_the_ledger_proves_it(sandbox: Sandbox) -> None:
    host, to = sandbox.new_host(), sandbox.root / "fetched"
    to.mkdir()
    interfaces = {
        "primary": {"bind_address": f"{host}:8080"},
        "operator": {
            "bind_address": f"{host}:8082",
            "endorsement": {"authority": "Node"},
            "enabled_operator_features": ["SnapshotRead"],
        },
    }
    # With the default interval, the node takes a snapshot only when the service opens and when the members ask.
    service = await sandbox.start(host=host, network={"rpc_interfaces": interfaces})
    await sandbox.activate(service)
    await sandbox.open(service)
    await newest_snapshot(service)
    seqno, snapshot = await another_snapshot(sandbox, service)
    ledger = shutil.copytree(service.ledger, sandbox.root / "copy")
    said: list[dict[str, Any]] = []

    async def fetched(after: int, *names: str) -> str | None:
        sources = [service.node.address(name) for name in names]
        fetcher = SnapshotFetcher(sources, to, lambda event, **facts: said.append(facts))
        found = await asyncio.to_thread(fetcher.newest_proven, survey([ledger]), after)
        return found.path.name if found is not None else None

    assert await fetched(seqno, "operator") is None
    assert not said, "nobody is asked for what is no newer"
    assert await fetched(0, "primary") is None
    assert await fetched(0, "primary", "operator") == snapshot.name
    assert [path.name for path in to.iterdir()] == [snapshot.name]
    assert (to / snapshot.name).read_bytes() == snapshot.read_bytes()

    content = bytearray(snapshot.read_bytes())
    content[100] ^= 1
    snapshot.write_bytes(content)
    (to / snapshot.name).unlink()
    assert await fetched(seqno - 1, "operator") is None
    assert not list(to.iterdir()), "what the ledger does not prove is kept nowhere"
    older = await fetched(0, "operator")
    assert [path.name for path in to.iterdir()] == [older], "the one before it is better than none"


@pytest.mark.parametrize(("attempts", "status"), [(1, 500), (10**9, 200)])
async def test_inferred_since_7_0_4_old_receipts_fail_if_history_arrives_after_the_last_retry(
    sandbox: Sandbox, attempts: int, status: int
) -> None:
    build = Build.of("7.0.22")
    service = await open_service(sandbox, build=build)
    for name in ("second", "third"):
        certificate = await service.service_certificate()
        await service.node.stop()
        service = await sandbox.recover(name, certificate, ledger=service.ledger, snapshots=EVERY_50, build=build)
        await sandbox.serving(service)
        await sandbox.open(service, previous=certificate)
        await sandbox.submit_shares(service)
        await until(partial(_is_open, service))
    opened = service.node.store.current.seqno
    await write(sandbox, service, 60)
    seqno, snapshot = await newest_snapshot(service, after=opened)
    copy_snapshots_to(sandbox, "n1", snapshot)
    empty = sandbox.root / "empty"
    empty.mkdir()
    fetch = {"max_attempts": attempts, "retry_interval": "1ms"}
    joiner = await sandbox.join(
        "n1", service, ledger={"read_only_directories": [str(empty)]}, identity_history_fetch=fetch, build=build
    )
    await sandbox.trust(service, joiner)
    await until(lambda: joiner.caught_up_with(service))
    for chunk in _history(sandbox, service, seqno).iterdir():
        shutil.copy(chunk, empty)
    newest = (await joiner.get("/node/commit"))["transaction_id"]
    assert [await _receipt(joiner, txid) for txid in ("2.1", newest)] == [status, 200]


async def _is_open(node: RunningNode) -> bool:
    return await node.status("/node/ready/app") == 204
