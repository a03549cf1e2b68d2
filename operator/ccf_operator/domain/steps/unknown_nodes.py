"""Steps that keep a new or recovered service from opening while it trusts a node that the operator did not start."""

from collections.abc import Set

from ccf_operator.api.attempt_status import Paused
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import StopReason
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.membership.unknown_nodes import (
    MOST_NODES_PER_SERVICE,
    may_have_opened_unseen,
    updated_unknown_nodes,
)
from ccf_operator.domain.pending_events import Event
from ccf_operator.domain.protection.unopened_service import (
    current_unknown_nodes,
    describe_discarded_service,
    describe_exposure,
    has_discarded_too_many,
    is_discarded,
    nodes_of_unopened_service,
)
from ccf_operator.domain.quorum.service import ServiceView
from ccf_operator.domain.recovery.tokens import pause_token


def check_trusted_nodes(draft: Draft, observed: ServiceView) -> None:
    """Record the unknown nodes of an unopened service, and stop the service's own nodes if one is foreign.

    Stopping the nodes is all that happens here. An attempt then ends as after a crash, under rules 13 and 14.
    """
    was_discarded = is_discarded(draft.status)
    _reinstate_identified_joiners(draft)
    draft.status.unknown_nodes = updated_unknown_nodes(draft, observed)
    if not is_discarded(draft.status) or may_have_opened_unseen(draft, observed):
        if was_discarded:
            _withdraw_stops(draft)
        return
    for record in nodes_of_unopened_service(draft.status):
        draft.stop_node(record, StopReason.FOREIGN_NODE, stop_serving=True)
    if not was_discarded:
        draft.add(Event(EventReason.SERVICE_DISCARDED, describe_discarded_service(draft.status), warning=True))


def _reinstate_identified_joiners(draft: Draft) -> None:
    """Withdraw the stop of a terminated joiner that has turned out to be a trusted node. The quorum counts it."""
    for node in current_unknown_nodes(draft.status):
        record = draft.status.by_node_id(node.node_id)
        if record is not None and record.stop is StopReason.NOT_JOINED:
            record.stop = None


def _withdraw_stops(draft: Draft) -> None:
    """Withdraw the stops that have not taken effect, because the members may have opened the service after all."""
    for record in nodes_of_unopened_service(draft.status):
        if record.stop is StopReason.FOREIGN_NODE and (pod := draft.pod(record)) is not None and not pod.deleting:
            record.stop = None


def record_exposure(draft: Draft, foreign: Set[str]) -> None:
    """Record that a service has opened although it trusted the nodes with these IDs."""
    service = draft.status.service
    if foreign:
        service.exposed_to = sorted({*(service.exposed_to or ()), *foreign})[:MOST_NODES_PER_SERVICE]
        draft.add(Event(EventReason.PRIVATE_DATA_EXPOSED, describe_exposure(draft.status), warning=True))


def pause_if_repeated(draft: Draft) -> None:
    """Pause recovery if foreign nodes have joined too many of its services. Call this as an attempt is superseded."""
    if has_discarded_too_many(draft.status):
        number = draft.attempt.number
        draft.status.paused = Paused.automatic(pause_token(draft.uid, number), number, draft.now)
