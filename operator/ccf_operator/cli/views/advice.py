"""Adapts the operator's `status.nextStep` for the "Next" section of the status screen."""

from __future__ import annotations

import re
from datetime import datetime

from rich.text import Text

from ccf_operator.api.node_status import PodState
from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.cli.cluster.gitops import managing_tool
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.formatting import sentence
from ccf_operator.cli.display.output import Commands
from ccf_operator.cli.display.status_text import paragraphs
from ccf_operator.domain.presentation.aftermath import is_recently_recovered
from ccf_operator.domain.presentation.leading_cause import is_only_obstructed, lacks_space, leading_cause
from ccf_operator.domain.presentation.message import OTHER_OPTIONS, WITHOUT_PLUGIN
from ccf_operator.domain.presentation.reasons import Runbook, runbook_of
from ccf_operator.domain.presentation.takeover_summary import has_no_other_site
from ccf_operator.model.command_lines import NetworkCommands, plugin_command, taint_command, taint_unreachable_command

MEMBERS = "the members"
ON_CALL = "an administrator"

_AUTOMATIC_STEPS = {
    Phase.CREATING: "The operator is starting the nodes.",
    Phase.RECOVERING: "The operator is recovering the network. It reports here if it needs your help.",
    Phase.AWAITING_MEMBERS: "The members have completed their steps. The service opens automatically.",
    Phase.DELETING: "The operator is shutting down the network. It keeps the volumes.",
}
_FAILOVER_RUNBOOK = "docs/runbooks/failover.md"
_FOLLOWING = f"If the active site is down, follow {_FAILOVER_RUNBOOK}."
"""A standby notices a lost site only after minutes, and a site can send heartbeats without serving clients."""


def advise(network: Network, now: datetime | None = None, *, verbose: bool = True) -> list[Text | Commands]:
    """Return who must act, and the operator's instructions. Unless `verbose` is set, the last resorts are left out.

    `now` matters only if the status has no instructions.
    """
    first, has_others, _ = network.status.next_step.partition(f"\n{OTHER_OPTIONS}\n")
    if verbose or not has_others:
        return _advise(network, network.status.next_step, now, reviews_first=True)
    plan = Commands(((plugin_command("recovery", "plan", network.name), ""),))
    return [*_advise(network, first, now, reviews_first=False), Text("For other options, run:"), plan]


def runbook_path(network: Network) -> str | None:
    """Return the page that the screen links to."""
    status, site = network.status, network.status.archive
    is_silent = site is not None and site.last_silence not in (None, site.ended_silence)
    if is_silent and status.reason == Reason.NOT_FOLLOWING:
        return _FAILOVER_RUNBOOK
    runbook = _runbook_for(network)
    return runbook.path if runbook is not None else None


def _runbook_for(network: Network) -> Runbook | None:
    """Return the runbook for the cause of the network's state. Without a more specific cause, the reason selects it."""
    status = network.status
    if _is_restored_cluster(network):
        return Runbook.CLUSTER_LOST
    if lacks_space(status):
        return Runbook.VOLUME_FILLING
    if is_only_obstructed(status) and leading_cause(status)[0].source is ObstacleSource.KUBELET:
        return Runbook.NODES_NOT_STARTING
    return runbook_of(status.phase, status.reason)


def _is_restored_cluster(network: Network) -> bool:
    """Return whether the network is a copy of its archive's owner, until the members are asked to open it."""
    status, site = network.status, network.status.archive
    if site is None or status.is_unclaimed:
        return status.is_unclaimed
    gave_way = site.memory is not None and site.memory.stopped_copy == network.uid and has_no_other_site(site)
    if status.is_superseded:
        return gave_way
    awaits_decision = status.reason in (Reason.APPROVAL_REQUIRED, Reason.ARCHIVE_UNREACHABLE)
    return awaits_decision and (status.copied_from is not None or (gave_way and site.promotion is not None))


def _advise(network: Network, next_step: str, now: datetime | None, *, reviews_first: bool) -> list[Text | Commands]:
    status, required = network.status, network.status.required_action
    text = re.sub(rf"\n{re.escape(WITHOUT_PLUGIN)}\n.*", "", next_step)
    if required is None:
        automatic = _AUTOMATIC_STEPS.get(status.phase)
        if status.is_standby:
            automatic = _FOLLOWING if status.reason == Reason.FOLLOWING else "If this state lasts, follow the runbook."
        return _adapted(text or automatic or _nothing_to_do(status, now), network)
    parts: list[Text | Commands] = [
        Text(f"For {MEMBERS if required.actor is Actor.MEMBERS else ON_CALL}:", style="ask")
    ]
    if required.kind is ActionKind.DECIDE and reviews_first:
        plan = plugin_command("recovery", "plan", network.name)
        parts += [Text("First review your options and the possible data loss:"), Commands(((plan, ""),))]
    return parts + _adapted(text, network)


def _nothing_to_do(status: NetworkStatus, now: datetime | None) -> str:
    if status.phase is Phase.RUNNING and status.placement.survives_host_loss is False:
        return "No action is urgent, but the loss of one Kubernetes node can stop the service. See Placement below."
    return "No other action is required." if now and is_recently_recovered(status, now) else "No action is required."


def _adapted(text: str, network: Network) -> list[Text | Commands]:
    taints, has_patch = out_of_service_commands(network), False
    parts = paragraphs(sentence(text))
    for position, part in enumerate(parts):
        if isinstance(part, Commands):
            [(command, note)] = part.commands
            has_patch |= NetworkCommands(network.name, network.namespace).is_patch(command)
            is_template = taints and command == taint_command()
            # The user's own flags, or their defaults, already select the network's namespace.
            command = re.sub(rf"(kubectl ccf [^|&;]*?) -n {re.escape(network.namespace)}(?!\S)", r"\1", command)
            parts[position] = Commands(taints if is_template else ((command, note),))
    if has_patch and (tool := managing_tool(network.metadata)) is not None:
        parts.append(Text(f"{tool} undoes the patch if your manifest sets that field. In that case, commit it."))
    return parts


def out_of_service_commands(network: Network) -> tuple[tuple[str, str], ...]:
    """Return commands that taint the hosts of unresponsive CCF nodes as out of service, each with a note.

    A Kubernetes node is skipped if it is Ready and runs the CCF container, or if its kubelet has reported that the
    container stopped. The result is empty unless the verdict is Suspected. It is also empty if the operator itself is
    isolated, because the CCF nodes may then be healthy.
    """
    status, required = network.status, network.status.required_action
    if status.quorum.verdict is not Verdict.SUSPECTED or status.reason == Reason.OPERATOR_ISOLATED:
        return ()
    silent = required.targets if required is not None and required.kind is ActionKind.RELEASE_MACHINES else ()
    last_seen_running = (r for r in status.nodes if r.name in silent and r.state is PodState.RUNNING)
    unreachable = [r for r in last_seen_running if not (r.alive_evidence or (r.silence and r.silence.machine_ready))]
    machines = [r.machine.name for r in unreachable if r.machine is not None]
    return tuple((taint_unreachable_command(it), f"Only if {it} is off and stays off.") for it in machines)
