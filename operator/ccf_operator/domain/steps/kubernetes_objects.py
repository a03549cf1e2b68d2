"""The steps that ask for the pods, claims and shared objects that the status calls for."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TypedDict

from ccf_operator.api.node_status import NodeRecord, StopReason
from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.status import JoinFailures
from ccf_operator.domain.changes import Change, Stop, Update
from ccf_operator.domain.cluster.claims import (
    claim_changes,
)
from ccf_operator.domain.cluster.expansion import expansion_changes
from ccf_operator.domain.cluster.owner_references import missing_owner_references
from ccf_operator.domain.context import ReadOnlyContext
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
from ccf_operator.domain.recovery.comparison import comparer_changes
from ccf_operator.domain.restore.from_backup import restore_changes
from ccf_operator.domain.restore.orphaned_volumes import (
    releases_of_adopted_pods,
)
from ccf_operator.domain.restore.volume_annotations import annotation_changes
from ccf_operator.domain.rollout.drained_machines import evictable_nodes
from ccf_operator.domain.rollout.host_data import host_data_probe, with_attested_code
from ccf_operator.domain.steps.nodes import NodesOutcome


class Announcements(TypedDict):
    """What clients are to trust, what a person must name to start a recovery, which code members are to allow."""

    service: ServiceStatus
    recovery_token: str | None
    join_failures: JoinFailures | None


class NodeRecords(TypedDict):
    """The nodes that stay on record."""

    nodes: list[NodeRecord]


def update_announcements(context: ReadOnlyContext, service: ServiceView) -> Update[Announcements]:
    """Record what clients, people and members need to know of the service as it is by now."""
    before = context.status.service
    known = before.model_copy(update={"previous_certificate": previous_certificate(before, service)})
    known.overlap_ended = is_overlap_over(context.given(service=known))
    token = start_recovery.next_recovery_token(context)
    return Update(Announcements(service=known, recovery_token=token, join_failures=with_attested_code(context)))


def ensure_pods(context: ReadOnlyContext) -> list[Change]:
    """Ask for the pods that the records need, and stop the joiners of which none can be made."""
    changes: list[Change] = [*missing_owner_references(context)]
    if not context.observation.namespace_terminating:
        changes += restore_changes(context)
    if _may_have_objects(context):
        changes += pod_changes(context)
        changes += backfill_changes(context)
        changes += comparer_changes(context)
        changes += sender_changes(context)
        changes += scrub_changes(context)
        changes += probe_changes(context, host_data_probe(context))
        changes += (Stop(record, StopReason.REPLACED) for record in joiners_without_spec(context))
    return changes


def ensure_other_objects(context: ReadOnlyContext) -> list[Effect]:
    """Ask for the claims and the shared objects that the records need, and for labels and annotations."""
    effects: list[Effect] = []
    if _may_have_objects(context):
        effects += claim_changes(context)
        effects += expansion_changes(context)
        if context.status.nodes and not context.observation.namespace_terminating:
            effects += _shared_objects(context)
    return [*effects, *label_changes(context), *releases_of_adopted_pods(context), *annotation_changes(context)]


def drop_unneeded_records(context: ReadOnlyContext, service: ServiceView, outcome: NodesOutcome) -> Update[NodeRecords]:
    """Keep only the records of nodes that something still needs."""
    return Update(NodeRecords(nodes=needed_records(context, led=(outcome.recovering or service).primary is not None)))


def _may_have_objects(context: ReadOnlyContext) -> bool:
    """Not while the name is another network's, unless this one has a service to keep."""
    return not context.observation.name_taken or context.status.service.opened_at is not None


def _shared_objects(context: ReadOnlyContext) -> Iterator[Effect]:
    """Services, who may reach the nodes, disruption budgets, and what clients are told of the service."""
    yield ApplyServices()
    yield wanted_network_policy(context)
    yield from budget_changes(context, evictable_nodes(context))
    if context.status.service.certificate is not None:
        yield ApplyIdentity(instead_of=context.observation.identity)
