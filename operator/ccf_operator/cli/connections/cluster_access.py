"""Connects a member to a node through the cluster, and checks the node against the operator's status."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Mapping, Sequence, Set
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

from rich.console import Console

from ccf_operator.api.governance_status import SharesStatus
from ccf_operator.ccf.dialing import ONE_NODE
from ccf_operator.ccf.governance.gov_api import GovernanceClient
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.governance.transport import ProvenTransport
from ccf_operator.ccf.node_responses import NodeAnswers, NodeRow
from ccf_operator.ccf.pinned_tls import EndorsedPeer
from ccf_operator.ccf.states import NodeStatus
from ccf_operator.cli.arguments.repeated_options import NO_OPTIONS, RepeatedOptions
from ccf_operator.cli.cluster.connectivity import NoRoute, Route, Routes, routes
from ccf_operator.cli.cluster.kubectl import Kubectl, KubectlFailed
from ccf_operator.cli.cluster.network import Network, Pod, load, with_pod
from ccf_operator.cli.cluster.node_queries import query_nodes
from ccf_operator.cli.display.cluster_flags import with_flags
from ccf_operator.cli.display.formatting import grouped
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance import consortium, node_changes, proposal_check, share_report
from ccf_operator.cli.sessions import catching_up, overload, own_nodes, service
from ccf_operator.cli.sessions.access import Access, NoLog
from ccf_operator.cli.sessions.commit_wait import Connect
from ccf_operator.cli.sessions.knowledge import NOTHING, Knowledge
from ccf_operator.cli.sessions.member_checks import with_knowledge_checks
from ccf_operator.cli.sessions.service import Expected, check, expected_service, recovered_up_to
from ccf_operator.cli.sessions.session import Session
from ccf_operator.domain.backup_text import describe_backup, restored_backups
from ccf_operator.inputs import limits
from ccf_operator.member.connection import Connection, Untrusted, connect
from ccf_operator.model.command_lines import plugin_command
from ccf_operator.model.names import CLIENT_PORT, authority

REQUEST_TIMEOUT = 30.0
"""Seconds for a whole request, which can carry a large proposal through a port forward."""
READY_TIMEOUT = 10.0
"""Seconds that a session waits for its node to become ready for members. A new node usually needs less than one."""
READY_POLL_SECONDS = 0.2


@dataclass(frozen=True)
class ClusterAccess:
    """Implements `Access` with a CCFNetwork. `answers` and `address` belong to the session's node."""

    kubectl: Kubectl
    network: Network
    answers: NodeAnswers
    address: str
    repeated: RepeatedOptions = NO_OPTIONS

    @property
    def node_names(self) -> Mapping[str, str]:
        return {one.node_id: one.name for one in self.network.status.nodes if one.node_id is not None}

    @property
    def one_worker_nodes(self) -> Set[str]:
        return {one.node_id for one in self.network.status.nodes if one.node_id is not None and one.has_one_worker}

    @property
    def is_open(self) -> bool:
        return self.network.status.attempt is None and self.network.status.service.opened_at is not None

    @property
    def status_command(self) -> str:
        return with_flags(plugin_command("status", self.network.name))

    @property
    def node_advice(self) -> str:
        return "Check the node that you selected with --node, or omit that option to let the plugin select one."

    @property
    def nodes_advice(self) -> str:
        return f"To check the nodes, run:\n  {self.status_command}"

    def command(self, verb: str, *arguments: str) -> str:
        return with_flags(
            plugin_command(*verb.split(), self.network.name, *arguments, *self.repeated.accepted_by(verb))
        )

    def unreachable(self, why: str) -> Failure:
        return _unreachable(why)

    def describe(self, expected: Expected) -> list[tuple[str, str]]:
        status, reported = self.network.status, self.answers.network
        rows = [("Network", f"{self.network.name}  in namespace {self.network.namespace}")]
        if reported is not None:
            rows.append(("Service key", grouped(reported.service_key)))
        if expected.recovered_from is not None:
            rows.append(("Previous service key", grouped(self.answers.previous_identity_key or "none")))
        if (attempt := status.attempt) is not None and attempt.winner is not None:
            rows.append(("Recovered up to", recovered_up_to(reported.create_tx_id if reported is not None else None)))
            rows.append(("Operator's choice", f"TxID {attempt.winner.tx_id}, in recovery attempt {attempt.number}"))
            if (backup := restored_backups(status).get(attempt.winner.volume)) is not None:
                rows.append(("Restored from", f"{describe_backup(backup)}, as reported by the operator"))
                rows += [("Warning", backup.warning)] if backup.warning is not None else []
            if attempt.base_high_water_mark:
                rows.append(("Last known commit", f"TxID {attempt.base_high_water_mark}, as observed by the operator"))
        return rows

    def require_no_hold(self) -> None:
        service.require_no_hold(self.network)

    def require_members_requested(self) -> None:
        service.require_members_requested(self.network)

    def require_viable_joiners(self, actions: Sequence[Action]) -> None:
        proposal_check.require_viable_joiners(self.network, actions, self.repeated)

    async def require_own_nodes(self, node_ids: Set[str]) -> None:
        network = await own_nodes.with_keys_of_joiners(self.kubectl, self.network, node_ids)
        own_nodes.require_own_nodes(network, node_ids)

    def proposal_problem(self, actions: Sequence[Action], expected: Expected, known: Knowledge) -> str:
        return proposal_check.proposal_problem(actions, expected, self.node_names, known)

    def reported_shares(self, service_key: str) -> SharesStatus | None:
        written = self.network.status.governance
        return written.shares if written is not None and written.service == service_key else None

    def node_changes(self, rows: Sequence[NodeRow], since: str) -> list[Action] | str:
        """Return the actions that trust and remove nodes, or else those that clean up after terminated joiners."""
        network = self.network
        states = {row.node_id: row.status for row in rows}
        actions = node_changes.node_changes(network.status, states, since)
        if actions := actions or node_changes.row_removals(network.status, network.name, network.uid, rows):
            return actions
        if (rollout := network.status.rollout) is not None and rollout.waiting:
            return (
                "Nothing was signed because the rollout is not ready for the new node. Run this command again when it "
                f"is. Rollout status: {rollout.message}"
            )
        return "There is nothing to sign. No pending node can join now, and no terminated node needs to be removed."

    async def member_names(self) -> Mapping[str, str]:
        return await consortium.names_in_spec(self.kubectl, self.network)

    async def node_log(self, node_id: str) -> str:
        if (pod := self.node_names.get(node_id)) is None:
            raise NoLog("the operator knows of no pod whose log contains it.")
        try:
            return await self.kubectl.within(self.network.namespace).run(
                "logs", pod, "--container", "ccf", f"--limit-bytes={limits.MIB}"
            )
        except KubectlFailed as error:
            raise NoLog(f"the plugin cannot read the log of pod {pod}: {error}") from error

    @asynccontextmanager
    async def connected(self, service_key: str) -> AsyncIterator[Connection]:
        async with connect(f"https://{self.address}", route=ONE_NODE, patience=overload.patience()) as connection:
            found = connection.summary
            if (found.node_id, found.identity.key) != (self.answers.node_id, service_key):
                raise Untrusted(f"node {found.node_id[:8]} of service {found.identity.key[:8]} responded instead")
            yield connection

    def connections(self, expected: Expected) -> Sequence[Connect]:
        pods = self.network.pods
        is_direct = any(self.address == authority(pod.ip, CLIENT_PORT) for pod in pods.values() if pod.ip)
        route = Route.DIRECT if is_direct else Route.FORWARD
        return [
            partial(self._new_connection, pods[name], route, expected, node_id)
            for node_id, name in self.node_names.items()
            if name in pods and pods[name].running
        ]

    @asynccontextmanager
    async def _new_connection(
        self, pod: Pod, route: Route, expected: Expected, node_id: str
    ) -> AsyncIterator[GovernanceClient]:
        async with (
            routes(self.kubectl.within(self.network.namespace), route) as own_routes,
            _client(await own_routes.to(pod, CLIENT_PORT), expected, node_id) as client,
        ):
            yield client

    async def report_share(self, out: Console, service_key: str, reply: Mapping[str, Any], member: str) -> None:
        await share_report.report_share(out, self.kubectl, self.network, service_key, reply, member)

    async def refresh(self, expected: Expected) -> tuple[Access, Expected]:
        network = await load(self.kubectl, self.network.name)
        return replace(self, network=network), expected_service(network)


@asynccontextmanager
async def open_session(
    kubectl: Kubectl,
    name: str,
    *,
    node: str | None = None,
    connectivity: Route = Route.AUTO,
    known: Knowledge = NOTHING,
    repeated: RepeatedOptions = NO_OPTIONS,
) -> AsyncIterator[Session]:
    """Open a session with `node`, or with the most suitable node. Raises Failure if none is available."""
    network = await load(kubectl, name)
    expected_service(network)  # fails before any pod is contacted
    if node is not None:
        network = await with_pod(kubectl, network, node)
    async with routes(kubectl.within(network.namespace), connectivity) as open_routes:
        node_answers = await _query_until_ready(open_routes, network, node)
        rows = node_answers[choose_node(network, node_answers, node).name].nodes
        trusted = {row.node_id for row in rows if row.status == NodeStatus.TRUSTED}
        network = await own_nodes.with_keys_of_joiners(kubectl, network, trusted)
        async with connect_session(
            kubectl, open_routes, network, node_answers, node=node, known=known, repeated=repeated
        ) as session:
            yield session


async def _query_until_ready(open_routes: Routes, network: Network, node: str | None) -> Mapping[str, NodeAnswers]:
    """Query the nodes, and repeat that for a short time while the session's node is not ready for members.

    A new node refuses their connections until it has committed its certificate (CCF facts §1). The status can ask the
    members to open the service before then. A node can also be catching up, or answer too slowly for one query.
    """
    clock = asyncio.get_running_loop().time
    deadline = clock() + READY_TIMEOUT
    while True:
        node_answers = await query_nodes(open_routes, network, partial(_patience, network, node))
        pod = choose_node(network, node_answers, node)
        answers = node_answers[pod.name]
        is_ready = answers.ready_gov is not False and not catching_up.why_not_checkable(network, pod.name, answers)
        if is_ready or clock() >= deadline:
            return node_answers
        await asyncio.sleep(READY_POLL_SECONDS)


def _patience(network: Network, node: str | None, found: Mapping[str, NodeAnswers]) -> float | None:
    """Stop waiting for the network's own nodes once none of them can be a better choice. Their hosts may be off."""
    foreign = {pod.name for pod in network.foreign_pods if pod.running}
    own = found.keys() - foreign
    has_node = node in found if node is not None else any(not any(_rank(network, name, found[name])) for name in own)
    return 0 if has_node and foreign <= found.keys() else None


@asynccontextmanager
async def connect_session(
    kubectl: Kubectl,
    open_routes: Routes,
    network: Network,
    node_answers: Mapping[str, NodeAnswers],
    *,
    node: str | None = None,
    known: Knowledge = NOTHING,
    repeated: RepeatedOptions = NO_OPTIONS,
) -> AsyncIterator[Session]:
    """Open a session like `open_session`, from node responses that the caller already has."""
    expected, pod = expected_service(network), choose_node(network, node_answers, node)
    answers = node_answers[pod.name]
    if why := catching_up.why_not_checkable(network, pod.name, answers):
        raise catching_up.not_ready(why, with_flags(plugin_command("status", network.name)))
    checks = tuple(check(network, expected, pod.name, node_answers))
    try:
        address = await open_routes.to(pod, CLIENT_PORT)
    except NoRoute as error:
        raise _unreachable(str(error)) from error
    assert answers.node_id is not None
    async with _client(address, expected, answers.node_id) as client:
        access = ClusterAccess(kubectl, network, answers, address, repeated)
        session = Session(access, expected, pod.name, answers.node_id, checks, client, known)
        reported = answers.network
        yield await with_knowledge_checks(
            session,
            previous=answers.previous_identity_key,
            create_tx_id=reported.create_tx_id if reported is not None else None,
            recovery_count=reported.recovery_count if reported is not None else 0,
        )


def _client(address: str, expected: Expected, node_id: str) -> GovernanceClient:
    transport = ProvenTransport(EndorsedPeer(expected.certificate, node_id), REQUEST_TIMEOUT)
    return GovernanceClient(address, expected.certificate, transport=transport, patience=overload.patience())


def choose_node(network: Network, node_answers: Mapping[str, NodeAnswers], node: str | None) -> Pod:
    """Return the pod of `node`, or else of the node that can best accept messages. Raises Failure."""
    if node is not None:
        return _named(network, node_answers, node)
    foreign = {pod.name for pod in network.foreign_pods}
    reached = {n: a for n, a in node_answers.items() if a.reached and a.network is not None and n not in foreign}
    if not reached:
        problems = "; ".join(f"{name}: {a.problem}" for name, a in node_answers.items() if a.problem)
        raise _unreachable(problems or "No pod of the network is running.")

    return network.pods[min(reached, key=lambda name: (_rank(network, name, reached[name]), name))]


def _rank(network: Network, name: str, answers: NodeAnswers) -> tuple[bool, bool, bool, bool]:
    """Return what speaks against a node, the most important first."""
    attempt, service = network.status.attempt, answers.network
    winner = attempt.winner if attempt is not None else None
    leads = service is not None and service.primary_id is not None and service.primary_id == answers.node_id
    # A winner that has lost an election accepts no message if it has redirections.
    succeeds_winner = leads and winner is not None and service is not None and service.service_key == winner.public_key
    is_not_winner = winner is not None and not (winner.node == name or succeeds_winner)
    return not answers.ready_gov, bool(catching_up.why_not_checkable(network, name, answers)), is_not_winner, not leads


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
        "Retry in a moment. Without a route to the pods, you need the permission to create pods/portforward. "
        "The 'status' command shows the state of the nodes.",
    )
