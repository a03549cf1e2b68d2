"""Three members' agents behind one address that a test can point at any node, simulated or real.

The agents run in the test's event loop and poll only when the test asks, so a test can stop them between two messages.
"""

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ccf_operator.agent import monitoring
from ccf_operator.agent.loop import Agent as Loop
from ccf_operator.ccf.governance import gov_api
from ccf_operator.member.connection import connect
from ccf_operator.member.reading import read_view
from ccf_operator.model.identity import key_fingerprint
from ccf_operator.model.txid import TxID
from contract.agent_setup import in_process, service_status
from contract.sandbox import RunningNode, Sandbox, until
from e2e.harness.agents import Agent, parse_metrics, virtual_policy

P256: dict[str, Any] = {"node_certificate": {"curve_id": "Secp256R1"}}
"""A poll needs several TLS handshakes, and CCF's default curve makes them much slower."""


def url_of(node: RunningNode) -> str:
    return f"https://{node.node.address('primary')}"


async def key_of(node: RunningNode) -> str:
    return key_fingerprint(await node.service_certificate())


async def kill(node: RunningNode) -> None:
    node.node.kill()
    await node.node.stop()


@dataclass
class Member:
    """One agent's files, and the loop that runs on them."""

    files: Agent
    loop: Loop

    def status(self) -> dict[str, Any]:
        return self.loop.report.document()

    def metrics(self) -> dict[str, float]:
        return parse_metrics(monitoring.respond("/metrics", self.loop.report)[2].decode())

    def signed_for(self, key: str) -> list[str]:
        """Return the types of the messages that the agent began to sign for one service."""
        return [entry["message"] for entry in self.files.audit("Signing") if entry["service"] == key]


@dataclass
class AgentGroup:
    """The agents know only `url`, which leads to `target`."""

    sandbox: Sandbox
    url: str = ""
    target: RunningNode = field(init=False)
    members: list[Member] = field(default_factory=list)
    policy: dict[str, Any] = field(default_factory=dict)
    certificate: str = ""
    """The identity that the agents trust first."""
    witnessed: TxID = field(init=False)

    async def open_service(self, name: str) -> RunningNode:
        node = await self.sandbox.start(name, **P256)
        await self.sandbox.activate(node)
        await self.sandbox.open(node)
        await self.commit(node)
        return node

    async def commit(self, node: RunningNode) -> TxID:
        """Commit a transaction that does not change the governance."""
        async with await self.sandbox.client(node) as client:
            update = gov_api.state_digest_update(self.sandbox.members[0], created_at=int(time.time()))
            tx_id = (await client.post(update)).transaction_id
            assert tx_id is not None
            await client.wait_for_commit(tx_id)
        return TxID.parse(tx_id)

    async def start(self, node: RunningNode, **settings: Any) -> None:
        """Start an agent for each member, with a policy that accepts the node's code, and let them witness it."""
        self.target, self.certificate = node, await node.service_certificate()
        async with await self.sandbox.client(node) as client:
            self.policy = virtual_policy(await client.get("/gov/service/join-policy"), **settings)
        for who in self.sandbox.members:
            files = Agent(self.sandbox.root / f"agent-{who.name}", who, self.url, self.certificate, self.policy)
            self.members.append(Member(files, await in_process(files)))
        await self.witness()

    async def witness(self) -> None:
        """Commit a transaction, and poll until every agent has recorded it."""
        self.witnessed = await self.commit(self.target)
        await self.poll_until(lambda one: (one.loop.report.witnessed.tx_id or TxID(0, 0)) >= self.witnessed)

    async def restart(self, *only: Member) -> None:
        """Replace each agent with one that has `policy` and knows only what is on its disk."""
        for one in only or self.members:
            one.files.set_policy(self.policy)
            one.loop = await in_process(one.files)

    async def offer_recovery(self, name: str, ledger: Path, **settings: Any) -> RunningNode:
        """Recover a copy of a ledger as a successor of the first identity, and point the address at it."""
        self.target = await self.sandbox.recover(name, self.certificate, ledger=ledger, **P256, **settings)
        await self.sandbox.serving(self.target)
        return self.target

    async def poll_until(self, holds: Callable[[Member], object], *only: Member) -> None:
        """Poll each agent in turn, until `holds` is true for it."""
        waiting = list(only or self.members)

        async def poll() -> bool:
            for one in list(waiting):
                await one.loop.poll()
                if holds(one):
                    waiting.remove(one)
            return not waiting

        try:
            await until(poll, within=30)
        except TimeoutError:
            raise AssertionError([one.status() for one in waiting]) from None

    async def poll_until_accepted(self, *only: Member) -> None:
        """Poll the agents until the target has accepted the opening, and stop before any of them sees that."""

        async def poll() -> bool:
            for one in only or self.members:
                await one.loop.poll()
                if await service_status(self.target) != "Recovering":
                    return True
            return False

        await until(poll, within=30)

    async def check_refusal(self, *checks: str, only: tuple[Member, ...] = ()) -> None:
        """Assert that the agents refuse the target for exactly these checks, also after a restart."""
        key, status = await key_of(self.target), await service_status(self.target)

        async def check(one: Member) -> None:
            await self.poll_until(lambda it: it.status()["verdict"] not in ("Unreachable", "Unreadable"), one)
            assert one.status()["failedChecks"] == list(checks), one.status()
            metrics = one.metrics()
            alerts = {name for name, value in metrics.items() if value and name.startswith("check_failed:")}
            assert (alerts, metrics["needs_member"]) == ({f"check_failed:{name}" for name in checks}, 1)
            entry = one.files.audit()[-1]
            assert (entry["event"], entry["verdict"], entry["action"]) == ("Decision", "Refused", "Nothing")
            assert (entry["failedChecks"], entry["evidence"]["service"]["key"]) == (list(checks), key)
            assert one.signed_for(key) == []

        members = only or self.members
        for one in members:
            await check(one)
        await self.restart(members[0])
        await check(members[0])
        async with connect(url_of(self.target)) as connection:
            view = await read_view(connection)
        refusing = {one.files.member.member_id for one in members}
        assert not any(refusing.intersection(proposal.ballots) for proposal in view.proposals)
        assert view.summary.status == status

    async def check_opening(self) -> None:
        """Assert that the agents open the target with the witnessed transaction, follow it and clear their alerts."""
        key = await key_of(self.target)
        await self.poll_until(lambda one: one.status()["witnessed"]["service"] == key)
        assert await service_status(self.target) == "Open"
        assert (await self.target.get(f"/node/tx?transaction_id={self.witnessed}"))["status"] == "Committed"
        assert sum("recovery_share" in one.signed_for(key) for one in self.members) >= self.sandbox.threshold
        for one in self.members:
            assert (one.status()["failedChecks"], one.metrics()["needs_member"]) == ([], 0)
