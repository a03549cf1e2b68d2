"""kubectl ccf status: the whole network on one screen."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Annotated, Any

import typer
from rich.console import RenderableType

from ccf_operator.api.compatibility import with_deprecated_fields
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.status import Phase
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.cli.connectivity import Route, Routes, routes
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance_view import Governance, read_ballots
from ccf_operator.cli.kubectl import Kubectl
from ccf_operator.cli.network import Network, load
from ccf_operator.cli.node_queries import ask_nodes
from ccf_operator.cli.options import Connectivity, Format, NetworkName, Output, on_cluster
from ccf_operator.cli.output import Fitted, write
from ccf_operator.cli.screen import screen
from ccf_operator.cli.service import expected_service
from ccf_operator.cli.session import connect_session
from ccf_operator.cli.terminal import complaints, console

EVERY = 2.0
"""Seconds between two passes of --watch."""

Watch = Annotated[bool, typer.Option("--watch", "-w", help="Refresh every two seconds, until Ctrl-C.")]
Offline = Annotated[bool, typer.Option("--offline", help="Ask no node: show what the operator has written.")]


@dataclass(frozen=True)
class Observation:
    """One pass: what Kubernetes knows, what the nodes say, and of a service that waits for members what these did."""

    network: Network
    node_answers: Mapping[str, NodeAnswers] = field(default_factory=dict)
    governance: Governance | None = None


@on_cluster
async def status(
    kubectl: Kubectl,
    name: NetworkName,
    watch: Watch = False,
    output: Output = Format.TEXT,
    offline: Offline = False,
    connectivity: Connectivity = Route.AUTO,
) -> None:
    """Show a network on one screen.

    Where it is, what happens next and who must act, quorum, nodes, volumes, recoveries. Where lines are too short
    for whole names, those of nodes and volumes lose the network's name (…-0f1e2-3)."""
    network = await load(kubectl, name)
    async with routes(kubectl.within(network.namespace), connectivity) as open_ways:

        async def observe(network: Network) -> Observation:
            return Observation(network) if offline else await _ask(kubectl, open_ways, network)

        if not watch:
            show(await observe(network), output, kubectl.flags)
            return
        out = console()
        alternate = out.is_terminal and output is Format.TEXT
        with out.screen() if alternate else nullcontext() as full:
            while True:
                observation = await observe(network)
                if full is not None:
                    full.update(Fitted(_drawn(observation, kubectl.flags)))
                else:
                    show(observation, output, kubectl.flags)
                await asyncio.sleep(EVERY)
                network = await _reload(kubectl, network)


async def _reload(kubectl: Kubectl, before: Network) -> Network:
    """The network as it is now; as it was while the API server cannot be asked, which is said."""
    while True:
        try:
            return await load(kubectl, before.name)
        except Failure as failure:
            if failure.code is not Exit.CLUSTER:
                raise
            complaints().print(f"cannot refresh: {failure.why}", style="warn", soft_wrap=True)
            await asyncio.sleep(EVERY)


async def _ask(kubectl: Kubectl, open_ways: Routes, network: Network) -> Observation:
    node_answers = await ask_nodes(open_ways, network)
    if network.status.phase not in (Phase.AWAITING_OPEN, Phase.AWAITING_MEMBERS):
        return Observation(network, node_answers)
    try:
        async with connect_session(open_ways, network, expected_service(network), node_answers) as session:
            session.insist()
            return Observation(network, node_answers, await read_ballots(kubectl, session))
    except Failure as failure:
        return Observation(network, node_answers, Governance(problem=failure.why))


def show(observation: Observation, output: Format, flags: Sequence[str]) -> None:
    """Write one pass."""
    if output is Format.TEXT:
        console().print(_drawn(observation, flags), crop=False)
    else:
        write(document(observation), output)


def _drawn(observation: Observation, flags: Sequence[str]) -> RenderableType:
    return screen(observation.network, observation.node_answers, datetime.now(UTC), flags, observation.governance)


def document(observation: Observation) -> dict[str, Any]:
    """The same for programs: the object's status, what each node said itself, and what members did."""
    network = observation.network
    foreign_pods = sorted(pod.name for pod in network.foreign_pods)
    found = {
        "network": network.name,
        "namespace": network.namespace,
        "uid": network.uid,
        "status": with_deprecated_fields(network.status.model_dump(mode="json", by_alias=True, exclude_none=True)),
        "nodes": {
            name: _answers(answers, network.status.node(name))
            for name, answers in sorted(observation.node_answers.items())
        },
        "foreignPods": foreign_pods,
        "strangers": list(foreign_pods),  # deprecated
    }
    return found if observation.governance is None else {**found, "governance": _governance(observation.governance)}


def _governance(governance: Governance) -> dict[str, Any]:
    if governance.problem:
        return {"problem": governance.problem}
    return {
        "recoveryThreshold": governance.threshold,
        "members": [person.document() for person in governance.people],
        "openProposals": [ballots.document(governance.people) for ballots in governance.ballots],
    }


def _answers(answers: NodeAnswers, record: NodeRecord | None) -> dict[str, Any]:
    found: dict[str, Any] = {"reached": answers.reached, "nodeId": answers.node_id}
    if answers.problem:
        found["problem"] = answers.problem
    if (state := answers.startup_state(record.command if record is not None else None)) is not None:
        found["state"] = state
    if answers.network is not None:
        found |= {
            "serviceStatus": answers.network.service_status,
            "serviceKey": answers.network.service_key,
            "recoveryCount": answers.network.recovery_count,
            "primary": answers.network.primary_id == answers.node_id,
        }
    if answers.commit is not None:
        found["commit"] = str(answers.commit)
    return found
