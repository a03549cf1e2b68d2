"""The step that asks for the pods, claims and shared objects that the status calls for."""

from __future__ import annotations

from collections.abc import Iterator

from ccf_operator.api.node_status import StopReason
from ccf_operator.domain.changes import Stop
from ccf_operator.domain.cluster.claims import (
    claim_changes,
)
from ccf_operator.domain.cluster.expansion import expansion_changes
from ccf_operator.domain.cluster.owner_references import missing_owner_references
from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.decisions import start_recovery
from ccf_operator.domain.effects import ApplyIdentity, ApplyServices, Effect
from ccf_operator.domain.membership.backfill import backfill_changes
from ccf_operator.domain.membership.ledger_history import sender_changes
from ccf_operator.domain.nodes.image_probe import probe_changes
from ccf_operator.domain.nodes.join_interface import wanted_network_policy
from ccf_operator.domain.nodes.records import (
    joiners_without_spec,
    label_changes,
    needed_records,
    pod_changes,
)
from ccf_operator.domain.nodes.scrubbing import (
    scrub_changes,
)
from ccf_operator.domain.quorum.disruption_budgets import budget_changes
from ccf_operator.domain.quorum.service import (
    ServiceView,
)
from ccf_operator.domain.recovery.certificate_overlap import is_overlap_over, previous_certificate
from ccf_operator.domain.restore.from_backup import restore_changes
from ccf_operator.domain.restore.orphaned_volumes import (
    releases_of_adopted_pods,
)
from ccf_operator.domain.restore.volume_annotations import annotation_changes
from ccf_operator.domain.rollout.drained_machines import evictable_nodes
from ccf_operator.domain.rollout.host_data import host_data_probe, with_attested_code
from ccf_operator.domain.steps.nodes import NodesOutcome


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


def _shared_objects(context: ReadOnlyContext) -> Iterator[Effect]:
    """Services, who may reach the nodes, disruption budgets, and what clients are told of the service."""
    yield ApplyServices()
    yield wanted_network_policy(context)
    yield from budget_changes(context, evictable_nodes(context))
    if context.status.service.certificate is not None:
        yield ApplyIdentity(instead_of=context.observation.identity)
