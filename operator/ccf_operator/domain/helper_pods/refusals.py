"""The refusals of a pod after which the operator, and `kubectl ccf check`, try another form of that pod."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, TypeVar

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

_ONLY_ABOUT_RESOURCES = frozenset({ObstacleReason.LIMIT_RANGE_VIOLATED, ObstacleReason.QUOTA_EXCEEDED})

_Pod = TypeVar("_Pod", bound=Mapping[str, Any])


def forms_worth_trying(untried: Sequence[_Pod], refused: _Pod, reason: ObstacleReason, message: str) -> list[_Pod]:
    """Return the untried forms of a helper pod that may be admitted, after the API server has refused another form.

    Each try can wait for the timeout of a webhook, so a form is skipped if it keeps what the refusal names.
    """
    spec = refused["spec"]
    if reason in _ONLY_ABOUT_RESOURCES:
        return [form for form in untried if form["spec"]["containers"] != spec["containers"]]
    # The reason alone does not suffice, because the plugin PodTolerationRestriction refuses with an internal error.
    if "toleration" in message.lower() and reason is not ObstacleReason.WEBHOOK_FAILED:
        others = [form for form in untried if form["spec"].get("tolerations") != spec.get("tolerations")]
        if others:
            return others
    return list(untried) if reason in MAY_CONCERN_RESOURCES else []
