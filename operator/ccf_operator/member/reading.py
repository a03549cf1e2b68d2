"""Reads what a member needs to know from a service (CCF facts §15).

The node is not trusted. Every response has a size limit, and every function has a time limit. The functions raise only
the errors in `errors`, and BadInput for an invalid URL.
"""

from __future__ import annotations

import asyncio
import hashlib
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager, suppress
from dataclasses import replace

import httpx

from ccf_operator.attestation.evidence import Evidence
from ccf_operator.attestation.responses import parse_quotes
from ccf_operator.ccf import dialing
from ccf_operator.ccf.governance.gov_api import AnswerRejected, GovernanceClient, GovernanceError, NotCommitted
from ccf_operator.ccf.governance.reader import read_proposal, read_service_info
from ccf_operator.ccf.governance.state import ProposalRow, ProposalState
from ccf_operator.ccf.node_responses import NodeRow
from ccf_operator.ccf.pinned_tls import open_proven
from ccf_operator.ccf.response_parsing import Unreadable, parse_network, parse_nodes
from ccf_operator.ccf.states import NodeStatus, ServiceState, TransactionStatus
from ccf_operator.inputs import limits
from ccf_operator.member import responses
from ccf_operator.member.connection import Connection, parse_url
from ccf_operator.member.errors import AccessError, Incomplete, Lagging, RolledBack, Unreachable, Untrusted
from ccf_operator.member.governance_checks import share_digest
from ccf_operator.member.receipts import latest_receipt
from ccf_operator.member.records import Governance, Identity, ServiceView, Summary, Witnessed
from ccf_operator.model.identity import BadCertificate, endorsed_by
from ccf_operator.model.txid import TxID

READ_TIMEOUT = 60.0
"""The limit for all requests of one `read_view` or `witness`, in seconds."""
COMMIT_TIMEOUT = 5.0
"""How long `witness` waits for a governance change to commit, in seconds."""
PROBE_TIMEOUT = 3.0
READ_ATTEMPTS = 4


async def prefer_primary(connection: Connection) -> None:
    """Move a new connection from a backup that redirects writes to the primary, if the same address leads there too.

    Call this before any check, so that the node that is checked is the node that receives the message. If it fails, the
    connection stays with the backup, which can still be read.
    """
    with suppress(AccessError):
        async with _errors(connection):
            if responses.parse_has_redirections(await connection.client.get("/node/network/nodes/self")):
                primary = parse_network(await connection.client.get("/node/network")).primary_id
                if primary is not None and primary != connection.node_id:
                    connection.admit_only({primary})
                    await read_summary(connection)
    connection.admit_only({connection.summary.node_id})


async def read_view(connection: Connection, ask: Iterable[TxID] = (), member_id: str | None = None) -> ServiceView:
    """Read everything that the checks need from one node, and the status of each transaction in `ask`.

    The service had the same status before and after the reading. In particular, the nodes of a view in
    WaitingForRecoveryShares were listed after the service stopped trusting joiners automatically. Such a view also
    has the encrypted share of `member_id`. Raises Incomplete if the node has not committed the recovered ledger yet.
    """
    ask = tuple(ask)
    async with _errors(connection):
        for _ in range(READ_ATTEMPTS):
            before, _ = await read_summary(connection)
            with connection.same_node(), suppress(_ProposalDeleted):
                view = await _read_view(connection.client, before, ask)
                if member_id is not None and before.status == ServiceState.WAITING_FOR_RECOVERY_SHARES:
                    view = replace(view, encrypted_share=await _read_encrypted_share(connection.client, member_id))
                if (await read_summary(connection))[0] == before:
                    return view
    raise Incomplete(f"the service at {connection.url} changed during each of {READ_ATTEMPTS} attempts to read it")


async def _read_view(client: GovernanceClient, summary: Summary, ask: tuple[TxID, ...]) -> ServiceView:
    previous = None
    if summary.recovery_count > 0:
        previous = responses.parse_previous(await client.get("/node/service/previous_identity"))
    transactions = {tx_id: await client.transaction_status(str(tx_id)) for tx_id in ask}
    for tx_id, status in transactions.items():
        is_recovered = summary.create_tx_id is not None and tx_id.seqno < summary.create_tx_id.seqno
        if is_recovered and status in (TransactionStatus.PENDING, TransactionStatus.UNKNOWN):
            raise Incomplete(f"node {summary.node_id[:8]} is catching up, and has not reached transaction {tx_id}")
    governance = await _read_governance(client)
    records, members = _Records(client), [member.member_id for member in governance.members]
    proposals: list[ProposalState] = []
    for row in await _read_open_proposals(client):
        try:
            proposals.append(await read_proposal(records, row, members))
        except GovernanceError as error:
            if error.is_absent:
                raise _ProposalDeleted from error
            raise
    nodes, retired = await _read_nodes(client, summary.node_id)
    return ServiceView(summary, previous, nodes, governance, tuple(proposals), transactions, retired)


async def read_last_common(connection: Connection, known: TxID) -> TxID | None:
    """Return where a recovered ledger leaves the view of `known`, if it has part of that view but lacks `known`.

    One primary writes all transactions of a view, so the ledger up to the result is a prefix of the one with `known`.
    A ledger that ends in an earlier view could instead be a branch that an election discarded.
    """
    client, created = connection.client, connection.summary.create_tx_id
    if created is None or created.view <= known.view:
        return None
    async with _errors(connection):
        history = responses.parse_view_history((await client.read("/node/commit", view_history="true")).body)
        last = TxID(known.view, min(start.seqno for start in (*history, created) if start.view > known.view) - 1)
        if 0 < last.seqno < known.seqno and await client.transaction_status(str(last)) == TransactionStatus.COMMITTED:
            return last
    return None


async def read_nodes(connection: Connection) -> dict[str, Evidence | None]:
    """Return only the `nodes` of a view. Raises Incomplete if the connected node is retired and so has no evidence."""
    async with _errors(connection):
        with connection.same_node():
            connected = connection.node_id
            nodes, retired = await _read_nodes(connection.client, connected)
            if None in nodes.values():  # a node may have been retired between the two requests
                nodes, retired = await _read_nodes(connection.client, connected)
    if connected in retired:
        raise Incomplete(f"node {connected[:8]} at {connection.url} is retired")
    return nodes


async def read_trusted_ids(connection: Connection) -> frozenset[str]:
    """Return the IDs of the nodes that may hold the ledger secrets. This is much cheaper than `read_nodes`."""
    async with _errors(connection):
        return frozenset(_trusted_ids(parse_nodes(await connection.client.get("/node/network/nodes"))))


def _trusted_ids(rows: Iterable[NodeRow]) -> list[str]:
    # A node with an unknown status could hold the ledger secrets too.
    return [row.node_id for row in rows if row.status not in (NodeStatus.PENDING, NodeStatus.RETIRED)]


async def _read_nodes(client: GovernanceClient, connected: str) -> tuple[dict[str, Evidence | None], frozenset[str]]:
    """Return the evidence of each node that may hold the ledger secrets, and the IDs of the retired nodes."""
    rows = parse_nodes(await client.get("/node/network/nodes"))
    quotes = parse_quotes(await client.get("/node/quotes"))
    retired = frozenset(row.node_id for row in rows if row.status == NodeStatus.RETIRED)
    return {node: quotes.get(node) for node in (connected, *_trusted_ids(rows), *quotes)}, retired


async def _read_encrypted_share(client: GovernanceClient, member_id: str) -> bytes | None:
    """Return a member's encrypted share, or None if it has none."""
    try:
        return responses.parse_encrypted_share(await client.get(f"/gov/recovery/encrypted-shares/{member_id}"))
    except GovernanceError as error:
        if error.is_absent:
            return None
        raise


async def witness(connection: Connection, last: Witnessed) -> Witnessed:
    """Return the committed state of the open service that has the key of `last`.

    The result is `last` itself if the node has committed nothing newer. Its TxID advances even if the node cannot
    produce a receipt, because an older TxID would hide a rollback. The next call then requests the receipt again.
    The same holds for the governance if the node is overloaded. Raises Lagging if the node is behind `last`.
    """
    if connection.summary.identity.key != last.identity.key:
        raise Untrusted(f"the service at {connection.url} is not the witnessed service")
    client = connection.client
    async with _errors(connection):
        commit = responses.parse_commit(await client.get("/node/commit"))
        with connection.same_node():
            is_new = commit != last.tx_id
            if is_new and last.tx_id is not None and not await _extends(connection, commit, last.tx_id):
                raise Lagging(f"node {connection.node_id[:8]} has not committed transaction {last.tx_id}")
            found = replace(last, tx_id=commit, receipt=None, receipt_tx_id=None) if is_new else last
            # Governance is read after the commit, so any change that it misses also moves the commit.
            if not found.is_governance_current:
                found = await _with_governance_unless_overloaded(connection, found)
            if found.receipt is not None:
                return found
            proof = await latest_receipt(client, connection.summary, commit, wait=is_new)
            return found if proof is None else replace(found, receipt_tx_id=proof[0], receipt=proof[1])


async def _extends(connection: Connection, commit: TxID, known: TxID) -> bool:
    """Return whether the node's committed ledger continues past `known`. Raises RolledBack."""
    status = await connection.client.transaction_status(str(known))
    if status == TransactionStatus.INVALID:
        raise RolledBack(f"the service at {connection.url} reports the committed transaction {known} as Invalid")
    return status == TransactionStatus.COMMITTED and commit.seqno > known.seqno and commit.view >= known.view


async def _with_governance_unless_overloaded(connection: Connection, last: Witnessed) -> Witnessed:
    """Keep the earlier governance if the node refuses any part of the read. A first record needs the governance."""
    try:
        return replace(await _with_committed_governance(connection, last), governance_read_after=last.tx_id)
    except GovernanceError as error:
        if error.is_overload and last.governance is not None:
            return last
        raise


async def _with_committed_governance(connection: Connection, last: Witnessed) -> Witnessed:
    """Update the governance and the certificate in `last`, unless the node cannot commit a change to them."""
    client = connection.client
    _, first = await read_summary(connection)
    governance, proposals = await _read_governance(client), await _read_open_proposals(client)
    shares = [await _read_encrypted_share(client, member_id) for member_id in governance.share_holders]
    summary, final = await read_summary(connection)
    if summary.status != ServiceState.OPEN:
        raise Incomplete(f"the service at {connection.url} is {summary.status}, not Open")
    open_proposals = frozenset(row.proposal_id for row in proposals)
    digests = frozenset(share_digest(one) for one in shares if one is not None)
    found = replace(
        last, identity=summary.identity, governance=governance, open_proposals=open_proposals, encrypted_shares=digests
    )
    if found == last:
        return last
    # A node responds from its latest state, which an election can still roll back.
    if first is not None and final is not None and first.view == final.view:
        with suppress(NotCommitted):
            await client.wait_for_commit(str(final), timeout=COMMIT_TIMEOUT)
            return found
    if last.governance is None:
        raise Incomplete(f"the service at {connection.url} has not committed its current state")
    return last


async def is_answering(url: str, identity: Identity, *, proxy_works: bool = False) -> bool | None:
    """Return whether a node that `identity` endorses completes a TLS handshake at `url`. No request is sent.

    Return None if a failure of the proxy could hide such a node. A broken proxy also reports targets as unreachable,
    so that report counts only with `proxy_works`, which means that the caller has just reached a node through it.
    """
    url = parse_url(url)
    routes = dialing.routes_to(url)
    if any(await asyncio.gather(*(_reaches(url, route, identity) for route in routes))):
        return True
    proxy = routes[0].proxy
    return False if proxy is None or (proxy_works and not proxy.has_failed) else None


async def _reaches(url: str, route: dialing.Route, identity: Identity) -> bool:
    try:
        async with asyncio.timeout(PROBE_TIMEOUT):
            stream = await open_proven(httpx.URL(url), _AnyNodeOf(identity), replace(route, attempts=dialing.SAMPLES))
    except dialing.FAILURES:
        return False
    dialing.note_reached(url, route)
    await stream.aclose()
    return True


class _AnyNodeOf:
    def __init__(self, identity: Identity) -> None:
        self._identity = identity

    def admit(self, certificate: bytes | None) -> None:
        with suppress(BadCertificate):
            if endorsed_by(certificate or b"", self._identity.certificate):
                return
        raise dialing.OtherPeer


async def read_summary(connection: Connection) -> tuple[Summary, TxID | None]:
    """Update `connection.summary`. Return it with the node's latest TxID, which may not be committed."""
    answer = await connection.client.read("/node/network")
    summary = responses.parse_summary(answer.body, connection.node_id)
    if summary.identity.key != connection.summary.identity.key:
        raise Untrusted(f"node {summary.node_id[:8]} at {connection.url} now reports another service")
    connection.summary = summary
    try:
        return summary, TxID.parse(answer.transaction_id or "")
    except ValueError:
        return summary, None


async def _read_governance(client: GovernanceClient) -> Governance:
    constitution = hashlib.sha256((await client.read("/gov/service/constitution")).content).hexdigest()
    members = responses.parse_members(await client.get("/gov/service/members"))
    _, threshold = await read_service_info(_Records(client))
    if threshold is None or threshold < 0:
        raise Unreadable("the service reports no recovery threshold")
    join_policy = responses.parse_join_policy(await client.get("/gov/service/join-policy"))
    return Governance(constitution, members, threshold, join_policy)


async def _read_open_proposals(client: GovernanceClient) -> tuple[ProposalRow, ...]:
    return responses.parse_open_proposals(await client.get("/gov/members/proposals"))


class _ProposalDeleted(Exception):
    """CCF deleted a listed proposal before its actions were read."""


class _Records:
    """Implements `governance.reader.Records`. All bodies together must fit the limits for one proposal."""

    def __init__(self, client: GovernanceClient) -> None:
        self._client = client
        self._bytes = self._values = 0

    async def get(self, path: str) -> object:
        answer = await self._client.read(path)
        self._bytes += len(answer.content)
        self._values += sum(map(answer.content.count, (b",", b"[", b"{")))
        limits.PROPOSAL.check(self._bytes, "the total size of the open proposals")
        limits.JSON_VALUES.check(self._values, "the total size of the open proposals")
        return answer.body

    async def exists(self, path: str) -> bool:
        try:
            await self._client.read(path)
        except GovernanceError as error:
            if error.is_absent:
                return False
            raise
        return True


@asynccontextmanager
async def _errors(connection: Connection) -> AsyncIterator[None]:
    """Limit the time of a block, and translate the errors of its requests."""
    try:
        async with asyncio.timeout(READ_TIMEOUT):
            yield
    except TimeoutError as error:
        raise Incomplete(f"reading the service at {connection.url} took more than {READ_TIMEOUT:g} s") from error
    except (GovernanceError, Unreadable, limits.LimitExceeded) as error:
        if isinstance(error, GovernanceError) and error.status == 0 and not isinstance(error, AnswerRejected):
            raise Unreachable(f"the node at {connection.url} stopped responding: {error}", answered=True) from error
        raise Incomplete(f"the service at {connection.url} sent an unusable response: {error}") from error
