"""Runs the archiver's process against a node. Set CCF_EXECUTABLE to use real nodes."""

import asyncio
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator
from contextlib import closing
from datetime import timedelta
from pathlib import Path

import pytest

from ccf_operator.backup.archive.following import Follower
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.serving import read_quorum_age
from ccf_operator.backup.archive.signals import SignalStore
from ccf_operator.backup.opening import open_store
from ccf_operator.ccf.governance import gov_api
from ccf_operator.contract.archive import ArchiveOrder, Site
from ccf_operator.contract.backup_order import Location
from ccf_operator.contract.site_signals import Heartbeat
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID
from ccf_operator.stage.node_files import AMPLE, FileUnavailable, NodeFiles
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox, until
from contract.services import newest_snapshot
from support.ledgers.volumes import silent

ORDER = ArchiveOrder(
    location=Location(prefix="bank"), network="bank", namespace="default", site=Site(uid="a"), volume="v", interval=0.1
)


@pytest.fixture
async def sandbox(tmp_path: Path) -> AsyncIterator[Sandbox]:
    made = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path)
    yield made
    await made.close()


async def archive(sandbox: Sandbox, node: RunningNode, generation: int, follower: Follower) -> None:
    """Run an archiver until the follower has a new transaction and the node's newest snapshot."""
    _, snapshot = await newest_snapshot(node)
    order = ORDER.model_copy(update={"generation": generation, "node_id": node.node.node_id})
    order.service, order.node_address = key_fingerprint(await node.service_certificate()), node.node.address("operator")
    command = [sys.executable, "-m", "ccf_operator.backup", "archive", "--order", order.model_dump_json(by_alias=True)]
    command += ["--volume", str(sandbox.root), "--store", str(sandbox.root / "bucket"), "--listen", "127.0.0.1:0"]
    with await asyncio.to_thread(subprocess.Popen, [*command, "--termination-log", sandbox.root / "report"]) as process:
        try:
            before = TxID.parse((await node.get("/node/commit"))["transaction_id"])
            async with await sandbox.client(node) as client:
                await client.send(gov_api.state_digest_update(sandbox.members[0], created_at=int(time.time())))

            async def has_followed() -> bool:
                report = await asyncio.to_thread(follower.step)
                assert process.poll() is None
                assert report.problem is None
                has_snapshot = (sandbox.root / "standby/gen-0/snapshots" / snapshot.name).exists()
                return has_snapshot and report.service == order.service and report.tx_id > before

            async def has_confirmed() -> bool:
                heartbeat = SignalStore(open_store(ORDER.location, sandbox.root / "bucket").client).read(Heartbeat)
                return heartbeat is not None and heartbeat.served_at is not None

            await until(has_followed)
            await until(has_confirmed)
        finally:
            process.terminate()
    assert process.returncode == 128 + signal.SIGTERM


async def test_service_recovers_from_its_archive_and_continues_it(sandbox: Sandbox, tmp_path: Path) -> None:
    for name in ("bucket", "standby"):
        (tmp_path / name).mkdir()
    store = open_store(ORDER.location, tmp_path / "bucket")
    follower = Follower(tmp_path / "standby", ORDER, LogWriter(store), store, silent)
    node = await sandbox.start("gen-0")
    await sandbox.activate(node)
    await sandbox.open(node)
    await archive(sandbox, node, 0, follower)
    previous = await node.service_certificate()
    await node.node.stop()

    node = await sandbox.recover("gen-1", previous, ledger=tmp_path / "standby/gen-0/ledger")
    await sandbox.serving(node)
    await sandbox.open(node, previous=previous)
    await sandbox.submit_shares(node)
    await archive(sandbox, node, 1, follower)


async def test_commit_is_not_read_from_another_node_at_the_same_address(sandbox: Sandbox) -> None:
    node = await sandbox.start()
    await sandbox.serving(node)
    connection = NodeFiles(node.node.address("operator"), AMPLE, None, "0" * 64)
    with closing(connection), pytest.raises(FileUnavailable, match="not node 00000000"):
        await asyncio.to_thread(connection.commit)


async def test_only_responses_to_a_primary_confirm_a_quorum(sandbox: Sandbox) -> None:
    async def age_at(running: RunningNode) -> timedelta | None:
        return await asyncio.to_thread(read_quorum_age, running.node.address("operator"), running.node.node_id)

    async def is_confirmed_at_both() -> bool:
        return None not in (await age_at(primary), await age_at(backup))

    async def has_aged() -> bool:
        age = await age_at(primary)
        return age is None or age > timedelta(seconds=1)

    primary = await sandbox.start()
    await sandbox.serving(primary)
    backup = await sandbox.join("n1", primary)
    await sandbox.serving(backup)
    await until(is_confirmed_at_both)
    backup.node.kill()
    await until(has_aged)
