"""Tests the files that `stage` fetches from running nodes before it requests a sender (CCF facts §1.1, §14.3)."""

import asyncio
import json
import shutil
import socket
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from ccf_operator.ccf.ledger.files import LedgerFile
from ccf_operator.ccf.ledger.lineage import read_lineage
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.layout import INCOMING
from ccf_operator.contract.stage_plan import StagePlan
from ccf_operator.stage import fetch_chunks, node_files
from ccf_operator.stage.backfill import backfill
from ccf_operator.stage.fetch_snapshot import SnapshotFetcher
from ccf_operator.stage.history import last_contiguous_seqno
from ccf_operator.stage.joining import HistoryRequest, Part
from ccf_operator.stage.reading import Reading
from ccf_operator.stage.room import NoRoom
from ccf_operator.stage.staging import stage
from contract.sandbox import RunningNode, Sandbox
from contract.services import another_snapshot, newest_snapshot, snapshots_of
from contract.versions import LATEST, LTS, interfaces
from simulator import file_serving
from simulator.versions import Build
from support.consortium.members import generate_member
from support.late_admission import refuse_first_connections
from support.ledgers.transfers import VolumeTransfer
from support.ledgers.volumes import names, plan, plan_json, silent


@pytest.fixture(autouse=True)
def _long_timeouts(monkeypatch: pytest.MonkeyPatch) -> None:
    """Set timeouts that exceed the test's time limit, so that waiting for an unresponsive node fails the test."""
    monkeypatch.setattr(node_files, "BRIEF", node_files.Patience(connection=3600, answer=3600, better=0.1))
    monkeypatch.setattr(fetch_chunks, "AMPLE", node_files.AFTER_OFFER)  # DEAD would be dialed for ten seconds.


@pytest.fixture
def unresponsive() -> Iterator[str]:
    """The address of a server that accepts connections and never responds."""
    with socket.create_server(("127.0.0.1", 0)) as listening:
        yield f"127.0.0.1:{listening.getsockname()[1]}"


DEAD = "127.0.0.1:1"


@dataclass
class Service:
    """A node that serves files, its newest snapshot, and the requests that its sender received."""

    node: RunningNode
    seqno: int
    snapshot: Path
    root: Path
    sender_requests: list[HistoryRequest] = field(default_factory=list)

    @property
    def address(self) -> str:
        return self.node.node.address("primary")

    def volume(self, name: str) -> Path:
        """Create a volume with the node's ledger and no snapshot."""
        shutil.copytree(self.node.ledger, self.root / name / "gen-0" / "ledger")
        (self.root / name / "gen-0" / "manifest.json").write_text(json.dumps(plan_json(0, "Start")))
        return self.root / name

    def joiner(
        self, generation: int, certificate: str | None = None, size: int | None = 1, **history: Any
    ) -> StagePlan:
        found = survey([self.root / "source" / "gen-0" / "ledger"])
        own = {"lineage": [0], "service": found.service_key} if generation else {"backfill": True}
        known = {"leastSnapshot": 1, "joins": found.service_key, "snapshotSources": [self.address], **own}
        certificate = certificate or found.service_certificate
        sized: dict[str, Any] = {"leastLedgerBytes": size} if size is not None else {}
        return plan(generation, "Join", serviceCertificate=certificate, **sized, history={**known, **history})

    def send(self, request: HistoryRequest, generation: Path) -> bool:
        self.sender_requests.append(request)
        return VolumeTransfer(self.root / "source")(request, generation)

    async def staged(self, volume: Path, joiner: StagePlan) -> int | None:
        await asyncio.to_thread(volume.mkdir, exist_ok=True)
        return (await asyncio.to_thread(stage, volume, joiner, silent, None, self.send)).snapshot

    async def started(self, name: str) -> Path:
        """Create a volume whose node has started from the snapshot but is not trusted yet."""
        assert await self.staged(self.root / name, self.joiner(0)) == self.seqno
        return self.root / name

    def trust(self, volume: Path) -> None:
        """Add the entries after the snapshot to the volume, as its node does when it is trusted."""
        for path in (self.root / "source" / "gen-0" / "ledger").glob(f"ledger_{self.seqno + 1}*"):
            shutil.copy(path, volume / "gen-0" / "ledger")

    async def backfilled(self, volume: Path, *sources: str) -> list[int]:
        """Backfill the volume, and assert that its files are identical to the source's.

        Return the seqno after which each request to the sender starts.
        """
        self.sender_requests.clear()
        joiner = self.joiner(0, chunkSources=list(sources or [self.address]))
        await asyncio.to_thread(backfill, volume, volume, joiner, silent, Reading(), self.send)
        sent = read_lineage([self.root / "source" / "gen-0" / "ledger"]).committed
        expected = {file.path.name: file.path.read_bytes() for file in sent if file.first <= self.seqno}
        assert {path.name: path.read_bytes() for path in (volume / "gen-0" / "history").iterdir()} == expected
        return [request.after for request in self.sender_requests]


async def serving(sandbox: Sandbox, *features: str) -> Service:
    """Open a service that has the snapshot of its opening and one more. It takes no further snapshots automatically."""
    host = sandbox.new_host()
    network = interfaces(host, "SnapshotRead", *features)
    known = network["rpc_interfaces"]
    known["unendorsed"] = {**known["primary"], "bind_address": f"{host}:8084", "endorsement": {"authority": "Node"}}
    node = await sandbox.start(host=host, network=network)
    await sandbox.activate(node)
    await sandbox.open(node)
    await newest_snapshot(node)
    service = Service(node, *await another_snapshot(sandbox, node), sandbox.root)
    shutil.copytree(node.directory / "snapshots", service.volume("source") / "gen-0" / "snapshots")
    return service


def damage(path: Path) -> None:
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.write_bytes(content)


@pytest.mark.parametrize("version", [LTS, LATEST])
async def test_joiner_fetches_a_snapshot_despite_dead_or_unresponsive_sources(
    sandbox: Sandbox, version: str, unresponsive: str
) -> None:
    sandbox.build = Build.of(version)
    service = await serving(sandbox)
    sources = [unresponsive, DEAD, service.node.node.address("operator"), service.address]
    used, new = service.volume("used"), sandbox.root / "new"

    assert await service.staged(used, service.joiner(1, snapshotSources=sources)) == service.seqno
    assert names(used / "gen-1" / "snapshots") == {service.snapshot.name, "kept"}
    assert last_contiguous_seqno(used / "gen-1" / "history") == service.seqno
    assert await service.staged(new, service.joiner(0, snapshotSources=sources)) == service.seqno
    assert (new / "gen-0" / "snapshots" / service.snapshot.name).read_bytes() == service.snapshot.read_bytes()
    assert (names(new / "gen-0" / "history"), service.sender_requests) == (set(), [])


@pytest.mark.parametrize("version", [LTS, LATEST])
async def test_size_query_does_not_make_the_node_read_the_whole_file(
    sandbox: Sandbox, version: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    sandbox.build = Build.of(version)
    service = await serving(sandbox)
    serve, loaded = file_serving._serve, []

    def record_loaded_bytes(*arguments: Any) -> Any:
        response = serve(*arguments)
        loaded.append(len(response.body))
        return response

    monkeypatch.setattr(file_serving, "_serve", record_loaded_bytes)
    with closing(node_files.NodeFiles(service.address, node_files.AMPLE, None)) as node:
        missing = await asyncio.to_thread(node.offer, "/node/snapshot/snapshot_998_999.committed", 998)
        offer = await asyncio.to_thread(node.offer, f"/node/snapshot/{service.snapshot.name}", service.seqno)
    assert missing is None
    assert offer is not None
    assert offer.size == service.snapshot.stat().st_size
    assert loaded in ([1], [2])


async def test_used_volume_accepts_only_a_recent_snapshot_that_its_ledger_proves(sandbox: Sandbox) -> None:
    service = await serving(sandbox)
    before, _ = snapshots_of(service.node)[-2]
    damage(service.snapshot)
    assert await service.staged(used := service.volume("a"), service.joiner(1)) == before
    assert (last_contiguous_seqno(used / "gen-1" / "history"), service.sender_requests) == (before, [])
    for bound in ("recentSnapshot", "leastSnapshot"):
        joiner = service.joiner(1, None, **{bound: before + 1})
        assert await service.staged(service.volume(bound), joiner) == service.seqno
        assert service.sender_requests.pop().part is Part.ALL


async def test_newer_snapshot_is_fetched_only_if_it_saves_more_bytes_than_its_size(sandbox: Sandbox) -> None:
    service = await serving(sandbox)

    async def stage_with_local_snapshot(name: str) -> int | None:
        (snapshots := service.volume(name) / "gen-0" / "snapshots").mkdir()
        shutil.copy(service.snapshot, snapshots)
        return await service.staged(sandbox.root / name, service.joiner(1))

    newest, _ = await another_snapshot(sandbox, service.node)
    assert await stage_with_local_snapshot("little") == service.seqno
    while sum(file.path.stat().st_size for file in _chunks_after_snapshot(service)) <= service.snapshot.stat().st_size:
        newest, _ = await another_snapshot(sandbox, service.node)
    assert await stage_with_local_snapshot("much") == newest
    assert service.sender_requests == []


def _chunks_after_snapshot(service: Service) -> list[LedgerFile]:
    return [file for file in read_lineage([service.node.ledger]).committed if file.first > service.seqno]


async def test_new_volume_falls_back_to_a_sender_if_it_cannot_use_a_fetched_snapshot(sandbox: Sandbox) -> None:
    service = await serving(sandbox)
    cases = {
        "nobody answers": service.joiner(0, snapshotSources=[DEAD]),
        "too old": service.joiner(0, leastSnapshot=service.seqno + 1),
        "another service's": service.joiner(0, generate_member("another").certificate_pem),
        "the ledger may not fit": service.joiner(0, size=1 << 60),
        "nobody knows its size": service.joiner(0, size=None),
    }
    for why, joiner in cases.items():
        service.sender_requests.clear()
        await service.staged(sandbox.root / why, joiner)
        assert [request.part for request in service.sender_requests[:1]] == [Part.SNAPSHOT], why


async def test_new_volume_refuses_a_fetched_snapshot_that_does_not_match_its_receipt(sandbox: Sandbox) -> None:
    service = await serving(sandbox)
    intact = service.snapshot.read_bytes()
    damage(service.snapshot)
    new = await service.started("new")
    assert (new / "gen-0" / "snapshots" / service.snapshot.name).read_bytes() == intact


async def test_snapshot_is_not_fetched_onto_a_volume_that_it_would_nearly_fill(
    sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    service = await serving(sandbox)
    (target := sandbox.root / "fetched").mkdir()
    fetcher = SnapshotFetcher([service.address], target, silent)
    ledger = survey([sandbox.root / "source" / "gen-0" / "ledger"])
    with monkeypatch.context() as patched:
        patched.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=2 * service.snapshot.stat().st_size))
        assert await asyncio.to_thread(fetcher.newest_proven, ledger, service.seqno - 1) is None
    assert names(target) == set()
    await asyncio.to_thread(fetcher.newest_proven, ledger, service.seqno - 1)
    assert names(target) == {service.snapshot.name}


async def test_backfill_needs_no_sender_if_the_chunks_and_snapshot_evidence_are_available(
    sandbox: Sandbox,
) -> None:
    sandbox.build = Build.of(LATEST)
    service = await serving(sandbox, "LedgerChunkRead")
    early, trusted, late = [await service.started(name) for name in ("early", "trusted", "late")]
    assert await service.backfilled(early) == [service.seqno], "the evidence alone is sent"
    service.trust(trusted)
    assert await service.backfilled(trusted, DEAD, service.node.node.address("operator"), service.address) == []
    await another_snapshot(sandbox, service.node)
    assert await service.backfilled(late) == [], "the file with the evidence is closed"


async def test_backfill_pod_that_is_admitted_late_needs_no_sender(
    sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    sandbox.build = Build.of(LATEST)
    service = await serving(sandbox, "LedgerChunkRead")
    service.trust(volume := await service.started("new"))
    monkeypatch.setattr(fetch_chunks, "AMPLE", node_files.AMPLE)
    refuse_first_connections(monkeypatch)
    assert await service.backfilled(volume) == []


async def test_backfill_resumes_and_uses_a_sender_for_unavailable_or_damaged_chunks(
    sandbox: Sandbox, monkeypatch: pytest.MonkeyPatch
) -> None:
    sandbox.build = Build.of(LATEST)
    service = await serving(sandbox, "LedgerChunkRead")
    volumes = {name: await service.started(name) for name in ("off", "full", "killed", "damaged", "lacking")}
    for volume in volumes.values():
        service.trust(volume)
    first, second, *_ = read_lineage([service.node.ledger]).committed
    assert await service.backfilled(volumes["off"], service.node.node.address("operator")) == [0]

    with monkeypatch.context() as patched:
        patched.setattr(shutil, "disk_usage", lambda _path: SimpleNamespace(free=first.path.stat().st_size))
        with pytest.raises(NoRoom):
            await service.backfilled(volumes["full"])
    assert names(volumes["full"] / "gen-0" / "history" / INCOMING / "history") == set()

    (left := volumes["killed"] / "gen-0" / "history" / INCOMING / "history").mkdir(parents=True)
    shutil.copy(first.path, left)
    (left / f"{second.path.name}.part").write_bytes(b"cut off")
    damage(first.path)
    assert await service.backfilled(volumes["killed"]) == [], "what is whole is not fetched again"
    assert await service.backfilled(volumes["damaged"]) == [service.seqno, 0]

    shutil.copy(sandbox.root / "source" / "gen-0" / "ledger" / first.path.name, first.path)
    second.path.unlink()
    assert await service.backfilled(volumes["lacking"]) == [first.last]


async def test_files_from_an_unendorsed_peer_are_accepted_only_if_the_local_ledger_proves_them(
    sandbox: Sandbox,
) -> None:
    sandbox.build = Build.of(LATEST)
    service = await serving(sandbox, "LedgerChunkRead")
    stranger, new = service.node.node.address("unendorsed"), sandbox.root / "new"
    assert await service.staged(service.volume("used"), service.joiner(1, snapshotSources=[stranger])) == service.seqno
    assert service.sender_requests == []
    assert await service.staged(new, service.joiner(0, snapshotSources=[stranger])) == service.seqno
    assert [request.part for request in service.sender_requests] == [Part.SNAPSHOT]
    service.trust(new)
    assert await service.backfilled(new, stranger) == [0]
