"""Reads the public governance state of a service (CCF facts §6).

CCF's list of proposals includes neither the actions nor the members who voted, so each needs a separate request.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable
from dataclasses import dataclass, replace
from functools import partial
from typing import Protocol

from ccf_operator.ccf import response_parsing
from ccf_operator.ccf.connection_pool import NO_REUSE, ConnectionPool
from ccf_operator.ccf.governance import parsing
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.governance.state import GovernanceState, MemberState, ProposalRow, ProposalState
from ccf_operator.ccf.http import CONNECTION_FAILURES, NodeConnection, Response, why
from ccf_operator.ccf.overload import BRIEF, is_overload_response, retry_overloaded
from ccf_operator.ccf.pinned_tls import PeerIdentity, UnexpectedNodeId
from ccf_operator.ccf.states import MemberStatus, ServiceState, VotingState
from ccf_operator.ccf.unknown_values import first_unknown
from ccf_operator.ccf.unusable_answer import RequestFailed, UnusableAnswer
from ccf_operator.ccf.versions import GOVERNANCE_API

_PROPOSAL_NOT_FOUND = "ProposalNotFound"


class Records(Protocol):
    """A source of governance data, such as the `/gov` API of a node."""

    async def get(self, path: str) -> object:
        """Return the JSON body at a path."""
        ...

    async def exists(self, path: str) -> bool:
        """Return whether a path exists (200) or not (404)."""
        ...


async def read_members(records: Records) -> tuple[MemberState, ...]:
    """Return the service's members. Raises Unreadable and any error from `records`."""
    return parsing.parse_members(await records.get("/gov/service/members"))


async def read_service_info(records: Records) -> tuple[str, int | None]:
    """Return the service status and the recovery threshold. Raises Unreadable and any error from `records`."""
    return parsing.parse_service_info(await records.get("/gov/service/info"))


async def read_proposals(records: Records) -> tuple[ProposalRow, ...]:
    """Return every proposal that the service stores. Raises Unreadable and any error from `records`."""
    return parsing.parse_proposals(await records.get("/gov/members/proposals"))


async def read_proposal(records: Records, row: ProposalRow, members: Iterable[str]) -> ProposalState:
    """Return a proposal with its actions and the IDs of the `members` who voted on it.

    Raises Unreadable and any error from `records`.
    """
    actions = await read_actions(records, row.proposal_id)
    ballots: set[str] = set()
    for member in members:
        if len(ballots) == row.ballots:
            break
        if await records.exists(f"/gov/members/proposals/{row.proposal_id}/ballots/{member}"):
            ballots.add(member)
    return ProposalState(row.proposal_id, row.proposer_id, row.state, frozenset(ballots), actions)


async def read_actions(records: Records, proposal_id: str) -> tuple[Action, ...]:
    """Return the actions of a proposal. Raises Unreadable and any error from `records`."""
    return parsing.parse_actions(await records.get(f"/gov/members/proposals/{proposal_id}/actions"))


async def ask_governance(
    host: str,
    port: int,
    *,
    expected_node_id: str,
    timeout: float = 2.0,  # noqa: ASYNC109 — partial results are kept after a timeout
    pool: ConnectionPool = NO_REUSE,
) -> GovernanceState:
    """Read the members and the open proposals from the Node-endorsed interface at host:port.

    Nothing is sent until the peer proves the expected node ID. A faulty node never causes an exception. The result
    omits what could not be read, and `problem` gives the reason.
    """
    return await _ask(_read_incrementally, host, port, expected_node_id, timeout, pool)


async def ask_join_policy(
    host: str,
    port: int,
    *,
    expected_node_id: str,
    timeout: float = 2.0,  # noqa: ASYNC109 — a timeout is reported in the result
) -> GovernanceState:
    """Read only the allowed SEV-SNP host data, in the same way as `ask_governance`."""
    return await _ask(_read_join_policy, host, port, expected_node_id, timeout, NO_REUSE)


async def ask_constitution(host: str, port: int, *, expected_node_id: str) -> GovernanceState:
    """Read only the constitution, in the same way as `ask_governance`."""
    return await _ask(_read_constitution, host, port, expected_node_id, seconds=10.0, pool=NO_REUSE)


async def _ask(
    read: Callable[[_Node], AsyncIterator[GovernanceState]],
    host: str,
    port: int,
    expected_node_id: str,
    seconds: float,
    pool: ConnectionPool,
) -> GovernanceState:
    state = GovernanceState()
    try:
        with pool.connection(host, port, PeerIdentity(expected_node_id)) as connection:
            node = _Node(connection)
            async with asyncio.timeout(seconds):
                async for so_far in read(node):
                    state = so_far
    except (RequestFailed, response_parsing.Unreadable, TimeoutError, UnexpectedNodeId, *CONNECTION_FAILURES) as error:
        failure = node.failure(error, seconds)
        return replace(state, problem=str(failure), unusable=(failure, *state.unusable))
    # The status reports overload even if the retries got through.
    return state if node.overload is None else replace(state, unusable=(node.overload, *state.unusable))


async def _read_constitution(node: _Node) -> AsyncIterator[GovernanceState]:
    yield GovernanceState(constitution=await node.text("/gov/service/constitution"))


async def _read_join_policy(records: Records) -> AsyncIterator[GovernanceState]:
    yield GovernanceState(snp_host_data=parsing.parse_snp_host_data(await records.get("/gov/service/join-policy")))


async def _read_incrementally(records: Records) -> AsyncIterator[GovernanceState]:
    """Yield the state after each step, so that the caller keeps a partial result if a later request fails."""
    state = GovernanceState(members=await read_members(records))
    yield state
    members = [member.member_id for member in state.members]
    rows = await read_proposals(records)
    for row in rows:
        if row.state == VotingState.OPEN and (found := await _read_unless_deleted(records, row, members)) is not None:
            state = replace(state, proposals=(*state.proposals, found))
            yield state
    info = await records.get("/gov/service/info")
    status, threshold = parsing.parse_service_info(info)
    state = replace(state, validity_limits=parsing.parse_validity_limits(info))
    unknown = (
        *first_unknown("/gov/service/members", "status", MemberStatus, (one.status for one in state.members)),
        *first_unknown("/gov/members/proposals", "proposalState", VotingState, (row.state for row in rows)),
        *first_unknown("/gov/service/info", "status", ServiceState, [status]),
    )
    yield replace(state, service_status=status, recovery_threshold=threshold, unusable=unknown)


async def _read_unless_deleted(records: Records, row: ProposalRow, members: Iterable[str]) -> ProposalState | None:
    """Return a listed proposal, or None if it has closed and CCF has deleted it since."""
    try:
        return await read_proposal(records, row, members)
    except RequestFailed as error:
        if error.answer is not None and error.answer.code == _PROPOSAL_NOT_FOUND:
            return None
        raise


@dataclass
class _Node:
    """Implements `Records` with requests to one node.

    It sends one request at a time and remembers the last one, so that `failure` can name the request that failed.
    """

    connection: NodeConnection
    overload: UnusableAnswer | None = None
    """The last refusal because of overload, if there was one."""
    _endpoint: str = ""
    _status: int | None = None

    async def get(self, path: str) -> object:
        return (await self._ask(path, 200)).json()

    async def text(self, path: str) -> str:
        return (await self._ask(path, 200)).text.decode(errors="replace")

    async def exists(self, path: str) -> bool:
        return (await self._ask(path, 200, 404)).status == 200

    def failure(self, error: Exception, timeout: float) -> UnusableAnswer:
        """Describe the error that ended the reading."""
        if isinstance(error, RequestFailed) and error.answer is not None:
            return error.answer
        if isinstance(error, response_parsing.Unreadable):
            return UnusableAnswer.unreadable(self._endpoint, self._status, error)
        if isinstance(error, TimeoutError) and self.overload is not None:
            return self.overload  # The retries used up the time.
        problem = f"no complete answer within {timeout:g} s" if isinstance(error, TimeoutError) else why(error)
        return UnusableAnswer.of(self._endpoint, None, problem)

    async def _ask(self, path: str, *usable: int) -> Response:
        self._endpoint, self._status = f"GET {path}", None
        send = partial(self.connection.get, f"{path}?api-version={GOVERNANCE_API}")
        answer = await retry_overloaded(send, self._note_overload, BRIEF)
        self._status = answer.status
        if answer.status not in usable:
            raise RequestFailed(UnusableAnswer.error(self._endpoint, answer.status, answer.text))
        return answer

    def _note_overload(self, answer: Response) -> bool:
        """Return whether the node refused the request because of overload, and remember such a refusal."""
        is_refused = is_overload_response(answer.status, answer.text)
        if is_refused:
            self.overload = UnusableAnswer.error(self._endpoint, answer.status, answer.text)
        return is_refused
