"""The steps that put on record what the service shows."""

from __future__ import annotations

from typing import TypedDict

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.service_status import Configuration, HighWaterMark, QuorumStatus, ServiceStatus
from ccf_operator.api.status import JoinFailures
from ccf_operator.api.volume_status import VolumeRecord
from ccf_operator.domain.changes import Change, Update
from ccf_operator.domain.context import Context, ReadOnlyContext, WorkingCopy
from ccf_operator.domain.membership.first_node import identified_service
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.joiner_records import update_joined
from ccf_operator.domain.membership.known_to_primary import following_nodes, may_serve, update_unknown_joiner
from ccf_operator.domain.nodes.scrubbing import (
    damage_events,
    damaged_spare_volumes,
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
)
from ccf_operator.domain.quorum.verdict import judge_quorum, verdict_events
from ccf_operator.domain.restore.edited_status import (
    corrected_configuration,
    corrected_high_water_mark,
    corrected_stops,
)
from ccf_operator.domain.volume_user import volume_user


class Service(TypedDict):
    """What is known of the service."""

    service: ServiceStatus


class ConfiguredService(Service):
    """The same, with its consensus configuration."""

    configuration: Configuration | None


class QuorumRecords(TypedDict):
    """The verdict about the quorum, and what is known to be committed."""

    quorum: QuorumStatus
    high_water_mark: HighWaterMark | None


class ServiceRecords(TypedDict):
    """Which nodes have joined and serve, and which ledgers the volumes have; a join ends a row of failures."""

    nodes: list[NodeRecord]
    volumes: list[VolumeRecord]
    join_failures: JoinFailures | None
    run_as_user: int | None


def identify_service(context: ReadOnlyContext) -> Update[Service]:
    """Record which service the first node has made, once that tells."""
    return Update(Service(service=identified_service(context)))


def update_service(context: ReadOnlyContext, service: ServiceView) -> Update[ConfiguredService]:
    """Record the service's certificate, its opening and its configuration."""
    known = updated_service(context, service)
    opens = known.opened_at is not None and context.status.service.opened_at is None
    events = [Event("ServiceOpened", "the members have opened the service")] if opens else []
    corrected = corrected_configuration(context.given(service=known), service)
    configuration = updated_configuration(corrected.value, context, service)
    return Update(ConfiguredService(service=known, configuration=configuration), [*events, *corrected.changes])


def update_quorum_records(context: ReadOnlyContext, service: ServiceView, loss: QuorumLoss) -> Update[QuorumRecords]:
    """Record what the service shows of its quorum, and of what it has committed."""
    status, quorum = context.status, context.status.quorum
    events: list[Change] = []
    if status.service.public_key is not None and (status.attempt is None or status.attempt.winner is None):
        quorum = judge_quorum(context, service, loss)
        events += verdict_events(status.quorum, quorum)
    corrected = corrected_high_water_mark(context.given(quorum=quorum), service)
    mark = updated_high_water_mark(context.given(high_water_mark=corrected.value), service)
    return Update(QuorumRecords(quorum=quorum, high_water_mark=mark), [*events, *corrected.changes])


def update_service_records(context: ReadOnlyContext, service: ServiceView) -> Update[ServiceRecords]:
    """Record what the service shows of its nodes and their volumes."""
    copy = WorkingCopy.over(context, ServiceRecords)
    status = copy.status
    for record, corrected in corrected_stops(copy, service):
        record.stop = copy.take(corrected)
    update_serving(copy, service)
    for record in service_joiners(copy):
        update_unknown_joiner(copy, service, record)
    status.volumes = updated_volumes(copy)
    status.run_as_user = volume_user(copy, service)
    update_ledger_checks(copy)
    records = ServiceRecords(
        nodes=status.nodes, volumes=status.volumes, join_failures=status.join_failures, run_as_user=status.run_as_user
    )
    return Update(records, copy.changes)


def update_serving(context: Context, service: ServiceView) -> None:
    """Record which nodes have joined, and which may serve clients."""
    if service.leader is not None:
        for record in following_nodes(context, service):
            update_joined(context, record, service.leader)
    for record in context.live_nodes():
        record.serving = may_serve(context, service, record)


def update_ledger_checks(context: Context) -> None:
    """Record what was found of the ledgers on volumes."""
    before = damaged_volumes(context) | damaged_spare_volumes(context)
    for volume, check in new_ledger_checks(context):
        volume.check = check
    for volume, removed in removed_generations(context):
        volume.removed = context.take(removed)
    context.apply(*damage_events(before, damaged_volumes(context) | damaged_spare_volumes(context)))
