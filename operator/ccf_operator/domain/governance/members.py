"""What the members have done of what is awaited of them: whom to ask about it, and what is kept in the status."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from ccf_operator.api.attempt_status import Attempt, AttemptPhase
from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus, ProposalStatus
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import RecoveryRole
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.governance.action_descriptions import describe_actions, key_in
from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.ccf.governance.state import GovernanceState, MemberState, ProposalState
from ccf_operator.ccf.states import MemberStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.shares import update_shares
from ccf_operator.domain.observation import MemberFiles, Observation
from ccf_operator.domain.quorum.service import ServiceView, view_recorded_service
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep, awaited_step
from ccf_operator.domain.recovery.recovered_network import recovering_view, were_members_asked
from ccf_operator.model.identity import called

THE_OPERATOR = "the operator"
"""How the member is called whose key the operator has; nobody waits for it, for it never votes."""
SHOWN = 10
"""Open proposals that the status names: any member may make as many as it likes."""
_NOT_NOW = (Reason.LOSS_DOUBTED, Reason.TWO_SERVICES)
"""Reasons of an attempt for which members had better wait, though they have been asked."""
LONGEST = 300
"""Characters of what an action would do."""


def are_members_awaited(status: NetworkStatus, awaits: AwaitedStep | None) -> bool:
    """Whether the service waits for its members. `awaits`: what a recovered one awaits, None where nobody says so."""
    attempt = status.attempt
    if attempt is not None:
        waits = attempt.phase is AttemptPhase.AWAITING_MEMBERS and attempt.reason not in _NOT_NOW
        return waits and awaits in (None, AwaitedStep.ACCEPT_SERVICE, AwaitedStep.RECOVERY_SHARES)
    return status.phase is Phase.AWAITING_OPEN and status.service.opened_at is None


def governance_target(observation: Observation) -> NodeRecord | None:
    """The node to be asked about members and proposals: the primary that the nodes agree on in this very pass.

    None where there is none, or nothing rests on what it would say. What it says completes the observation: the status
    is still that of the pass before.
    """
    context = ReadOnlyContext(observation, observation.status)
    observed = _service_with_members(context)
    if observed is None or observed.leader is None or not observed.leader.ready_gov or observed.primary is None:
        return None
    return context.status.node(observed.primary)


def _service_with_members(context: ReadOnlyContext) -> ServiceView | None:
    attempt = context.status.attempt
    if attempt is not None:
        if attempt.winner is None:
            return None
        observed = recovering_view(context)
        awaits = awaited_step(observed)
        return (
            observed if are_members_awaited(context.status, awaits) or _may_have_to_withdraw(context, awaits) else None
        )
    if not are_members_awaited(context.status, None) and context.spec.governance.operator_member is None:
        return None
    return view_recorded_service(context)


def _may_have_to_withdraw(context: ReadOnlyContext, awaits: AwaitedStep | None) -> bool:
    """Whether the operator's member may have proposed what members had better not vote for now."""
    asked = were_members_asked(context.attempt) and awaits is AwaitedStep.ACCEPT_SERVICE
    return asked and context.spec.governance.operator_member is not None


def updated_governance(
    context: ReadOnlyContext, observed: ServiceView, recovering: ServiceView | None
) -> GovernanceStatus | None:
    """What the members have done of what is awaited of them; what was known stays where nobody could be asked."""
    service = recovering or observed
    awaits = awaited_step(recovering) if recovering is not None else None
    if not are_members_awaited(context.status, awaits):
        return None
    known = context.status.governance
    if known is not None and known.service != service.key:
        known = None
    said = context.observation.governance
    current = _as_status(context, said, service.key) if said is not None and fits(said, service) else known
    if current is None or awaits is not AwaitedStep.RECOVERY_SHARES:
        return current
    reports = [report for report in context.observation.share_reports if report.service == service.key]
    before = known.shares if known is not None else None
    names = names_of(context.observation.inputs.members)
    shares = update_shares(before, reports, current.recovery_threshold, names)
    return current.model_copy(update={"shares": shares})


def fits(said: GovernanceState, service: ServiceView) -> bool:
    """Whether all was read, and of the service as it is in this pass: a proposal that has just been accepted is not
    open any more, and it must not be said then that nobody has made one."""
    network = service.leader.network if service.leader is not None else None
    return not said.problem and network is not None and said.service_status == network.service_status


def _as_status(context: ReadOnlyContext, said: GovernanceState, service: str) -> GovernanceStatus:
    own = context.observation.operator_member.member_id if context.observation.operator_member is not None else None
    names = {**names_of(context.observation.inputs.members), **({own: THE_OPERATOR} if own is not None else {})}
    people = [member for member in said.members if member.member_id != own]
    active = [member for member in people if member.status == MemberStatus.ACTIVE]
    proposals = [_proposal(context.status, one, active, names, service) for one in said.proposals]
    return GovernanceStatus(
        service=service,
        recovery_threshold=said.recovery_threshold,
        members=MembersStatus(
            active=len(active),
            total=len(people),
            not_active=named((m.member_id for m in people if m.status != MemberStatus.ACTIVE), names),
            recovery=named((m.member_id for m in active if _has_share(m)), names),
        ),
        open_proposals=len(proposals),
        proposals=sorted(proposals, key=lambda one: (not one.opens, -len(one.ballots), one.id))[:SHOWN],
    )


def _has_share(member: MemberState) -> bool:
    return member.recovers and member.recovery_role != RecoveryRole.NON_PARTICIPANT


def _proposal(
    status: NetworkStatus, one: ProposalState, active: list[MemberState], names: Mapping[str, str], service: str
) -> ProposalStatus:
    known = {**status.node_names(), **names}
    sentences = [_legible(sentence[:LONGEST]) for sentence in describe_actions(one.actions[:SHOWN], known)]
    if len(one.actions) > SHOWN:
        sentences.append(f"and {len(one.actions) - SHOWN} more")
    return ProposalStatus(
        id=one.proposal_id,
        state=one.state,
        actions=sentences,
        opens=any(_opens(status.attempt, action, service) for action in one.actions),
        proposer=named([one.proposer_id], names)[0],
        ballots=named(one.ballots, names),
        missing=named((m.member_id for m in active if m.member_id not in one.ballots), names),
    )


def _legible(text: str) -> str:
    """The text with a mark for all that is no character to read: what a member writes must neither steer the terminals
    of those who read the status, nor be what no status can hold (half a surrogate pair)."""
    return "".join(character if character.isprintable() else "\ufffd" for character in text)


def _opens(attempt: Attempt | None, action: Action, service: str) -> bool:
    """Whether it opens the service with this key, and as the one that goes on from the service that was lost."""
    args = action.get("args")
    if (
        action["name"] != ActionName.TRANSITION_SERVICE_TO_OPEN
        or not isinstance(args, dict)
        or key_in(args.get("next_service_identity")) != service
    ):
        return False
    return attempt is None or key_in(args.get("previous_service_identity")) == attempt.base_service


def names_of(members: Iterable[MemberFiles]) -> Mapping[str, str]:
    """The spec's members by their ids in CCF; one whose certificate does not parse is left out."""
    found = {}
    for member in members:
        try:
            found[member_id(member.certificate)] = member.name
        except ValueError:
            continue
    return found


def named(members: Iterable[str], names: Mapping[str, str]) -> list[str]:
    """Names of members given by id, sorted; of one that the spec does not have, the beginning of its id."""
    return sorted(called(member, names) for member in members)
