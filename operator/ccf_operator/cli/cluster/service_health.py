"""Reads from a stored status what is known about the service, so that the screen claims no more than that."""

from __future__ import annotations

from enum import Enum, auto

from ccf_operator.api.reasons import DOUBTING_REASONS
from ccf_operator.api.service_status import Verdict
from ccf_operator.api.status import NetworkStatus


class ServiceHealth(Enum):
    """Whether the recorded service can commit transactions."""

    UP = auto()
    DOWN = auto()
    UNKNOWN = auto()


def sees_quorum(status: NetworkStatus) -> bool:
    """Return whether the operator saw a quorum in its last reconcile. The verdict alone lags behind that."""
    return status.quorum.verdict in (Verdict.HEALTHY, Verdict.DEGRADED) and status.quorum.unseen_since is None


def service_health(status: NetworkStatus) -> ServiceHealth:
    """Return what the operator knew about the recorded service when it wrote the status."""
    if status.outdated is not None or status.reason in DOUBTING_REASONS:
        return ServiceHealth.UNKNOWN
    if status.attempt is not None or status.quorum.verdict is Verdict.LOST:
        return ServiceHealth.DOWN
    return ServiceHealth.UP if sees_quorum(status) else ServiceHealth.UNKNOWN
