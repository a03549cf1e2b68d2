"""The steps of a pass, in the order in which `pipeline` takes them, each followed by its parts.

The signature of each names what it rests on and what it finds out. The status is written here, from what the packages
below decide (`changes`). What changes many parts of it at once has a module that writes for these steps: an attempt
(`attempt_steps`, `lifecycle`), people's decisions (`apply`), joiners (`joiner_records`), a status that is replaced
(`reset_status`).
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from ccf_operator.api.attempt_status import Start
from ccf_operator.api.decision import DecisionState
from ccf_operator.api.node_status import StopReason
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind, Actor, RequiredAction
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.status import Phase
from ccf_operator.domain.changes import Stop
from ccf_operator.domain.cluster.claims import (
    accept_claim,
    claim_changes,
    claims_put_back,
    update_binding,
    why_not_accepted,
)
from ccf_operator.domain.cluster.deletions import Deletion, deletion_events, find_deletion
from ccf_operator.domain.cluster.expansion import expansion_changes, grown_volumes
from ccf_operator.domain.cluster.owner_references import missing_owner_references
from ccf_operator.domain.cluster.unused_claims import find_unused_claims
from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.decisions import start_recovery
from ccf_operator.domain.decisions.apply import apply_decisions
from ccf_operator.domain.effects import ApplyIdentity, ApplyServices, Effect
from ccf_operator.domain.governance.members import updated_governance
from ccf_operator.domain.governance.proposals import member_with_refusal, sign_what_is_due, updated_operator_member
from ccf_operator.domain.governance.snapshots import proposed_snapshot, snapshot_request
from ccf_operator.domain.membership.backfill import backfill_changes, backfill_events, updated_backfill
from ccf_operator.domain.membership.first_node import identified_service, plan_first_node, retry_first_node
from ccf_operator.domain.membership.joiner_planning import WantedJoiners, service_joiners
from ccf_operator.domain.membership.joiner_records import plan_joiners, stop_failed_joiners, update_joined
from ccf_operator.domain.membership.known_to_primary import following_nodes, may_serve, update_unknown_joiner
from ccf_operator.domain.membership.ledger_history import sender_changes
from ccf_operator.domain.membership.scaling import (
    MembershipChanges,
    coming_joiners,
    membership_changes,
    retire_removable,
    scale,
    staying_joiners,
    stop_ended_nodes,
)
from ccf_operator.domain.network_deletion import termination_changes, volume_commands
from ccf_operator.domain.nodes.image_probe import image_events, probe_changes, probed_images, updated_images
from ccf_operator.domain.nodes.image_refusals import may_start_first_node
from ccf_operator.domain.nodes.join_interface import wanted_network_policy
from ccf_operator.domain.nodes.records import (
    joiners_without_spec,
    label_changes,
    needed_records,
    pod_changes,
    receives_traffic,
    unreached_ids,
    update_identity,
    update_pod,
    update_state,
)
from ccf_operator.domain.nodes.scrubbing import (
    damage_events,
    damaged_volumes,
    new_ledger_checks,
    removed_generations,
    scrub_changes,
)
from ccf_operator.domain.nodes.volume_use import updated_room
from ccf_operator.domain.pending_events import Event, publication, still_pending
from ccf_operator.domain.plan import Plan
from ccf_operator.domain.presentation.conditions import updated_conditions
from ccf_operator.domain.presentation.image_summary import add_fallback, add_image_refusal
from ccf_operator.domain.presentation.obstacle_sources import find_obstacles, refusal_events
from ccf_operator.domain.presentation.obstacles import (
    add_obstacles,
    add_obstacles_to_attempt,
    advise_on_obstacles,
    updated_obstacles,
)
from ccf_operator.domain.presentation.phase_summary import (
    add_deletion_advice,
    stands_by_last_summary,
    summarize,
)
from ccf_operator.domain.presentation.restore_summary import summarize_stale_status
from ccf_operator.domain.presentation.summary import PhaseSummary
from ccf_operator.domain.quorum.disruption_budgets import budget_changes
from ccf_operator.domain.quorum.loss import QuorumLoss
from ccf_operator.domain.quorum.service import (
    ServiceView,
    raised_high_water_mark,
    updated_configuration,
    updated_high_water_mark,
    updated_service,
    updated_volumes,
    view_recorded_service,
)
from ccf_operator.domain.quorum.verdict import judge_quorum, judge_service_loss, verdict_events
from ccf_operator.domain.recovery import attempt_steps, lifecycle
from ccf_operator.domain.recovery.certificate_overlap import is_overlap_over, previous_certificate
from ccf_operator.domain.recovery.next_attempt import may_begin_attempt
from ccf_operator.domain.requeue import BUSY, requeue_after
from ccf_operator.domain.restore.edited_status import (
    correct_from_pod,
    corrected_adoption,
    corrected_configuration,
    corrected_high_water_mark,
    corrected_lineage,
    corrected_node_ids,
    corrected_start,
    corrected_stops,
    forget_empty_network,
    is_without_service_and_nodes,
    revoke_edited_termination,
)
from ccf_operator.domain.restore.from_backup import awaits_backup, restore_changes
from ccf_operator.domain.restore.given_numbers import (
    counters_above_all_seen,
    counters_above_records,
    generation_above_all_seen,
    generation_above_records,
)
from ccf_operator.domain.restore.orphaned_volumes import (
    has_begun,
    releases_of_adopted_pods,
    scans_of_orphaned_volumes,
    updated_orphaned_volumes,
)
from ccf_operator.domain.restore.rebuild_status import rebuild_status
from ccf_operator.domain.restore.reset_status import reset_status, write_rebuilt_status
from ccf_operator.domain.restore.stale_status import (
    find_evidence,
    foreign_claims,
    staleness_events,
    updated_staleness,
)
from ccf_operator.domain.restore.volume_annotations import annotation_changes
from ccf_operator.domain.rollout.drained_machines import evictable_nodes
from ccf_operator.domain.rollout.fallback import fallback_events, find_fallback
from ccf_operator.domain.rollout.host_data import host_data_probe, with_attested_code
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
from ccf_operator.domain.rollout.revisions import known_revision, updated_current_revision, volumes_to_set_aside
from ccf_operator.domain.rollout.unhealthy_nodes import judge_health
from ccf_operator.domain.spec_digests import storage_digest
from ccf_operator.domain.volume_user import volume_user
from ccf_operator.model import labels


@dataclass(frozen=True)
class NodesOutcome:
    """Who has taken care of the nodes, and to what end.

    `recovering` is the recovered network as an attempt has seen it, once a winner is chosen. `decisions` are the
    members' to make about nodes of the open service.
    """

    recovering: ServiceView | None = None
    decisions: MembershipChanges = field(default_factory=MembershipChanges)


def publish_pending_events(context: Context) -> None:
    """Ask for the events again that earlier passes have asked for, and that are not known to be published."""
    status = context.status
    status.pending_events = still_pending(status.pending_events, context.observation.published, context.now)
    context.apply(*map(publication, status.pending_events))


def repair_status(context: Context) -> None:
    """Correct what was edited, and rebuild from what runs a status that is older than that.

    `status.outdated` says afterwards what still shows it to be out of date.
    """
    if context.observation.deleting:
        return
    status = context.status
    if is_without_service_and_nodes(status):
        reset_status(context, "the status knows of no service and no node")
    if status.attempt is not None:
        forget_empty_network(status.attempt)
    status.adopted = context.take(corrected_adoption(context))
    for record in status.nodes:
        if (pod := context.pod(record)) is not None:
            correct_from_pod(record, pod)
    for record, corrected in corrected_node_ids(context):
        record.node_id = context.take(corrected)
    for volume in status.volumes:
        volume.lineage = corrected_lineage(context, volume)
        volume.claimed = foreign_claims(context, volume)
        volume.next_generation = generation_above_records(context, volume)
    status.counters = counters_above_records(context)
    evidence = find_evidence(context)
    context.apply(*staleness_events(status.outdated, evidence))
    was_outdated = status.outdated is not None
    status.outdated = updated_staleness(context, evidence)
    if was_outdated or status.outdated is not None:  # what was found meanwhile may show more numbers
        status.counters = counters_above_all_seen(context)
        for volume in status.volumes:
            volume.next_generation = generation_above_all_seen(context, volume)
    if (rebuilt := rebuild_status(context)) is not None:
        write_rebuilt_status(context, rebuilt)


def update_node_and_claim_records(context: Context) -> None:
    """Bring the records of nodes and claims up to date, unless the status that holds them is out of date."""
    if _is_out_of_date(context):
        return
    context.status.start = context.take(corrected_start(context))
    for record in context.status.nodes:
        context.apply(*revoke_edited_termination(context, record))
    update_records(context)
    update_claims(context)
    for record in context.status.nodes:
        backfill = updated_backfill(context, record)
        context.apply(*backfill_events(record, backfill))
        record.backfill = backfill
    for volume in grown_volumes(context):
        volume.storage = storage_digest(context.spec)
    for volume in context.status.volumes:
        if volume.storage_class is None:
            volume.storage_class = context.spec.storage.storage_class_name or ""


def update_records(context: Context) -> None:
    """Record which claim each volume has, which pod and id each node, and whether it has ended."""
    status = context.status
    for volume in status.volumes:
        claim = context.observation.claims.get(volume.name)
        if claim is not None and volume.uid is None:
            volume.uid = claim.uid
        volume.room = updated_room(context, volume)
    for record in status.nodes:
        update_pod(context, record)
        used = status.volume(record.volume)
        if used is not None and record.machine is not None and record.ended is None:
            used.machine = record.machine.name
        update_identity(context, record)
    # Before the ends: who is part of a service has run, whatever its pod says.
    for record, node_id in unreached_ids(context):
        record.node_id = node_id
    for record in status.nodes:
        context.apply(*update_state(context, record))


def update_claims(context: Context) -> None:
    """Record which PersistentVolumes the claims have, and let claims that were put back stand for the old ones."""
    status = context.status
    for volume in status.volumes:
        update_binding(context, volume)
    for volume, claim in claims_put_back(context):
        volume.note = why_not_accepted(context, volume, claim)
        if volume.note is None:
            for candidate in status.attempt.candidates if status.attempt is not None else ():
                if (candidate.volume, candidate.claim_uid) == (volume.name, volume.uid):
                    candidate.claim_uid = claim.uid
            context.apply(accept_claim(volume, claim))


def update_image_records(context: Context) -> None:
    """Record what nodes and images say of their versions, and of which image new nodes are made for now."""
    if _is_out_of_date(context):
        return
    if not context.observation.deleting:
        status, before = context.status, context.status.images
        status.images = updated_images(context)
        status.images = probed_images(context)
        context.apply(*image_events(before, status.images))
    used = context.fallback
    context.status.fallback = find_fallback(context)
    context.apply(*fallback_events(context, before=used))


def update_obstacles(context: Context) -> Deletion | None:
    """Record what is in the way; returns what is being deleted underneath the network, if anything is."""
    status = context.status
    deletion = find_deletion(context)
    context.apply(*deletion_events(status.deletion, deletion))
    status.deletion = deletion.reported() if deletion is not None else None
    context.apply(*refusal_events(context))
    status.obstacles = updated_obstacles(status.obstacles, find_obstacles(context))
    return deletion


def terminate_deleted_network(context: Context) -> Plan | None:
    """Of a network that is being deleted, all that is still to be done."""
    if not context.observation.deleting:
        return None
    terminate_network(context)
    context.status.message = add_obstacles(context.status.message, context.status.obstacles)
    return _complete_plan(context, BUSY)


def terminate_network(context: Context) -> None:
    """Stop all nodes, and say what becomes of the volumes."""
    status, plain = context.status, "ending the nodes; the volumes stay"
    if status.phase is not Phase.DELETING:
        status.phase, status.phase_since = Phase.DELETING, context.now
        context.apply(Event(Phase.DELETING.value, plain))
    taken = find_deletion(context)
    status.reason, status.next_step = Reason.DELETED.value, volume_commands(context, taken)
    keep = RequiredAction(actor=Actor.PERSON, kind=ActionKind.KEEP_VOLUMES)
    status.required_action = keep if status.next_step else None
    status.message = f"ending the nodes; {taken.message}" if taken is not None else plain
    status.governance = None
    context.apply(*(Stop(record, StopReason.DELETED, ends_serving=True) for record in status.nodes))
    context.apply(*termination_changes(context))


def decide_on_outdated_status(context: Context, deletion: Deletion | None) -> Plan | None:
    """Of a network whose status is out of date, nothing but what people decide about that.

    The pass ends even where they have just settled it: the records are not up to date yet.
    """
    if not _is_out_of_date(context):
        return None
    apply_decisions_of_people(context)
    if not context.observation.namespace_terminating:
        # What runs tells more than the status, if the operator may ask it: it may be in another namespace by now.
        context.apply(wanted_network_policy(context))
    return _write_summary(context, add_deletion_advice(summarize_stale_status(context), deletion))


def apply_decisions_of_people(context: Context) -> None:
    """Apply what people have decided, and find out what they are to decide about volumes that nobody uses."""
    apply_decisions(context)
    context.apply(*scans_of_orphaned_volumes(context))
    context.status.orphaned_volumes = updated_orphaned_volumes(context)


def ensure_first_node(context: Context) -> None:
    """A network that has no service yet gets the node that makes one, unless something speaks against it."""
    observation = context.observation
    if has_begun(context):
        if not observation.name_taken:
            context.apply(*retry_first_node(context))
        return
    blocked = observation.name_taken or observation.inputs.problems or observation.namespace_terminating
    waits = blocked or context.status.orphaned_volumes or awaits_backup(context)
    if not waits and may_start_first_node(context):
        context.apply(*plan_first_node(context))


def view_open_service(context: Context) -> ServiceView:
    """The service as its nodes show it; its identity, its opening and its configuration are on record then."""
    status = context.status
    status.service = identified_service(context)
    service = view_recorded_service(context)
    was_open = status.service.opened_at is not None
    status.service = updated_service(context, service)
    if status.service.opened_at is not None and not was_open:
        context.apply(Event("ServiceOpened", "the members have opened the service"))
    status.configuration = context.take(corrected_configuration(context, service))
    status.configuration = updated_configuration(status.configuration, context, service)
    return service


def judge_loss_of_quorum(context: ReadOnlyContext, service: ServiceView) -> QuorumLoss:
    """Whether the service has provably lost its quorum."""
    return judge_service_loss(context, service)


def update_service_records(context: Context, service: ServiceView, loss: QuorumLoss) -> None:
    """Record what the service shows of its quorum, of what it has committed, and of its nodes."""
    status = context.status
    if status.service.public_key is not None and (status.attempt is None or status.attempt.winner is None):
        quorum = judge_quorum(context, service, loss)
        context.apply(*verdict_events(status.quorum, quorum))
        status.quorum = quorum
    status.high_water_mark = context.take(corrected_high_water_mark(context, service))
    status.high_water_mark = updated_high_water_mark(context, service)
    for record, corrected in corrected_stops(context, service):
        record.stop = context.take(corrected)
    update_serving(context, service)
    for record in service_joiners(context):
        update_unknown_joiner(context, service, record)
    status.volumes = updated_volumes(context)
    status.run_as_user = volume_user(context, service)
    update_ledger_checks(context)


def update_serving(context: Context, service: ServiceView) -> None:
    """Record which nodes have joined, and which may serve clients."""
    if service.leader is not None:
        for record in following_nodes(context, service):
            update_joined(context, record, service.leader)
    for record in context.live_nodes():
        record.serving = may_serve(context, service, record)


def update_ledger_checks(context: Context) -> None:
    """Record what was found of the ledgers on volumes."""
    before = damaged_volumes(context)
    for volume, check in new_ledger_checks(context):
        volume.check = check
    for volume, removed in removed_generations(context):
        volume.removed = context.take(removed)
    context.apply(*damage_events(before, damaged_volumes(context)))


def reconcile_nodes(context: Context, service: ServiceView, loss: QuorumLoss) -> NodesOutcome:
    """Have an attempt, a recovery that a person has started, or scaling take care of the nodes; with scaling, a rollout
    replaces them."""
    status = context.status
    if service.primary is None:
        stop_failed_joiners(context, service_joiners(context), service, frozenset())
    elif status.paused is not None:  # a pause is about one loss: with the quorum back it has served its purpose
        status.paused = None
        words = f"the quorum is back ({service.primary} leads): recovery is not paused any more"
        context.apply(Event("RecoveryResumed", words))
    if may_begin_attempt(context, loss):
        lifecycle.begin_attempt(context)
    if status.attempt is not None or status.start is not None:
        status.rollout = suspended_rollout(context)
    if status.attempt is not None:
        return NodesOutcome(recovering=attempt_steps.reconcile_attempt(context, service, loss))
    if status.start is not None:
        _end_service(context, status.start, service)
        return NodesOutcome()
    return NodesOutcome(decisions=scale_and_replace_nodes(context, service))


def _end_service(context: Context, start: Start, service: ServiceView) -> None:
    """End the nodes of a service that a person wants recovered, gracefully: first they get no new clients.

    Nothing is ended in the pass that hears of the start, nor where by now it is not sure that recovery can work.
    """
    for record in context.service_nodes():
        record.serving = False
    if start.ending_since is None:
        if not start_recovery.may_end_nodes(context):
            return
        if (problem := start_recovery.obstacle(context)) is not None:
            why = f"not done: {problem}; no node was ended"
            lifecycle.forget_start(context, start, DecisionState.REFUSED, why)
            context.apply(Event("StartWithdrawn", f"{start.decision} is {why}", warning=True))
            return
        start.ending_since = context.now
        context.status.high_water_mark = raised_high_water_mark(context, service)
        words = f"attempt {start.attempt}: ending all nodes, as {start.decision} says"
        context.apply(Event("EndingNodes", words, warning=True))
    context.apply(*(Stop(it, StopReason.RECOVERY_STARTED) for it in context.service_nodes() if it.ended is None))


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
        record.revision = known_revision(context, record)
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


def reconcile_governance(context: Context, service: ServiceView, outcome: NodesOutcome) -> None:
    """Record what the members have done of what is awaited of them, and propose what the operator's own member may."""
    context.status.governance = updated_governance(context, service, outcome.recovering)
    context.status.operator_member = member_with_refusal(context)  # how the member stands depends on it
    context.status.operator_member = updated_operator_member(context)
    signed = sign_what_is_due(context, service, outcome.recovering, outcome.decisions)
    context.status.operator_member = context.take(signed)
    if (request := snapshot_request(context, service)) is not None:
        context.status.requested_snapshot = proposed_snapshot(context)
        context.apply(request)


def ensure_kubernetes_objects(context: Context, service: ServiceView, outcome: NodesOutcome) -> None:
    """Ask for the objects that the records need, and drop the records that nothing needs any more."""
    status, observation = context.status, context.observation
    status.service.previous_certificate = previous_certificate(status.service, service)
    status.service.overlap_ended = is_overlap_over(context)
    status.recovery_token = start_recovery.next_recovery_token(context)
    status.join_failures = with_attested_code(context)
    context.apply(*missing_owner_references(context))
    if not observation.namespace_terminating:
        context.apply(*restore_changes(context))
    if not observation.name_taken or status.service.opened_at is not None:
        context.apply(*pod_changes(context))
        context.apply(*backfill_changes(context))
        context.apply(*sender_changes(context))
        context.apply(*scrub_changes(context))
        context.apply(*probe_changes(context, host_data_probe(context)))
        context.apply(*(Stop(record, StopReason.REPLACED) for record in joiners_without_spec(context)))
        context.apply(*claim_changes(context))
        context.apply(*expansion_changes(context))
        if status.nodes and not observation.namespace_terminating:
            context.apply(*_shared_objects(context))
    context.apply(*label_changes(context))
    context.apply(*releases_of_adopted_pods(context))
    context.apply(*annotation_changes(context))
    status.nodes = needed_records(context, led=(outcome.recovering or service).primary is not None)


def summarize_for_people(
    context: Context, service: ServiceView, outcome: NodesOutcome, deletion: Deletion | None
) -> Plan:
    """Phase, reason, next step and conditions; those of the last pass where nothing can be said anew."""
    if stands_by_last_summary(context):
        return _complete_plan(context, requeue_after(context))
    summary = summarize(context, service, outcome.recovering, outcome.decisions)
    summary = add_fallback(context, add_image_refusal(context, summary))
    return _write_summary(context, add_deletion_advice(summary, deletion))


def _is_out_of_date(context: ReadOnlyContext) -> bool:
    """Whether the status is older than what was found; of a network that is being deleted nobody asks."""
    return context.status.outdated is not None and not context.observation.deleting


def _shared_objects(context: ReadOnlyContext) -> Iterator[Effect]:
    """Services, who may reach the nodes, disruption budgets, and what clients are told of the service."""
    yield ApplyServices()
    yield wanted_network_policy(context)
    yield from budget_changes(context, evictable_nodes(context))
    if context.status.service.certificate is not None:
        yield ApplyIdentity(instead_of=context.observation.identity)


def _write_summary(context: Context, summary: PhaseSummary) -> Plan:
    """Phase, next step and attempt with what is in the way; then the plan is complete."""
    status = context.status
    if status.phase is not summary.phase or status.phase_since is None:
        status.phase_since = context.now
        if summary.phase in (Phase.AWAITING_OPEN, Phase.RUNNING, Phase.DEGRADED, Phase.BLOCKED):
            warning = summary.phase in (Phase.DEGRADED, Phase.BLOCKED)
            context.apply(Event(summary.phase.value, f"{summary.reason}: {summary.message}", warning=warning))
    status.phase, status.reason = summary.phase, summary.reason.value
    status.message = add_obstacles(summary.message, status.obstacles)
    step = summary.step or advise_on_obstacles(status.obstacles, context.namespace)
    status.next_step = step.words if step is not None else ""
    status.required_action = step.required if step is not None else None
    if status.attempt is not None and status.outdated is None:
        add_obstacles_to_attempt(status.attempt, status.obstacles)
    return _complete_plan(context, requeue_after(context))


def _complete_plan(context: Context, wake_after: float) -> Plan:
    """Conditions and counts say in short what all the rest says."""
    status = context.status
    status.conditions = updated_conditions(context)
    status.unused_claims = find_unused_claims(context)
    status.observed_generation = context.generation
    status.nodes_total = sum(record.stop is None for record in context.live_nodes())
    status.ready_nodes = f"{sum(receives_traffic(context, record) for record in status.nodes)}/{context.spec.nodes}"
    status.selector = labels.selector_of(context.name)
    return Plan(status, tuple(context.effects), wake_after)
