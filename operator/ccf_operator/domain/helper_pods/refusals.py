"""The refusals of a pod after which the operator, and `kubectl ccf check`, try another form of that pod."""

from __future__ import annotations

from ccf_operator.api.obstacle_status import ObstacleReason

MAY_CONCERN_RESOURCES = frozenset(
    {
        ObstacleReason.LIMIT_RANGE_VIOLATED,
        ObstacleReason.QUOTA_EXCEEDED,
        ObstacleReason.ADMISSION_DENIED,
        ObstacleReason.POLICY_DENIED,
    }
)
"""After these refusals, a helper pod gets other resources."""

MAY_CONCERN_SIDECAR = MAY_CONCERN_RESOURCES - {ObstacleReason.QUOTA_EXCEEDED}
"""After these refusals, a node's pod is created without its `sync` container. A full quota can be temporary."""
