"""Connects a member to the service through one node, and checks that the node belongs to the expected service."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any, TypeVar

from ccf_operator.ccf.governance.gov_api import (
    Answer,
    AnswerRejected,
    GovernanceClient,
    GovernanceError,
    NotCommitted,
    Refusal,
)
from ccf_operator.ccf.governance.messages import Message
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.pinned_tls import EndorsedPeer, NotEndorsed, ProvenTransport, UnexpectedNodeId
from ccf_operator.ccf.response_parsing import Unreadable
from ccf_operator.cli.connectivity import NoRoute, Route, Routes, routes
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.known_transaction import check_known_transaction
from ccf_operator.cli.kubectl import Kubectl
from ccf_operator.cli.network import Network, Pod, load, with_pod
from ccf_operator.cli.node_queries import query_nodes
from ccf_operator.cli.service import NOTHING, Check, Expected, KnownService, ServiceFinding, check, expected_service
from ccf_operator.model.command_lines import plugin_command
from ccf_operator.model.identity import BadCertificate
from ccf_operator.model.names import CLIENT_PORT

COMMIT_TIMEOUT = 30.0

T = TypeVar("T")


@dataclass(frozen=True)
class Session:
    """Holds a connection to the service through one node, and the results of the safety checks."""

    network: Network
    expected: Expected
    node: str
    node_answers: Mapping[str, NodeAnswers]
    checks: tuple[Check, ...]
    client: GovernanceClient

    @property
    def bad(self) -> list[str]:
        """Return the messages of the failed checks. A member must not sign anything if there are any."""
        return [one.what for one in self.checks if one.finding is ServiceFinding.BAD]

    def require_safe(self) -> None:
        """Raise Failure (UNSAFE) if a safety check failed."""
        if self.bad:
            raise Failure(
                Exit.UNSAFE,
                "The service failed the safety checks:" + "".join(f"\n  - {problem}" for problem in self.bad),
                "Do not sign anything for this service. If you used --node, omit it to connect to the node that the "
                "operator selected. Notify the other members and the cluster administrator.",
            )

    async def get(self, path: str) -> Any:
        """Read an endpoint that needs no authentication. Raises Failure if the request fails."""
        try:
            return await self.client.get(path)
        except GovernanceError as error:
            raise _failure(error, self.network.name) from error
        except (NotEndorsed, UnexpectedNodeId, BadCertificate) as error:
            raise _not_endorsed(self.node, error) from error

    async def read(self, path: str, parse: Callable[[object], T]) -> T:
        """Read an endpoint and parse it with a function from `ccf.governance.parsing`. Raises Failure on errors."""
        try:
            return parse(await self.get(path))
        except Unreadable as error:
            raise Failure(
                Exit.REFUSED,
                f"The plugin cannot parse the response of node {self.node} to {path}: {error}",
                "Install the version of kubectl-ccf that matches the operator on this cluster.",
            ) from error

    async def find(self, path: str) -> Any | None:
        """Read an endpoint like `get`, but return None if CCF responds with 404."""
        try:
            return await self.get(path)
        except Failure as failure:
            cause = failure.__cause__
            if isinstance(cause, GovernanceError) and cause.status == 404 and cause.code != Refusal.FRONTEND_NOT_OPEN:
                return None
            raise

    async def post(self, message: Message) -> Answer:
        """Send a signed message and wait until its transaction is committed. Raises Failure if either fails."""
        answer = await self.send(message)
        if answer.transaction_id is not None:
            await self._committed(answer.transaction_id)
        return answer

    async def send(self, message: Message) -> Answer:
        """Send a signed message without waiting for the commit. Raises Failure if the request fails."""
        try:
            return await self.client.post(message)
        except GovernanceError as error:
            raise _failure(error, self.network.name) from error
        except (NotEndorsed, UnexpectedNodeId, BadCertificate) as error:
            raise _not_endorsed(self.node, error) from error

    async def _committed(self, transaction_id: str) -> None:
        try:
            await self.client.wait_for_commit(transaction_id, timeout=COMMIT_TIMEOUT)
        except NotCommitted as error:
            raise Failure(
                Exit.REFUSED,
                f"CCF accepted the message but did not commit it: {error}",
                "Check the network, then run the same command again. Nothing is applied twice. To check the network, "
                f"run: {plugin_command('status', self.network.name)}",
            ) from error

    def now(self) -> int:
        """Return the current time for the `created_at` field of a message."""
        return int(time.time())


@asynccontextmanager
async def open_session(
    kubectl: Kubectl,
    name: str,
    *,
    node: str | None = None,
    connectivity: Route = Route.AUTO,
    known: KnownService = NOTHING,
) -> AsyncIterator[Session]:
    """Open a session with `node`, or with the most suitable node. Raises Failure if none is available."""
    network = await load(kubectl, name)
    expected = expected_service(network)
    if node is not None:
        network = await with_pod(kubectl, network, node)
    async with routes(kubectl.within(network.namespace), connectivity) as open_routes:
        node_answers = await query_nodes(open_routes, network)
        async with connect_session(open_routes, network, expected, node_answers, node=node, known=known) as session:
            yield session


@asynccontextmanager
async def connect_session(
    open_routes: Routes,
    network: Network,
    expected: Expected,
    node_answers: Mapping[str, NodeAnswers],
    *,
    node: str | None = None,
    known: KnownService = NOTHING,
) -> AsyncIterator[Session]:
    """Open a session like `open_session`, from node responses that the caller already has."""
    pod = _choose(network, node_answers, node)
    checks = tuple(check(network, expected, pod.name, node_answers, known))
    async with await _client(open_routes, pod, expected, node_answers[pod.name]) as client:
        if known.tx_id is not None:
            checks += (await check_known_transaction(client, expected, node_answers[pod.name], known.tx_id),)
        yield Session(network, expected, pod.name, node_answers, checks, client)


async def _client(open_routes: Routes, pod: Pod, expected: Expected, answers: NodeAnswers) -> GovernanceClient:
    try:
        address = await open_routes.to(pod, CLIENT_PORT)
    except NoRoute as error:
        raise _unreachable(str(error)) from error
    assert answers.node_id is not None
    transport = ProvenTransport(EndorsedPeer(expected.certificate, answers.node_id))
    return GovernanceClient(address, expected.certificate, transport=transport)


def _choose(network: Network, node_answers: Mapping[str, NodeAnswers], node: str | None) -> Pod:
    if node is not None:
        return _named(network, node_answers, node)
    winner = network.status.attempt.winner if network.status.attempt is not None else None
    foreign = {pod.name for pod in network.foreign_pods}
    reached = {n: a for n, a in node_answers.items() if a.reached and a.network is not None and n not in foreign}
    if not reached:
        problems = "; ".join(f"{name}: {a.problem}" for name, a in node_answers.items() if a.problem)
        raise _unreachable(problems or "No pod of the network is running.")

    def rank(name: str) -> tuple[bool, bool, bool, str]:
        answers = reached[name]
        assert answers.network is not None
        offered = winner is not None and winner.node == name
        leads = answers.network.primary_id is not None and answers.network.primary_id == answers.node_id
        return not answers.ready_gov, not offered, not leads, name

    return network.pods[min(reached, key=rank)]


def _named(network: Network, node_answers: Mapping[str, NodeAnswers], node: str) -> Pod:
    answers = node_answers.get(node)
    if answers is not None and answers.impostor:
        raise Failure(
            Exit.UNSAFE,
            f"Pod {node} does not have the node identity that the operator recorded: {answers.problem}",
            "Do not sign anything for this node. Notify the cluster administrator.",
        )
    if answers is None or answers.node_id is None:
        raise _unreachable(f"{node}: {answers.problem if answers is not None else 'The pod is not running.'}")
    return network.pods[node]


def _unreachable(why: str) -> Failure:
    return Failure(
        Exit.UNREACHABLE,
        f"The plugin cannot reach a CCF node: {why}",
        "Retry in a moment, or use --connectivity forward to connect through the API server. The 'status' command "
        "shows the state of the nodes.",
    )


def _not_endorsed(node: str, error: Exception) -> Failure:
    return Failure(
        Exit.UNSAFE,
        f"Node {node} could not prove that it belongs to the expected service: {error}",
        "Do not sign anything for this node. Notify the cluster administrator.",
    )


_HELP: Mapping[Refusal | None, str] = {
    Refusal.MEMBER_NOT_ACTIVE: "Acknowledge the service state first: kubectl ccf ack NETWORK",
    Refusal.MEMBER_NOT_KNOWN: "Check --cert. This certificate does not belong to a member of the consortium.",
    Refusal.NOT_WAITING_FOR_SHARES: "The members must accept the recovered service first: kubectl ccf open NETWORK",
    Refusal.FRONTEND_NOT_OPEN: "The node is not ready for governance requests yet. Retry in a moment.",
    Refusal.PROPOSAL_TOO_OLD: "Correct this computer's clock, or prepare the message again.",
    Refusal.PROPOSAL_NOT_OPEN: "The proposal is no longer open. To see its state, run: kubectl ccf proposals NETWORK "
    "--all",
    Refusal.PROPOSAL_NOT_FOUND: "To list the proposals, run: kubectl ccf proposals NETWORK",
    Refusal.VOTE_EXISTS: "You have already voted on this proposal. You cannot change your ballot.",
    Refusal.INVALID_AUTHENTICATION: "Check that the certificate belongs to a member and that this computer's clock "
    "is correct.",
    Refusal.ALREADY_RECOVERING: "The service has enough shares and opens automatically. To watch it, run: kubectl "
    "ccf status NETWORK --watch",
}


def _failure(error: GovernanceError, network: str) -> Failure:
    if isinstance(error, AnswerRejected):
        return Failure(
            Exit.UNREACHABLE,
            f"The plugin cannot use the node's response: {error}",
            "Select another node with --node. If you sent a message, first check whether it took effect: "
            f"{plugin_command('proposals', network)}",
        )
    if error.status == 0:
        return _unreachable(str(error))
    if error.may_have_been_applied:
        return Failure(
            Exit.UNREACHABLE,
            f"The primary did not respond in time, but it may have applied the message: {error}",
            "Run the same command again only if the message was not applied. To check, run:\n  "
            f"{plugin_command('proposals', network)}\n  {plugin_command('status', network)}",
        )
    fix = _HELP.get(error.refusal, "To see the state of the network, run: kubectl ccf status NETWORK")
    return Failure(Exit.REFUSED, f"CCF refused the request: {error}", fix.replace("NETWORK", network))


async def ballots_of(session: Session, proposal_id: str, members: list[str]) -> list[str]:
    """Return the IDs of the given members who have voted on a proposal."""
    paths = [f"/gov/members/proposals/{proposal_id}/ballots/{member}" for member in members]
    found = await asyncio.gather(*(session.find(path) for path in paths))
    return [member for member, ballot in zip(members, found, strict=True) if ballot is not None]
