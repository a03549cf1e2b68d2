"""What anyone may read of a service's governance, put together from several answers (CCF facts §6).

CCF lists proposals without their actions and without saying whose ballots are in: each is asked for by itself.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Iterable
from dataclasses import dataclass, replace
from typing import Protocol

from ccf_operator.ccf import response_parsing
from ccf_operator.ccf.connection_pool import NO_REUSE, ConnectionPool
from ccf_operator.ccf.governance import parsing
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.governance.state import GovernanceState, MemberState, ProposalRow, ProposalState
from ccf_operator.ccf.http import CONNECTION_FAILURES, NodeConnection, Response, why
from ccf_operator.ccf.pinned_tls import NotTheNode, PeerIdentity
from ccf_operator.ccf.states import MemberStatus, ServiceState, VotingState
from ccf_operator.ccf.unknown_values import first_unknown
from ccf_operator.ccf.unusable_answer import RequestFailed, UnusableAnswer
from ccf_operator.ccf.versions import GOVERNANCE_API


class Records(Protocol):
    """Where governance is read: `/gov` of a node."""

    async def get(self, path: str) -> object:
        """The JSON of an answer."""
        ...

    async def exists(self, path: str) -> bool:
        """Whether there is such a thing (200), or not (404)."""
        ...


async def read_members(records: Records) -> tuple[MemberState, ...]:
    """The service's members. Raises Unreadable, and what `records` raises."""
    return parsing.parse_members(await records.get("/gov/service/members"))


async def read_service_info(records: Records) -> tuple[str, int | None]:
    """Status of the service, and how many recovery shares it needs. Raises Unreadable, and what `records` raises."""
    return parsing.parse_service_info(await records.get("/gov/service/info"))


async def read_proposals(records: Records) -> tuple[ProposalRow, ...]:
    """Every proposal that the service remembers. Raises Unreadable, and what `records` raises."""
    return parsing.parse_proposals(await records.get("/gov/members/proposals"))


async def read_proposal(records: Records, row: ProposalRow, members: Iterable[str]) -> ProposalState:
    """A proposal with its actions, and with those of the members (ids) who have voted.

    Raises Unreadable, and what `records` raises."""
    actions = await read_actions(records, row.proposal_id)
    ballots: set[str] = set()
    for member in members:
        if len(ballots) == row.ballots:
            break
        if await records.exists(f"/gov/members/proposals/{row.proposal_id}/ballots/{member}"):
            ballots.add(member)
    return ProposalState(row.proposal_id, row.proposer_id, row.state, frozenset(ballots), actions)


async def read_actions(records: Records, proposal_id: str) -> tuple[Action, ...]:
    """What a proposal would do. Raises Unreadable, and what `records` raises."""
    return parsing.parse_actions(await records.get(f"/gov/members/proposals/{proposal_id}/actions"))


async def ask_governance(
    host: str,
    port: int,
    *,
    expected_node_id: str,
    timeout: float = 2.0,  # noqa: ASYNC109 — what has been obtained when time is up is kept
    pool: ConnectionPool = NO_REUSE,
) -> GovernanceState:
    """What the node that serves its `Node`-endorsed interface at host:port says of members and open proposals.

    Nothing is sent to a peer that has not proven the expected id. Never raises for a bad node: what could not be
    obtained is missing, and `problem` says why.
    """
    said = GovernanceState()
    try:
        with pool.connection(host, port, PeerIdentity(expected_node_id)) as connection:
            node = _Node(connection)
            async with asyncio.timeout(timeout):
                async for so_far in _all_of(node):
                    said = so_far
    except (RequestFailed, response_parsing.Unreadable, TimeoutError, NotTheNode, *CONNECTION_FAILURES) as error:
        failure = node.failure(error, timeout)
        return replace(said, problem=str(failure), unusable=(failure, *said.unusable))
    return said


async def _all_of(records: Records) -> AsyncIterator[GovernanceState]:
    """All that is asked, ever more of it."""
    said = GovernanceState(members=await read_members(records))
    yield said
    members = [member.member_id for member in said.members]
    rows = await read_proposals(records)
    for row in rows:
        if row.state == VotingState.OPEN:
            found = await read_proposal(records, row, members)
            said = replace(said, proposals=(*said.proposals, found))
            yield said
    status, threshold = await read_service_info(records)
    unknown = (
        *first_unknown("/gov/service/members", "status", MemberStatus, (one.status for one in said.members)),
        *first_unknown("/gov/members/proposals", "proposalState", VotingState, (row.state for row in rows)),
        *first_unknown("/gov/service/info", "status", ServiceState, [status]),
    )
    yield replace(said, service_status=status, recovery_threshold=threshold, unusable=unknown)


@dataclass
class _Node:
    """Reads one endpoint at a time, so a failure belongs to the last request."""

    connection: NodeConnection
    _endpoint: str = ""
    _status: int | None = None

    async def get(self, path: str) -> object:
        return (await self._ask(path, 200)).json()

    async def exists(self, path: str) -> bool:
        return (await self._ask(path, 200, 404)).status == 200

    def failure(self, error: Exception, timeout: float) -> UnusableAnswer:
        """Describe the error that ended the reading."""
        if isinstance(error, RequestFailed) and error.answer is not None:
            return error.answer
        if isinstance(error, response_parsing.Unreadable):
            return UnusableAnswer.unreadable(self._endpoint, self._status, error)
        problem = f"no complete answer within {timeout:g} s" if isinstance(error, TimeoutError) else why(error)
        return UnusableAnswer.of(self._endpoint, None, problem)

    async def _ask(self, path: str, *usable: int) -> Response:
        self._endpoint, self._status = f"GET {path}", None
        answer = await self.connection.get(f"{path}?api-version={GOVERNANCE_API}")
        self._status = answer.status
        if answer.status not in usable:
            raise RequestFailed(UnusableAnswer.error(self._endpoint, answer.status, answer.text))
        return answer
