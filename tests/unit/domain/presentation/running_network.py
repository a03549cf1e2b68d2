"""A running network, and the conditions that the operator reports for a status."""

from typing import Any

from ccf_operator.api.service_status import QuorumStatus, Verdict
from ccf_operator.api.status import Condition, NetworkStatus, Phase
from ccf_operator.domain.cluster.deletions import find_deletion
from ccf_operator.domain.presentation.conditions import updated_conditions
from support.domain.given import (
    configuration,
    context,
    record,
    status,
)


def conditions(of: NetworkStatus, *, after: float = 0, **observed: Any) -> dict[str, Condition]:
    ctx = context(of, after=after, **observed)
    return {c.type: c for c in updated_conditions(ctx, find_deletion(ctx))}


def running(*, serving: int = 3, **fields: Any) -> NetworkStatus:
    nodes = [record(name, serving=n < serving) for n, name in enumerate("abc")]
    known: dict[str, Any] = {
        "phase": Phase.RUNNING,
        "reason": "Running",
        "message": "the service is open",
        "configuration": configuration("a", "b", "c"),
        "quorum": QuorumStatus(verdict=Verdict.HEALTHY),
    }
    return status(*nodes, **{**known, **fields})
