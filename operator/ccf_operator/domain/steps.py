"""The steps of a pass, in the order in which `pipeline` takes them.

The signature of each names what it rests on and what it finds out. One that only reads is given a `ReadOnlyContext`.
Whoever decides one part of the status returns it, and it is written here; whoever finds out what to do returns effects,
which are asked for here. The records of nodes, an attempt and what people have decided are several parts at once: who
is given the whole `Context` writes them.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, field

from ccf_operator.api.node_status import StopReason
from ccf_operator.api.status import Phase
from ccf_operator.domain.cluster.claims import claim_changes, update_claims
from ccf_operator.domain.cluster.deletions import Deletion, deletion_events, find_deletion
from ccf_operator.domain.cluster.expansion import expansion_changes, grown_volumes
from ccf_operator.domain.cluster.owner_references import missing_owner_references
from ccf_operator.domain.cluster.unused_claims import find_unused_claims
from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.decisions import start_recovery
from ccf_operator.domain.decisions.apply import apply_decisions
from ccf_operator.domain.effects import ApplyIdentity, ApplyServices, Effect
from ccf_operator.domain.governance.members import updated_governance
from ccf_operator.domain.governance.proposals import ensure_proposals
from ccf_operator.domain.membership.backfill import backfill_changes, backfill_events, updated_backfill
from ccf_operator.domain.membership.first_node import identified_service, plan_first_node, retry_first_node
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.joiner_state import stop_failed_joiners
from ccf_operator.domain.membership.known_to_primary import update_serving, update_unknown_joiners
from ccf_operator.domain.membership.ledger_history import sender_changes
from ccf_operator.domain.membership.scaling import MembershipChanges, ensure_nodes
from ccf_operator.domain.network_deletion import terminate_network
from ccf_operator.domain.nodes.image_probe import image_events, probe_changes, probed_images, updated_images
from ccf_operator.domain.nodes.image_refusals import may_start_first_node
from ccf_operator.domain.nodes.join_interface import wanted_network_policy
from ccf_operator.domain.nodes.records import (
    joiners_without_spec,
    label_changes,
    needed_records,
    pod_changes,
    receives_traffic,
    update_records,
)
from ccf_operator.domain.nodes.scrubbing import scrub_changes, update_ledger_checks
from ccf_operator.domain.pending_events import publication, still_pending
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
    updated_configuration,
    updated_high_water_mark,
    updated_service,
    updated_volumes,
    view_recorded_service,
)
from ccf_operator.domain.quorum.verdict import judge_quorum, judge_service_loss, verdict_events
from ccf_operator.domain.recovery import attempt_steps, lifecycle
from ccf_operator.domain.recovery.certificate_overlap import is_overlap_over, previous_certificate
from ccf_operator.domain.requeue import BUSY, requeue_after
from ccf_operator.domain.restore.edited_status import (
    correct_configuration,
    correct_from_pod,
    correct_high_water_mark,
    correct_node_ids,
    corrected_lineage,
    forget_empty_network,
    is_without_service_and_nodes,
    revoke_edited_start,
    revoke_edited_stops,
    revoke_edited_terminations,
    revoke_old_adoption,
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
from ccf_operator.domain.restore.reset_status import reset_status
from ccf_operator.domain.restore.stale_status import (
    find_evidence,
    foreign_claims,
    staleness_events,
    updated_staleness,
)
from ccf_operator.domain.restore.volume_annotations import annotation_changes
from ccf_operator.domain.rollout.drained_machines import evictable_nodes
from ccf_operator.domain.rollout.fallback import update_fallback
from ccf_operator.domain.rollout.host_data import host_data_probe, with_attested_code
from ccf_operator.domain.rollout.progress import add_replacement, plan_rollout, suspend_rollout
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
    context.request(*map(publication, status.pending_events))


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
    revoke_old_adoption(context)
    for record in status.nodes:
        if (pod := context.pod(record)) is not None:
            correct_from_pod(record, pod)
    correct_node_ids(context)
    for volume in status.volumes:
        volume.lineage = corrected_lineage(context, volume)
        volume.claimed = foreign_claims(context, volume)
        volume.next_generation = generation_above_records(context, volume)
    status.counters = counters_above_records(context)
    evidence = find_evidence(context)
    context.record_events(*staleness_events(status.outdated, evidence))
    was_outdated = status.outdated is not None
    status.outdated = updated_staleness(context, evidence)
    if was_outdated or status.outdated is not None:  # what was found meanwhile may show more numbers
        status.counters = counters_above_all_seen(context)
        for volume in status.volumes:
            volume.next_generation = generation_above_all_seen(context, volume)
    rebuild_status(context)


def update_node_and_claim_records(context: Context) -> None:
    """Bring the records of nodes and claims up to date, unless the status that holds them is out of date."""
    if _is_out_of_date(context):
        return
    revoke_edited_start(context)
    revoke_edited_terminations(context)
    update_records(context)
    update_claims(context)
    for record in context.status.nodes:
        backfill = updated_backfill(context, record)
        context.record_events(*backfill_events(record, backfill))
        record.backfill = backfill
    for volume in grown_volumes(context):
        volume.storage = storage_digest(context.spec)
    for volume in context.status.volumes:
        if volume.storage_class is None:
            volume.storage_class = context.spec.storage.storage_class_name or ""


def update_image_records(context: Context) -> None:
    """Record what nodes and images say of their versions, and of which image new nodes are made for now."""
    if _is_out_of_date(context):
        return
    if not context.observation.deleting:
        status, before = context.status, context.status.images
        status.images = updated_images(context)
        status.images = probed_images(context)
        context.record_events(*image_events(before, status.images))
    update_fallback(context)


def update_obstacles(context: Context) -> Deletion | None:
    """Record what is in the way; returns what is being deleted underneath the network, if anything is."""
    status = context.status
    deletion = find_deletion(context)
    context.record_events(*deletion_events(status.deletion, deletion))
    status.deletion = deletion.reported() if deletion is not None else None
    context.record_events(*refusal_events(context))
    status.obstacles = updated_obstacles(status.obstacles, find_obstacles(context))
    return deletion


def terminate_deleted_network(context: Context) -> Plan | None:
    """Of a network that is being deleted, all that is still to be done."""
    if not context.observation.deleting:
        return None
    status = context.status
    terminate_network(context)
    status.message = add_obstacles(status.message, status.obstacles)
    return _complete_plan(context, BUSY)


def decide_on_outdated_status(context: Context, deletion: Deletion | None) -> Plan | None:
    """Of a network whose status is out of date, nothing but what people decide about that.

    The pass ends even where they have just settled it: the records are not up to date yet.
    """
    if not _is_out_of_date(context):
        return None
    apply_decisions_of_people(context)
    if not context.observation.namespace_terminating:
        # What runs tells more than the status, if the operator may ask it: it may be in another namespace by now.
        context.request(wanted_network_policy(context))
    return _write_summary(context, add_deletion_advice(summarize_stale_status(context), deletion))


def apply_decisions_of_people(context: Context) -> None:
    """Apply what people have decided, and find out what they are to decide about volumes that nobody uses."""
    apply_decisions(context)
    context.request(*scans_of_orphaned_volumes(context))
    context.status.orphaned_volumes = updated_orphaned_volumes(context)


def ensure_first_node(context: Context) -> None:
    """A network that has no service yet gets the node that makes one, unless something speaks against it."""
    observation = context.observation
    if has_begun(context):
        if not observation.name_taken:
            retry_first_node(context)
        return
    blocked = observation.name_taken or observation.inputs.problems or observation.namespace_terminating
    waits = blocked or context.status.orphaned_volumes or awaits_backup(context)
    if not waits and may_start_first_node(context):
        plan_first_node(context)


def view_open_service(context: Context) -> ServiceView:
    """The service as its nodes show it; its identity, its opening and its configuration are on record then."""
    status = context.status
    status.service = identified_service(context)
    service = view_recorded_service(context)
    was_open = status.service.opened_at is not None
    status.service = updated_service(context, service)
    if status.service.opened_at is not None and not was_open:
        context.record_event("ServiceOpened", "the members have opened the service")
    correct_configuration(context, service)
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
        context.record_events(*verdict_events(status.quorum, quorum))
        status.quorum = quorum
    correct_high_water_mark(context, service)
    status.high_water_mark = updated_high_water_mark(context, service)
    revoke_edited_stops(context, service)
    update_serving(context, service)
    update_unknown_joiners(context, service, service_joiners(context))
    status.volumes = updated_volumes(context)
    status.run_as_user = volume_user(context, service)
    update_ledger_checks(context)


def reconcile_nodes(context: Context, service: ServiceView, loss: QuorumLoss) -> NodesOutcome:
    """Have an attempt, a recovery that a person has started, or scaling take care of the nodes; with scaling, a rollout
    replaces them."""
    status = context.status
    if service.primary is None:
        stop_failed_joiners(context, service_joiners(context), service, frozenset())
    attempt_steps.end_pause_with_quorum(context, service)
    if attempt_steps.may_begin_attempt(context, loss):
        lifecycle.begin_attempt(context)
    if status.attempt is not None or status.start is not None:
        suspend_rollout(context)
    if status.attempt is not None:
        return NodesOutcome(recovering=attempt_steps.reconcile_attempt(context, service, loss))
    if status.start is not None:
        start_recovery.stop_nodes(context, status.start, service)
        return NodesOutcome()
    rollout = plan_rollout(context, service)
    changes = ensure_nodes(context, service, rollout.surge)
    return NodesOutcome(decisions=add_replacement(context, service, changes, rollout))


def reconcile_governance(context: Context, service: ServiceView, outcome: NodesOutcome) -> None:
    """Record what the members have done of what is awaited of them, and propose what the operator's own member may."""
    context.status.governance = updated_governance(context, service, outcome.recovering)
    ensure_proposals(context, service, outcome.recovering, outcome.decisions)


def ensure_kubernetes_objects(context: Context, service: ServiceView, outcome: NodesOutcome) -> None:
    """Ask for the objects that the records need, and drop the records that nothing needs any more."""
    status, observation = context.status, context.observation
    status.service.previous_certificate = previous_certificate(status.service, service)
    status.service.overlap_ended = is_overlap_over(context)
    status.recovery_token = start_recovery.next_recovery_token(context)
    status.join_failures = with_attested_code(context)
    context.request(*missing_owner_references(context))
    if not observation.namespace_terminating:
        context.request(*restore_changes(context))
    if not observation.name_taken or status.service.opened_at is not None:
        context.request(*pod_changes(context))
        context.request(*backfill_changes(context))
        context.request(*sender_changes(context))
        context.request(*scrub_changes(context))
        context.request(*probe_changes(context, host_data_probe(context)))
        for record in joiners_without_spec(context):
            record.stop = StopReason.REPLACED
        context.request(*claim_changes(context))
        context.request(*expansion_changes(context))
        if status.nodes and not observation.namespace_terminating:
            context.request(*_shared_objects(context))
    context.request(*label_changes(context))
    context.request(*releases_of_adopted_pods(context))
    context.request(*annotation_changes(context))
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
            context.record_event(summary.phase.value, f"{summary.reason}: {summary.message}", warning=warning)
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
