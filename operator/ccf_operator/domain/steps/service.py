"""Steps that record what the nodes report about the service: its identity, its quorum and its ledgers."""

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.domain.decisions.timed_fencing import with_stuck_quorum
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.governance.replaced_certificates import describe_saved_copies, newly_replaced_ends
from ccf_operator.domain.membership.exposure import foreign_nodes_at_opening
from ccf_operator.domain.membership.first_node import identified_service
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.known_to_primary import following_nodes, may_serve
from ccf_operator.domain.membership.volume_user import volume_user
from ccf_operator.domain.obstacles.kubernetes_events import why_pods_are_stuck
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.quorum.absence import updated_absence
from ccf_operator.domain.quorum.quorum_loss import QuorumLoss
from ccf_operator.domain.quorum.service import (
    ServiceView,
    updated_configuration,
    updated_high_water_mark,
    updated_service,
)
from ccf_operator.domain.quorum.stuck_quorum import updated_stuck_quorum
from ccf_operator.domain.quorum.verdict import judge_quorum, judge_service_loss, verdict_events
from ccf_operator.domain.rollout.failure_count import updated_failure_count
from ccf_operator.domain.steps import corrections
from ccf_operator.domain.steps.joiners import update_joined, update_unknown_joiner
from ccf_operator.domain.steps.unknown_nodes import record_exposure
from ccf_operator.domain.volumes.ledgers import damaged_spare_volumes, damaged_volumes
from ccf_operator.domain.volumes.lineage import updated_volumes
from ccf_operator.domain.volumes.scrub_results import damage_events, new_ledger_checks, removed_generations


def identify_service(draft: Draft) -> None:
    """Record the identity of the service that the first node has created."""
    draft.status.service = identified_service(draft)


def update_service(draft: Draft, service: ServiceView) -> None:
    """Record the service's certificate, whether it is open, and its consensus configuration."""
    status, was_open = draft.status, draft.status.service.opened_at is not None
    before = status.service
    status.service = updated_service(draft, service)
    if ends := newly_replaced_ends(draft, before.certificate):
        draft.add(Event(EventReason.CERTIFICATE_RENEWED, describe_saved_copies(draft.name, ends), warning=True))
    if status.service.opened_at is not None and not was_open:
        draft.add(Event(EventReason.SERVICE_OPENED, "The members have opened the service."))
        record_exposure(draft, foreign_nodes_at_opening(draft, service))
    corrections.correct_configuration(draft, service)
    previous = status.configuration
    status.configuration = updated_configuration(previous, service, draft.now)
    status.failed_nodes_removed = updated_failure_count(draft, previous)


def detect_loss(draft: Draft, service: ServiceView) -> QuorumLoss:
    """Record since when the quorum has been stuck, and return whether it is lost."""
    loss = judge_service_loss(draft, service)
    draft.status.quorum.stuck = None if loss.proven else updated_stuck_quorum(draft, service)
    return with_stuck_quorum(draft, loss)


def update_quorum_records(draft: Draft, service: ServiceView, loss: QuorumLoss) -> None:
    """Record the absent nodes, the quorum verdict that counts them, and the high-water mark."""
    status = draft.status
    for record in status.live_nodes():
        is_recovering = status.attempt is not None and record.attempt == status.attempt.number
        if status.service.opened_at is not None and not is_recovering:
            record.absence = updated_absence(draft, service, record)
    if status.service.public_key is not None and (status.attempt is None or status.attempt.winner is None):
        quorum = judge_quorum(draft, service, loss)
        draft.add(*verdict_events(status.quorum, quorum))
        status.quorum = quorum
    corrections.correct_high_water_mark(draft, service)
    status.high_water_mark = updated_high_water_mark(draft, service)


def update_service_records(draft: Draft, service: ServiceView) -> None:
    """Record what the service shows about its nodes and their volumes."""
    corrections.correct_stops(draft, service)
    update_serving(draft, service)
    for record in service_joiners(draft.status):
        update_unknown_joiner(draft, service, record)
    draft.status.volumes = updated_volumes(draft.status)
    draft.status.run_as_user = volume_user(draft, service)
    update_ledger_checks(draft)


def update_serving(draft: Draft, service: ServiceView) -> None:
    """Record which nodes have joined, and which may serve clients."""
    for record in following_nodes(draft, service):
        update_joined(draft, service, record)
    for record in draft.status.live_nodes():
        record.serving = may_serve(draft, service, record)


def update_ledger_checks(draft: Draft) -> None:
    """Record the results of ledger checks on the volumes."""
    before = damaged_volumes(draft.status) | damaged_spare_volumes(draft)
    for volume, check in new_ledger_checks(draft, why_pods_are_stuck(draft.observation)):
        volume.check = check
    for volume, removed, event in removed_generations(draft):
        volume.removed = removed
        draft.add(event)
    draft.add(*damage_events(before, damaged_volumes(draft.status) | damaged_spare_volumes(draft)))
