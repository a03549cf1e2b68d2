"""After the choice: losers go, joiners come, members are asked, and the service opens again.

Once joiners exist the recovering network is a network of its own: the winner's death is a loss only if that network's
quorum is provably lost.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import timedelta

from ccf_operator.api.attempt_status import Attempt, AttemptPhase, AttemptResult, Opening
from ccf_operator.api.node_status import Command, NodeRecord, StopReason
from ccf_operator.api.reasons import Reason
from ccf_operator.ccf.states import ServiceState
from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import plan_joiners
from ccf_operator.domain.membership.joiner_state import stop_failed_joiners
from ccf_operator.domain.membership.known_to_primary import update_joined, update_unknown_joiners
from ccf_operator.domain.nodes.termination import describe_ccf_failure
from ccf_operator.domain.quorum.loss import QuorumLoss, cannot_form_again, judge_loss, possible_configurations
from ccf_operator.domain.quorum.service import (
    ServiceView,
    possibly_trusted,
    terminated_nodes,
    updated_configuration,
    updated_high_water_mark,
    updated_service,
    view_service,
)
from ccf_operator.domain.recovery import lifecycle
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep, awaited_step
from ccf_operator.domain.recovery.orphaned_joiners import are_joiners_orphaned, committed_nodes, was_never_open
from ccf_operator.domain.recovery.transitions import move
from ccf_operator.domain.recovery.two_services import ask_which_goes_on, has_given_up_the_old

JOINER_PATIENCE = timedelta(seconds=60)
"""How long members are kept waiting for a joiner none of whose containers has started."""

DEAD_END_PATIENCE = timedelta(seconds=10)
"""How long the state that CCF cannot leave must have been seen: a node passes through it when it opens the service."""


def reconcile_recovered_network(context: Context, base: ServiceView, loss: QuorumLoss) -> ServiceView:
    """Take an attempt whose winner is chosen one pass further; the recovering network as seen.

    `base` and `loss` are of the service being recovered, in this very pass.
    """
    attempt = context.attempt
    observed = recovering_view(context)
    attempt.network = updated_configuration(attempt.network, context, observed)
    update_unknown_joiners(context, observed, joiners(context))
    attempt.leaderless_since = None if observed.primary is not None else attempt.leaderless_since or context.now
    _update_acceptance(context, observed)
    if base.primary is not None and not has_given_up_the_old(context) and not may_have_been_accepted(context):
        lifecycle.abandon_attempt(context, f"the quorum came back: {base.primary} leads")
    elif observed.is_open() and loss.proven:
        lifecycle.complete_attempt(context)
        context.status.service = updated_service(context, observed)
        context.status.high_water_mark = updated_high_water_mark(context, observed)
    elif not end_if_lost(context, observed):
        reconcile_joiners(context, observed, base, loss)
    return observed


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


def losers(context: ReadOnlyContext) -> list[NodeRecord]:
    """The candidates that were not chosen; those of earlier attempts too, which members could open as well."""
    return [
        r
        for r in context.status.nodes
        if r.attempt is not None
        and r.command is Command.RECOVER
        and r.name != context.winner.node
        and (r.attempt == context.attempt.number or not _was_given_up_as_lost(context, r))
    ]


def _was_given_up_as_lost(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether it is the winner of an attempt whose network provably can never be opened any more."""
    return any(
        past.number == record.attempt
        and past.result is AttemptResult.SUPERSEDED
        and past.winner_volume == record.volume
        for past in context.status.history
    )


def joiners(context: ReadOnlyContext) -> list[NodeRecord]:
    """The joiners of the attempt."""
    return [r for r in context.status.nodes if r.attempt == context.attempt.number and r.command is Command.JOIN]


def _network(context: ReadOnlyContext) -> Iterator[NodeRecord]:
    yield from (r for r in context.status.nodes if r.name == context.winner.node)
    yield from joiners(context)


def _update_acceptance(context: Context, observed: ServiceView) -> None:
    attempt = context.attempt
    context.status.service.status = service_status(observed) or context.status.service.status
    said = {a.network.service_status for a in observed.answers.values() if a.network is not None}
    if said - {ServiceState.RECOVERING}:
        attempt.timeline.accepted_at = attempt.timeline.accepted_at or context.now


def may_have_been_accepted(context: ReadOnlyContext) -> bool:
    """Whether the members may have accepted the recovered service; its living primary can say that they have not."""
    awaits = awaited_step(recovering_view(context))
    if context.attempt.timeline.accepted_at is not None:
        return True
    return _may_have_been_opened(context) if awaits is None else awaits is not AwaitedStep.ACCEPT_SERVICE


@dataclass(frozen=True)
class _Hopeless:
    """Why a recovering network can never be opened any more, and, where the members may have opened it before that, how
    sure that is."""

    why: str
    opening: Opening | None = None


def end_if_lost(context: Context, observed: ServiceView) -> bool:
    """End the attempt if its network can never be opened any more; returns whether it has ended."""
    attempt = context.attempt
    found = _find_hopeless(context, observed)
    if found is None and confirm_dead_end(context, observed):
        found = _Hopeless(
            "the shares were submitted, but whoever was to open the service ended before that was committed, and no "
            "node of it can open it any more (CCF facts §8.8); it was never open: "
            f"{attempt.stuck_at} to {observed.commit()} have been seen committed since"
        )
    if found is None:
        return False
    if found.opening is not None:
        lifecycle.record_prior_network(context, found.opening)
    lifecycle.supersede_attempt(context, found.why)
    return True


def _find_hopeless(context: ReadOnlyContext, observed: ServiceView) -> _Hopeless | None:
    """What this pass alone proves about the nodes of the network."""
    loss, network = judge_recovering_loss(context, observed), list(_network(context))
    if loss.proven:
        possible = context.attempt.network is not None and _may_have_been_opened(context)
        return _Hopeless(
            f"the recovering network is lost: {loss.why}{_who_gave_up(context)}",
            Opening.POSSIBLE if possible else Opening.DOUBTFUL,
        )
    if _waits_for_the_dead(context, observed):
        return _Hopeless("a joiner ended once it was trusted, and no quorum can form without it")
    if observed.primary is None and are_joiners_orphaned(context, network):
        never_open = was_never_open(context, network)
        return _Hopeless(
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


def _may_have_been_opened(context: ReadOnlyContext) -> bool:
    """Whether members had the time: they were asked, or need not wait for it while the operator is away."""
    attempt = context.attempt
    asked = were_members_asked(attempt) or attempt.timeline.accepted_at is not None
    return asked or context.now - (attempt.timeline.chosen_at or context.now) > JOINER_PATIENCE


def judge_recovering_loss(context: ReadOnlyContext, observed: ServiceView) -> QuorumLoss:
    """Whether the recovering network has provably lost its quorum."""
    winner = context.winner
    record = context.status.node(winner.node)
    if observed.primary is not None:
        return QuorumLoss(False, f"{observed.primary} leads with a majority")
    if all(one.ended is not None for one in _network(context)):
        return QuorumLoss(True, "all its nodes have ended")  # of some perhaps before anybody knew their ids
    known = context.attempt.network
    alone = {record.node_id or f"name:{winner.node}"} if record is not None else set()
    committed = set(known.nodes) if known is not None else alone
    told = committed.union(*known.pending) if known is not None else committed
    maybe = possibly_trusted(context, observed, told, joiners(context))
    possible = possible_configurations(committed, [set(p) for p in known.pending] if known else [], maybe)
    return judge_loss(possible, terminated_nodes(context), observed.testimonies())


def _waits_for_the_dead(context: ReadOnlyContext, observed: ServiceView) -> bool:
    """Whether all that live of the network say that they wait for nodes that have ended, and that it never opened.

    A quorum is needed in every active configuration, and one that was set is not taken back (CCF facts §0.9). That the
    committed one could still form a majority makes their word good: one of them would know of an opening.
    """
    ended = terminated_nodes(context)
    if cannot_form_again(committed_nodes(context, list(_network(context))), ended):
        return False
    living = [r for r in _network(context) if r.ended is None and r.stop is None]
    named, first = _named(context.attempt), context.winner.node
    said = [observed.answers.get(r.name) for r in living if r.node_id in named or r.name == first]
    return bool(said) and all(
        answers is not None
        and answers.network is not None
        and answers.network.service_status == ServiceState.RECOVERING
        and answers.consensus is not None
        and any(cannot_form_again(config.nodes, ended) for config in answers.consensus.configs)
        for answers in said
    )


def _named(attempt: Attempt) -> set[str]:
    return set(attempt.network.nodes).union(*attempt.network.pending) if attempt.network is not None else set()


def confirm_dead_end(context: Context, observed: ServiceView) -> bool:
    """Note since when the network waits where only a node could open it that was primary when its own reading ended;
    returns whether that is proven to be a dead end.

    One pass proves nothing: a node passes through this state when it opens the service. Two passes that see one
    primary in one view, with all the time between them that it would have needed, and every pass between them the same,
    do.
    """
    attempt = context.attempt
    leader = observed.leader
    if awaited_step(observed) is not AwaitedStep.DEAD_END or leader is None or leader.commit is None:
        attempt.stuck_since, attempt.stuck_at = None, None
        return False
    if attempt.stuck_at is None or attempt.stuck_at.view != leader.commit.view:
        attempt.stuck_since, attempt.stuck_at = context.now, leader.commit
        context.record_event(
            "DeadEndSuspected", f"attempt {attempt.number}: it awaits shares that it cannot take", warning=True
        )
    return attempt.stuck_since is not None and context.now - attempt.stuck_since > DEAD_END_PATIENCE


def reconcile_joiners(context: Context, observed: ServiceView, base: ServiceView, loss: QuorumLoss) -> None:
    """Losers go, joiners come, members are asked; all of it only as long as the loss is proven."""
    attempt = context.attempt
    attempt.reason, attempt.message = None, ""
    is_alone = all(record.ended is not None for record in losers(context))
    if not is_alone:  # even if all had ended: what somebody has said of a machine may prove wrong
        move(attempt, AttemptPhase.JOINING)
        attempt.timeline.losers_gone_at = None
    if not loss.proven:
        _hold_while_loss_is_unproven(context, base, loss)
        return
    for record in losers(context):
        record.stop = record.stop or StopReason.LOSER
    _stop_the_old(context.live_nodes())
    if observed.leader is not None:
        for record in _trusted_nodes(context, observed):
            update_joined(context, record, observed.leader)
    _ensure_joiners(context, observed)
    if not is_alone:
        return
    attempt.timeline.losers_gone_at = attempt.timeline.losers_gone_at or context.now
    if attempt.phase is AttemptPhase.JOINING and observed.leader is not None and _joiners_settled(context):
        move(attempt, AttemptPhase.AWAITING_MEMBERS)
        attempt.timeline.joined_at = context.now
        context.record_event(
            "AwaitingMembers", f"attempt {attempt.number}: the members must accept the recovered service"
        )


def _hold_while_loss_is_unproven(context: Context, base: ServiceView, loss: QuorumLoss) -> None:
    """Nothing is destroyed or offered, but what a person has given up."""
    attempt = context.attempt
    if has_given_up_the_old(context):
        _stop_the_old(context.live_nodes())
        attempt.reason = Reason.LOSS_DOUBTED
        attempt.message = f"what is left of the service before it is being ended: {loss.why}"
    elif may_have_been_accepted(context):
        ask_which_goes_on(context, base, loss)
    else:
        attempt.reason, attempt.message = Reason.LOSS_DOUBTED, f"nothing more is done while {loss.why}"


def _stop_the_old(live_nodes: Iterable[NodeRecord]) -> None:
    """What is left of the lost service can commit nothing: it goes, now or when its machine is back."""
    for record in live_nodes:
        if record.attempt is None and record.stop is None:
            record.stop, record.serving = StopReason.FENCED, False


def _trusted_nodes(context: ReadOnlyContext, observed: ServiceView) -> list[NodeRecord]:
    """Nodes of the attempt that answer, and are in the newest configuration of its network."""
    trusted = observed.trusted
    mine = (record for record in context.live_nodes() if record.attempt == context.attempt.number)
    return [record for record in mine if record.name in observed.answers and record.node_id in trusted]


def _ensure_joiners(context: Context, observed: ServiceView) -> None:
    """Joiners before the members vote: CCF trusts them at once then, and not after (CCF facts §7.1)."""
    attempt = context.attempt
    target, leader = context.status.node(observed.primary or ""), observed.leader
    if (
        target is None
        or leader is None
        or leader.network is None
        or service_status(observed) != ServiceState.RECOVERING
    ):
        return
    stop_failed_joiners(context, joiners(context), observed, _named(attempt))
    there = sum(r.ended is None and r.stop is None for r in _network(context))
    missing = context.spec.nodes - there
    plan_joiners(context, missing, target, leader.network.service_certificate, attempt.number)


def _joiners_settled(context: ReadOnlyContext) -> bool:
    living = [r for r in _network(context) if r.ended is None and r.stop is None]
    short = len(living) < context.spec.nodes
    chosen = context.attempt.timeline.chosen_at or context.now
    return not awaited_joiners(context) and (not short or context.now - chosen > JOINER_PATIENCE)


def awaited_joiners(context: ReadOnlyContext) -> list[NodeRecord]:
    """The joiners that members are kept waiting for: that have not caught up, and may still do so soon."""
    deadline = context.spec.recovery.candidate_deadline
    return [
        r
        for r in joiners(context)
        if r.ended is None
        and r.stop is None
        and r.joined_at is None
        and context.now - r.planned_at <= (deadline if _is_at_work(context, r) else JOINER_PATIENCE)
    ]


def _is_at_work(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a joiner runs, or its `stage` gathers what it starts from."""
    pod = context.pod(record)
    return pod is not None and (pod.ccf.running or pod.stage.running)
