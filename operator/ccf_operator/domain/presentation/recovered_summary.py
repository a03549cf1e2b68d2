"""The messages for a disaster recovery after the winner is chosen, until the recovered service is open."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime

from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import Command
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.certificates import expiring_certificates
from ccf_operator.domain.nodes.liveness import is_running_unheard
from ccf_operator.domain.nodes.termination import may_be_running
from ccf_operator.domain.nodes.unreported import unreported_nodes
from ccf_operator.domain.presentation.machine_advice import advise_on_machines, release_machines
from ccf_operator.domain.presentation.member_instructions import (
    how_to_open,
    how_to_submit_shares,
    proposals_so_far,
    shares_so_far,
)
from ccf_operator.domain.presentation.message import Message, Step, commands_for, for_members, for_person, optional
from ccf_operator.domain.presentation.network_advice import check_operator_network
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles
from ccf_operator.domain.presentation.recovery_summary import advise_on_doubt, advise_on_two_services
from ccf_operator.domain.presentation.silent_nodes_advice import (
    advise_on_silent_nodes,
    describe_join_failures,
    describe_problems,
)
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep, decryption_progress
from ccf_operator.domain.recovery.recovered_network import (
    joiners,
    losers,
    may_have_been_accepted,
    snapshot_that_joiners_lack,
)
from ccf_operator.model import names


def loss_doubted(context: ReadOnlyContext) -> Message:
    return Message(f"{_describe_winner(context)}; {context.attempt.message}").with_advice(advise_on_doubt(context))


def two_services(context: ReadOnlyContext) -> Message:
    message = Message(f"{_describe_winner(context)}; {context.attempt.message}")
    return message.with_advice(advise_on_two_services(context))


def no_primary(context: ReadOnlyContext) -> Message:
    since = _moment(context.attempt.leaderless_since)
    message = Message(f"{_describe_winner(context)}, but its network shows no primary since {since}")
    return message.with_advice(_advise_on_hung_nodes(context))


def joining(context: ReadOnlyContext, awaited: Sequence[str]) -> Message:
    winner, failures = _describe_winner(context), describe_join_failures(context.status)
    if not awaited:
        return _offer_replay(context, Message(f"{winner}; nodes are joining it").with_details(failures))
    message = (
        Message(f"{winner}; {', '.join(awaited)} join it")
        .with_details(failures, describe_problems(context, joiners(context.status.nodes, context.attempt)))
        .with_advice(advise_on_silent_nodes(context))
    )
    return _offer_replay(context, message)


def losers_remain(context: ReadOnlyContext, remaining: Sequence[str]) -> Message:
    message = Message(
        f"{_describe_winner(context)}; {', '.join(remaining)} must have ended before the members are asked, so that "
        "no two are offered"
    )
    return _offer_replay(
        context, message.with_advice(release_machines(context, losers(context.status, context.attempt, context.winner)))
    )


def electing(context: ReadOnlyContext) -> Message:
    return Message(f"{_describe_winner(context)}; its nodes elect a primary; then the members go on with it")


def awaiting_members(context: ReadOnlyContext, service: ServiceView, awaited: AwaitedStep) -> Message:
    message = _describe_awaited_step(context, service, awaited)
    return _offer_replay(context, message.with_details(*_describe_missing_nodes(context, awaited)))


def _describe_winner(context: ReadOnlyContext) -> str:
    return f"attempt {context.attempt.number}: {context.winner.volume} with {context.winner.tx_id} was chosen"


def _advise_on_hung_nodes(context: ReadOnlyContext) -> Message:
    living = [
        r
        for r in (context.status.node(context.winner.node), *joiners(context.status.nodes, context.attempt))
        if r and may_be_running(r)
    ]
    if unclear := unreported_nodes(context, living):
        return release_machines(context, unclear)
    gone = [record for record in living if context.pod(record) is None]
    pods = [record.name for record in living if record not in gone]
    delete = commands_for(context).delete_pods(pods) if pods else None
    ways = filter(None, (delete, advise_on_machines(context, gone) if gone else None))
    stop = f"end the nodes that hang, and a new attempt follows: {' ; '.join(ways)}"
    if unheard := [record for record in living if is_running_unheard(context, record)]:
        steps = Step(check_operator_network(context, unheard)), Step(f"Only if they hang: {stop}")
        return for_person(ActionKind.FIX_NETWORK, *steps, targets=[record.name for record in unheard])
    targets = [record.name for record in living]
    return for_person(ActionKind.END_NODES, Step(f"if it stays so, {stop}"), targets=targets, command=delete)


def _offer_replay(context: ReadOnlyContext, message: Message) -> Message:
    """If joiners get no snapshot and the attempt can still be aborted, offer a recovery that needs none."""
    seqno = snapshot_that_joiners_lack(context.status.join_failures, context.attempt)
    if seqno is None or may_have_been_accepted(context):
        return message
    step = Step(
        "if the pod <joiner>-history cannot be made to run, or sends what proves nothing, abort this attempt before "
        "the members vote, and then resume: the next one starts from no snapshot, so that joiners need none",
        commands_for(context).decide(Action.ABORT, context.attempt.token),
    )
    return (
        message.with_details(
            f"the winner admits nobody who starts before its snapshot at {seqno}, and a joiner got none: opened so, "
            "the service may stay short of nodes"
        )
        .with_advice(advise_on_obstacles(context.status.obstacles, context.namespace))
        .followed_by("But", optional(step))
    )


def _describe_missing_nodes(context: ReadOnlyContext, awaited: AwaitedStep) -> Iterator[str]:
    nodes = [r for r in context.status.live_nodes() if r.attempt == context.attempt.number and r.stop is None]
    joined = sum(r.joined_at is not None for r in nodes)
    if joined < context.spec.nodes:
        yield f"{joined} of {context.spec.nodes} nodes have joined"
    late = [r.name for r in nodes if r.command is Command.JOIN and r.joined_at is None]
    if late and awaited is not AwaitedStep.ACCEPT_SERVICE:
        yield f"{', '.join(late)} came too late: members trust such nodes once the service is open"
    if any(one.at <= context.now for one in expiring_certificates(context)):
        yield "nobody can join for certificates have run out: condition CertificatesExpiring says how to renew them"


def _describe_awaited_step(context: ReadOnlyContext, service: ServiceView, awaited: AwaitedStep) -> Message:
    commands, governance = commands_for(context), context.status.governance
    primary = f"{service.primary}.{names.nodes_service(context.name)}.{context.namespace}"
    submit = commands.plugin("submit-share")
    match awaited:
        case AwaitedStep.ACCEPT_SERVICE:
            identities = (
                "next_service_identity = the certificate in /node/network and previous_service_identity = the one in "
                f"/node/service/previous_identity, at {primary}"
            )
            step = Step(f"members: {how_to_open(commands, governance, identities)}; then recovery members", submit)
            return Message(
                f"recovered {context.winner.tx_id}; the members must accept the new service"
                f"{proposals_so_far(governance)}; nothing times out"
            ).with_advice(for_members(ActionKind.ACCEPT_SERVICE, step, command=commands.plugin("open")))
        case AwaitedStep.RECOVERY_SHARES:
            step = Step(
                f"recovery members: {how_to_submit_shares(commands, governance)} (submit recovery shares at "
                f"{primary}), again if the primary has changed since"
            )
            return Message(
                "the members have accepted the recovered service; recovery shares are needed to decrypt its ledger"
                f"{shares_so_far(governance.shares if governance is not None else None)}"
            ).with_advice(for_members(ActionKind.SUBMIT_SHARES, step, command=submit))
        case AwaitedStep.DECRYPTING:
            progress = decryption_progress(service)
            position = f" (seqno {progress.done} of {progress.target})" if progress is not None else ""
            return Message(
                f"enough recovery shares were submitted; the ledger is being decrypted{position} and the service "
                "opens by itself"
            )
        case AwaitedStep.OPENING:
            return Message("the ledger is decrypted; the service opens once that has committed")
        case AwaitedStep.DEAD_END:
            return Message(
                "the shares were submitted, but whoever was to open the service has ended: it awaits shares that it "
                f"cannot take any more, since {_moment(context.attempt.stuck_since)}; if it stays so, a new attempt "
                "follows, for which the members vote and submit shares once more"
            )


def _moment(when: datetime | None) -> str:
    return f"{when:%H:%M:%S} UTC" if when is not None else "now"
