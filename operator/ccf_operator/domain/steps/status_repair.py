"""The steps that correct a status which was edited, or is older than what runs."""

from __future__ import annotations

from ccf_operator.api.restore_status import Outdated
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.changes import Update
from ccf_operator.domain.context import Context, ReadOnlyContext, WorkingCopy
from ccf_operator.domain.restore.edited_status import (
    correct_from_pod,
    corrected_adoption,
    corrected_lineage,
    corrected_node_ids,
    forget_empty_network,
    is_without_service_and_nodes,
)
from ccf_operator.domain.restore.given_numbers import (
    counters_above_all_seen,
    counters_above_records,
    generation_above_all_seen,
    generation_above_records,
)
from ccf_operator.domain.restore.rebuild_status import rebuild_status
from ccf_operator.domain.restore.reset_status import reset_status, write_rebuilt_status
from ccf_operator.domain.restore.stale_status import (
    find_evidence,
    foreign_claims,
    staleness_events,
    updated_staleness,
)


def repair_status(context: ReadOnlyContext) -> Update[NetworkStatus] | None:
    """Correct what was edited, and rebuild from what runs a status that is older than that: any part may be new.

    That of a network which is being deleted stays as it is.
    """
    if context.observation.deleting:
        return None
    copy = WorkingCopy.over(context)
    _repair(copy)
    return Update(copy.status, copy.changes)


def find_outdated(context: ReadOnlyContext) -> Outdated | None:
    """What still shows the status to be out of date; of a network that is being deleted nobody asks."""
    return None if context.observation.deleting else context.status.outdated


def _repair(context: Context) -> None:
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
