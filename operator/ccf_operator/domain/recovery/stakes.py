"""The facts that decide what a step of an administrator can lose. The operator and the plugin both know them."""

from __future__ import annotations

from dataclasses import dataclass

from ccf_operator.api.spec import Recovery
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.cluster.newer_formats import newer_formats
from ccf_operator.domain.context import ReadOnlyContext


@dataclass(frozen=True)
class Stakes:
    """A network's status and recovery settings."""

    status: NetworkStatus
    recovery: Recovery
    newer_volumes: frozenset[str]
    """The volumes that a later release of the operator wrote. They can hold a later service."""


def stakes_of(context: ReadOnlyContext) -> Stakes:
    """Return the stakes as the operator sees them in this reconcile."""
    return Stakes(context.status, context.spec.recovery, frozenset(newer_formats(context)))
