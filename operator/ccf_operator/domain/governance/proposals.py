"""Decides what the operator member signs next, and when it retries.

The status records only the last signed message, and it is written before that message is sent. The operator learns from
the open proposals whether it already made a proposal. It learns from the nodes and the service whether a proposal was
applied.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.operator_member_status import AwaitedProposal, LastSigned, OperatorMemberStatus
from ccf_operator.api.reasons import MemberReason, Reason
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.api.status import NetworkStatus
from ccf_operator.ccf.governance.action_descriptions import describe_actions
from ccf_operator.ccf.governance.actions import (
    ActionName,
    certificate_seconds,
    remove_node,
    since_yesterday,
    transition_node_to_trusted,
    transition_service_to_open,
    trigger_snapshot,
)
from ccf_operator.ccf.governance.equivalence import canonical
from ccf_operator.ccf.governance.messages import Action
from ccf_operator.ccf.governance.state import GovernanceState, MemberState, ProposalState
from ccf_operator.ccf.states import MemberStatus, NodeStatus, StartupState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import AcknowledgeState, Effect, Propose, SignAsMember, Withdraw
from ccf_operator.domain.governance.members import fits
from ccf_operator.domain.governance.operator_member import member_standing
from ccf_operator.domain.governance.renewals import early_renewals
from ccf_operator.domain.governance.snapshots import (
    is_snapshot_due,
    is_snapshot_proposal,
    is_snapshot_wanted,
    last_snapshot,
    proposed_snapshot,
)
from ccf_operator.domain.membership.reconfiguration import Membership, NodeChange, next_change, next_replacement
from ccf_operator.domain.membership.scaling import MembershipChanges, current_membership
from ccf_operator.domain.membership.trust_objections import trust_objection, trust_objections
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.protection.opening_hold import opening_hold
from ccf_operator.domain.protection.unopened_service import were_members_asked
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep, awaited_step
from ccf_operator.model.backoff import Backoff
from ccf_operator.model.digests import digest

RENEWALS = frozenset({ActionName.SET_SERVICE_CERTIFICATE_VALIDITY, ActionName.SET_ALL_NODES_CERTIFICATE_VALIDITY})
OPERATOR_ACTIONS = frozenset(
    {
        ActionName.TRANSITION_SERVICE_TO_OPEN,
        ActionName.TRANSITION_NODE_TO_TRUSTED,
        ActionName.REMOVE_NODE,
        ActionName.TRIGGER_SNAPSHOT,
        *RENEWALS,
    }
)
"""All the actions that the operator ever proposes."""
_NODE_ACTIONS = frozenset({ActionName.TRANSITION_NODE_TO_TRUSTED, ActionName.REMOVE_NODE})

MAX_VALID_FROM_AGE = timedelta(days=30)
"""The maximum age of `valid_from` in an acceptable proposal. An older start would make the certificate expire early."""
MIN_SIGNING_INTERVAL = timedelta(seconds=1)
"""The minimum time between any two signed messages."""
SIGNING_BACKOFF = Backoff(timedelta(seconds=5), timedelta(minutes=5))
"""The delay before the operator signs the same message again."""


@dataclass(frozen=True)
class _WantedProposal:
    """The node and the service to which the operator member can send messages now, and the actions to propose, if any.

    `still_valid` has further actions that an open proposal may contain. A node that is unresponsive for one reconcile
    does not make a proposal wrong, and withdrawing the proposal would discard the members' ballots.
    """

    through: str
    service: str
    actions: tuple[Action, ...] = ()
    still_valid: tuple[Action, ...] = ()
    after: tuple[str, ...] = ()
    """Values that distinguish this proposal from an earlier, already applied one with the same actions."""
    separate: _SeparateProposal | None = None


@dataclass(frozen=True)
class _SeparateProposal:
    """A second, less urgent proposal. Neither proposal waits for the votes on the other.

    `covers` selects the open proposals that are compared with this one instead of the first.
    """

    wanted: _WantedProposal
    covers: Callable[[ProposalState], bool]


def plan_member_signature(
    context: ReadOnlyContext, observed: ServiceView, recovering: ServiceView | None, asked: MembershipChanges
) -> tuple[OperatorMemberStatus | None, list[Effect | Event]]:
    """Return the operator member's new status and the message to sign now. `asked` has the pending node changes."""
    own, standing, state = context.status.operator_member, member_standing(context), context.observation.governance
    if (
        standing is None
        or own is None
        or standing.member is None
        or state is None
        or not fits(state, recovering or observed)
    ):
        return own, []
    due = (
        _opening(context, recovering) if context.status.attempt is not None else _node_change(context, observed, asked)
    )
    member = own.model_copy()
    member.proposal = None
    if due is None:
        return member, []
    parts = _with_open_proposals(due, state)
    awaited = (_awaited(context.status, found, wanted, standing.member, context.now) for wanted, found in parts)
    member.proposal = next(filter(None, awaited), None)
    for wanted, found in parts:
        if (message := _next_message(wanted, found, standing.member, context.now)) is not None:
            return _sign(context.status, member, message, context.now)
    if member.last_signed is not None:
        member.last_signed = member.last_signed.model_copy(update={"refusal": None})
    return member, []


def _with_open_proposals(due: _WantedProposal, state: GovernanceState) -> list[tuple[_WantedProposal, GovernanceState]]:
    """Return each wanted proposal, most urgent first, with a state that has only the open proposals that concern it."""
    if due.separate is None:
        return [(due, state)]
    covered = tuple(one for one in state.proposals if due.separate.covers(one))
    others = tuple(one for one in state.proposals if one not in covered)
    return [(due, replace(state, proposals=others)), (due.separate.wanted, replace(state, proposals=covered))]


def member_with_refusal(context: ReadOnlyContext) -> OperatorMemberStatus | None:
    """Return the operator member's status, updated with CCF's error if CCF rejected the last signed message."""
    observed, own = context.observation.operator_member, context.status.operator_member
    last = own.last_signed if own is not None else None
    if observed is None or own is None or last is None:
        return own
    refusal = observed.refused.get(last.token, last.refusal)
    was_made = refusal is None or own.snapshot is None or own.snapshot.at != last.at
    return own.model_copy(
        update={
            "last_signed": last.model_copy(update={"refusal": refusal}),
            "snapshot": own.snapshot if was_made else None,
        }
    )


def updated_operator_member(context: ReadOnlyContext) -> OperatorMemberStatus | None:
    """Return the operator member's ID and whether it is usable. If the service was not queried, keep the old values."""
    observed, before, standing = (
        context.observation.operator_member,
        context.status.operator_member,
        member_standing(context),
    )
    if observed is None or standing is None:
        return None
    usable = standing.reason is MemberReason.USABLE
    if before is None:
        return OperatorMemberStatus(member_id=observed.member_id, usable=usable)
    unchanged = standing.reason is MemberReason.NOT_ASKED and before.member_id == observed.member_id
    is_unread = unchanged or (usable and context.observation.open_proposals is None)
    return OperatorMemberStatus(
        member_id=observed.member_id,
        usable=before.usable if unchanged else usable,
        proposal=before.proposal if is_unread and are_nodes_and_spec_unchanged(context) else None,
        last_signed=before.last_signed,
        snapshot=before.snapshot,
    )


def are_nodes_and_spec_unchanged(context: ReadOnlyContext) -> bool:
    """Return whether nothing has happened in this reconcile that could make a vote on an unread proposal harmful."""
    stored = context.observation.status
    return stored.observed_generation == context.generation and _node_states(stored) == _node_states(context.status)


def _node_states(status: NetworkStatus) -> dict[str, tuple[bool, bool]]:
    return {it.node_id: (it.stop is None, it.absence is None) for it in status.live_nodes() if it.node_id is not None}


def _awaited(
    status: NetworkStatus, state: GovernanceState, due: _WantedProposal, member: MemberState, now: datetime
) -> AwaitedProposal | None:
    """Return the open proposal that the members should vote on, or None.

    A proposal from any member with exactly the wanted actions is preferred. Otherwise it is the operator member's own
    proposal, if that is still valid. The result is None during a recovery, and if the proposal would trust a joiner
    that should not be trusted now.
    """
    if status.attempt is not None:
        return None
    exact = (one for one in state.proposals if _matches_exactly(one, due, now))
    partial = (one for one in _own_proposals(state, member) if not _is_outdated(one, due, now))
    found = next(exact, None) or next(partial, None)
    if found is None or any(trust_objections(status, found.actions)):
        return None
    return AwaitedProposal(
        id=found.proposal_id,
        what=describe_actions(found.actions, status.node_names()),
        ballots=len(found.ballots),
    )


def _own_proposals(state: GovernanceState, member: MemberState) -> list[ProposalState]:
    """Return the member's open proposals that contain only actions that the operator uses."""
    proposed = (it for it in state.proposals if it.proposer_id == member.member_id and it.actions)
    return [it for it in proposed if all(action.get("name") in OPERATOR_ACTIONS for action in it.actions)]


def _next_message(
    due: _WantedProposal, state: GovernanceState, member: MemberState, now: datetime
) -> SignAsMember | None:
    if member.status == MemberStatus.ACCEPTED:
        token = digest([due.service, member.member_id, "ack"])
        return AcknowledgeState(due.through, member.member_id, token)
    own = _own_proposals(state, member)
    if (outdated := next((p for p in own if _is_outdated(p, due, now)), None)) is not None:
        token = digest([due.service, member.member_id, "withdraw", outdated.proposal_id])
        return Withdraw(due.through, member.member_id, token, outdated.proposal_id)
    if not due.actions or own or any(_matches_exactly(p, due, now) for p in state.proposals):
        return None
    token = digest([due.service, member.member_id, "propose", *sorted(map(canonical, due.actions)), *due.after])
    return Propose(due.through, member.member_id, token, due.actions)


def _matches_exactly(proposal: ProposalState, due: _WantedProposal, now: datetime) -> bool:
    """Return whether the proposal contains exactly the wanted actions."""
    return bool(due.actions) and _normalized_actions(proposal.actions, now) == _normalized_actions(due.actions, now)


def _normalized_actions(actions: Sequence[Action], now: datetime) -> set[str]:
    return {_normalized(action, now) for action in actions}


def _normalized(action: Action, now: datetime) -> str:
    """Return a string for comparing actions, which ignores harmless differences in `valid_from`.

    That argument depends on when the action was proposed, so any recent time counts as the same. A time in the future
    or long past gives a different string. The operator never proposes such a time, because the certificate would not be
    valid.
    """
    args = action.get("args")
    if action.get("name") not in {ActionName.TRANSITION_NODE_TO_TRUSTED, *RENEWALS} or not isinstance(args, dict):
        return canonical(action)
    begins = certificate_seconds(args.get("valid_from"))
    is_plausible = begins is not None and 0 <= now.timestamp() - begins <= MAX_VALID_FROM_AGE.total_seconds()
    undated = canonical({**action, "args": {key: value for key, value in args.items() if key != "valid_from"}})
    return undated if is_plausible else f"{undated}, implausible valid_from"


def _is_outdated(proposal: ProposalState, due: _WantedProposal, now: datetime) -> bool:
    """Return whether the operator member should withdraw one of its open proposals.

    It should if the proposal contains an action that is no longer valid. It also should if the proposal lacks a wanted
    action, unless members have already voted on it.
    """
    wanted = _normalized_actions(due.actions, now)
    still_valid = wanted | _normalized_actions(due.still_valid, now)
    proposed = _normalized_actions(proposal.actions, now)
    return not proposed <= still_valid or not (wanted <= proposed or proposal.ballots)


def _opening(context: ReadOnlyContext, recovering: ServiceView | None) -> _WantedProposal | None:
    """Return what the operator member should propose to the recovered service, or None if it should send nothing.

    This is normally the proposal that opens the winner's service, once the members may be asked to open it (rule 10 in
    `docs/development/recovery-rules.md`). While the service waits for recovery shares, it is any due certificate
    renewal.

    The operator never proposes to open any other service. While the quorum loss is in doubt or an administrator must
    choose, the result has no actions, so an open proposal is withdrawn. Members then find no proposal of the operator
    to vote for, whichever tool they use.
    """
    attempt = context.status.attempt
    if attempt is None or attempt.winner is None or recovering is None or recovering.primary is None:
        return None
    if not were_members_asked(attempt):
        return None
    step = awaited_step(recovering)
    if step is AwaitedStep.RECOVERY_SHARES and not attempt.reason and (due := early_renewals(context)):
        # Joiners abort if the certificates have expired.
        return _WantedProposal(recovering.primary, recovering.key, due)
    if step is not AwaitedStep.ACCEPT_SERVICE:
        return None
    if not attempt.reason and opening_hold(context) is Reason.CHECKING_NODES:
        return None  # The cause is usually a late joiner, and withdrawing the proposal would discard the ballots.
    if attempt.reason or attempt.phase is not AttemptPhase.AWAITING_MEMBERS:
        return _WantedProposal(recovering.primary, recovering.key)
    leader = recovering.leader
    if leader is None or leader.network is None:
        return None
    if leader.previous_identity is None or leader.previous_identity_key != attempt.base_service:
        return None
    action = transition_service_to_open(leader.network.service_certificate, leader.previous_identity)
    opening = _WantedProposal(recovering.primary, recovering.key, (action,))
    if not (renewals := _renewals_during_opening(context, action)):
        return opening
    return replace(opening, separate=_SeparateProposal(replace(opening, actions=renewals), _is_renewal))


def _is_renewal(proposal: ProposalState) -> bool:
    return all(action.get("name") in RENEWALS for action in proposal.actions)


def _renewals_during_opening(context: ReadOnlyContext, opening: Action) -> tuple[Action, ...]:
    """Return the certificate renewals to propose alongside `opening`, the action that opens the recovered service.

    That action contains the service certificate. Once members have voted on it, the service certificate is not renewed,
    because a new certificate would need a new proposal and their ballots would be wasted.
    """
    proposals = context.observation.open_proposals
    has_ballots = proposals is None or any(
        one.ballots and canonical(opening) in map(canonical, one.actions) for one in proposals
    )
    return tuple(
        one
        for one in early_renewals(context)
        if not (has_ballots and one["name"] == ActionName.SET_SERVICE_CERTIFICATE_VALIDITY)
    )


def _node_change(context: ReadOnlyContext, observed: ServiceView, asked: MembershipChanges) -> _WantedProposal | None:
    """Return the next proposal for an open, healthy service. Nothing is proposed before the service is open.

    Certificates are renewed only when no node change is pending, because a constitution may accept node replacements
    automatically but require votes for renewals. The entries of terminated joiners are removed last. A snapshot is a
    separate proposal, because a backup cannot wait for the votes on any of these.
    """
    leader = observed.leader
    if leader is None or observed.primary is None or leader.node_id is None:
        return None
    if context.status.service.opened_at is None:
        return _WantedProposal(observed.primary, observed.key)
    if not _is_stable(context.status, observed):
        return None
    membership = current_membership(context, observed)
    if membership is None:
        return None
    due: tuple[Action, ...]
    if (rows := leader.node_table) is None:
        due, still_valid = (), possibly_valid_changes(context, membership, asked)
    else:
        step = _next_step(context.spec, membership, _trustable_joiners(context, asked), asked)
        due = _actions(rows, step, context.now)
        eventual = _change_if_all_responsive(context.spec, membership, asked, asked.waiting)
        still_valid = _actions(rows, eventual, context.now)
    if not due and not still_valid:
        due = early_renewals(context) or tuple(remove_node(node) for node in asked.abandoned)
    snapshot = _SeparateProposal(_snapshot(context, observed.primary, observed.key), is_snapshot_proposal)
    return _WantedProposal(observed.primary, observed.key, due, still_valid, separate=snapshot)


def possibly_valid_changes(context: ReadOnlyContext, now: Membership, asked: MembershipChanges) -> tuple[Action, ...]:
    """Return the operator member's proposed node changes that only the node table could show to be outdated.

    Each proposal is judged as if its own joiners still waited. The configuration shows which nodes are trusted.
    """
    own, found = context.observation.operator_member, list[Action]()
    for proposal in context.observation.open_proposals or ():
        if own is None or proposal.proposer_id != own.member_id:
            continue
        trusts = _nodes_in(proposal, ActionName.TRANSITION_NODE_TO_TRUSTED)
        joiners = [record for record in asked.may_be_waiting if record.node_id in trusts]
        change = _change_if_all_responsive(context.spec, now, asked, joiners)
        removed_voters = _nodes_in(proposal, ActionName.REMOVE_NODE) & now.trusted
        if trusts.issubset(change.trust) and removed_voters.issubset(change.remove):
            found += (action for action in proposal.actions if action.get("name") in _NODE_ACTIONS)
    return tuple(found)


def _nodes_in(proposal: ProposalState, name: ActionName) -> set[str]:
    arguments = (action.get("args") for action in proposal.actions if action.get("name") == name)
    return {str(args.get("node_id")) for args in arguments if isinstance(args, dict)}


def _is_stable(status: NetworkStatus, observed: ServiceView) -> bool:
    """Return whether the service is open and has a quorum, and no reconfiguration or requested recovery is pending."""
    has_quorum = status.quorum.verdict in (Verdict.HEALTHY, Verdict.DEGRADED)
    return observed.is_open() and has_quorum and len(observed.configs) == 1 and status.start is None


def _trustable_joiners(context: ReadOnlyContext, asked: MembershipChanges) -> list[str]:
    """Return the node IDs of the waiting joiners that the operator may propose to trust now."""
    trustable = (record for record in asked.waiting if trust_objection(context.status, record) is None)
    return [record.node_id for record in trustable if record.node_id is not None and _is_alive(context, record)]


def _snapshot(context: ReadOnlyContext, primary: str, service: str) -> _WantedProposal:
    """Return the proposal for a snapshot. If none is wanted, it has no actions, so an open one is withdrawn."""
    if not is_snapshot_wanted(context):
        return _WantedProposal(primary, service)
    snapshot = (trigger_snapshot(),)
    due = snapshot if is_snapshot_due(context, primary) else ()
    return _WantedProposal(primary, service, due, snapshot, last_snapshot(context.status))


def _change_if_all_responsive(
    spec: CCFNetworkSpec, now: Membership, asked: MembershipChanges, joiners: Sequence[NodeRecord]
) -> NodeChange:
    """Return the change to make if every node that is not proven terminated responded and was caught up."""
    all_responsive = replace(now, following=now.trusted - now.ended, behind=frozenset())
    waiting = [record.node_id for record in joiners if record.node_id is not None]
    return _next_step(spec, all_responsive, waiting, asked)


def _next_step(spec: CCFNetworkSpec, now: Membership, waiting: Sequence[str], asked: MembershipChanges) -> NodeChange:
    """Return the next node change. Correcting the number of nodes takes priority over replacing nodes."""
    change = next_change(now, waiting, asked.spare, spec.nodes)
    if change != NodeChange():
        return change
    return next_replacement(now, waiting, asked.replacement, spec.nodes)


def _actions(rows: Mapping[str, str], change: NodeChange, now: datetime) -> tuple[Action, ...]:
    since = since_yesterday(now.timestamp())
    return (
        *(remove_node(node) for node in change.remove if rows.get(node) == NodeStatus.TRUSTED),
        *(transition_node_to_trusted(node, since) for node in change.trust),
    )


def _is_alive(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a joiner proved its ID in this reconcile and reported that it is waiting to be trusted."""
    pod, answers = context.pod(record), context.answers(record)
    if pod is None or pod.deleting or not pod.ccf.running or answers is None:
        return False
    return answers.node_id == record.node_id and context.startup_state(record) == StartupState.PENDING


def next_signature_at(last: LastSigned) -> datetime:
    """Return when the operator signs the same message again, if it is still needed then."""
    return last.at + SIGNING_BACKOFF.delay(last.tries)


def _sign(
    status: NetworkStatus, member: OperatorMemberStatus, message: SignAsMember, now: datetime
) -> tuple[OperatorMemberStatus, list[Effect | Event]]:
    before = member.last_signed
    retried = before if before is not None and before.token == message.token else None
    if before is not None and now < (
        next_signature_at(retried) if retried is not None else before.at + MIN_SIGNING_INTERVAL
    ):
        return member, []
    what = _describe_message(status, message)
    own = member.model_copy()
    own.last_signed = LastSigned(
        token=message.token,
        what=what,
        at=now,
        tries=retried.tries + 1 if retried else 1,
        refusal=retried.refusal if retried else None,
    )
    if isinstance(message, Propose) and trigger_snapshot() in message.actions:
        own.snapshot = proposed_snapshot(status.high_water_mark, now)
    if retried is not None:
        return own, [message]
    text = f"The operator signs this request as member {message.member_id[:8]}…: {'; '.join(what)}."
    return own, [message, Event(EventReason.OPERATOR_MEMBER_SIGNS, text)]


def _describe_message(status: NetworkStatus, message: SignAsMember) -> list[str]:
    match message:
        case AcknowledgeState():
            return ["acknowledge the service's state"]
        case Withdraw(proposal_id=proposal_id):
            return [f"withdraw the outdated proposal {proposal_id[:8]}…"]
        case Propose(actions=actions):
            return describe_actions(actions, status.node_names())
