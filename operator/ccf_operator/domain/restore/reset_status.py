"""Writes what takes the place of all that a status says of the service, its nodes and what was under way.

What people have decided, the past, and the numbers that were given away stay.
"""

from __future__ import annotations

from ccf_operator.api.decision import DecisionState
from ccf_operator.api.service_status import Configuration, QuorumStatus, ServiceStatus
from ccf_operator.domain.context import Context
from ccf_operator.domain.recovery import lifecycle
from ccf_operator.domain.recovery.lifecycle import forget_start
from ccf_operator.domain.restore.orphaned_volumes import AdoptVolumes
from ccf_operator.domain.restore.rebuild_status import RebuiltStatus


def reset_status(context: Context, why: str) -> None:
    """Forget nodes, volumes, the service and all that is under way; `why` is told of what ends by it."""
    status = context.status
    if status.attempt is not None:
        lifecycle.abandon_attempt(context, why)
    if status.start is not None:
        forget_start(context, status.start, DecisionState.REFUSED, f"not done: {why}")
    status.nodes, status.volumes = [], []
    status.service, status.configuration, status.high_water_mark = ServiceStatus(), None, None
    status.quorum, status.run_as_user = QuorumStatus(), None
    status.prior_networks, status.fallback, status.current_revision = [], None, None
    status.paused, status.join_failures, status.adopted = None, None, None
    status.outdated = None


def write_rebuilt_status(context: Context, rebuilt: RebuiltStatus) -> None:
    """Go on with a service that runs."""
    status = context.status
    reset_status(context, "the status was out of date, and its nodes serve by themselves")
    status.service, status.recoveries = rebuilt.service, rebuilt.recoveries
    status.volumes, status.nodes, status.high_water_mark = rebuilt.volumes, rebuilt.nodes, rebuilt.high_water_mark
    status.counters, status.ignored = rebuilt.counters, rebuilt.ignored
    context.apply(rebuilt.event)


def write_adoption(context: Context, adoption: AdoptVolumes) -> None:
    """Go on with a service that is lost, and that volumes show."""
    status, newest, adopted = context.status, adoption.newest, adoption.adopted
    if status.outdated is not None:
        reset_status(context, f"{adopted.decision} has what the volumes hold recovered, for the status was out of date")
    service, key = status.service, newest.service_key
    service.public_key, service.certificate = key, newest.service_certificate
    service.recovery_count, service.opened_at = newest.recovery_count, context.now
    service.versions, service.first_public_key = newest.versions, adoption.first_public_key
    service.adopted_from = list(adopted.network_uids)
    status.recoveries = newest.recovery_count
    status.configuration = newest.configuration or Configuration(seqno=0, nodes=[], service=key, seen_at=context.now)
    status.high_water_mark = adoption.high_water_mark or status.high_water_mark
    status.volumes += adoption.volumes
    status.adopted, status.counters = adopted, adoption.counters
