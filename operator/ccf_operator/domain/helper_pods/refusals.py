"""The refusals of a helper pod after which the operator, and `kubectl ccf check`, try other resources."""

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
