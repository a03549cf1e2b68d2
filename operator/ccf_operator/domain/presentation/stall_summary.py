"""Describes a service that has a quorum but fails its clients, and gives the steps that help."""

import json

from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.stall_status import ConnectionStall
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.phase.facts import Facts
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import ConditionState, Message, Step, for_person, optional
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.presentation.rekey_advice import describe_refusal, end_refusal
from ccf_operator.domain.presentation.silent_nodes_advice import start_recovery
from ccf_operator.domain.quorum.rekey_stall import RefusedEntries, find_refused_entries
from ccf_operator.domain.quorum.stalls import reported_stall, sole_voter
from ccf_operator.domain.recovery.next_attempt import survivors_to_keep
from ccf_operator.model import names
from ccf_operator.model.command_lines import one_per_line

_DEFAULT_LIMIT, _HIGHEST_LIMIT = 1000, 1_000_000
"""CCF's default soft limit, and the highest limit that the spec accepts."""
_HARD_MARGIN = 10


def summarize_stall(status: NetworkStatus) -> ConditionState | None:
    """Return the Ready condition of a stalled service, or None if there is no stall to report."""
    reason = reported_stall(status) if status.phase in (Phase.RUNNING, Phase.DEGRADED) else None
    if reason is Reason.COMMITS_STALLED and (alone := sole_voter(status)) is not None:
        problem = (
            f"The ledger of node {alone.name} has not reached its disk for at least a minute. No other node has its "
            "new transactions, and it refuses requests when its write queue is full."
        )
        return ConditionState(False, reason.value, problem)
    if reason is Reason.COMMITS_STALLED and (commits := status.commit_stall) is not None:
        problem = (
            f"No transaction after seqno {commits.seqno} has committed for at least a minute, because too few nodes "
            "acknowledge the entries that the primary has signed."
        )
        return ConditionState(False, reason.value, problem)
    if reason is Reason.CONNECTION_LIMIT_REACHED and (connections := status.connection_stall) is not None:
        problem = (
            f"Every serving node has been at its limit of {connections.limit} connections on the "
            f"{connections.interface} interface for at least a minute, so new connections fail."
        )
        return ConditionState(False, reason.value, problem)
    return None


def add_stall(facts: Facts, message: Message) -> Message:
    """Put a stall first in a message, and append its steps. They are optional while new nodes may end the stall."""
    stall = summarize_stall(facts.status)
    if stall is None:
        return message
    problem, kind = Message(stall.message), ActionKind.OTHER
    if facts.stall is Reason.COMMITS_STALLED:
        refused = find_refused_entries(facts.context, facts.service)
        if refused is not None:
            problem = problem.with_details(describe_refusal(refused))
            kind = ActionKind.END_NODES if refused.has_successors else kind
        steps, may_end = _commit_steps(facts, refused), facts.has_copying_voter
    else:
        assert facts.status.connection_stall is not None
        steps, may_end = _connection_steps(facts.context, facts.status.connection_stall), facts.is_rolling_out
    advice = optional(*steps) if may_end else for_person(kind, *steps)
    return problem.with_details(message.problem).followed_by(message).followed_by(advice)


def _commit_steps(facts: Facts, refused: RefusedEntries | None) -> list[Step]:
    context, steps = facts.context, []
    if refused is not None:
        steps.append(end_refusal(context, refused))
    if refused is not None and refused.is_logged:
        return steps if refused.has_successors else [*steps, *_recovery_steps(context)]
    if facts.has_copying_voter:
        steps.append(Step("A new node is copying the ledger. Wait while its log shows progress."))
    kubectl = commands_for(context).kubectl
    if (alone := sole_voter(facts.status)) is not None:
        repair = "Do not stop the node, because that can lose committed transactions. Repair its storage:"
        return [Step(repair, kubectl("describe", "pvc", alone.volume))]
    logs = (kubectl("logs", record.name, "-c", "ccf", "--tail=50") for record in context.status.current_nodes())
    check = (
        f"Check the backup nodes' disks, and that large packets pass between the nodes on port {names.NODE_PORT}. "
        "Commits resume when a majority catches up. To look for errors, run:"
    )
    return [*steps, Step(check, one_per_line(logs)), *_recovery_steps(context)]


def _recovery_steps(context: ReadOnlyContext) -> list[Step]:
    if survivors_to_keep(context):
        return []
    recover = (
        "No node can be replaced without a commit. If you cannot repair the cause, start a disaster recovery. It "
        "stops all nodes, changes the service certificate, and needs the members' votes and recovery shares:"
    )
    return [start_recovery(context, recover)]


def _connection_steps(context: ReadOnlyContext, stall: ConnectionStall) -> list[Step]:
    stop = Step("Stop or restart the client that holds the connections. The nodes then accept new ones immediately.")
    if stall.interface != "client":
        fields = f"maxOpenSessionsSoft and maxOpenSessionsHard of {stall.interface} in spec.extraInterfaces"
        return [stop, Step(f"If your clients need more connections, raise {fields}.")]
    steps = [stop]
    member = context.status.operator_member
    has_join_interfaces = all(record.join_port is not None for record in context.status.live_nodes())
    if member is None or not member.usable or not has_join_interfaces:
        steps.append(Step("A rollout needs free connections on this interface to add nodes, so free some first."))
    is_raised = (context.spec.client_interface.max_open_sessions_soft or _DEFAULT_LIMIT) > stall.limit
    soft = max(2 * stall.limit, _DEFAULT_LIMIT)
    if not is_raised and soft + _HARD_MARGIN <= _HIGHEST_LIMIT:
        limits = {"maxOpenSessionsSoft": soft, "maxOpenSessionsHard": soft + _HARD_MARGIN}
        patch = offers.change_setting(context, json.dumps({"spec": {"clientInterface": limits}}, separators=(",", ":")))
        steps.append(Step("If your clients need more connections, raise the limit, which starts a rollout:", patch))
    return steps
