"""The steps that view the service, judge its quorum, and put on record what it shows."""

from __future__ import annotations

from ccf_operator.domain.context import Context, ReadOnlyContext
from ccf_operator.domain.membership.first_node import identified_service
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.joiner_records import update_joined
from ccf_operator.domain.membership.known_to_primary import following_nodes, may_serve, update_unknown_joiner
from ccf_operator.domain.nodes.scrubbing import (
    damage_events,
    damaged_volumes,
    new_ledger_checks,
    removed_generations,
)
from ccf_operator.domain.pending_events import Event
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
from ccf_operator.domain.restore.edited_status import (
    corrected_configuration,
    corrected_high_water_mark,
    corrected_stops,
)
from ccf_operator.domain.volume_user import volume_user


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
