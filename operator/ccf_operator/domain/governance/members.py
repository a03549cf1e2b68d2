"""Chooses the node to query about members and proposals, and builds `status.governance` from its response."""

from collections.abc import Iterable, Mapping

from ccf_operator.api.attempt_status import Attempt, AttemptPhase
from ccf_operator.api.governance_status import GovernanceStatus, MembersStatus, ProposalStatus
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.reasons import DOUBTING_REASONS
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.spec import RecoveryRole
from ccf_operator.api.status import NetworkStatus, Phase
from ccf_operator.ccf.governance.action_descriptions import THE_OPERATOR, describe_actions, key_in
from ccf_operator.ccf.governance.actions import ActionName
from ccf_operator.ccf.governance.messages import Action, member_id
from ccf_operator.ccf.governance.state import GovernanceState, MemberState, ProposalState
from ccf_operator.ccf.states import MemberStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.certificates import expiring_certificates
from ccf_operator.domain.governance.shares import update_shares
from ccf_operator.domain.observation import MemberFiles, Observation
from ccf_operator.domain.protection.unopened_service import were_members_asked
from ccf_operator.domain.quorum.overload import has_commit_backlog
from ccf_operator.domain.quorum.service import ServiceView, view_recorded_service
from ccf_operator.domain.recovery.awaited_steps import AwaitedStep, awaited_step
from ccf_operator.domain.recovery.recovered_network import recovering_view
from ccf_operator.model.identity import called

SHOWN = 10
"""The most open proposals that the status lists. Any member can create an unlimited number of them."""
MAX_ACTION_LENGTH = 300
"""The maximum number of characters in the description of an action."""


def are_members_awaited(status: NetworkStatus, awaits: AwaitedStep | None) -> bool:
    """Return whether the service is waiting for its members. `awaits` is a recovered service's next step, if known."""
    attempt = status.attempt
    if attempt is not None:
        waits = attempt.phase is AttemptPhase.AWAITING_MEMBERS and attempt.reason not in DOUBTING_REASONS
        return waits and awaits in (None, AwaitedStep.ACCEPT_SERVICE, AwaitedStep.RECOVERY_SHARES)
    return status.phase is Phase.AWAITING_OPEN and status.service.opened_at is None


def governance_target(observation: Observation) -> NodeRecord | None:
    """Return the node to query about members and proposals, which is the agreed primary in this reconcile.

    Return None if there is no primary or no decision needs the response. This function runs while the observation is
    still being collected, so it sees the status from the previous reconcile.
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
        if are_members_awaited(context.status, awaits) or _may_have_to_withdraw(context, awaits):
            return observed
        # A new status does not know yet that the operator member can trust a late joiner.
        own = context.status.operator_member
        return observed if attempt.phase is AttemptPhase.JOINING and own is not None and not own.usable else None
    rollout = context.status.rollout
    # A failed node that returns stays unless its removal is already proposed.
    is_rolling_out = rollout is not None and rollout.phase is not RolloutPhase.COMPLETE
    removes_failed_node = rollout is not None and is_rolling_out and bool(rollout.unhealthy_nodes)
    has_member = context.spec.governance.operator_member is not None
    # The renewal that the status suggests must respect the service's maximum validity.
    suggests_renewal = bool(expiring_certificates(context))
    is_needed = has_member or removes_failed_node or suggests_renewal or are_members_awaited(context.status, None)
    observed = view_recorded_service(context)
    # Only a governance request shows whether the service refuses its clients, because `/node` is exempt.
    return observed if is_needed or has_commit_backlog(context, observed) else None


def _may_have_to_withdraw(context: ReadOnlyContext, awaits: AwaitedStep | None) -> bool:
    """Return whether the operator member may have an open proposal that members should not vote for now."""
    asked = were_members_asked(context.attempt) and awaits is AwaitedStep.ACCEPT_SERVICE
    return asked and context.spec.governance.operator_member is not None


def updated_governance(
    context: ReadOnlyContext, observed: ServiceView, recovering: ServiceView | None
) -> GovernanceStatus | None:
    """Return the new `status.governance`. If no node could be queried, keep the previous information."""
    service = recovering or observed
    awaits = awaited_step(recovering) if recovering is not None else None
    if not are_members_awaited(context.status, awaits):
        return None
    known = context.status.governance
    if known is not None and known.service != service.key:
        known = None
    state = context.observation.governance
    current = _as_status(context, state, service.key) if state is not None and fits(state, service) else known
    if current is None or awaits is not AwaitedStep.RECOVERY_SHARES:
        return current
    reports = [report for report in context.observation.share_reports if report.service == service.key]
    before = known.shares if known is not None else None
    names = names_of(context.observation.inputs.members)
    shares = update_shares(before, reports, current.recovery_threshold, names)
    return current.model_copy(update={"shares": shares})


def fits(state: GovernanceState, service: ServiceView) -> bool:
    """Return whether `state` is complete and matches the service's status in this reconcile.

    The service and its proposals are read at slightly different times, and a proposal that was accepted in between is
    no longer listed as open. Without this check, the status could report that no proposal was made.
    """
    network = service.leader.network if service.leader is not None else None
    return not state.problem and network is not None and state.service_status == network.service_status


def _as_status(context: ReadOnlyContext, state: GovernanceState, service: str) -> GovernanceStatus:
    own = context.observation.operator_member.member_id if context.observation.operator_member is not None else None
    names = {**names_of(context.observation.inputs.members), **({own: THE_OPERATOR} if own is not None else {})}
    others = [member for member in state.members if member.member_id != own]
    active = [member for member in others if member.status == MemberStatus.ACTIVE]
    proposals = [_proposal(context.status, one, active, names, service) for one in state.proposals]
    return GovernanceStatus(
        service=service,
        recovery_threshold=state.recovery_threshold,
        members=MembersStatus(
            active=len(active),
            total=len(others),
            not_active=named((m.member_id for m in others if m.status != MemberStatus.ACTIVE), names),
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
    sentences = [_printable(sentence[:MAX_ACTION_LENGTH]) for sentence in describe_actions(one.actions[:SHOWN], known)]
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


def _printable(text: str) -> str:
    """Replace each unprintable character with U+FFFD.

    Text from a member must not control the terminal of someone who reads the status. It also must not contain anything
    that the status cannot store, such as half of a surrogate pair.
    """
    return "".join(character if character.isprintable() else "\ufffd" for character in text)


def _opens(attempt: Attempt | None, action: Action, service: str) -> bool:
    """Return whether the action opens this service. In a recovery, it must also name the correct previous service."""
    args = action.get("args")
    if (
        action["name"] != ActionName.TRANSITION_SERVICE_TO_OPEN
        or not isinstance(args, dict)
        or key_in(args.get("next_service_identity")) != service
    ):
        return False
    return attempt is None or key_in(args.get("previous_service_identity")) == attempt.base_service


def names_of(members: Iterable[MemberFiles]) -> Mapping[str, str]:
    """Return the names of the spec's members by CCF member ID. Skip a member whose certificate cannot be parsed."""
    found = {}
    for member in members:
        try:
            found[member_id(member.certificate)] = member.name
        except ValueError:
            continue
    return found


def named(members: Iterable[str], names: Mapping[str, str]) -> list[str]:
    """Return the sorted names for these member IDs. A member that is not in the spec appears as a shortened ID."""
    return sorted(called(member, names) for member in members)
