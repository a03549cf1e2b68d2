"""Rules for an attempt that has a winner.

The recovering network consists of the winner and its joiners. The rules decide which nodes stop or join, when the
members are asked to accept the service, and when that network is lost. Once joiners exist, the network has its own
quorum. It then survives the winner's termination unless its quorum is provably lost.

In a dead end, the service reports that it waits for recovery shares, but CCF can no longer open it.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt, AttemptResult, Opening, Winner
from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import JoinFailures, NetworkStatus
from ccf_operator.ccf.node_responses import NetworkInfo
from ccf_operator.ccf.states import ServiceState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import WantedJoiners
from ccf_operator.domain.nodes.abort_causes import is_cause_of_abort_awaited
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.protection.unopened_service import were_members_asked
from ccf_operator.domain.quorum.quorum_loss import (
    QuorumLoss,
    has_lost_majority,
    judge_loss,
    possible_configurations,
)
from ccf_operator.domain.quorum.service import ServiceView, id_or_name, possibly_trusted, terminated_nodes, view_service
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep, awaited_step
from ccf_operator.domain.recovery.orphaned_joiners import are_joiners_orphaned, committed_nodes, was_never_open
from ccf_operator.domain.recovery.transitions import AttemptState
from ccf_operator.domain.recovery.two_services import is_old_service_discarded, request_service_choice
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.model.txid import TxID

JOINER_WAIT_LIMIT = timedelta(seconds=60)
"""How long a majority waits for a joiner that the members would have to trust later."""


DEAD_END_CONFIRMATION_TIME = timedelta(seconds=10)
"""How long a dead end must last to be confirmed. A node shows the same state briefly while it opens the service."""


def recovering_view(context: ReadOnlyContext) -> ServiceView:
    """Return the view of the recovering network from the answers of the winner and its joiners."""
    return view_service(context, context.winner.public_key, list(recovering_nodes(context)))


def service_status(observed: ServiceView) -> str | None:
    """Return the status of the recovering service as its primary reports it."""
    return (
        observed.leader.network.service_status
        if observed.leader is not None and observed.leader.network is not None
        else None
    )


def losers(status: NetworkStatus, attempt: Attempt, winner: Winner) -> list[NodeRecord]:
    """Return the candidate nodes that were not chosen.

    This includes those of earlier attempts, because the members could still open their services.
    """
    return [
        r
        for r in status.nodes
        if r.attempt is not None
        and r.command is Command.RECOVER
        and r.name != winner.node
        and (r.attempt == attempt.number or not _was_given_up_as_lost(status, r))
    ]


def _was_given_up_as_lost(status: NetworkStatus, record: NodeRecord) -> bool:
    """Return whether a node is the winner of an attempt whose network provably can no longer be opened."""
    return any(
        past.number == record.attempt
        and past.result is AttemptResult.SUPERSEDED
        and past.winner_volume == record.volume
        for past in status.history
    )


def joiners(nodes: list[NodeRecord], attempt: Attempt) -> list[NodeRecord]:
    """Return the joiners of the attempt."""
    return [r for r in nodes if r.attempt == attempt.number and r.command is Command.JOIN]


def recovering_nodes(context: ReadOnlyContext) -> Iterator[NodeRecord]:
    """Yield the winner and its joiners."""
    yield from (r for r in context.status.nodes if r.name == context.winner.node)
    yield from joiners(context.status.nodes, context.attempt)


def shows_acceptance(observed: ServiceView) -> bool:
    """Return whether any node of the recovering network reports that the members have accepted the service."""
    reported = {a.network.service_status for a in observed.answers.values() if a.network is not None}
    return bool(reported - {ServiceState.RECOVERING})


def may_have_been_accepted(context: ReadOnlyContext) -> bool:
    """Return whether the members may have accepted the recovered service.

    If an acceptance was seen earlier, the result is True. Otherwise, the primary's answer decides. Without a primary,
    the result is True if the members had an opportunity to accept.
    """
    awaits = awaited_step(recovering_view(context))
    if awaits not in (None, AwaitedStep.ACCEPT_SERVICE):
        return True
    return allows_acceptance(context.attempt, context.now, has_primary=awaits is not None)


def allows_acceptance(attempt: Attempt, now: datetime, *, has_primary: bool) -> bool:
    """Return whether the record of an attempt shows an acceptance, or cannot rule one out for lack of a primary."""
    return attempt.timeline.accepted_at is not None or (not has_primary and _may_have_been_opened(attempt, now))


@dataclass(frozen=True)
class UnopenableNetwork:
    """The reason why a recovering network can no longer be opened.

    If the members may have opened it earlier, `opening` states how likely that is.
    """

    why: str
    opening: Opening | None = None


def find_unopenable_network(context: ReadOnlyContext, observed: ServiceView) -> UnopenableNetwork | None:
    """Return why the recovering network can no longer be opened, if this reconcile alone proves that."""
    loss, network = judge_recovering_loss(context, observed), list(recovering_nodes(context))
    if any(is_cause_of_abort_awaited(context, record) for record in network):
        return None  # The next attempt must know whether the ledger was the cause (rule 50).
    if loss.proven:
        possible = context.attempt.network is not None and _may_have_been_opened(context.attempt, context.now)
        return UnopenableNetwork(
            join_sentences("The recovered service has lost its quorum.", loss.why, *_ccf_failures(context)),
            Opening.POSSIBLE if possible else Opening.DOUBTFUL,
        )
    if _needs_terminated_nodes(context, observed):
        return UnopenableNetwork("A joiner terminated after it was trusted, and no quorum can form without it.")
    if observed.primary is None and are_joiners_orphaned(context, network):
        never_open = was_never_open(context, network)
        return UnopenableNetwork(
            join_sentences(
                "Too many nodes of the recovered service terminated before the joiners received the ledger, so no "
                "joiner can become primary.",
                "The service was never open." if never_open else "The service may have been open.",
                *_ccf_failures(context),
            ),
            None if never_open else Opening.POSSIBLE,
        )
    return None


def _ccf_failures(context: ReadOnlyContext) -> list[str]:
    """Describe each node of the attempt on which CCF failed, such as on an undecryptable ledger (CCF facts §4.6)."""
    return [
        f"Node {record.name} on volume {record.volume} failed: {why}"
        for record in context.status.nodes
        if record.attempt == context.attempt.number
        and record.ended is not None
        and (why := describe_ccf_failure(record.ended)) is not None
    ]


def _may_have_been_opened(attempt: Attempt, now: datetime) -> bool:
    """Return whether the members had an opportunity to open the service.

    They may have been asked to. They may also have acted on their own while the operator was not running.
    """
    asked = were_members_asked(attempt) or attempt.timeline.accepted_at is not None
    return asked or now - (attempt.timeline.chosen_at or now) > JOINER_WAIT_LIMIT


def judge_recovering_loss(context: ReadOnlyContext, observed: ServiceView) -> QuorumLoss:
    """Return whether the recovering network has provably lost its quorum."""
    winner = context.winner
    record = context.status.node(winner.node)
    if observed.primary is not None:
        return QuorumLoss(False, f"Node {observed.primary} is the primary and has a quorum.")
    if all(one.ended is not None for one in recovering_nodes(context)):
        # Some nodes may have terminated before their IDs were known.
        return QuorumLoss(True, "All nodes of the recovered service have terminated.")
    known = context.attempt.network
    alone = {id_or_name(record)} if record is not None else set()
    committed = set(known.nodes) if known is not None else alone
    reported = committed.union(*known.pending) if known is not None else committed
    maybe = possibly_trusted(context, observed, reported, joiners(context.status.nodes, context.attempt))
    possible = possible_configurations(committed, [set(p) for p in known.pending] if known else [], maybe)
    return judge_loss(possible, terminated_nodes(context.status.nodes), observed.testimonies())


def _needs_terminated_nodes(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Return whether the recovering network is unopened and can never commit again, because trusted nodes terminated.

    Every running node of its configurations must report that the members have not accepted the service, and must list
    an active configuration that has lost its majority. CCF needs a quorum in every active configuration, and it does
    not withdraw a configuration (CCF facts §0.9).

    The result is False if the committed configuration has lost its majority too. The terminated nodes could then have
    opened the service without any running node knowing of it.
    """
    ended = terminated_nodes(context.status.nodes)
    if has_lost_majority(committed_nodes(context, list(recovering_nodes(context))), ended):
        return False
    living = [r for r in recovering_nodes(context) if r.ended is None and r.stop is None]
    named, first = named_nodes(context.attempt), context.winner.node
    reported = [observed.answers.get(r.name) for r in living if r.node_id in named or r.name == first]
    return bool(reported) and all(
        answers is not None
        and answers.network is not None
        and answers.network.service_status == ServiceState.RECOVERING
        and answers.consensus is not None
        and any(has_lost_majority(config.nodes, ended) for config in answers.consensus.configs)
        for answers in reported
    )


def named_nodes(attempt: Attempt) -> set[str]:
    """Return the IDs of the nodes in any recorded configuration of the recovering network."""
    return set(attempt.network.nodes).union(*attempt.network.pending) if attempt.network is not None else set()


def commit_at_dead_end(observed: ServiceView) -> TxID | None:
    """Return the primary's last committed TxID if the network seems to be in a dead end, and None otherwise.

    In a dead end, the ledger is decrypted but the service still reports that it waits for recovery shares. Only a node
    that was primary when it finished decrypting opens the service, so a primary that is elected later never does.
    """
    leader = observed.leader
    return leader.commit if leader is not None and awaited_step(observed) is AwaitedStep.DEAD_END else None


def confirm_dead_end(attempt: Attempt, observed: ServiceView, now: datetime) -> UnopenableNetwork | None:
    """Return why the network cannot be opened if it has been in a dead end for long enough, and None otherwise.

    In a dead end, the service reports that it waits for recovery shares although the ledger is decrypted. A node also
    shows that state briefly while it opens the service, so one reconcile proves nothing. Every reconcile during
    `DEAD_END_CONFIRMATION_TIME` must see the state, with the same primary in the same view.
    """
    if attempt.stuck_since is None or now - attempt.stuck_since <= DEAD_END_CONFIRMATION_TIME:
        return None
    return UnopenableNetwork(
        "The recovery shares were submitted, but the primary terminated before the opening was committed. No other "
        f"node can open the service. Its commit point advanced from {attempt.stuck_at} to {observed.commit()}, but it "
        "never opened to clients."
    )


def state_while_loss_is_unproven(context: ReadOnlyContext, base: ServiceView, loss: QuorumLoss) -> AttemptState:
    """Return what an attempt with a winner waits for while the old service's quorum loss is not proven."""
    phase = context.attempt.phase
    if is_old_service_discarded(context.attempt, context.uid):
        message = f"The operator is stopping the remaining nodes of the old service. {loss.why}"
        return AttemptState(phase, Reason.LOSS_DOUBTED, message)
    if may_have_been_accepted(context):
        return request_service_choice(context, base, loss)
    return AttemptState(phase, Reason.LOSS_DOUBTED, f"The recovery waits until the quorum loss is proven. {loss.why}")


def trusted_nodes(status: NetworkStatus, attempt: Attempt, observed: ServiceView) -> list[NodeRecord]:
    """Return the attempt's nodes that respond and are in the newest configuration of its network."""
    trusted = observed.trusted
    mine = (record for record in status.live_nodes() if record.attempt == attempt.number)
    return [record for record in mine if record.name in observed.answers and record.node_id in trusted]


def admitting_primary(status: NetworkStatus, observed: ServiceView) -> NodeRecord | None:
    """Return the primary if the members have not accepted the service yet.

    Only until then does CCF trust joiners automatically (CCF facts §7.1).
    """
    is_recovering = service_status(observed) == ServiceState.RECOVERING
    return status.node(observed.primary or "") if is_recovering else None


def missing_joiners(context: ReadOnlyContext, target: NodeRecord, network: NetworkInfo) -> WantedJoiners:
    """Return the joiners to add to the recovering network. `target` is its primary, which reported `network`."""
    missing = context.spec.nodes - sum(r.ended is None and r.stop is None for r in recovering_nodes(context))
    return WantedJoiners(missing, target, network.service_certificate, context.node_spec, context.attempt.number)


def snapshot_that_joiners_lack(failures: JoinFailures | None, attempt: Attempt) -> int | None:
    """Return the seqno of the snapshot that the winner started from, if the last joiner failed for lack of a snapshot.

    The next attempt then recovers without a snapshot, because a winner that replays the entire ledger admits such
    joiners. The operator does not end the current attempt for this reason, because the members can open its service at
    any time. Only an administrator may abort it (rules 13 and 15 in docs/development/recovery-rules.md).
    """
    winner = attempt.winner
    if winner is None or failures is None or not failures.no_snapshot:
        return None
    if failures.last_at < (attempt.timeline.chosen_at or winner.chosen_at):
        return None
    candidate = attempt.candidate_of(winner.node)
    return candidate.snapshot if candidate is not None else None
