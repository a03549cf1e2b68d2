"""Steps for a service that is not being recovered: they scale it and replace its nodes in a rollout."""

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import DeleteRetiredNode
from ccf_operator.domain.membership.joiner_planning import WantedJoiners, service_joiners
from ccf_operator.domain.membership.scaling import (
    MembershipChanges,
    coming_joiners,
    membership_changes,
    scale,
    staying_joiners,
)
from ccf_operator.domain.nodes.durability import lacks_sync_container
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.service import ServiceView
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
from ccf_operator.domain.steps.joiners import plan_joiners, stop_failed_joiners
from ccf_operator.domain.steps.placement import rebalance

_NO_ROLLOUT = RolloutPlan()


def scale_and_replace_nodes(draft: Draft, service: ServiceView) -> MembershipChanges:
    """Run as many nodes as the spec and the rollout need, and return the changes that the members should vote on."""
    plan = _update_rollout(draft, service)
    changes = add_replacement(draft, service, ensure_nodes(draft, service, plan), plan)
    if plan.unhealthy:
        for joiner in coming_joiners(service_joiners(draft.status), service.trusted):
            joiner.replaces_unhealthy = True
    draft.status.rollout = rollout_with_progress(draft, service, changes, plan)
    return changes


def _update_rollout(draft: Draft, service: ServiceView) -> RolloutPlan:
    """Begin, continue, stop or complete the rollout of an open service that has a primary."""
    status = draft.status
    if service.leader is None or status.service.opened_at is None:
        status.rollout = suspended_rollout(status)
        return RolloutPlan()
    for record in status.live_nodes():
        if (made_of := inferred_revision(draft, record)) is not None:
            record.image, record.entrypoint, record.revision = made_of.image, made_of.command, made_of.digest
    for record, unhealthy in judge_health(draft, service):
        record.unhealthy = unhealthy
    for volume, why in volumes_to_set_aside(status, draft.spec.rollout):
        volume.set_aside = why
    rebalance(draft, service)
    left = find_nodes_left(draft, service)
    if are_join_failures_obsolete(draft, left):
        status.join_failures = None
    rollout, events = updated_rollout(draft, service, left)
    status.rollout = rollout
    draft.add(*events)
    if rollout is None or rollout.phase is RolloutPhase.COMPLETE or rollout.previous.is_same(rollout.to):
        status.current_revision = updated_current_revision(draft)
    plan = plan_rollout(draft, service, left)
    if rollout is not None and (plan.unhealthy or left.reprieved):
        rollout.unhealthy_nodes = sorted({*rollout.unhealthy_nodes, *plan.unhealthy} - left.reprieved)
    return plan


def ensure_nodes(draft: Draft, service: ServiceView, rollout: RolloutPlan = _NO_ROLLOUT) -> MembershipChanges:
    """Add and stop nodes to match the spec, and return the changes that only the members can make."""
    target, leader = draft.status.node(service.primary or ""), service.leader
    if target is None or leader is None or draft.status.service.certificate is None:
        return MembershipChanges()
    active = frozenset[str]().union(*(config.nodes for config in service.configs))
    joiners = staying_joiners(draft, service, leader)
    _retire_removable(draft, leader, target)
    stop_failed_joiners(draft, joiners, service, active)
    _stop_unsynced_joiners(draft, coming_joiners(joiners, active))
    for record in draft.status.nodes:  # The pod of a terminated node is kept only while it is part of the service.
        if record.ended is not None and record.node_id not in active:
            draft.stop_node(record, StopReason.GONE)
    coming = coming_joiners(joiners, service.trusted)
    match scale(draft, service, coming, target, rollout.surge, rollout.outgoing, rollout.replacement.failed):
        case WantedJoiners() as wanted:
            plan_joiners(draft, wanted)
        case spare:
            for record in spare:
                draft.stop_node(record, StopReason.NOT_NEEDED)
    return membership_changes(draft, service, leader, coming)


def _stop_unsynced_joiners(draft: Draft, coming: list[NodeRecord]) -> None:
    """Keep nodes that sync nothing out of an open service. Their replacements get the `sync` container."""
    if draft.status.service.opened_at is None:
        return
    for record in filter(lacks_sync_container, coming):
        draft.stop_node(record, StopReason.REPLACED)


def _retire_removable(draft: Draft, leader: NodeAnswers, target: NodeRecord) -> None:
    """Stop the retired nodes that CCF lists as removable, and delete them from CCF's node table once they terminate.

    `leader` holds the answers of the primary, and `target` is its record. A removable node that has no record in the
    status is deleted from the table immediately.
    """
    for node in sorted(leader.removable):
        record = draft.status.by_node_id(node)
        if record is None or record.ended is not None:
            draft.add(DeleteRetiredNode(through=target.name, node_id=node))
        elif record.stop is not StopReason.RETIRED:
            record.stop = StopReason.RETIRED  # This replaces any earlier reason, because `is_removed` relies on it.
            draft.add(
                Event(
                    EventReason.NODE_RETIRED,
                    f"The members have removed node {record.name}. The operator is stopping it.",
                )
            )
