"""From CCF 7.0.19, a node whose ledger write hangs still answers requests, but sends nothing to its peers."""

import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager

import pytest

from ccf_operator.ccf.governance import gov_api
from ccf_operator.ccf.governance.actions import trigger_ledger_chunk
from contract.sandbox import RunningNode, Sandbox, until
from simulator.ledger_file import LedgerFile
from simulator.versions import Build

UNHEARD_MS = 1000


@pytest.fixture
async def sandbox(tmp_path) -> AsyncIterator[Sandbox]:
    sandbox = Sandbox(tmp_path, election_timeout=2.0, build=Build.of("7.0.19"))
    yield sandbox
    await sandbox.close()


@contextmanager
def hung_disk(node: RunningNode) -> Iterator[None]:
    """Block the node's ledger writes. A write on the event loop would block the test too, so it fails instead."""
    thawed, write = threading.Event(), LedgerFile.write

    def write_after_thaw(file: LedgerFile, entry: bytes) -> bool:
        if file.path.is_relative_to(node.ledger):
            assert threading.current_thread() is not threading.main_thread()
            thawed.wait()
        return write(file, entry)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LedgerFile, "write", write_after_thaw)
        try:
            yield
        finally:
            thawed.set()


async def open_three_nodes(sandbox: Sandbox, **second_settings) -> tuple[RunningNode, RunningNode, RunningNode]:
    first = await sandbox.start("n0")
    await sandbox.serving(first)
    second, third = await sandbox.join("n1", first, **second_settings), await sandbox.join("n2", first)
    await sandbox.serving(second)
    await sandbox.serving(third)
    await sandbox.activate(first)
    await sandbox.open(first)
    return first, second, third


async def ack_of(primary: RunningNode, backup: RunningNode) -> dict[str, int]:
    return (await primary.get("/node/consensus"))["details"]["acks"][backup.node.node_id]


async def committed(node: RunningNode) -> int:
    return int((await node.get("/node/commit"))["transaction_id"].partition(".")[2])


async def test_backup_with_a_hung_disk_learns_of_commits_that_it_cannot_acknowledge(sandbox: Sandbox) -> None:
    primary, hung, _ = await open_three_nodes(sandbox)

    async def is_unheard_but_informed() -> bool:
        ack = await ack_of(primary, hung)
        return ack["last_received_ms"] >= UNHEARD_MS and await committed(hung) > ack["seqno"]

    async def has_acknowledged_all() -> bool:
        return (await ack_of(primary, hung))["seqno"] >= await committed(primary)

    with hung_disk(hung):
        await sandbox.propose(primary, trigger_ledger_chunk())
        await until(is_unheard_but_informed, within=20)
    await until(has_acknowledged_all)
    assert hung.node.ledger.last >= await committed(hung)


async def test_backup_with_too_many_unwritten_bytes_refuses_members_and_catches_up_later(sandbox: Sandbox) -> None:
    primary, hung, _ = await open_three_nodes(sandbox, ledger={"max_pending_append_bytes": "1B"})
    read = "/gov/service/info"

    async def refuses() -> bool:
        return await hung.status(read) == 503

    with hung_disk(hung):
        await sandbox.propose(primary, trigger_ledger_chunk())
        await until(refuses)
        assert (await hung.ask(read)).json()["error"]["code"] == "TooManyPendingTransactions"
        await sandbox.propose(primary, trigger_ledger_chunk())
        assert hung.node.store.current.seqno < await committed(primary), "it drops the primary's entries"
        assert (await hung.status("/node/commit"), await primary.status(read)) == (200, 200)
    await until(lambda: hung.caught_up_with(primary))
    assert await hung.status(read) == 200


async def test_primary_with_a_hung_disk_follows_its_successor(sandbox: Sandbox) -> None:
    hung, *others = await open_three_nodes(sandbox)

    async def follows_another_node() -> bool:
        return (await hung.get("/node/network"))["primary_id"] in {one.node.node_id for one in others}

    with hung_disk(hung):
        with pytest.raises(gov_api.NotCommitted, match="Invalid"):
            await sandbox.propose(hung, trigger_ledger_chunk())
        await until(follows_another_node, within=20)
