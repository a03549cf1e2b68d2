"""Builds open services that have transactions and snapshots."""

import shutil
import time
from pathlib import Path
from typing import Any

from ccf_operator.ccf.governance import gov_api
from ccf_operator.ccf.governance.actions import trigger_snapshot
from contract.sandbox import RunningNode, Sandbox, until

EVERY_50 = {"tx_count": 50}


async def open_service(sandbox: Sandbox, transactions: int = 0, **settings: Any) -> RunningNode:
    """Open a service, and commit `transactions` more transactions."""
    node = await sandbox.start(snapshots=EVERY_50, **settings)
    await sandbox.activate(node)
    await sandbox.open(node)
    await write(sandbox, node, transactions)
    return node


async def write(sandbox: Sandbox, node: RunningNode, transactions: int) -> None:
    """Add committed transactions."""
    async with await sandbox.client(node) as client:
        for _ in range(transactions):
            await client.send(gov_api.state_digest_update(sandbox.members[0], created_at=int(time.time())))
    last = await node.last_seqno()
    await until(lambda: committed(node, last))


async def committed(node: RunningNode, seqno: int) -> bool:
    """Return whether the node has committed everything up to `seqno`."""
    return int((await node.get("/node/commit"))["transaction_id"].partition(".")[2]) >= seqno


async def recovering(sandbox: Sandbox, name: str, old: RunningNode, **more: Any) -> tuple[RunningNode, str]:
    """Stop a service and start its recovery. Return the new node and the old service's certificate."""
    previous = await old.service_certificate()
    await old.node.stop()
    node = await sandbox.recover(name, previous, ledger=old.ledger, **more)
    await sandbox.serving(node)
    return node, previous


async def reopen(sandbox: Sandbox, node: RunningNode, previous: str) -> None:
    """Complete a recovery, and commit a transaction in the new service."""

    async def is_open() -> bool:
        return await node.status("/node/ready/app") == 204

    await sandbox.open(node, previous=previous)
    await sandbox.submit_shares(node)
    await until(is_open)
    await write(sandbox, node, 1)


def snapshots_of(node: RunningNode) -> list[tuple[int, Path]]:
    """Return (seqno, path) for each committed snapshot, oldest first."""
    found = (node.directory / "snapshots").glob("snapshot_*_*.committed")
    return sorted((int(path.name.split("_")[1]), path) for path in found)


async def newest_snapshot(node: RunningNode, after: int = 0) -> tuple[int, Path]:
    """Wait for a committed snapshot later than `after`, and return the newest one as (seqno, path)."""

    async def there() -> bool:
        return bool(snapshots_of(node)) and snapshots_of(node)[-1][0] > after

    await until(there)
    return snapshots_of(node)[-1]


async def another_snapshot(sandbox: Sandbox, node: RunningNode) -> tuple[int, Path]:
    """Trigger a snapshot, and return it after its evidence is committed."""
    before = await node.last_seqno()
    await sandbox.propose(node, trigger_snapshot())
    made = await newest_snapshot(node, after=before)
    await write(sandbox, node, 1)
    return made


def copy_snapshots_to(sandbox: Sandbox, name: str, *files: Path) -> None:
    """Copy snapshots to a node that has not started yet."""
    directory = sandbox.root / name / "snapshots"
    directory.mkdir(parents=True)
    for file in files:
        shutil.copy(file, directory)
