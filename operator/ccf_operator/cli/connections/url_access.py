"""Connects a member to the service at an address, without the cluster.

No status says which service to expect there. The connection proves only that its peer belongs to the service that it
reports, so a member signs only after that service has been compared with the member's own record.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping, Sequence, Set
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from rich.console import Console

from ccf_operator.api.governance_status import SharesStatus
from ccf_operator.ccf.governance.actions import remove_node, transition_node_to_trusted
from ccf_operator.ccf.governance.gov_api import GovernanceClient
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.node_responses import NodeRow
from ccf_operator.ccf.response_parsing import parse_previous_identity
from ccf_operator.ccf.states import NodeStatus, ServiceState
from ccf_operator.cli.arguments.repeated_options import NO_OPTIONS, RepeatedOptions
from ccf_operator.cli.arguments.target import FIND_NODE_IDS, Target
from ccf_operator.cli.display.formatting import grouped
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.proposal_check import foreign_node, opening_problem
from ccf_operator.cli.sessions import overload
from ccf_operator.cli.sessions.access import Access, NoLog
from ccf_operator.cli.sessions.commit_wait import Connect
from ccf_operator.cli.sessions.knowledge import NOTHING, Knowledge
from ccf_operator.cli.sessions.member_checks import with_knowledge_checks
from ccf_operator.cli.sessions.service import Check, Expected, ServiceFinding, recovered_up_to
from ccf_operator.cli.sessions.session import Session
from ccf_operator.member.connection import Connection, Unreachable, Untrusted, connect
from ccf_operator.member.reading import prefer_primary
from ccf_operator.member.records import AWAITING_MEMBERS, Identity
from ccf_operator.model.text import printable_line


@dataclass(frozen=True)
class UrlAccess:
    """Implements `Access` without the operator.

    The governance Service has endpoints only while members should act, so the address replaces the checks of the
    operator's phase.
    """

    target: Target
    connection: Connection
    repeated: RepeatedOptions = NO_OPTIONS

    @property
    def node_names(self) -> Mapping[str, str]:
        return {}  # a node chooses its own name, so showing that name could mislead the member

    @property
    def one_worker_nodes(self) -> Set[str]:
        return frozenset()

    @property
    def is_open(self) -> bool:
        return self.connection.summary.status == ServiceState.OPEN

    @property
    def status_command(self) -> str:
        return self.target.command("cert")

    @property
    def node_advice(self) -> str:
        return "Check --url."

    @property
    def nodes_advice(self) -> str:
        return "The cluster administrator can tell you whether every node is back."

    def command(self, verb: str, *arguments: str) -> str:
        return self.target.command(verb, *arguments, *self.repeated.accepted_by(verb))

    def unreachable(self, why: str) -> Failure:
        return _not_ready(self.target, why)

    def describe(self, expected: Expected) -> list[tuple[str, str]]:
        summary = self.connection.summary
        rows = [("Address", self.target.url or ""), ("Status", printable_line(summary.status, 40))]
        rows.append(("Service key", grouped(summary.identity.key)))
        if expected.recovered_from is not None:
            rows.append(("Previous service key", grouped(expected.recovered_from)))
            rows.append(("Recovered up to", recovered_up_to(summary.create_tx_id)))
        return rows

    def require_no_hold(self) -> None:
        """Do nothing, because only the status shows a hold."""

    def require_members_requested(self) -> None:
        """Do nothing, because only the status shows the operator's phase."""

    def require_viable_joiners(self, actions: Sequence[Action]) -> None:
        """Do nothing, because only the status shows whether a pending node is still running."""

    async def require_own_nodes(self, node_ids: Set[str]) -> None:
        """Do nothing, because only the status shows which nodes the operator started."""

    def proposal_problem(self, actions: Sequence[Action], expected: Expected, known: Knowledge) -> str:
        if problem := opening_problem(actions, expected, known):
            return problem
        if (node := foreign_node(actions, self.target.trust)) is not None:
            return (
                f"The proposal trusts node {printable_line(node, 64)}. With --url, the plugin cannot tell whether the "
                "operator created this node. If the cluster administrator confirms its ID, add it with --trust-node."
            )
        return ""

    def reported_shares(self, service_key: str) -> SharesStatus | None:
        return None

    def node_changes(self, rows: Sequence[NodeRow], since: str) -> list[Action] | str:
        states = {row.node_id: row.status for row in rows}
        return named_node_changes(self.target.trust, self.target.remove, states, since)

    async def member_names(self) -> Mapping[str, str]:
        return {}

    async def node_log(self, node_id: str) -> str:
        raise NoLog("its log is in the cluster. Ask the cluster administrator for it, and pass it with --node-log.")

    def connected(self, service_key: str) -> nullcontext[Connection]:
        return nullcontext(self.connection)

    def connections(self, expected: Expected) -> Sequence[Connect]:
        return [partial(self._another_node, expected.key)]

    @asynccontextmanager
    async def _another_node(self, service_key: str) -> AsyncIterator[GovernanceClient]:
        async with connect(self.connection.url, avoid=self.connection.summary.node_id) as connection:
            if connection.summary.identity.key != service_key:
                raise Untrusted(f"another service now responds at {self.connection.url}")
            yield connection.client

    async def report_share(self, out: Console, service_key: str, reply: Mapping[str, Any], member: str) -> None:
        """Do nothing, because the report is a Kubernetes Event."""

    async def refresh(self, expected: Expected) -> tuple[Access, Expected]:
        return self, expected


def named_node_changes(
    trust: frozenset[str], remove: frozenset[str], rows: Mapping[str, str], since: str
) -> list[Action] | str:
    """Return the actions that trust and remove the named nodes, or a message if that has already happened.

    `rows` maps node IDs to their status in the service. Raises Failure if an ID is wrong, or if nodes are pending and
    none is named. An attestation policy cannot select the nodes: a terminated node passes it too, and would count
    toward the quorum.
    """
    pending = sorted(node for node, status in rows.items() if status == NodeStatus.PENDING)
    trusted = {node for node, status in rows.items() if status == NodeStatus.TRUSTED}
    if not trust and not remove:
        if not pending:
            return "There is nothing to sign. No node is pending. To remove a node, name it with --remove-node."
        raise Failure(
            Exit.USAGE,
            "With --url, the plugin cannot tell which pending nodes the operator created and are still running:"
            + "".join(f"\n  {printable_line(node, 64)}" for node in pending),
            f"Name the nodes with --trust-node and --remove-node. {FIND_NODE_IDS}",
        )
    if unknown := trust - trusted - set(pending):
        raise Failure(Exit.NOT_FOUND, f"The service has no pending node with the ID {min(unknown)}.", FIND_NODE_IDS)
    actions = [
        *(remove_node(node) for node in sorted(remove) if node in trusted or node in pending),
        *(transition_node_to_trusted(node, since) for node in pending if node in trust),
    ]
    if not actions:
        return "There is nothing to sign. The nodes to trust are trusted, and the service has none of those to remove."
    if unknown := remove - rows.keys():
        raise Failure(Exit.NOT_FOUND, f"The service has no node with the ID {min(unknown)}.", FIND_NODE_IDS)
    if not (trusted | trust) - remove:
        raise Failure(Exit.UNSAFE, "The proposal would remove every trusted node.", FIND_NODE_IDS)
    return actions


@asynccontextmanager
async def open_url_session(
    target: Target, known: Knowledge = NOTHING, repeated: RepeatedOptions = NO_OPTIONS
) -> AsyncIterator[Session]:
    """Open a session with a node at the target's URL. Raises Failure if no node of a CCF service responds."""
    assert target.url is not None
    async with AsyncExitStack() as stack:
        try:
            connection = await stack.enter_async_context(connect(target.url, patience=overload.patience()))
        except (Unreachable, Untrusted) as error:
            raise _connection_failure(target, error) from error
        await prefer_primary(connection)
        yield await _identified(UrlAccess(target, connection, repeated), known)


async def _identified(access: UrlAccess, known: Knowledge) -> Session:
    summary, client = access.connection.summary, access.connection.client
    key, node = summary.identity.key, f"{summary.node_id[:8]}…"
    endorsed = Check(ServiceFinding.GOOD, f"Node {node} proved its key, and service {key[:8]}… endorses that key.")
    expected = Expected(summary.identity.certificate, key)
    session = Session(access, expected, node, summary.node_id, (endorsed,), client, known)
    previous = (
        await previous_identity(session) if summary.recovery_count or summary.status in AWAITING_MEMBERS else None
    )
    if summary.status in AWAITING_MEMBERS:
        if previous is None:
            why = "The service reports that it is recovering, but it names no previous service."
            raise Failure(Exit.UNSAFE, why, "Do not sign anything for this service. Notify the cluster administrator.")
        session = replace(session, expected=replace(expected, recovered_from=previous.key))
    if known.witnessed is None:
        session = replace(session, unconfirmed=unknown_service(access.target))
    elif access.is_open and previous is not None and previous.key == known.witnessed.identity.key != key:
        # Any service can name a public certificate as its predecessor, so this is no proof.
        failure = Failure(
            Exit.UNSAFE,
            f"The service is open and has a new key ({key[:8]}…). It reports that it was recovered from the service "
            "that you know, but the plugin cannot verify that.",
            "Before you sign anything for it, compare its key with the other members, and use its certificate as "
            f"--known-service. To get the certificate, run:\n  {access.status_command}",
        )
        doubt = Check(ServiceFinding.DOUBT, f"{failure.why} {failure.fix}")
        session = replace(session, checks=(endorsed, doubt), unconfirmed=failure)
    return await with_knowledge_checks(
        session,
        previous=previous.key if previous is not None else None,
        create_tx_id=summary.create_tx_id,
        recovery_count=summary.recovery_count,
    )


async def previous_identity(session: Session) -> Identity | None:
    """Return the identity from which the service was recovered, or None. Raises Failure if the request fails."""
    path = "/node/service/previous_identity"
    return Identity(*await session.read(path, parse_previous_identity)) if await session.find(path) else None


def unknown_service(target: Target) -> Failure:
    """Return the failure for a member who has no record of the service."""
    return Failure(
        Exit.USAGE,
        "With --url, the plugin cannot tell whether the address leads to your service.",
        "Add --known-service FILE or --witness FILE. During a recovery, use the certificate from before the recovery. "
        f"To get the certificate of a new service, run:\n  {target.command('cert')}",
    )


def _connection_failure(target: Target, error: Exception) -> Failure:
    if isinstance(error, Untrusted):
        return Failure(
            Exit.UNSAFE,
            f"The peer at {target.url} could not prove that it belongs to the service that it reports: {error}",
            "Do not sign anything at this address. A load balancer or proxy must pass TLS connections through to the "
            "nodes. Notify the cluster administrator.",
        )
    if isinstance(error, Unreachable) and not error.answered:
        return _not_ready(target, str(error))
    return Failure(
        Exit.UNREACHABLE,
        f"The peer at {target.url} does not respond like a CCF service that is ready for members: {error}",
        "Check --url, and retry in a moment.",
    )


def _not_ready(target: Target, why: str) -> Failure:
    return Failure(
        Exit.UNREACHABLE,
        f"The service at {target.url} is not ready for members, or the address is wrong: {why}",
        "Retry later. During a recovery, the address leads to no node until the operator needs the members. If this "
        "persists, check --url and ask the cluster administrator.",
    )
