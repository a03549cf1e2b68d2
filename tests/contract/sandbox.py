"""Simulated nodes on loopback addresses, in this process, and the members who govern them."""

import asyncio
import itertools
import json
import os
import shutil
import ssl
import time
from collections.abc import Awaitable, Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from typing import Any

import httpx

from ccf_operator.ccf.governance import gov_api
from ccf_operator.ccf.governance.actions import certificate_time, transition_node_to_trusted, transition_service_to_open
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.contract.layout import ONE_WORKER_KEY
from simulator.config import parse
from simulator.exits import NodeExit
from simulator.faults import Faults
from simulator.node import SimulatedNode
from simulator.versions import Behaviour, Build
from support.consortium.member_client import MemberClient
from support.consortium.members import GeneratedMember, generate_member

FIXTURES = Path(__file__).parents[1] / "fixtures/ccf"
CONSTITUTION = [str(FIXTURES / "constitution" / f"{name}.js") for name in ("validate", "apply", "resolve", "actions")]
_networks = itertools.count(os.getpid() % 200 * 250 + 1)


async def until(condition: Callable[[], Awaitable[bool]], within: float = 60.0) -> None:
    """Poll until `condition` is true. Raises TimeoutError."""
    async with asyncio.timeout(within):
        while not await condition():  # noqa: ASYNC110 - the nodes provide no event to wait on
            await asyncio.sleep(0.02)


@dataclass
class RunningNode:
    """One node, and what a client sees of it."""

    name: str
    directory: Path
    node: SimulatedNode
    host: str

    @property
    def ledger(self) -> Path:
        return self.directory / "ledger"

    @contextmanager
    def without_signatures(self) -> Iterator[None]:
        """Suspend the node's timed signatures during the block, so that new entries stay uncommitted."""
        consensus = self.node.consensus
        assert consensus is not None
        consensus.suspend_signatures()
        yield
        consensus.resume_signatures()

    async def ended(self) -> NodeExit:
        """Wait for the node's exit. Raises TimeoutError."""
        return await asyncio.wait_for(self.node.wait(), 60)

    async def ask(self, path: str, *, interface: str = "operator", method: str = "GET", **more: Any) -> httpx.Response:
        """Send one request on a new connection. Raises httpx.TransportError."""
        async with httpx.AsyncClient(verify=UNVERIFIED, trust_env=False, timeout=10) as client:
            return await client.request(method, f"https://{self.node.address(interface)}{path}", **more)

    async def get(self, path: str, *, interface: str = "operator") -> Any:
        answer = await self.ask(path, interface=interface)
        assert answer.status_code == 200, f"{path}: {answer.status_code} {answer.text}"
        return answer.json()

    async def status(self, path: str) -> int:
        return (await self.ask(path)).status_code

    async def state(self) -> str | None:
        """Return the node's state, or None while a node of a newer release is not part of a service yet."""
        answer = await self.ask("/node/state")
        return None if answer.status_code == 503 else str(answer.raise_for_status().json()["state"])

    async def last_seqno(self) -> int:
        """Return the seqno of the last entry, which may be uncommitted."""
        return int((await self.ask("/node/state")).headers["x-ms-ccf-transaction-id"].partition(".")[2])

    async def service_certificate(self) -> str:
        return str((await self.get("/node/network"))["service_certificate"])

    async def caught_up_with(self, other: RunningNode) -> bool:
        mine, theirs = await self.get("/node/commit"), await other.get("/node/commit")
        return bool(mine == theirs)


@dataclass
class Sandbox:
    """A private directory and loopback subnet for the nodes of one test."""

    root: Path
    members: Sequence[GeneratedMember] = field(default_factory=lambda: [generate_member("member0")])
    election_timeout: float = 1.0
    signature_delay: float = 0.1
    threshold: int = 1
    build: Build = field(default_factory=Build)
    nodes: dict[str, RunningNode] = field(default_factory=dict)
    random: Random = field(default_factory=lambda: Random(7))

    def __post_init__(self) -> None:
        number = next(_networks)
        self._subnet = f"127.{1 + number // 250 % 200}.{number % 250}"
        self._hosts = itertools.count(1)
        for number, member in enumerate(self.members):
            (self.root / f"member{number}_cert.pem").write_text(member.certificate_pem)
            key = member.encryption_public_key_pem
            if key is not None:
                (self.root / f"member{number}_enc_pubk.pem").write_text(key)

    async def start(self, name: str = "n0", **settings: Any) -> RunningNode:
        return await self.run(name, self.start_command(), **settings)

    def start_command(self, **service_settings: Any) -> dict[str, Any]:
        members = []
        for number, member in enumerate(self.members):
            files = {"certificate_file": str(self.root / f"member{number}_cert.pem")}
            if member.encryption_key_pem is not None:
                files["encryption_public_key_file"] = str(self.root / f"member{number}_enc_pubk.pem")
            members.append(files)
        start = {
            "constitution_files": CONSTITUTION,
            "members": members,
            "service_configuration": {"recovery_threshold": self.threshold, **service_settings},
            "initial_service_certificate_validity_days": 30,
        }
        return {"type": "Start", "start": start}

    async def join(
        self,
        name: str,
        target: RunningNode,
        *,
        interface: str = "primary",
        trusting: RunningNode | None = None,
        fetches: bool = False,
        **settings: Any,
    ) -> RunningNode:
        """Start a joiner that trusts the service certificate of `trusting`, which defaults to `target`.

        If `fetches` is set, the joiner fetches a snapshot when it needs one.
        """
        directory = self.root / name
        directory.mkdir(exist_ok=True)
        (directory / "service_cert.pem").write_text(await (trusting or target).service_certificate())
        join = {
            "target_rpc_address": target.node.address(interface),
            "retry_timeout": "100ms",
            "fetch_recent_snapshot": fetches,
            "fetch_snapshot_retry_interval": "50ms",
        }
        return await self.run(name, {"type": "Join", "join": join}, **settings)

    async def recover(
        self,
        name: str,
        previous_certificate: str,
        *,
        ledger: Path | None = None,
        read_only: Sequence[Path] = (),
        **more: Any,
    ) -> RunningNode:
        """Start a Recover node on a copy of the files in `ledger`, with `read_only` as read-only ledger directories."""
        directory = self.root / name
        (directory / "ledger").mkdir(parents=True)
        if ledger is not None:
            shutil.copytree(ledger, directory / "ledger", dirs_exist_ok=True)
        (directory / "previous.pem").write_text(previous_certificate)
        recover = {
            "previous_service_identity_file": str(directory / "previous.pem"),
            "initial_service_certificate_validity_days": 30,
        }
        ledgers = {"read_only_directories": [str(one) for one in read_only]}
        return await self.run(name, {"type": "Recover", "recover": recover}, ledger=ledgers, **more)

    def configuration(self, name: str, command: Mapping[str, Any], host: str, **more: Any) -> dict[str, Any]:
        """Build a complete configuration file. `more` holds extra sections, which are merged key by key."""
        directory = self.root / name
        directory.mkdir(exist_ok=True)
        workers = {ONE_WORKER_KEY: True} if more.get("worker_threads") == 0 else {}
        (directory / "data.json").write_text(json.dumps({"pod": name, **workers}))
        base: dict[str, Any] = {
            "network": {
                "node_to_node_interface": {"bind_address": f"{host}:8081"},
                "rpc_interfaces": {
                    "primary": {"bind_address": f"{host}:8080"},
                    "operator": {"bind_address": f"{host}:8082", "endorsement": {"authority": "Node"}},
                },
            },
            "command": {**command, "service_certificate_file": str(directory / "service_cert.pem")},
            "node_certificate": {"initial_validity_days": 30},
            "node_data_json_file": str(directory / "data.json"),
            "ledger": {"directory": str(directory / "ledger")},
            "snapshots": {"directory": str(directory / "snapshots")},
            "consensus": {
                "message_timeout": "50ms",
                "election_timeout": f"{int(self.election_timeout * 1000)}ms",
            },
            "ledger_signatures": {"delay": f"{int(self.signature_delay * 1000)}ms"},
            "output_files": {
                "node_certificate_file": str(directory / "node_cert.pem"),
                "pid_file": str(directory / "node.pid"),
            },
        }
        for key, value in more.items():
            base[key] = {**base[key], **value} if isinstance(value, dict) and key in base else value
        return base

    def new_host(self) -> str:
        return f"{self._subnet}.{next(self._hosts)}"

    async def run(
        self,
        name: str,
        command: Mapping[str, Any],
        *,
        host: str | None = None,
        faults: Faults | None = None,
        build: Build | None = None,
        environment: Mapping[str, str] | None = None,
        **more: Any,
    ) -> RunningNode:
        host, build = host or self.new_host(), build or self.build
        if build.has(Behaviour.HOST_AND_ENCLAVE):
            more["enclave"] = {"platform": "Virtual", "type": "Release"}
        config = parse(json.dumps(self.configuration(name, command, host, **more)), build=build)
        node = SimulatedNode(config, faults=faults, random=Random(self.random.random()), environment=environment)
        self.nodes[name] = running = RunningNode(name, self.root / name, node, host)
        await node.start()
        return running

    async def close(self) -> None:
        for running in self.nodes.values():
            await running.node.stop()

    async def client(self, running: RunningNode) -> MemberClient:
        """Return a governance client for the node's Service-endorsed interface."""
        return MemberClient(running.node.address("primary"), await running.service_certificate(), poll_interval=0.02)

    async def serving(self, running: RunningNode) -> None:
        """Wait until the node's Service-endorsed interface and governance are open."""

        async def ready() -> bool:
            return await running.status("/node/ready/gov") == 204

        await until(ready)

    async def activate(self, running: RunningNode) -> None:
        await self.serving(running)
        async with await self.client(running) as client:
            for member in self.members:
                await client.activate(member)

    async def propose(self, running: RunningNode, *actions: Action) -> gov_api.Proposal:
        async with await self.client(running) as client:
            return await client.pass_proposal(self.members, list(actions))

    async def trust(self, running: RunningNode, joiner: RunningNode) -> None:
        """Wait until a joiner is Pending, then have the members trust it."""

        async def pending() -> bool:
            rows = (await running.get("/node/network/nodes?status=Pending"))["nodes"]
            return joiner.node.node_id in [row["node_id"] for row in rows]

        await until(pending)
        valid_from = certificate_time(time.time())
        await self.propose(running, transition_node_to_trusted(joiner.node.node_id, valid_from))

    async def open(self, running: RunningNode, *, previous: str | None = None) -> None:
        following = await running.service_certificate()
        await self.propose(running, transition_service_to_open(following, previous))

    async def submit_shares(self, running: RunningNode) -> None:
        async with await self.client(running) as client:
            for member in self.members[: self.threshold]:
                await client.submit_share(member)

    async def primary_of(self, nodes: Sequence[RunningNode]) -> RunningNode | None:
        """Return the first of `nodes` that reports itself as the primary, or None."""
        by_id = {one.node.node_id: one for one in nodes}
        for one in nodes:
            network = await one.get("/node/network")
            if network["primary_id"] == one.node.node_id:
                return by_id[network["primary_id"]]
        return None


UNVERIFIED = ssl.create_default_context()
UNVERIFIED.check_hostname = False
UNVERIFIED.verify_mode = ssl.CERT_NONE
