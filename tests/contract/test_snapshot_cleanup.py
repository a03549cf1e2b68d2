"""A node deletes its oldest snapshots, but not the kept one (CCF facts §5). Set CCF_EXECUTABLE to use real nodes."""

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from ccf_operator.ccf.ledger.snapshots import complete_snapshots, is_proven
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.stage.kept_snapshot import keep_snapshot
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import Sandbox, until
from contract.services import another_snapshot, newest_snapshot, open_service, snapshots_of
from contract.versions import LATEST
from simulator.versions import Build
from support.ledgers.volumes import silent

CLEANUP = {"max_snapshots": 3, "interval": "50ms"}


@pytest.fixture
async def sandbox(tmp_path: Path) -> AsyncIterator[Sandbox]:
    made = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, build=Build.of(LATEST))
    yield made
    await made.close()


async def test_node_deletes_its_oldest_snapshots_without_verifying_the_others(sandbox: Sandbox) -> None:
    node = await open_service(sandbox, files_cleanup=CLEANUP)
    directory = node.directory / "snapshots"
    first, _ = await newest_snapshot(node)
    keep_snapshot(directory, complete_snapshots([directory])[-1], silent)
    later = [(await another_snapshot(sandbox, node))[0] for _ in range(4)]

    async def has_only(seqnos: list[int]) -> bool:
        return [seqno for seqno, _ in snapshots_of(node)] == seqnos

    await until(lambda: has_only(later[-3:]))
    torn = [1000, 2000, 3000]
    for seqno in torn:
        (directory / f"snapshot_{seqno}_{seqno + 1}.committed").write_bytes(b"torn")
    await until(lambda: has_only(torn))

    await node.node.stop()
    found = survey([node.ledger])
    assert [one.seqno for one in complete_snapshots([directory]) if is_proven(one, found)] == [first]
