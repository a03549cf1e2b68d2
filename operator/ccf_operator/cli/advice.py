"""What happens next in a network, who must act, and the commands for it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from ccf_operator.api.governance_status import GovernanceStatus
from ccf_operator.api.node_status import PodState
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind, Actor
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import Phase
from ccf_operator.cli.formatting import sentence
from ccf_operator.cli.network import Network
from ccf_operator.domain.presentation.member_instructions import opening, yet_to_submit
from ccf_operator.kube.parsing import OUT_OF_SERVICE_TAINT
from ccf_operator.model.command_lines import kubectl_command, plugin_command

NOBODY = "nobody"
SEE_SENTENCE = ""
"""The sentence itself says who."""
MEMBERS = "the members"
ON_CALL = "whoever is on call"

_BY_ITSELF = {
    Phase.CREATING: "The operator starts the nodes.",
    Phase.RECOVERING: "The operator recovers the network; it will say when it needs someone.",
    Phase.AWAITING_MEMBERS: "The members have done their part; the service opens by itself.",
    Phase.DELETING: "The operator takes the network down; its volumes stay.",
}


@dataclass(frozen=True)
class Advice:
    """Who must act, what happens or must be done, and commands, each with what it is for."""

    who: str
    what: str
    commands: tuple[tuple[str, str], ...] = ()


def advise(network: Network, flags: Sequence[str] = ()) -> Advice:
    """The advice for the network's present phase. `flags` say where it is, as kubectl takes them."""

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
            "Each member acknowledges the state once; then one after the other accepts the opening, until a "
            "majority has.",
            (
                *([(command("ack", name), f"{', '.join(late)}, once")] if late else []),
                (command("open", name), _voters(governance) or "members, until it is open"),
            ),
        )
    if kind is ActionKind.SUBMIT_SHARES:
        return Advice(
            MEMBERS,
            "The recovered service is accepted. Recovery members submit their shares, so that its ledger can be "
            "decrypted.",
            (
                (
                    command("submit-share", name),
                    ", ".join(yet_to_submit(governance)) or "recovery members, up to the threshold",
                ),
            ),
        )
    if kind is ActionKind.ACCEPT_SERVICE:
        return Advice(
            MEMBERS,
            "One member after the other accepts the recovered service, until a majority has; then recovery members "
            "submit their shares.",
            (
                (command("open", name), _voters(governance) or "members: shows, checks and asks"),
                (command("submit-share", name), "then recovery members"),
            ),
        )
    if kind is ActionKind.DECIDE:
        return Advice(
            ON_CALL,
            "The operator needs a decision: see what it would do, what may be missing, and what can be decided.",
            ((command("recovery", "plan", name), "the choices, each with its command"),),
        )
    if status.orphaned_volumes is not None and any(volume.being_read for volume in status.orphaned_volumes.volumes):
        return Advice(NOBODY, sentence(status.next_step))
    if status.start is not None and status.start.ending_since is None:
        return Advice(
            NOBODY,
            "A person has started a recovery: the nodes are ended, and what they leave is recovered.",
            ((command("recovery", "abort", name), "calls it off, until nodes are being ended"),),
        )
    if phase in _BY_ITSELF and required is None:
        return Advice(NOBODY, _BY_ITSELF[phase])
    if required is not None and required.actor is Actor.MEMBERS:
        step = (command("proposals", name), "what has been proposed")
        if kind is ActionKind.VOTE_ON_PROPOSAL and required.targets:
            step = (command("vote", name, required.targets[0][:8], "yes"), "shows what it would do, and asks")
        elif kind is ActionKind.TRUST_OR_REMOVE_NODES and required.command is not None:
            step = (command("trust", name), "one proposes just that, the others vote for it")
        return Advice(SEE_SENTENCE, status.next_step, (step,))
    if kind is ActionKind.RELEASE_MACHINES and (machines := about_silent_machines(network, flags)):
        return Advice(
            ON_CALL,
            "Find out whether the silent nodes' machines still run. Silence proves nothing: say it of a machine that "
            "is off for good, and never of one that may still run.",
            (
                *machines,
                (command("recovery", "start", name), "if you cannot wait: ends all nodes, recovers what they leave"),
            ),
        )
    # Not by `required`: a blocked network may have something to say that asks nobody for anything.
    if status.next_step:
        return Advice(ON_CALL, sentence(status.next_step))
    return Advice(NOBODY, "Nothing needs to be done.")


def _voters(governance: GovernanceStatus | None) -> str:
    """Whose votes for the opening are missing; empty where nobody has proposed it, or nothing is known."""
    one = opening(governance) if governance is not None else None
    return f"{', '.join(one.missing)}: a vote for proposal {one.id[:8]}…" if one is not None and one.missing else ""


def about_silent_machines(network: Network, flags: Sequence[str]) -> tuple[tuple[str, str], ...]:
    """What can be said of silent nodes' machines while the loss of quorum is suspected: a command for each.

    Not of one that is Ready and whose node's container runs, as the operator has seen, nor of one whose kubelet has
    reported since that it does not; of none where the operator is cut off.
    """
    status, required = network.status, network.status.required_action
    if status.quorum.verdict is not Verdict.SUSPECTED or status.reason == Reason.OPERATOR_ISOLATED:
        return ()
    silent = required.targets if required is not None and required.kind is ActionKind.RELEASE_MACHINES else ()
    last_seen_running = (r for r in status.nodes if r.name in silent and r.state is PodState.RUNNING)
    dark = [r for r in last_seen_running if not (r.silence and r.silence.machine_ready)]
    machines = [r.machine.name for r in dark if r.machine is not None]
    taint = f"{OUT_OF_SERVICE_TAINT}=nodeshutdown:NoExecute"
    return tuple(
        (kubectl_command("taint", "node", it, taint, *flags), f"only if {it} is off for good") for it in machines
    )
