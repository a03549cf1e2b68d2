"""A service with the default constitution, observed only through its API and its ledger files."""

import itertools
import re
import time
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from ccf_operator.ccf.governance import gov_api
from ccf_operator.ccf.governance.gov_api import GovernanceError, Member
from ccf_operator.ccf.governance.messages import YES, Action
from contract.sandbox import RunningNode, Sandbox, until
from simulator.ledger_format import MalformedEntry, decode_entry, decode_public_domain, split_entries
from support.consortium.member_client import MemberClient

FILES = sorted((Path(__file__).parents[2] / "operator/ccf_operator/constitution/default").glob("*.js"))
SOURCE = "\n".join(file.read_text() for file in FILES)

# CCF refuses an identical proposal with the same time as a replay.
_message_times = itertools.count(int(time.time()))


def action(name: str, /, **args: Any) -> Action:
    return {"name": name, "args": args or None}


@dataclass
class GovernedService:
    sandbox: Sandbox
    node: RunningNode
    voters: list[Member]
    applied: set[str] = field(default_factory=set)
    """The names of the actions in accepted proposals."""

    async def client(self) -> MemberClient:
        address, certificate = self.node.node.address("primary"), await self.node.service_certificate()
        return MemberClient(address, certificate, poll_interval=0.01, now=lambda: next(_message_times))

    async def get(self, path: str) -> Any:
        async with await self.client() as client:
            return await client.get(f"/gov/{path}")

    async def activate(self, member: Member) -> None:
        async with await self.client() as client:
            await client.activate(member)

    async def propose(self, member: Member, *actions: Action) -> gov_api.Proposal:
        async with await self.client() as client:
            return await client.propose(member, actions)

    async def vote(self, member: Member, proposal: gov_api.Proposal, ballot: str = YES) -> str:
        async with await self.client() as client:
            return (await client.vote(member, proposal.proposal_id, ballot)).state

    async def accept(self, *actions: Action, by: Member | None = None) -> None:
        """Pass a proposal with the ballots of the voters, or of the member `by` alone, and wait for the commit."""
        async with await self.client() as client:
            await client.pass_proposal([by] if by else self.voters, actions)
        self.applied.update(one["name"] for one in actions)

    async def assert_refused(self, message: str, *actions: Action) -> None:
        with pytest.raises(GovernanceError, match=re.escape(message)):
            await self.accept(*actions)

    async def wait_until_open(self) -> None:
        async def is_open() -> bool:
            return await self.node.status("/node/ready/app") == 204

        await until(is_open)

    async def table(self, name: str) -> dict[bytes, bytes]:
        """Return the rows of the table `public:ccf.NAME`, after the ledger files hold every committed transaction."""
        committed = int((await self.node.get("/node/commit"))["transaction_id"].partition(".")[2])
        rows: dict[bytes, bytes] = {}

        async def has_read_all() -> bool:
            rows.clear()
            # The node may be writing or renaming a file.
            with suppress(MalformedEntry, FileNotFoundError):
                for file in sorted(self.node.ledger.iterdir(), key=lambda one: int(re.split("[_.-]", one.name)[1])):
                    content = file.read_bytes()
                    for raw in split_entries(content[8 : int.from_bytes(content[:8], "little") or None]):
                        entry = decode_public_domain(decode_entry(raw).public_domain)
                        for changes in (one for one in entry.tables if one.name == f"public:ccf.{name}"):
                            rows.update(changes.writes)
                            for key in changes.removes:
                                rows.pop(key, None)
                        if entry.seqno == committed:
                            return True
            return False

        await until(has_read_all)
        return rows
