"""Steps that repair or replace a status that was edited, or that is older than the running network.

A replaced status keeps the administrators' decisions, the history of attempts, and the numbers that were already used.
"""

from ccf_operator.api.decision import DecisionState
from ccf_operator.api.durability import Durability
from ccf_operator.api.service_status import Configuration, QuorumStatus, ServiceStatus
from ccf_operator.api.site_status import SiteRole
from ccf_operator.domain.adoption.orphaned_volumes import AdoptVolumes
from ccf_operator.domain.cluster.used_numbers import (
    counters_above_all_seen,
    counters_above_records,
    generation_above_all_seen,
    generation_above_records,
)
from ccf_operator.domain.default_durability import updated_default
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.status_repair.edited_status import corrected_lineage, is_without_service_and_nodes
from ccf_operator.domain.status_repair.rebuild_status import RebuiltStatus, rebuild_status
from ccf_operator.domain.status_repair.stale_status import (
    find_evidence,
    foreign_reservations,
    staleness_events,
    updated_staleness,
)
from ccf_operator.domain.steps import attempt_lifecycle, corrections


def repair_status(draft: Draft) -> None:
    """Correct edits, detect an outdated status, and rebuild it from the running nodes if that is possible."""
    status = draft.status
    status.default_durability = updated_default(draft.spec, status, draft.revision)
    # Without this field, a rollback of the operator would replace the nodes with nodes that never sync.
    status.periodic_by_default = status.default_durability in (Durability.SYNCHRONOUS, Durability.PERIODIC) or None
    if is_without_service_and_nodes(status):
        reset_status(draft, "The status contains no service and no node.")
    corrections.forget_empty_network(draft)
    corrections.correct_adoption(draft)
    for record in status.nodes:
        if (pod := draft.pod(record)) is not None:
            corrections.correct_from_pod(record, pod)
    corrections.correct_node_ids(draft)
    for volume in status.volumes:
        volume.lineage = corrected_lineage(draft, volume)
        volume.claimed = foreign_reservations(draft, volume)
        volume.next_generation = generation_above_records(status, volume)
    status.counters = counters_above_records(draft)
    evidence = find_evidence(draft)
    draft.add(*staleness_events(status.outdated, evidence))
    was_outdated = status.outdated is not None
    status.outdated = updated_staleness(status, evidence, draft.now)
    if was_outdated or status.outdated is not None:  # The evidence may show more numbers that are in use.
        status.counters = counters_above_all_seen(draft)
        for volume in status.volumes:
            volume.next_generation = generation_above_all_seen(draft, volume)
    if (rebuilt := rebuild_status(draft)) is not None:
        _write_rebuilt_status(draft, rebuilt)


def reset_status(draft: Draft, why: str) -> None:
    """Forget the nodes, the volumes, the service and all work in progress. `why` explains the cancelled work."""
    status = draft.status
    if status.attempt is not None:
        attempt_lifecycle.abandon_attempt(draft, why)
    if status.start is not None:
        attempt_lifecycle.forget_start(
            draft, status.start, DecisionState.REFUSED, f"The recovery was not started. {why}"
        )
    status.nodes, status.volumes = [], []
    status.service, status.configuration, status.high_water_mark = ServiceStatus(), None, None
    status.quorum, status.run_as_user = QuorumStatus(), None
    status.prior_networks, status.fallback, status.current_revision = [], None, None
    status.paused, status.join_failures, status.adopted = None, None, None
    status.outdated = None
    if status.archive is not None and status.archive.role is SiteRole.ACTIVE:
        status.archive.promotion = None  # Its announced loss was part of `status.adopted`.


def _write_rebuilt_status(draft: Draft, rebuilt: RebuiltStatus) -> None:
    """Continue with the service that is running."""
    status = draft.status
    reset_status(draft, "The status was outdated, and the running nodes are still serving.")
    status.service, status.recoveries = rebuilt.service, rebuilt.recoveries
    status.volumes, status.nodes, status.high_water_mark = rebuilt.volumes, rebuilt.nodes, rebuilt.high_water_mark
    status.counters, status.ignored = rebuilt.counters, rebuilt.ignored
    draft.add(rebuilt.event)


def write_adoption(draft: Draft, adoption: AdoptVolumes) -> None:
    """Continue with the lost service whose ledger is on the adopted volumes."""
    status, newest, adopted = draft.status, adoption.newest, adoption.adopted
    if status.outdated is not None:
        reset_status(
            draft, f"The status was outdated, and decision {adopted.decision} requested a recovery from the volumes."
        )
    else:  # This is a new network, for example one that is restored from a backup.
        status.placement.rebalances_by_default = True
    service, key = status.service, newest.service_key
    service.public_key, service.certificate = key, newest.service_certificate
    service.recovery_count, service.opened_at = newest.recovery_count, draft.now
    service.versions, service.first_public_key = newest.versions, adoption.first_public_key
    service.adopted_from, service.inherited_from = list(adopted.network_uids), adoption.inherited_from or None
    status.recoveries = newest.recovery_count
    status.configuration = newest.configuration or Configuration(seqno=0, nodes=[], service=key, seen_at=draft.now)
    status.high_water_mark = adoption.high_water_mark or status.high_water_mark
    status.volumes += adoption.volumes
    status.adopted, status.counters = adopted, adoption.counters
