"""A joiner starts from the snapshot that was requested for it. The nodes are real ones if CCF_EXECUTABLE is set."""

import asyncio
import json
import shutil
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.stage_report import Outcome, Report
from ccf_operator.stage import fresh_snapshot
from ccf_operator.stage.history import last_contiguous_seqno
from ccf_operator.stage.joining import HistoryRequest, Part
from ccf_operator.stage.staging import stage
from contract.real_nodes import EXECUTABLE, RealSandbox
from contract.sandbox import RunningNode, Sandbox, until
from contract.services import newest_snapshot, snapshots_of, write
from contract.versions import LATEST, interfaces
from simulator.versions import Build
from support.ledgers.volumes import names, plan, plan_json, silent

DEAD = "127.0.0.1:1"
FEATURES = ("SnapshotRead", "LedgerChunkRead", "SnapshotCreate")


@dataclass
class Service:
    """An open service of one node. No sender pod ever delivers anything."""

    sandbox: Sandbox
    node: RunningNode
    sender_requests: list[HistoryRequest] = field(default_factory=list)

    async def next_seqno(self) -> int:
        return int((await self.node.get("/node/commit"))["transaction_id"].partition(".")[2]) + 1

    async def request_snapshot(self) -> int:
        """Request a snapshot as the operator does, and return the lowest seqno that it can have."""
        seqno = await self.next_seqno()
        assert (await self.node.ask("/node/snapshot:create", interface="primary", method="POST")).status_code == 204
        return seqno

    def used_volume(self) -> Path:
        """Create a volume with the ledger and the snapshots that the node has now."""
        generation = self.sandbox.root / "used" / "gen-0"
        shutil.copytree(self.node.ledger, generation / "ledger")
        shutil.copytree(self.node.directory / "snapshots", generation / "snapshots")
        (generation / "manifest.json").write_text(json.dumps(plan_json(0, "Start")))
        return generation.parent

    def new_volume(self) -> Path:
        (volume := self.sandbox.root / "new").mkdir()
        return volume

    async def staged(self, volume: Path, seqno: int, **history: Any) -> Report:
        address, key = self.node.node.address("primary"), survey([self.node.ledger]).service_key
        is_used = (volume / "gen-0").exists()
        planned = {
            "fresh": {"seqno": seqno, "primary": address},
            "chunkSources": [address],
            "joins": key,
            **({"lineage": [0], "service": key} if is_used else {}),
            **history,
        }
        certificate = await self.node.service_certificate()
        joiner = plan(int(is_used), "Join", serviceCertificate=certificate, leastLedgerBytes=1, history=planned)
        report = await asyncio.to_thread(stage, volume, joiner, silent, None, self._send)
        assert report.outcome is Outcome.STAGED, report.error
        return report

    def _send(self, request: HistoryRequest, _generation: Path) -> bool:
        self.sender_requests.append(request)
        return False


@pytest.fixture
async def service(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Service]:
    """A service with 30 entries after the snapshot of its opening, which count as many."""
    monkeypatch.setattr(fresh_snapshot, "FEW_ENTRIES", 20)
    sandbox = (RealSandbox if EXECUTABLE else Sandbox)(tmp_path, build=Build.of(LATEST))
    try:
        host = sandbox.new_host()
        node = await sandbox.start(host=host, network=interfaces(host, *FEATURES))
        await sandbox.activate(node)
        await sandbox.open(node)
        await newest_snapshot(node)
        await write(sandbox, node, 30)
        yield Service(sandbox, node)
    finally:
        await sandbox.close()


@pytest.mark.parametrize("history", [{}, {"leastSnapshot": 1}], ids=["young", "long"])
@pytest.mark.parametrize("is_used", [True, False], ids=["used volume", "new volume"])
async def test_joiner_starts_from_the_requested_snapshot_with_a_complete_ledger(service, is_used, history):
    volume = service.used_volume() if is_used else service.new_volume()
    await write(service.sandbox, service.node, 3)
    seqno = await service.request_snapshot()
    report = await service.staged(volume, seqno, **history)
    assert (report.snapshot, service.sender_requests) == (snapshots_of(service.node)[-1][0], [])
    assert report.snapshot >= seqno

    generation = volume / f"gen-{int(is_used)}"
    joiner = await service.sandbox.join(
        "n1",
        service.node,
        ledger={"directory": str(generation / "ledger"), "read_only_directories": [str(generation / "history")]},
        snapshots={"directory": str(generation / "snapshots")},
    )
    await service.sandbox.trust(service.node, joiner)
    await until(lambda: joiner.caught_up_with(service.node))
    assert (await joiner.get("/node/state"))["startup_seqno"] == report.snapshot
    await write(service.sandbox, service.node, 1)
    found = survey([generation / "history", generation / "ledger"])
    assert found.sound
    assert found.last_signed.seqno > report.snapshot


async def test_joiner_waits_for_a_request_that_arrives_after_it_has_started(service, monkeypatch):
    asked, is_closed, loop = asyncio.Event(), fresh_snapshot.is_closed, asyncio.get_running_loop()

    def report_query(*arguments):
        answer = is_closed(*arguments)
        loop.call_soon_threadsafe(asked.set)
        return answer

    monkeypatch.setattr(fresh_snapshot, "is_closed", report_query)
    seqno = await service.next_seqno()
    staging = asyncio.create_task(service.staged(service.new_volume(), seqno))
    await asked.wait()
    await service.request_snapshot()
    assert (await staging).snapshot >= seqno


@pytest.mark.parametrize(("few_bytes", "is_short"), [(1 << 20, True), (1000, False)], ids=["small", "large"])
async def test_ledger_of_few_entries_is_copied_whole_only_if_it_is_small(service, monkeypatch, few_bytes, is_short):
    monkeypatch.setattr(fresh_snapshot, "FEW_ENTRIES", 1000)
    monkeypatch.setattr(fresh_snapshot, "FEW_BYTES", few_bytes)
    report = await service.staged(service.new_volume(), await service.request_snapshot())
    assert (report.short_ledger, report.snapshot is None, service.sender_requests) == (is_short, is_short, [])


async def test_ledger_whose_beginning_no_node_serves_does_not_count_as_short(service, monkeypatch):
    monkeypatch.setattr(fresh_snapshot, "FEW_ENTRIES", 1000)
    find = fresh_snapshot.find_chunks

    def without_first_file(sources, endorser, patience, seqnos, *more):
        return find([] if 1 in seqnos else sources, endorser, patience, seqnos, *more)

    monkeypatch.setattr(fresh_snapshot, "find_chunks", without_first_file)
    report = await service.staged(service.new_volume(), await service.request_snapshot())
    assert not report.short_ledger
    assert [request.part for request in service.sender_requests] == [Part.ALL]


@pytest.mark.parametrize(("few_bytes", "is_complete"), [(1 << 20, True), (1000, False)], ids=["small", "large"])
async def test_only_a_large_ledger_is_left_to_the_backfill(service, monkeypatch, few_bytes, is_complete):
    monkeypatch.setattr(fresh_snapshot, "FEW_BYTES", few_bytes)
    volume, seqno = service.new_volume(), await service.request_snapshot()
    report = await service.staged(
        volume, seqno, backfill=True, leastSnapshot=1, snapshotSources=[service.node.node.address("primary")]
    )
    assert report.snapshot >= seqno
    assert (report.room.ledger_bytes > 0) is is_complete
    assert last_contiguous_seqno(volume / "gen-0" / "history") == (report.snapshot if is_complete else 0)
    assert service.sender_requests == []


@pytest.mark.parametrize("cause", ["lost request", "dead primary", "never written"])
async def test_missing_snapshot_does_not_block_the_joiner(service, monkeypatch, cause):
    seqno, more = await service.next_seqno(), {}
    if cause == "lost request":
        monkeypatch.setattr(fresh_snapshot, "CLOSING_WAIT", 0)
    elif cause == "dead primary":
        more = {"fresh": {"seqno": seqno, "primary": DEAD}}
    else:
        monkeypatch.setattr(fresh_snapshot, "WRITING_WAIT", 0)
        await service.request_snapshot()
        _, written = await newest_snapshot(service.node, after=seqno - 1)
        written.unlink()
    report = await service.staged(service.new_volume(), seqno, **more)
    assert (report.snapshot, report.short_ledger, service.sender_requests) == (None, False, [])


async def test_used_volume_falls_back_on_its_own_snapshot_if_the_request_is_lost(service, monkeypatch):
    monkeypatch.setattr(fresh_snapshot, "CLOSING_WAIT", 0)
    report = await service.staged(service.used_volume(), await service.next_seqno(), leastSnapshot=1)
    assert report.snapshot == snapshots_of(service.node)[0][0]


@pytest.mark.parametrize("fault", ["damaged file", "damaged snapshot", "another service"])
async def test_download_that_fails_verification_is_not_used(service, fault):
    seqno = await service.request_snapshot()
    written, snapshot = await newest_snapshot(service.node, after=seqno - 1)
    if fault != "another service":
        path = snapshot if fault == "damaged snapshot" else next(service.node.ledger.glob(f"*-{written}.committed"))
        content = bytearray(path.read_bytes())
        content[len(content) // 2] ^= 1
        path.write_bytes(content)
    volume, joins = service.new_volume(), {"joins": "0" * 64} if fault == "another service" else {}
    assert (await service.staged(volume, seqno, **joins)).snapshot is None
    assert names(volume / "gen-0" / "history") == names(volume / "gen-0" / "snapshots") == set()
    assert service.sender_requests
