"""What the operator's member signs: what is due, what of it is open already, and how soon it is signed again.

Nothing is remembered of what was signed but the last message, in the status, written before it is sent: whether a
proposal was made is seen by what is open, and whether it was applied by the nodes and the service.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.operator_member_status import AwaitedProposal, LastSigned, OperatorMemberStatus
from ccf_operator.api.reasons import MemberReason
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
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.ccf.states import MemberStatus, NodeStatus, StartupState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import AcknowledgeState, Effect, Propose, SignAsMember, Withdraw
from ccf_operator.domain.governance.certificates import early_renewals
from ccf_operator.domain.governance.members import fits
from ccf_operator.domain.governance.operator_member import member_standing
from ccf_operator.domain.governance.snapshots import (
    is_snapshot_due,
    is_snapshot_wanted,
    last_snapshot,
    proposed_snapshot,
)
from ccf_operator.domain.membership.reconfiguration import Membership, NodeChange, next_change, next_replacement
from ccf_operator.domain.membership.scaling import MembershipChanges, current_membership
from ccf_operator.domain.membership.trust_objections import trust_objection, trust_objections
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep, awaited_step
from ccf_operator.domain.recovery.recovered_network import were_members_asked
from ccf_operator.model.backoff import Backoff
from ccf_operator.model.digests import digest

RENEWALS = frozenset({ActionName.SET_SERVICE_CERTIFICATE_VALIDITY, ActionName.SET_ALL_NODES_CERTIFICATE_VALIDITY})
OURS = frozenset(
    {
        ActionName.TRANSITION_SERVICE_TO_OPEN,
        ActionName.TRANSITION_NODE_TO_TRUSTED,
        ActionName.REMOVE_NODE,
        ActionName.TRIGGER_SNAPSHOT,
        *RENEWALS,
    }
)
"""The actions of all that the operator ever proposes."""

STALE = timedelta(days=30)
"""How long ago a certificate may begin, for it to be proposed so: it ends a while after."""
BREATH = timedelta(seconds=1)
"""Least time between two messages of whatever kind."""
SIGNING_BACKOFF = Backoff(timedelta(seconds=5), timedelta(minutes=5))
"""The delay before the operator signs the same message again."""


@dataclass(frozen=True)
class _Due:
    """Where something may be signed now: at a node of a service; and what should be proposed there, if anything.

    `fair` is what may be part of a proposal that is open: a node that is silent for a pass makes nothing wrong, and
    members' ballots would be lost with what was withdrawn for it.
    """

    through: str
    service: str
    actions: tuple[Action, ...] = ()
    fair: tuple[Action, ...] = ()
    after: tuple[str, ...] = ()
    """What tells this proposal from an earlier one of the same actions, which has been carried out."""
    renewals: tuple[Action, ...] = ()
    """What is proposed on its own once `actions` are: neither waits for the members' votes on the other."""


def sign_what_is_due(
    context: ReadOnlyContext, observed: ServiceView, recovering: ServiceView | None, asked: MembershipChanges
) -> tuple[OperatorMemberStatus | None, list[Effect | Event]]:
    """How the operator's member stands, with what it signs now. `asked` is what is to be decided of nodes."""
    own, how, said = context.status.operator_member, member_standing(context), context.observation.governance
    if how is None or own is None or how.member is None or said is None or not fits(said, recovering or observed):
        return own, []
    due = (
        _opening(context, recovering) if context.status.attempt is not None else _node_change(context, observed, asked)
    )
    member = own.model_copy()
    member.proposal = _awaited(context.status, said, due, how.member, context.now) if due is not None else None
    if due is None:
        return member, []
    if (message := _next_message(due, said, how.member, context.now)) is not None:
        return _sign(context.status, member, message, context.now)
    if member.last_signed is not None:
        member.last_signed = member.last_signed.model_copy(update={"refusal": None})
    return member, []


def member_with_refusal(context: ReadOnlyContext) -> OperatorMemberStatus | None:
    """What is on record of the member, with what CCF had against what was signed last."""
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
    """Whose key it is and whether it can be used; for a moment in which the service was not asked, as it was."""
    observed, before, how = (
        context.observation.operator_member,
        context.status.operator_member,
        member_standing(context),
    )
    if observed is None or how is None:
        return None
    usable = how.reason is MemberReason.USABLE
    if before is None:
        return OperatorMemberStatus(member_id=observed.member_id, usable=usable)
    as_it_was = how.reason is MemberReason.NOT_ASKED and before.member_id == observed.member_id
    return OperatorMemberStatus(
        member_id=observed.member_id,
        usable=before.usable if as_it_was else usable,
        proposal=before.proposal if as_it_was else None,
        last_signed=before.last_signed,
        snapshot=before.snapshot,
    )


def _awaited(
    status: NetworkStatus, said: GovernanceState, due: _Due, member: MemberState, now: datetime
) -> AwaitedProposal | None:
    """The open proposal of what is due about nodes, whoever made it; else the member's own of a part of it."""
    if status.attempt is not None:
        return None
    whole = (one for one in said.proposals if _does_just(one, due, now))
    part = (one for one in _own(said, member) if not _is_outdated(one, due, now))
    found = next(whole, None) or next(part, None)
    if found is None or any(trust_objections(status, found.actions)):
        return None
    return AwaitedProposal(
        id=found.proposal_id,
        what=describe_actions(found.actions, status.node_names()),
        ballots=len(found.ballots),
    )


def _own(said: GovernanceState, member: MemberState) -> list[ProposalState]:
    """What the member has proposed, as far as the operator would."""
    proposed = (it for it in said.proposals if it.proposer_id == member.member_id and it.actions)
    return [it for it in proposed if all(action.get("name") in OURS for action in it.actions)]


def _next_message(due: _Due, said: GovernanceState, member: MemberState, now: datetime) -> SignAsMember | None:
    if member.status == MemberStatus.ACCEPTED:
        token = digest([due.service, member.member_id, "ack"])
        return AcknowledgeState(due.through, member.member_id, token)
    if due.renewals:
        renewing = tuple(p for p in said.proposals if all(action.get("name") in RENEWALS for action in p.actions))
        others = tuple(p for p in said.proposals if p not in renewing)
        first, second = replace(due, renewals=()), _Due(due.through, due.service, due.renewals)
        message = _next_message(first, replace(said, proposals=others), member, now)
        return message or _next_message(second, replace(said, proposals=renewing), member, now)
    own = _own(said, member)
    if (outdated := next((p for p in own if _is_outdated(p, due, now)), None)) is not None:
        token = digest([due.service, member.member_id, "withdraw", outdated.proposal_id])
        return Withdraw(due.through, member.member_id, token, outdated.proposal_id)
    if not due.actions or own or any(_does_just(p, due, now) for p in said.proposals):
        return None
    token = digest([due.service, member.member_id, "propose", *sorted(map(canonical, due.actions)), *due.after])
    return Propose(due.through, member.member_id, token, due.actions)


def _does_just(proposal: ProposalState, due: _Due, now: datetime) -> bool:
    """Whether it does what is due, and nothing else."""
    return bool(due.actions) and _meanings(proposal.actions, now) == _meanings(due.actions, now)


def _meanings(actions: Sequence[Action], now: datetime) -> set[str]:
    return {_meaning(action, now) for action in actions}


def _meaning(action: Action, now: datetime) -> str:
    """What two actions share that do the same, wherever the operator could have proposed either.

    It never would have a certificate begin at a time that is not there yet, or long past: it would not be valid.
    """
    args = action.get("args")
    if action.get("name") not in {ActionName.TRANSITION_NODE_TO_TRUSTED, *RENEWALS} or not isinstance(args, dict):
        return canonical(action)
    begins = certificate_seconds(args.get("valid_from"))
    in_order = begins is not None and 0 <= now.timestamp() - begins <= STALE.total_seconds()
    undated = canonical({**action, "args": {key: value for key, value in args.items() if key != "valid_from"}})
    return undated if in_order else f"{undated}, from an odd time"


def _is_outdated(proposal: ProposalState, due: _Due, now: datetime) -> bool:
    """Whether something in it is not right any more, or it could say more; what members have voted for is left as long
    as it is right."""
    wanted = _meanings(due.actions, now)
    fair = wanted | _meanings(due.fair, now)
    proposed = _meanings(proposal.actions, now)
    return not proposed <= fair or not (wanted <= proposed or proposal.ballots)


def _opening(context: ReadOnlyContext, recovering: ServiceView | None) -> _Due | None:
    """The opening of the winner's service, once the members may be asked for it (rule 10); never of another.

    Nothing while a loss is doubted or a person must choose: with whatever tool members vote, they then find nothing of
    the operator's to vote for.
    """
    attempt = context.status.attempt
    if attempt is None or attempt.winner is None or recovering is None or recovering.primary is None:
        return None
    if not were_members_asked(attempt):
        return None
    step = awaited_step(recovering)
    if step is AwaitedStep.RECOVERY_SHARES and not attempt.reason and (due := early_renewals(context)):
        return _Due(recovering.primary, recovering.key, due)  # who would join aborts once they have run out
    if step is not AwaitedStep.ACCEPT_SERVICE:
        return None
    if attempt.reason or attempt.phase is not AttemptPhase.AWAITING_MEMBERS:
        return _Due(recovering.primary, recovering.key)
    leader = recovering.leader
    if leader is None or leader.network is None:
        return None
    if leader.previous_identity is None or leader.previous_identity_key != attempt.base_service:
        return None
    action = transition_service_to_open(leader.network.service_certificate, leader.previous_identity)
    return _Due(recovering.primary, recovering.key, (action,), renewals=_renewals_beside_opening(context, action))


def _renewals_beside_opening(context: ReadOnlyContext, opening: Action) -> tuple[Action, ...]:
    """An opening names the service's certificate: that stays once members have begun to vote, or they vote in vain."""
    said = context.observation.governance
    voted = (action for one in (said.proposals if said is not None else ()) if one.ballots for action in one.actions)
    has_ballots = canonical(opening) in map(canonical, voted)
    return tuple(
        one
        for one in early_renewals(context)
        if not (has_ballots and one["name"] == ActionName.SET_SERVICE_CERTIFICATE_VALIDITY)
    )


def _node_change(context: ReadOnlyContext, observed: ServiceView, asked: MembershipChanges) -> _Due | None:
    """The next change of the nodes of a service that is open and well; to one not yet open nothing is proposed.

    Certificates are renewed when no node waits: a constitution may let the operator replace nodes without the members,
    and renew nothing. The rows of terminated joiners are removed last.
    """
    leader = observed.leader
    if leader is None or observed.primary is None or leader.node_id is None:
        return None
    if context.status.service.opened_at is None:
        return _Due(observed.primary, observed.key)
    well = context.status.quorum.verdict in (Verdict.HEALTHY, Verdict.DEGRADED) and observed.is_open()
    if not well or len(observed.configs) != 1 or context.status.start is not None:
        return None
    now = current_membership(context, observed)
    if now is None:
        return None
    able = (record for record in asked.waiting if trust_objection(context.status, record) is None)
    waiting = [record.node_id for record in able if record.node_id is not None and _is_alive(context, record)]
    due = _actions(leader, _next_step(context.spec, now, waiting, asked), context.now)
    fair = _actions(leader, _fair(context.spec, now, asked), context.now)
    if not due and not fair:
        due = early_renewals(context)
        if not due and is_snapshot_wanted(context):
            fair = (trigger_snapshot(),)
            due = fair if is_snapshot_due(context, observed.primary) else ()
    if not due and not fair:
        due = tuple(remove_node(node) for node in asked.abandoned)
    return _Due(observed.primary, observed.key, due, fair, last_snapshot(context.status) if due == fair else ())


def _fair(spec: CCFNetworkSpec, now: Membership, asked: MembershipChanges) -> NodeChange:
    """The change, if all that have not provably ended were heard in this pass, and had all that is committed."""
    all_heard = replace(now, following=now.trusted - now.ended, behind=frozenset())
    waiting = [record.node_id for record in asked.waiting if record.node_id is not None]
    return _next_step(spec, all_heard, waiting, asked)


def _next_step(spec: CCFNetworkSpec, now: Membership, waiting: Sequence[str], asked: MembershipChanges) -> NodeChange:
    """Nodes that are missing or too many come before those that are replaced."""
    change = next_change(now, waiting, asked.spare, spec.nodes)
    if change != NodeChange():
        return change
    return next_replacement(now, waiting, asked.replacement, spec.nodes)


def _actions(leader: NodeAnswers, change: NodeChange, now: datetime) -> tuple[Action, ...]:
    rows = {row.node_id: row.status for row in leader.nodes}
    since = since_yesterday(now.timestamp())
    return (
        *(remove_node(node) for node in change.remove if rows.get(node) == NodeStatus.TRUSTED),
        *(transition_node_to_trusted(node, since) for node in change.trust),
    )


def _is_alive(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Whether a joiner has said in this very pass, proving its id, that it waits to be trusted."""
    pod, said = context.pod(record), context.answers(record)
    if pod is None or pod.deleting or not pod.ccf.running or said is None:
        return False
    return said.node_id == record.node_id and context.startup_state(record) == StartupState.PENDING


def next_signature_at(last: LastSigned) -> datetime:
    """Return when the operator signs the same message again, if it is still needed then."""
    return last.at + SIGNING_BACKOFF.delay(last.tries)


def _sign(
    status: NetworkStatus, member: OperatorMemberStatus, message: SignAsMember, now: datetime
) -> tuple[OperatorMemberStatus, list[Effect | Event]]:
    before = member.last_signed
    again = before if before is not None and before.token == message.token else None
    if before is not None and now < (next_signature_at(again) if again is not None else before.at + BREATH):
        return member, []
    what = _in_words(status, message)
    own = member.model_copy()
    own.last_signed = LastSigned(
        token=message.token,
        what=what,
        at=now,
        tries=again.tries + 1 if again else 1,
        refusal=again.refusal if again else None,
    )
    if isinstance(message, Propose) and trigger_snapshot() in message.actions:
        own.snapshot = proposed_snapshot(status.high_water_mark, now)
    if again is not None:
        return own, [message]
    return own, [
        message,
        Event(EventReason.OPERATOR_MEMBER_SIGNS, f"as member {message.member_id[:8]}…: {'; '.join(what)}"),
    ]


def _in_words(status: NetworkStatus, message: SignAsMember) -> list[str]:
    match message:
        case AcknowledgeState():
            return ["acknowledge the service's state"]
        case Withdraw(proposal_id=proposal_id):
            return [f"withdraw proposal {proposal_id[:8]}…, which is not right any more"]
        case Propose(actions=actions):
            return describe_actions(actions, status.node_names())
