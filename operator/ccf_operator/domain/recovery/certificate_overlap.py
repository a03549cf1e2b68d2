"""Tracks the service certificate from before the last recovery, and how long clients should still trust it."""

from __future__ import annotations

from datetime import datetime

from ccf_operator.api.service_status import ServiceStatus
from ccf_operator.api.spec import ServiceIdentity
from ccf_operator.domain.quorum.service import ServiceView


def previous_certificate(service: ServiceStatus, observed: ServiceView) -> str | None:
    """Return the previous service certificate. If none is recorded, use the one that the primary reports."""
    known, leader = service.previous_certificate, observed.leader
    if service.opened_at is None or known is not None or leader is None or leader.network is None:
        return known
    return leader.previous_identity if observed.key == service.public_key and leader.network.recovery_count else None


def is_overlap_over(service: ServiceStatus, service_identity_spec: ServiceIdentity, now: datetime) -> bool:
    """Return whether the time in which clients should also trust the previous service certificate has passed.

    That time is `spec.serviceIdentity.overlap`, counted from the opening of the recovered service. If the field is not
    set, the result is always False.
    """
    overlap = service_identity_spec.overlap
    if service.previous_certificate is None or service.opened_at is None or overlap is None:
        return False
    return now - service.opened_at >= overlap
