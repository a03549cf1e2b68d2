"""CCF recovers from the volumes that a follower and a restore write from an archive."""

import shutil
from asyncio import to_thread
from contextlib import AsyncExitStack
from dataclasses import replace

from ccf_operator.backup.archive.restoring import restore_archive
from ccf_operator.ccf.governance.actions import trigger_ledger_chunk, trigger_snapshot
from ccf_operator.model.txid import TxID, recovered_tx_id
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from contract.services import copy_snapshots_to, newest_snapshot
from support.backups.copies import wanted
from support.backups.followed_archive import FollowedArchive
from support.consortium.members import generate_member
from support.ledgers.volumes import silent


async def test_ccf_recovers_the_open_chunk_and_a_ledger_cut_at_an_earlier_signature(tmp_path):
    async with AsyncExitStack() as stack:
        sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, members=[generate_member("alice")], threshold=1)
        stack.push_async_callback(sandbox.close)
        node, archive = await sandbox.start(), FollowedArchive(tmp_path)
        await sandbox.activate(node)
        await sandbox.open(node)
        await sandbox.propose(node, trigger_snapshot())
        await newest_snapshot(node)
        await sandbox.propose(node, trigger_ledger_chunk())
        await sandbox.activate(node)
        earlier = (await node.get("/node/commit"))["transaction_id"]
        await sandbox.propose(node, trigger_ledger_chunk())
        await sandbox.activate(node)
        await node.node.stop()

        # The follower gets the last closed chunk in a segment, and must rebuild it exactly as CCF wrote it.
        ledger = shutil.copytree(node.directory, archive.source / "gen-0") / "ledger"
        last = max(ledger.glob("*.committed"), key=lambda path: int(path.stem.rpartition("-")[2]))
        last.unlink()
        archive.index()
        shutil.copy(node.ledger / last.name, last)
        archive.segment()
        await to_thread((follower := archive.follower()).step)
        archive.index()
        archive.fail_over()
        followed = (await to_thread(follower.step)).annotation
        assert last.name not in archive.fetched
        await check_recovery(sandbox, archive.standby, followed, archive.log.head.tx_id)

        (cut := tmp_path / "cut").mkdir()
        order = replace(wanted(), archive=True, tx_id=earlier)
        restored = await to_thread(restore_archive, cut, order, archive.store, silent)
        await check_recovery(sandbox, cut, restored.annotation, TxID.parse(earlier))


async def check_recovery(sandbox, volume, annotation, end):
    name, ledger = f"from-{volume.name}", volume / "gen-0/ledger"
    assert any(not path.suffix for path in ledger.iterdir()), "the ledger must have an open chunk"
    (snapshot,) = (volume / "gen-0/snapshots").iterdir()
    copy_snapshots_to(sandbox, name, snapshot)
    node = await sandbox.recover(name, annotation.service_certificate, ledger=ledger)
    await sandbox.serving(node)
    await sandbox.open(node, previous=annotation.service_certificate)
    await sandbox.submit_shares(node)

    async def is_open():
        return (await node.get("/node/network"))["service_status"] == "Open"

    await until(is_open)
    assert recovered_tx_id(TxID.parse((await node.get("/node/network"))["current_service_create_txid"])) == end
