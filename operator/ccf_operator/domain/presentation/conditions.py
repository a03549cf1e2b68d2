"""Derives the conditions of a network from the rest of its status.

Tools that wait for a network must get the right answer in every phase. kstatus (used by Flux) reads Reconciling as "in
progress" and Stalled as "failed". `kubectl wait` reads Ready. The chart's health check for Argo CD reads all three. At
most one of Reconciling and Stalled is True.
"""

from collections.abc import Callable
from datetime import datetime

from ccf_operator.api.condition_types import ConditionType
from ccf_operator.api.obstacle_status import Obstacle, ObstacleSource
from ccf_operator.api.reasons import MemberReason, Reason
from ccf_operator.api.required_action import Actor
from ccf_operator.api.restore_status import SearchResult
from ccf_operator.api.service_status import QuorumStatus, ServiceStatus, Verdict
from ccf_operator.api.status import INTERNAL_ERROR, Condition, NetworkStatus, Phase, transition_time
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.governance.operator_member import member_standing
from ccf_operator.domain.modes import source_result
from ccf_operator.domain.nodes.records import receives_traffic
from ccf_operator.domain.observation import Observation
from ccf_operator.domain.obstacles.services import (
    are_services_checked,
    is_needed,
    seconds_unready,
    service_problems,
)
from ccf_operator.domain.obstacles.tracking import shorten
from ccf_operator.domain.presentation.certificate_summary import summarize_certificates
from ccf_operator.domain.presentation.durability_summary import summarize_durability
from ccf_operator.domain.presentation.eviction_summary import summarize_evictions
from ccf_operator.domain.presentation.image_summary import oldest_version
from ccf_operator.domain.presentation.join_port_summary import summarize_join_ports
from ccf_operator.domain.presentation.ledger_summary import summarize_ledgers
from ccf_operator.domain.presentation.message import (
    ConditionState,
    with_next_step,
)
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.domain.presentation.obstacles import add_obstacles
from ccf_operator.domain.presentation.placement_summary import summarize_placement
from ccf_operator.domain.presentation.platform_summary import summarize_platform
from ccf_operator.domain.presentation.reasons import Health, health_of
from ccf_operator.domain.presentation.recoverability_summary import summarize_recoverability, summarize_refused_secrets
from ccf_operator.domain.presentation.stall_summary import summarize_stall
from ccf_operator.domain.presentation.version_summary import summarize_version
from ccf_operator.domain.presentation.volume_summary import (
    describe_backfills,
    summarize_expansion,
    summarize_filling,
)
from ccf_operator.domain.sentences import join_sentences
from ccf_operator.domain.wording_guard import NOT_DESCRIBED, WordingGuard

SERVICE_DEADLINE_SECONDS = 600
"""How long a Service may be unusable before the network is stalled. A cloud takes minutes to create a load balancer."""

_ABOUT_SECRET = (MemberReason.SECRET_FORBIDDEN, MemberReason.SECRET_MISSING, MemberReason.SECRET_UNUSABLE)
"""The reasons that report a problem with the Secret of the operator member."""


_INACTIVE = ConditionState(False, "None")
"""The state of a condition that is False because the activity that it reports is not happening."""


_PROGRESS_TYPES = (ConditionType.READY, ConditionType.RECONCILING, ConditionType.STALLED, ConditionType.PROGRESSING)
_NOT_DERIVED = ConditionState(None, INTERNAL_ERROR, NOT_DESCRIBED)


def updated_conditions(
    context: ReadOnlyContext, deletion: Deletion | None, guard: WordingGuard | None = None
) -> list[Condition]:
    """Return the conditions. A transition time changes only when the status of its condition changes.

    A condition that cannot be derived is Unknown, and `guard` has the error.
    """
    guard = guard or WordingGuard()
    before = {condition.type: condition for condition in context.status.conditions}
    summaries: dict[ConditionType, Callable[[], ConditionState]] = {
        ConditionType.QUORUM_HEALTHY: lambda: _quorum(context.status.quorum),
        ConditionType.RECOVERABLE: lambda: summarize_recoverability(context, deletion),
        ConditionType.LEDGERS_INTACT: lambda: summarize_ledgers(context),
        ConditionType.RECOVERY_IN_PROGRESS: lambda: _recovery(context.status),
        ConditionType.GOVERNANCE_REQUIRED: lambda: _governance(context.status),
        ConditionType.SERVICE_IDENTITY_CHANGED: lambda: _identity(context.status.service),
        ConditionType.CERTIFICATES_EXPIRING: lambda: summarize_certificates(context),
        ConditionType.VOLUME_FILLING: lambda: summarize_filling(context),
        ConditionType.VOLUMES_EXPANDING: lambda: summarize_expansion(
            context, _true_since(context, ConditionType.VOLUMES_EXPANDING)
        ),
        ConditionType.VERSION_OUTDATED: lambda: summarize_version(oldest_version(context)),
        ConditionType.FAILURE_TOLERANT: lambda: summarize_placement(context),
        ConditionType.SEV_SNP_REPORTED: lambda: summarize_platform(context),
        ConditionType.DURABLE: lambda: summarize_durability(context),
        ConditionType.EVICTION_PROTECTED: lambda: summarize_evictions(context),
        ConditionType.JOIN_PROTECTED: lambda: summarize_join_ports(context),
        ConditionType.SERVICES_READY: lambda: _services(context, list(service_problems(context))),
    }
    states = guard.compose(lambda: _progress(context), otherwise=dict.fromkeys(_PROGRESS_TYPES, _NOT_DERIVED))
    states |= {kind: guard.compose(summarize, otherwise=_NOT_DERIVED) for kind, summarize in summaries.items()}
    found = [_condition(context.observation, kind, before.get(kind), state) for kind, state in states.items()]
    kind = ConditionType.OPERATOR_MEMBER_USABLE
    unknown = _condition(context.observation, kind, before.get(kind), _NOT_DERIVED)
    member = guard.compose(lambda: _operator_member(context, before.get(kind)), otherwise=unknown)
    return [*found, member] if member is not None else found


def _condition(
    observation: Observation, kind: ConditionType, before: Condition | None, state: ConditionState
) -> Condition:
    status = {True: "True", False: "False", None: "Unknown"}[state.status]
    return Condition(
        type=kind.value,
        status=status,
        reason=state.reason,
        message=state.message,
        last_transition_time=transition_time(before, status, observation.now),
        observed_generation=observation.generation,
    )


def _services(context: ReadOnlyContext, problems: list[Obstacle]) -> ConditionState:
    if not are_services_checked(context):
        return ConditionState(None, "NotChecked")
    if not problems:
        return ConditionState(True, "Usable")
    message = join_sentences(*(shorten(one.message) for one in problems))
    advice = str(step_for(problems[0], context.namespace))
    return ConditionState(False, problems[0].reason, with_next_step(message, advice))


def _readiness(context: ReadOnlyContext, serving: int) -> ConditionState:
    """Return the Ready condition as far as it depends on the nodes. `serving` counts those that receive traffic."""
    status, wanted = context.status, context.spec.nodes
    if (stall := summarize_stall(status)) is not None:
        return stall
    reason = status.reason or status.phase.value
    if status.phase is not Phase.RUNNING:
        return ConditionState(status.reason == Reason.FOLLOWING, reason, status.message)
    message = add_obstacles(f"{serving} of {wanted} nodes serve clients.", status.obstacles)
    message = join_sentences(message, describe_backfills(status))
    if serving < wanted:
        return ConditionState(False, Reason.NODES_MISSING.value, message)
    return ConditionState(True, reason, message)


def _progress(context: ReadOnlyContext) -> dict[ConditionType, ConditionState]:
    """Return the conditions that `kubectl wait`, kstatus and Argo CD read."""
    status = context.status
    unusable = [one for one in service_problems(context) if is_needed(context.spec, context.name, one.object_name)]
    ready = _readiness(context, sum(receives_traffic(context, record) for record in status.nodes))
    health = _health(status, is_unready=status.phase is Phase.RUNNING and not ready.status)
    waiting = ConditionState(True, ready.reason, with_next_step(ready.message, status.next_step))
    if status.reason == Reason.FOLLOWING and (refused := summarize_refused_secrets(context)) is not None:
        ready = refused
        health = Health.PERSON
        waiting = refused._replace(status=True)
    if unusable:
        unavailable = _services(context, unusable)._replace(reason=Reason.SERVICE_UNAVAILABLE.value)
        ready = unavailable if ready.status else ready
        is_overdue = (seconds_unready(context) or 0) >= SERVICE_DEADLINE_SECONDS
        is_stalled = is_overdue or any(one.source is ObstacleSource.API_SERVER for one in unusable)
        if health is Health.SERVES or (is_stalled and health is not Health.PERSON and status.service.public_key):
            health, waiting = Health.PERSON if is_stalled else Health.WORKS, unavailable._replace(status=True)
    return {
        ConditionType.READY: ready,
        ConditionType.RECONCILING: waiting if health in (Health.WORKS, Health.MEMBERS) else _INACTIVE,
        ConditionType.STALLED: waiting if health is Health.PERSON else _INACTIVE,
        ConditionType.PROGRESSING: waiting if health is Health.WORKS else _INACTIVE,
    }


def _health(status: NetworkStatus, *, is_unready: bool) -> Health:
    health = health_of(status.phase, status.reason)
    if health is Health.PERSON or (status.reason == Reason.RESTORING and source_result(status) is SearchResult.FAILED):
        return Health.PERSON
    if status.reason == Reason.PROMOTING and status.required_action is not None:
        return Health.PERSON
    if _members_are_asked(status):
        return Health.MEMBERS
    return Health.WORKS if is_unready else health


def _members_are_asked(status: NetworkStatus) -> bool:
    required = status.required_action
    return required is not None and required.actor is Actor.MEMBERS


def _governance(status: NetworkStatus) -> ConditionState:
    if not _members_are_asked(status):
        return _INACTIVE
    return ConditionState(True, status.reason or status.phase.value, status.next_step)


def _identity(service: ServiceStatus) -> ConditionState:
    if service.previous_certificate is None:
        return ConditionState(False, "Original")
    return ConditionState(
        True,
        "Recovered",
        "The service was recovered. Clients need the new certificate from the service identity ConfigMap.",
    )


def _recovery(status: NetworkStatus) -> ConditionState:
    attempt, start = status.attempt, status.start
    if attempt is not None:
        return ConditionState(True, attempt.phase.value, f"Recovery attempt {attempt.number} is in progress.")
    if start is not None:
        return ConditionState(
            True,
            Reason.ENDING_NODES.value,
            f"The operator is terminating the nodes for recovery attempt {start.attempt}.",
        )
    return _INACTIVE


def _operator_member(context: ReadOnlyContext, before: Condition | None) -> Condition | None:
    """Return the OperatorMemberUsable condition. It keeps its last value while the service cannot be queried."""
    standing = member_standing(context)
    if standing is None:
        return None
    if standing.reason is MemberReason.NOT_ASKED and before is not None and before.reason not in _ABOUT_SECRET:
        return before
    usable = {MemberReason.USABLE: True, MemberReason.NOT_ASKED: None}.get(standing.reason, False)
    wanted = ConditionState(usable, standing.reason.value, standing.message)
    return _condition(context.observation, ConditionType.OPERATOR_MEMBER_USABLE, before, wanted)


def _quorum(quorum: QuorumStatus) -> ConditionState:
    status = {Verdict.HEALTHY: True, Verdict.DEGRADED: True, Verdict.LOST: False}.get(quorum.verdict)
    return ConditionState(status, quorum.verdict.value, quorum.message)


def _true_since(context: ReadOnlyContext, kind: ConditionType) -> datetime | None:
    """Return when a published condition became True, or None if it is not True."""
    published = context.observation.status.condition(kind)
    return published.last_transition_time if published is not None and published.status == "True" else None
