"""Derives the "Next" section of the status screen: what happens next, who must act, and which commands to run."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from dataclasses import dataclass

from ccf_operator.api.governance_status import GovernanceStatus
from ccf_operator.api.node_status import PodState
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import Phase
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.formatting import sentence
from ccf_operator.domain.presentation.member_instructions import opening, yet_to_submit
from ccf_operator.kube.parsing import OUT_OF_SERVICE_TAINT
from ccf_operator.model.command_lines import kubectl_command, plugin_command

NOBODY = "nobody"
NAMED_IN_TEXT = ""
"""The value of `Advice.who` if the text of the advice already names who must act."""
MEMBERS = "the members"
ON_CALL = "an administrator"

_AUTOMATIC_STEPS = {
    Phase.CREATING: "The operator is starting the nodes.",
    Phase.RECOVERING: "The operator is recovering the network. It reports here if it needs your help.",
    Phase.AWAITING_MEMBERS: "The members have completed their steps. The service opens automatically.",
    Phase.DELETING: "The operator is shutting down the network. It keeps the volumes.",
}


@dataclass(frozen=True)
class Advice:
    """Describes who must act and what to do. Each command is paired with a short note on its purpose."""

    who: str
    what: str
    commands: tuple[tuple[str, str], ...] = ()


def advise(network: Network, flags: Sequence[str] = ()) -> Advice:
    """Return the advice for the network's current phase. The kubectl `flags` are appended to each command."""

    def command(*words: str) -> str:
        return plugin_command(*words, *flags)

    name, status = network.name, network.status
    phase, governance = status.phase, status.governance
    required = status.required_action
    kind = required.kind if required is not None else None
    if kind is ActionKind.OPEN_SERVICE:
        late = governance.members.not_active if governance is not None else ["every member"]
        return Advice(
            MEMBERS,
            "Each member must acknowledge the service state once. The members then vote to open the service, one at "
            "a time, until a majority has voted.",
            (
                *([(command("ack", name), f"Run once by {', '.join(late)}.")] if late else []),
                (command("open", name), _voters(governance) or "Run by members until it opens."),
            ),
        )
    if kind is ActionKind.SUBMIT_SHARES:
        return Advice(
            MEMBERS,
            "The members have accepted the recovered service. Recovery members must now submit their shares so that "
            "the service can decrypt its ledger.",
            (
                (
                    command("submit-share", name),
                    f"Run by {names}."
                    if (names := ", ".join(yet_to_submit(governance)))
                    else "Run by recovery members until the threshold is reached.",
                ),
            ),
        )
    if kind is ActionKind.ACCEPT_SERVICE:
        return Advice(
            MEMBERS,
            "The members must accept the recovered service, one at a time, until a majority has voted. Recovery "
            "members must then submit their shares.",
            (
                (command("open", name), _voters(governance) or "Checks the service, then prompts you."),
                (command("submit-share", name), "Recovery members run this afterwards."),
            ),
        )
    if kind is ActionKind.DECIDE:
        return Advice(
            ON_CALL,
            "The operator needs your decision. Review the recovery plan, the possible data loss and your options.",
            ((command("recovery", "plan", name), "Lists each option with its command."),),
        )
    if status.orphaned_volumes is not None and any(volume.being_read for volume in status.orphaned_volumes.volumes):
        return Advice(NOBODY, sentence(status.next_step))
    if status.start is not None and status.start.ending_since is None:
        return Advice(
            NOBODY,
            "An administrator has started a recovery. The operator terminates the nodes and then recovers the "
            "service from their volumes.",
            ((command("recovery", "abort", name), "Cancels it, until node termination starts."),),
        )
    if phase in _AUTOMATIC_STEPS and required is None:
        return Advice(NOBODY, _AUTOMATIC_STEPS[phase])
    if required is not None and required.actor is Actor.MEMBERS:
        step = (command("proposals", name), "Lists the open proposals.")
        if kind is ActionKind.VOTE_ON_PROPOSAL and required.targets:
            step = (command("vote", name, required.targets[0][:8], "yes"), "Shows the proposal, then prompts you.")
        elif kind is ActionKind.TRUST_OR_REMOVE_NODES and required.command is not None:
            step = (command("trust", name), "The first member proposes the change. The others vote for it.")
        # If the text ends with the same command, show only the plugin's version, which has the user's own flags.
        text, _, last_line = status.next_step.rpartition("\n")
        without_flags = step[0].removesuffix(shlex.join(flags)).strip()
        is_repeated = bool(text) and last_line.strip().startswith(f"{without_flags} ")
        return Advice(NAMED_IN_TEXT, text if is_repeated else status.next_step, (step,))
    if kind is ActionKind.RELEASE_MACHINES and (machines := out_of_service_commands(network, flags)):
        return Advice(
            ON_CALL,
            "Check whether the Kubernetes nodes that host the unresponsive CCF nodes are still running. The operator "
            "cannot tell whether an unreachable Kubernetes node is permanently lost. Taint a Kubernetes node only if "
            "it is permanently shut down. Never taint one that may still be running.",
            (
                *machines,
                (
                    command("recovery", "start", name),
                    "If you cannot wait: terminates all CCF nodes and recovers from their volumes.",
                ),
            ),
        )
    # This does not depend on `required`, because a blocked network can have a next step that is optional.
    if status.next_step:
        return Advice(ON_CALL, sentence(status.next_step))
    return Advice(NOBODY, "No action is required.")


def _voters(governance: GovernanceStatus | None) -> str:
    """Return a note that names the members who have not voted to open the service, or "" if none are known."""
    one = opening(governance) if governance is not None else None
    return (
        f"Votes missing on proposal {one.id[:8]}…: {', '.join(one.missing)}." if one is not None and one.missing else ""
    )


def out_of_service_commands(network: Network, flags: Sequence[str]) -> tuple[tuple[str, str], ...]:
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
    unreachable = [r for r in last_seen_running if not (r.silence and r.silence.machine_ready)]
    machines = [r.machine.name for r in unreachable if r.machine is not None]
    taint = f"{OUT_OF_SERVICE_TAINT}=nodeshutdown:NoExecute"
    return tuple(
        (kubectl_command("taint", "node", it, taint, *flags), f"Only if {it} is permanently shut down.")
        for it in machines
    )
