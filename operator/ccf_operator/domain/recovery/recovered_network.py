"""What is decided after the choice: who goes, who joins, when members are asked, when the network is lost again.

Once joiners exist the recovering network is a network of its own: the winner's death is a loss only if that network's
quorum is provably lost.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, AttemptResult, Opening, Winner
from ccf_operator.api.node_status import Command, NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.status import JoinFailures, NetworkStatus
from ccf_operator.ccf.node_responses import NetworkInfo
from ccf_operator.ccf.states import ServiceState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import WantedJoiners
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss, cannot_form_again, judge_loss, possible_configurations
from ccf_operator.domain.quorum.service import (
    ServiceView,
    id_or_name,
    possibly_trusted,
    terminated_nodes,
    view_service,
)
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep, awaited_step
from ccf_operator.domain.recovery.orphaned_joiners import are_joiners_orphaned, committed_nodes, was_never_open
from ccf_operator.domain.recovery.transitions import AttemptState
from ccf_operator.domain.recovery.two_services import ask_which_goes_on, has_given_up_the_old
from ccf_operator.model.txid import TxID

JOINER_PATIENCE = timedelta(seconds=60)
"""How long members are kept waiting for a joiner none of whose containers has started."""

DEAD_END_PATIENCE = timedelta(seconds=10)
"""How long the state that CCF cannot leave must have been seen: a node passes through it when it opens the service."""


def recovering_view(context: ReadOnlyContext) -> ServiceView:
    """The recovering network, as the winner and its joiners show it."""
    return view_service(context, context.winner.public_key, list(_network(context)))


def service_status(observed: ServiceView) -> str | None:
    """The recovering service's status as its primary says it."""
    return (
        observed.leader.network.service_status
        if observed.leader is not None and observed.leader.network is not None
        else None
    )


def losers(status: NetworkStatus, attempt: Attempt, winner: Winner) -> list[NodeRecord]:
    """The candidates that were not chosen; those of earlier attempts too, which members could open as well."""
    return [
        r
        for r in status.nodes
        if r.attempt is not None
        and r.command is Command.RECOVER
        and r.name != winner.node
        and (r.attempt == attempt.number or not _was_given_up_as_lost(status, r))
    ]


def _was_given_up_as_lost(status: NetworkStatus, record: NodeRecord) -> bool:
    """Whether it is the winner of an attempt whose network provably can never be opened any more."""
    return any(
        past.number == record.attempt
        and past.result is AttemptResult.SUPERSEDED
        and past.winner_volume == record.volume
        for past in status.history
    )


def joiners(nodes: list[NodeRecord], attempt: Attempt) -> list[NodeRecord]:
    """The joiners of the attempt."""
    return [r for r in nodes if r.attempt == attempt.number and r.command is Command.JOIN]


def _network(context: ReadOnlyContext) -> Iterator[NodeRecord]:
    yield from (r for r in context.status.nodes if r.name == context.winner.node)
    yield from joiners(context.status.nodes, context.attempt)


def shows_acceptance(observed: ServiceView) -> bool:
    """Whether a node of the recovering network says that it is beyond waiting for the members' votes."""
    said = {a.network.service_status for a in observed.answers.values() if a.network is not None}
    return bool(said - {ServiceState.RECOVERING})


def may_have_been_accepted(context: ReadOnlyContext) -> bool:
    """Whether the members may have accepted the recovered service; its living primary can say that they have not."""
    awaits = awaited_step(recovering_view(context))
    if context.attempt.timeline.accepted_at is not None:
        return True
    if awaits is None:
        return _may_have_been_opened(context.attempt, context.now)
    return awaits is not AwaitedStep.ACCEPT_SERVICE


@dataclass(frozen=True)
class Hopeless:
    """Why a recovering network can never be opened any more, and, where the members may have opened it before that, how
    sure that is."""

    why: str
    opening: Opening | None = None


def find_hopeless(context: ReadOnlyContext, observed: ServiceView) -> Hopeless | None:
    """What this pass alone proves about the nodes of the network."""
    loss, network = judge_recovering_loss(context, observed), list(_network(context))
    if loss.proven:
        possible = context.attempt.network is not None and _may_have_been_opened(context.attempt, context.now)
        return Hopeless(
            f"the recovering network is lost: {loss.why}{_who_gave_up(context)}",
            Opening.POSSIBLE if possible else Opening.DOUBTFUL,
        )
    if _waits_for_the_dead(context, observed):
        return Hopeless("a joiner ended once it was trusted, and no quorum can form without it")
    if observed.primary is None and are_joiners_orphaned(context, network):
        never_open = was_never_open(context, network)
        return Hopeless(
            "too many nodes of the recovered service ended before its joiners had its ledger, and none of these can "
            f"lead it; it {'was never' if never_open else 'may have been'} open{_who_gave_up(context)}",
            None if never_open else Opening.POSSIBLE,
        )
    return None


def _who_gave_up(context: ReadOnlyContext) -> str:
    """What its nodes said that ended by themselves, as on a ledger that cannot be decrypted (CCF facts §4.6)."""
    said = [
        f"{record.name} on {record.volume}: {why}"
        for record in context.status.nodes
        if record.attempt == context.attempt.number
        and record.ended is not None
        and (why := describe_ccf_failure(record.ended)) is not None
    ]
    return f" ({'; '.join(said)})" if said else ""


def were_members_asked(attempt: Attempt) -> bool:
    """Whether the members are asked to accept the recovered service, or were before another candidate came back."""
    return attempt.phase is AttemptPhase.AWAITING_MEMBERS or attempt.timeline.joined_at is not None


def _may_have_been_opened(attempt: Attempt, now: datetime) -> bool:
    """Whether members had the time: they were asked, or need not wait for it while the operator is away."""
    asked = were_members_asked(attempt) or attempt.timeline.accepted_at is not None
    return asked or now - (attempt.timeline.chosen_at or now) > JOINER_PATIENCE


def judge_recovering_loss(context: ReadOnlyContext, observed: ServiceView) -> QuorumLoss:
    """Whether the recovering network has provably lost its quorum."""
    winner = context.winner
    record = context.status.node(winner.node)
    if observed.primary is not None:
        return QuorumLoss(False, f"{observed.primary} leads with a majority")
    if all(one.ended is not None for one in _network(context)):
        return QuorumLoss(True, "all its nodes have ended")  # of some perhaps before anybody knew their ids
    known = context.attempt.network
    alone = {id_or_name(record)} if record is not None else set()
    committed = set(known.nodes) if known is not None else alone
    reported = committed.union(*known.pending) if known is not None else committed
    maybe = possibly_trusted(context, observed, reported, joiners(context.status.nodes, context.attempt))
    possible = possible_configurations(committed, [set(p) for p in known.pending] if known else [], maybe)
    return judge_loss(possible, terminated_nodes(context.status.nodes), observed.testimonies())


def _waits_for_the_dead(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Whether all that live of the network say that they wait for nodes that have ended, and that it never opened.

    A quorum is needed in every active configuration, and one that was set is not taken back (CCF facts §0.9). That the
    committed one could still form a majority makes their word good: one of them would know of an opening.
    """
    ended = terminated_nodes(context.status.nodes)
    if cannot_form_again(committed_nodes(context, list(_network(context))), ended):
        return False
    living = [r for r in _network(context) if r.ended is None and r.stop is None]
    named, first = named_nodes(context.attempt), context.winner.node
    said = [observed.answers.get(r.name) for r in living if r.node_id in named or r.name == first]
    return bool(said) and all(
        answers is not None
        and answers.network is not None
        and answers.network.service_status == ServiceState.RECOVERING
        and answers.consensus is not None
        and any(cannot_form_again(config.nodes, ended) for config in answers.consensus.configs)
        for answers in said
    )


def named_nodes(attempt: Attempt) -> set[str]:
    """CCF ids of the nodes in any configuration on record of the recovering network."""
    return set(attempt.network.nodes).union(*attempt.network.pending) if attempt.network is not None else set()


def commit_at_dead_end(observed: ServiceView) -> TxID | None:
    """Return the primary's commit point if the network seems to be in the state that CCF cannot leave.

    Only a node that was primary when it finished reading the ledger could open the service from there.
    """
    leader = observed.leader
    return leader.commit if leader is not None and awaited_step(observed) is AwaitedStep.DEAD_END else None


def confirm_dead_end(attempt: Attempt, observed: ServiceView, now: datetime) -> Hopeless | None:
    """Return the proof of a dead end, once the network has stayed in one for long enough.

    One pass proves nothing: a node passes through this state when it opens the service. Two passes that see one
    primary in one view, with all the time between them that it would have needed, and every pass between them the same,
    do.
    """
    if attempt.stuck_since is None or now - attempt.stuck_since <= DEAD_END_PATIENCE:
        return None
    return Hopeless(
        "the shares were submitted, but whoever was to open the service ended before that was committed, and no "
        "node of it can open it any more (CCF facts §8.8); it was never open: "
        f"{attempt.stuck_at} to {observed.commit()} have been seen committed since"
    )


def state_while_loss_is_unproven(context: ReadOnlyContext, base: ServiceView, loss: QuorumLoss) -> AttemptState:
    """Return what an attempt with a winner waits for while the old service's quorum loss is not proven."""
    phase = context.attempt.phase
    if has_given_up_the_old(context.attempt, context.uid):
        message = f"what is left of the service before it is being ended: {loss.why}"
        return AttemptState(phase, Reason.LOSS_DOUBTED, message)
    if may_have_been_accepted(context):
        return ask_which_goes_on(context, base, loss)
    return AttemptState(phase, Reason.LOSS_DOUBTED, f"nothing more is done while {loss.why}")


def trusted_nodes(status: NetworkStatus, attempt: Attempt, observed: ServiceView) -> list[NodeRecord]:
    """Nodes of the attempt that answer, and are in the newest configuration of its network."""
    trusted = observed.trusted
    mine = (record for record in status.live_nodes() if record.attempt == attempt.number)
    return [record for record in mine if record.name in observed.answers and record.node_id in trusted]


def admitting_primary(status: NetworkStatus, observed: ServiceView) -> NodeRecord | None:
    """The primary as long as the members have not voted: CCF trusts joiners at once then, and not after (CCF facts
    §7.1)."""
    is_recovering = service_status(observed) == ServiceState.RECOVERING
    return status.node(observed.primary or "") if is_recovering else None


def missing_joiners(context: ReadOnlyContext, target: NodeRecord, network: NetworkInfo) -> WantedJoiners:
    """The joiners that the recovering network lacks; `target` is its primary, and says `network`."""
    missing = context.spec.nodes - sum(r.ended is None and r.stop is None for r in _network(context))
    return WantedJoiners(missing, target, network.service_certificate, context.node_spec, context.attempt.number)


def snapshot_that_joiners_lack(failures: JoinFailures | None, attempt: Attempt) -> int | None:
    """Seqno of the snapshot that the winner has started from, where the last of its joiners failed for want of one.

    A winner that reads the ledger from its first entry would admit it. This one lives, and its members may open it at
    any moment, asked or not: so only a person ends the attempt for that (rules 13 and 15).
    """
    winner = attempt.winner
    if winner is None or failures is None or not failures.no_snapshot or failures.last_at < winner.chosen_at:
        return None
    return next((one.snapshot for one in attempt.candidates if one.node == winner.node), None)


def are_joiners_settled(context: ReadOnlyContext) -> bool:
    """Whether members are kept waiting for no joiner any more, neither one that is there nor one that is missing."""
    living = [r for r in _network(context) if r.ended is None and r.stop is None]
    short = len(living) < context.spec.nodes
    chosen = context.attempt.timeline.chosen_at or context.now
    return not awaited_joiners(context) and (not short or context.now - chosen > JOINER_PATIENCE)


def awaited_joiners(context: ReadOnlyContext) -> list[NodeRecord]:
    """The joiners that members are kept waiting for: that have not caught up, and may still do so soon."""
    deadline = context.spec.recovery.candidate_deadline
    return [
        r
        for r in joiners(context.status.nodes, context.attempt)
        if r.ended is None
        and r.stop is None
        and r.joined_at is None
        and context.now - r.planned_at <= (deadline if _is_at_work(context, r) else JOINER_PATIENCE)
    ]


def _is_at_work(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a joiner runs, or its `stage` gathers what it starts from."""
    pod = context.pod(record)
    return pod is not None and (pod.ccf.running or pod.stage.running)
