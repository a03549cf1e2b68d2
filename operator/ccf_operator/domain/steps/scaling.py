"""The part of `reconcile_nodes` for a service that is not being recovered: how many nodes, and which are replaced."""

from __future__ import annotations

from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.domain.context import Context
from ccf_operator.domain.membership.joiner_planning import WantedJoiners
from ccf_operator.domain.membership.joiner_records import plan_joiners, stop_failed_joiners
from ccf_operator.domain.membership.scaling import (
    MembershipChanges,
    coming_joiners,
    membership_changes,
    retire_removable,
    scale,
    staying_joiners,
    stop_ended_nodes,
)
from ccf_operator.domain.quorum.service import (
    ServiceView,
)
from ccf_operator.domain.rollout.progress import (
    RolloutPlan,
    add_replacement,
    are_join_failures_obsolete,
    find_nodes_left,
    plan_rollout,
    rollout_with_progress,
    suspended_rollout,
    updated_rollout,
)
from ccf_operator.domain.rollout.revisions import inferred_revision, updated_current_revision, volumes_to_set_aside
from ccf_operator.domain.rollout.unhealthy_nodes import judge_health


def scale_and_replace_nodes(context: Context, service: ServiceView) -> MembershipChanges:
    """Have as many nodes as the spec and a rollout want; returns what the members are to decide for that."""
    plan = _update_rollout(context, service)
    changes = add_replacement(context, service, ensure_nodes(context, service, plan.surge), plan)
    context.status.rollout = rollout_with_progress(context, service, changes, plan)
    return changes


def _update_rollout(context: Context, service: ServiceView) -> RolloutPlan:
    """Begin, continue, stop or complete the rollout of an open service that has a primary."""
    status = context.status
    if service.leader is None or status.service.opened_at is None:
        status.rollout = suspended_rollout(context)
        return RolloutPlan()
    for record in context.live_nodes():
        if (made_of := inferred_revision(context, record)) is not None:
            record.image, record.entrypoint, record.revision = made_of.image, made_of.command, made_of.digest
    for record, unhealthy in judge_health(context, service):
        record.unhealthy = unhealthy
    for volume, why in volumes_to_set_aside(context):
        volume.set_aside = why
    left = find_nodes_left(context, service)
    if are_join_failures_obsolete(context, left):
        status.join_failures = None
    status.rollout = rollout = context.take(updated_rollout(context, service, left))
    if rollout is None or rollout.phase is RolloutPhase.COMPLETE or rollout.previous.is_same(rollout.to):
        status.current_revision = updated_current_revision(context)
    plan = plan_rollout(context, service, left)
    if rollout is not None and plan.unhealthy:
        rollout.unhealthy_nodes = sorted({*rollout.unhealthy_nodes, *plan.unhealthy})
    return plan


def ensure_nodes(context: Context, service: ServiceView, surge: int = 0) -> MembershipChanges:
    """Bring the number of nodes to what the spec wants, as far as that is the operator's; say what is the members'.

    `surge`: how many more there are while nodes are replaced.
    """
    target, leader = context.status.node(service.primary or ""), service.leader
    if target is None or leader is None or context.status.service.certificate is None:
        return MembershipChanges()
    active = frozenset[str]().union(*(config.nodes for config in service.configs))
    joiners = staying_joiners(context, leader)
    context.apply(*retire_removable(context, leader, target))
    stop_failed_joiners(context, joiners, service, active)
    context.apply(*stop_ended_nodes(context.status.nodes, active))
    coming = coming_joiners(joiners, service.trusted)
    match scale(context, service, coming, target, surge):
        case WantedJoiners() as wanted:
            plan_joiners(context, wanted)
        case stops:
            context.apply(*stops)
    return membership_changes(context, service, leader, coming)
