"""Adapts the operator's `status.nextStep` for the "Next" section of the status screen."""

from __future__ import annotations

import re

from rich.text import Text

from ccf_operator.api.node_status import PodState
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.cli.cluster.gitops import managing_tool
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.formatting import sentence
from ccf_operator.cli.display.output import Commands
from ccf_operator.cli.display.status_text import paragraphs
from ccf_operator.domain.presentation.machine_advice import REPLACE_NAME
from ccf_operator.domain.presentation.message import WITHOUT_PLUGIN
from ccf_operator.model.command_lines import plugin_command, taint_command

MEMBERS = "the members"
ON_CALL = "an administrator"

_AUTOMATIC_STEPS = {
    Phase.CREATING: "The operator is starting the nodes.",
    Phase.RECOVERING: "The operator is recovering the network. It reports here if it needs your help.",
    Phase.AWAITING_MEMBERS: "The members have completed their steps. The service opens automatically.",
    Phase.DELETING: "The operator is shutting down the network. It keeps the volumes.",
}


def advise(network: Network) -> list[Text | Commands]:
    """Return who must act, and the operator's instructions."""
    status, required = network.status, network.status.required_action
    text = re.sub(rf"\n{re.escape(WITHOUT_PLUGIN)}\n.*", "", status.next_step)
    if required is None:
        automatic = _AUTOMATIC_STEPS.get(status.phase)
        if status.is_standby:
            automatic = None if status.reason == Reason.FOLLOWING else "If this state lasts, follow the runbook."
        return _adapted(text or automatic or _nothing_to_do(status), network)
    if required.command is not None and "kubectl " not in text:  # previous operator releases can omit the command
        text += f"\n{required.command}"
    parts: list[Text | Commands] = [
        Text(f"For {MEMBERS if required.actor is Actor.MEMBERS else ON_CALL}:", style="ask")
    ]
    if required.kind is ActionKind.DECIDE:
        plan = plugin_command("recovery", "plan", network.name)
        parts += [Text("First review your options and the possible data loss:"), Commands(((plan, ""),))]
    return parts + _adapted(text, network)


def _nothing_to_do(status: NetworkStatus) -> str:
    if status.phase is Phase.RUNNING and status.placement.survives_host_loss is False:
        return "No action is urgent, but the loss of one Kubernetes node can stop the service. See Placement below."
    return "No action is required."


def _adapted(text: str, network: Network) -> list[Text | Commands]:
    if taints := out_of_service_commands(network):
        text = text.replace(f". {REPLACE_NAME}", ":")
    parts = paragraphs(sentence(text))
    for position, part in enumerate(parts):
        if isinstance(part, Commands):
            [(command, note)] = part.commands
            is_template = taints and command == taint_command()
            # The user's own flags, or their defaults, already select the network's namespace.
            command = re.sub(rf"(kubectl ccf [^|&;]*?) -n {re.escape(network.namespace)}(?!\S)", r"\1", command)
            parts[position] = Commands(taints if is_template else ((command, note),))
    if " patch ccf " in text and (tool := managing_tool(network.metadata)) is not None:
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
    return tuple((taint_command(it), f"Only if {it} is permanently shut down.") for it in machines)
