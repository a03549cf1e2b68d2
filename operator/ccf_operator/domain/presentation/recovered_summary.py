"""Builds the messages for a disaster recovery from the choice of the winner until the service is open."""

from collections.abc import Iterator, Sequence
from datetime import datetime

from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.backup_text import describe_backups, restored_backups
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.certificates import expiring_certificates
from ccf_operator.domain.membership.joiner_planning import backoff_end
from ccf_operator.domain.nodes.liveness import is_running_unheard
from ccf_operator.domain.nodes.termination import may_be_running
from ccf_operator.domain.nodes.unreported import unreported_nodes
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.hold_summary import describe_unreachable_nodes
from ccf_operator.domain.presentation.loss_summary import describe_current_recovery
from ccf_operator.domain.presentation.machine_advice import advise_on_machines, release_machines
from ccf_operator.domain.presentation.member_instructions import (
    how_to_open,
    how_to_submit_shares,
    proposals_so_far,
    share_if_agent_refuses,
    shares_so_far,
)
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    clock_time,
    decision_step,
    for_members,
    for_person,
    listed,
    optional,
)
from ccf_operator.domain.presentation.network_advice import check_operator_network
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles
from ccf_operator.domain.presentation.processor_advice import advise_on_refused_processor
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
    named_nodes,
    snapshot_that_joiners_lack,
)
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model import names


def loss_doubted(context: ReadOnlyContext) -> Message:
    return _about_winner(context, context.attempt.message).with_advice(advise_on_doubt(context))


def two_services(context: ReadOnlyContext) -> Message:
    return _about_winner(context, context.attempt.message).with_advice(advise_on_two_services(context))


def no_primary(context: ReadOnlyContext) -> Message:
    message = _about_winner(
        context, f"The recovered service has had no primary{_since(context.attempt.leaderless_since)}."
    )
    return message.with_details(describe_unreachable_nodes(context)).with_advice(_advise_on_hung_nodes(context))


def joining(context: ReadOnlyContext, awaited: Sequence[str]) -> Message:
    failures = _describe_failed_joiners(context)
    if not awaited:
        message = _about_winner(context, "Nodes are joining the recovered service.", failures)
        return _offer_replay(context, message.with_advice(advise_on_refused_processor(context)))
    message = _about_winner(
        context,
        f"The operator is waiting for {listed('node', awaited)} to join the recovered service.",
        failures,
        describe_problems(context, joiners(context.status.nodes, context.attempt)),
    )
    return _offer_replay(context, message.with_advice(advise_on_silent_nodes(context)))


def losers_remain(context: ReadOnlyContext, remaining: Sequence[str]) -> Message:
    message = _about_winner(
        context,
        f"{listed('Candidate', remaining)} must terminate before the members are asked to accept the service, so that "
        "they are never offered two services.",
    )
    return _offer_replay(
        context, message.with_advice(release_machines(context, losers(context.status, context.attempt, context.winner)))
    )


def electing(context: ReadOnlyContext) -> Message:
    return _about_winner(context, "The nodes are electing a primary. The members can continue after the election.")


def awaiting_members(context: ReadOnlyContext, service: ServiceView, awaited: AwaitedStep) -> Message:
    message = _describe_awaited_step(context, service, awaited).with_details(describe_current_recovery(context))
    return _offer_replay(context, message.with_details(*_describe_missing_nodes(context, awaited)))


def _about_winner(context: ReadOnlyContext, *details: str) -> Message:
    """Return a message that names the winner and continues with the details."""
    number, winner = context.attempt.number, context.winner
    chosen = f"Recovery attempt {number} chose the ledger on volume {winner.volume} (TxID {winner.tx_id})."
    return Message(chosen).with_details(*details)


def _advise_on_hung_nodes(context: ReadOnlyContext) -> Message:
    living = [
        r
        for r in (context.status.node(context.winner.node), *joiners(context.status.nodes, context.attempt))
        if r and may_be_running(r)
    ]
    if unclear := unreported_nodes(context, living):
        return release_machines(context, unclear)
    gone = [record for record in living if (pod := context.pod(record)) is None or pod.deleting]
    if gone and gone == living:
        return release_machines(context, gone)
    return _advise_termination(context, living, gone)


def _advise_termination(context: ReadOnlyContext, living: list[NodeRecord], gone: list[NodeRecord]) -> Message:
    """Advise deleting the pods of the `living` nodes. Those in `gone` have no pod left to delete."""
    pods = [record.name for record in living if record not in gone]
    delete = offers.delete_pods(context, pods) if pods else None
    unheard = [record for record in living if is_running_unheard(context, record)]
    condition = "Only if the network works and the nodes hang" if unheard else "If no primary is elected"
    text = f"{condition}, terminate the nodes. The operator then starts a new attempt{':' if delete else '.'}"
    stop = [Step(text, delete), *(advise_on_machines(context, gone) if gone else ())]
    if unheard:
        checks = check_operator_network(context, unheard)
        return for_person(ActionKind.FIX_NETWORK, *checks, *stop, targets=[record.name for record in unheard])
    return for_person(ActionKind.END_NODES, *stop, targets=[record.name for record in living], command=stop[0].command)


def _offer_replay(context: ReadOnlyContext, message: Message) -> Message:
    """Return `message`, with an offer to abort the attempt if joiners cannot get the snapshot that the winner requires.

    The next attempt then replays the whole ledger, so its joiners need no snapshot. Nothing is added if the members may
    already have accepted the service.
    """
    seqno = snapshot_that_joiners_lack(context.status.join_failures, context.attempt)
    if seqno is None or may_have_been_accepted(context):
        return message
    abort = decision_step(
        context,
        "If the joiner's history pod (<joiner>-history) cannot run, or the files that it sends cannot be verified, "
        "abort this attempt before the members vote. Then resume recovery. The next attempt starts without a "
        "snapshot, so joiners do not need one. To abort, run:",
        Action.ABORT,
        context.attempt.token,
    )
    return (
        message.with_details(
            f"The winner rejects joiners that start from before its snapshot at seqno {seqno}, and a joiner received "
            "no snapshot. Until one does, the service has too few nodes."
        )
        .with_advice(advise_on_obstacles(context.status.obstacles, context.namespace))
        .followed_by(optional(abort))
    )


def _describe_failed_joiners(context: ReadOnlyContext) -> str:
    retry_at = backoff_end(context, context.node_spec)
    retry = f"The operator starts the next joiner at {clock_time(retry_at)}." if retry_at is not None else None
    return join_sentences(describe_join_failures(context.status), retry)


def _describe_missing_nodes(context: ReadOnlyContext, awaited: AwaitedStep) -> Iterator[str]:
    nodes = [r for r in context.status.live_nodes() if r.attempt == context.attempt.number and r.stop is None]
    joined = sum(r.joined_at is not None for r in nodes)
    if joined < context.spec.nodes:
        yield f"{joined} of {context.spec.nodes} nodes have joined."
        yield _describe_failed_joiners(context)
    yield describe_unreachable_nodes(context)
    untrusted = (r for r in nodes if r.node_id not in named_nodes(context.attempt))
    late = [r.name for r in untrusted if r.command is Command.JOIN and r.joined_at is None]
    if late and awaited is not AwaitedStep.ACCEPT_SERVICE:
        yield f"{listed('Node', late)} did not join in time. The members trust late nodes after the service opens."
    if unusable := [one for one in expiring_certificates(context) if one.is_unusable(context.now)]:
        problem = "have expired" if unusable[0].valid_from is None else "are not valid yet"
        yield f"Nodes cannot join because certificates {problem}. See the CertificatesExpiring condition."


def _describe_awaited_step(context: ReadOnlyContext, service: ServiceView, awaited: AwaitedStep) -> Message:
    governance = context.status.governance
    primary = f"{service.primary}.{names.nodes_service(context.name)}.{context.namespace}"
    submit = offers.open_service(context, "submit-share")
    match awaited:
        case AwaitedStep.ACCEPT_SERVICE:
            identities = (
                "next_service_identity set to the certificate from /node/network and previous_service_identity set to "
                f"the certificate from /node/service/previous_identity, both read from {primary}"
            )
            open_service = offers.open_service(context, "open")
            steps = [
                *how_to_open(context, governance, identities),
                Step("After the proposal passes, recovery members without an agent must submit their shares:", submit),
            ]
            return (
                Message(
                    f"The ledger is recovered up to TxID {context.winner.tx_id}. The members must accept the recovered "
                    "service. There is no time limit."
                )
                .with_details(*describe_backups(restored_backups(context.status)), proposals_so_far(governance))
                .with_advice(for_members(ActionKind.ACCEPT_SERVICE, *steps, command=open_service.command))
            )
        case AwaitedStep.RECOVERY_SHARES:
            steps = [
                *share_if_agent_refuses(context),
                how_to_submit_shares(context, governance),
                Step(f"The shares go to the primary, {primary}. If the primary changes, submit them again."),
            ]
            return (
                Message(
                    "The members have accepted the recovered service. It needs recovery shares to decrypt its ledger."
                )
                .with_details(shares_so_far(governance.shares if governance is not None else None))
                .with_advice(for_members(ActionKind.SUBMIT_SHARES, *steps, command=submit.command))
            )
        case AwaitedStep.DECRYPTING:
            progress = decryption_progress(service)
            position = f" (seqno {progress.done} of {progress.target})" if progress is not None else ""
            return Message(
                f"The members have submitted enough recovery shares. CCF is decrypting the ledger{position}. The "
                "service then opens automatically."
            )
        case AwaitedStep.OPENING:
            return Message("The ledger is decrypted. The service opens when the transaction that opens it commits.")
        case AwaitedStep.DEAD_END:
            return Message(
                "The members submitted their recovery shares, but the node that had to open the service terminated. "
                f"The service has been stuck{_since(context.attempt.stuck_since)}, waiting for shares that it can no "
                "longer accept. If it stays stuck, the operator starts a new attempt, and the members must vote and "
                "submit their shares again."
            )


def _since(when: datetime | None) -> str:
    return f" since {clock_time(when)}" if when is not None else ""
