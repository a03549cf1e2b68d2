"""Steps that request the pods, PVCs and shared Kubernetes objects that the status calls for, or shut them down."""

from collections.abc import Iterator

from ccf_operator.api.node_status import StopReason
from ccf_operator.domain.adoption.orphaned_volumes import releases_of_adopted_pods
from ccf_operator.domain.adoption.volume_annotations import annotation_changes
from ccf_operator.domain.archive.archiver import archiver_changes
from ccf_operator.domain.archive.memory import memory_changes
from ccf_operator.domain.cluster.deletions import Deletion
from ccf_operator.domain.cluster.expansion import expansion_changes
from ccf_operator.domain.cluster.owner_references import missing_owner_references
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions import start_recovery
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.effects import (
    ApplyGovernanceService,
    ApplyIdentity,
    ApplyPrimaryService,
    ApplyServices,
    Effect,
)
from ccf_operator.domain.governance.endpoint import governance_label_changes
from ccf_operator.domain.governance.replaced_certificates import replaced_ends
from ccf_operator.domain.helper_pods.copies import copied_pod_changes
from ccf_operator.domain.membership.backfill import backfill_changes
from ccf_operator.domain.membership.deleted_claims import claim_changes
from ccf_operator.domain.membership.ledger_history import sender_changes
from ccf_operator.domain.network_deletion import termination_changes
from ccf_operator.domain.nodes.image_probe import probe_changes
from ccf_operator.domain.nodes.join_interface import wanted_network_policy
from ccf_operator.domain.nodes.published_names import suffixes_in_use
from ccf_operator.domain.nodes.records import (
    candidates_staged_too_early,
    joiners_without_spec,
    label_changes,
    needed_records,
    pod_changes,
)
from ccf_operator.domain.nodes.sidecars import sidecar_changes
from ccf_operator.domain.phase.facts import Facts
from ccf_operator.domain.protection.write_check import write_checker_changes
from ccf_operator.domain.quorum.disruption_budgets import budget_changes
from ccf_operator.domain.quorum.primary_endpoint import primary_label_changes
from ccf_operator.domain.quorum.service import ServiceView, is_overlap_over, previous_certificate
from ccf_operator.domain.quorum.traffic import nodes_for_clients
from ccf_operator.domain.recovery.comparison import comparer_changes
from ccf_operator.domain.restore.from_backup import restore_changes
from ccf_operator.domain.rollout.autoscaler import autoscaler_changes
from ccf_operator.domain.rollout.drained_machines import evictable_nodes
from ccf_operator.domain.rollout.host_data import host_data_probe, with_attested_code
from ccf_operator.domain.security_policy import unused_policy_copies
from ccf_operator.domain.steps.active_site import ensure_attempt_pods
from ccf_operator.domain.steps.nodes import NodesOutcome
from ccf_operator.domain.steps.standby import ensure_standby_pods
from ccf_operator.domain.steps.summary import write_summary
from ccf_operator.domain.volumes.scrubbing import scrub_changes
from ccf_operator.domain.volumes.surplus import needed_volume_records, surplus_volumes


def update_announcements(draft: Draft, service: ServiceView) -> None:
    """Update the status fields that clients, administrators and members act on.

    These are the previous service certificate that clients should still trust, the token that starts a recovery, and
    the attested code that the members must allow before refused nodes can join.
    """
    status = draft.status
    status.service.previous_certificate = previous_certificate(status.service, service)
    status.service.overlap_ended = is_overlap_over(status.service, draft.spec.service_identity, draft.now)
    status.recovery_token = start_recovery.next_recovery_token(status, draft.uid)
    status.join_failures = with_attested_code(draft)


def stop_copied_pods(draft: Draft) -> None:
    """Stop the helper pods that the operator did not create for this CCFNetwork."""
    draft.add(*copied_pod_changes(draft.observation))


def ensure_pods(draft: Draft) -> None:
    """Request the node pods and helper pods that the status calls for.

    Also stop each joiner whose pod can no longer be created because the spec has changed since it was planned, and each
    candidate whose staged ledger may be out of date.
    """
    for record in candidates_staged_too_early(draft):
        draft.stop_node(record, StopReason.ENDED)
    draft.add(*missing_owner_references(draft.observation))
    if not draft.observation.namespace_terminating:
        draft.add(*restore_changes(draft))
    if _may_have_objects(draft):
        draft.add(*pod_changes(draft), *sidecar_changes(draft))
        draft.add(*backfill_changes(draft))
        draft.add(*comparer_changes(draft))
        draft.add(*sender_changes(draft))
        draft.add(*archiver_changes(draft))
        draft.add(*scrub_changes(draft, surplus_volumes(draft)))
        draft.add(*write_checker_changes(draft))
        draft.add(*probe_changes(draft, host_data_probe(draft)))
        ensure_attempt_pods(draft)
        if draft.status.is_standby:
            ensure_standby_pods(draft)
        for record in joiners_without_spec(draft):
            draft.stop_node(record, StopReason.REPLACED)


def ensure_other_objects(draft: Draft) -> None:
    """Request the PVCs, shared objects, labels and annotations that the records need."""
    draft.status.volumes = needed_volume_records(draft)  # This comes first, or a surplus PVC would be recreated.
    draft.add(*primary_label_changes(draft))
    if _may_have_objects(draft):
        draft.add(*claim_changes(draft), *expansion_changes(draft))
        if draft.status.needs_services and not draft.observation.namespace_terminating:
            draft.add(*_shared_objects(draft))
    draft.add(*label_changes(draft, nodes_for_clients(draft)))
    draft.add(*releases_of_adopted_pods(draft), *annotation_changes(draft), *memory_changes(draft))
    draft.add(*autoscaler_changes(draft), *unused_policy_copies(draft))


def route_members(draft: Draft) -> None:
    """Request the labels by which the Service for members selects its pods."""
    draft.add(*governance_label_changes(draft))


def drop_unneeded_records(draft: Draft, service: ServiceView, outcome: NodesOutcome) -> None:
    """Remove the records of terminated nodes from the status once their pods are gone and no rule needs them."""
    draft.status.nodes = needed_records(draft, led=(outcome.recovering or service).primary is not None)


def terminate_network(draft: Draft, deletion: Deletion | None) -> None:
    """Stop all nodes, and report what happens to the volumes."""
    write_summary(draft, Facts(draft, deletion))
    draft.add(*termination_changes(draft))
    for record in draft.status.nodes:
        draft.stop_node(record, StopReason.DELETED, stop_serving=True)
    draft.status.governance = None


def _may_have_objects(context: ReadOnlyContext) -> bool:
    """Return whether the operator may create objects. A name conflict prevents that until the service has opened."""
    return not context.observation.name_taken or context.status.service.opened_at is not None


def _shared_objects(context: ReadOnlyContext) -> Iterator[Effect]:
    """Yield the effects for the Services, the NetworkPolicy, the PodDisruptionBudgets and the identity ConfigMap."""
    yield ApplyServices(suffixes_in_use(context.status.nodes))
    yield ApplyGovernanceService()
    yield ApplyPrimaryService()
    yield wanted_network_policy(context.status.nodes)
    yield from budget_changes(context, evictable_nodes(context))
    if context.status.service.certificate is not None and context.status.restore_drill is None:
        yield ApplyIdentity(instead_of=context.observation.identity, replaced_ends=replaced_ends(context))
