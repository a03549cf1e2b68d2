"""Advises on pods that the API server has not admitted. No volume or Kubernetes node can be the cause of that."""

from __future__ import annotations

from collections.abc import Sequence

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.obstacle_status import ObstacleSource
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.obstacles.tracking import obstacles_of
from ccf_operator.domain.presentation.message import Step, listed
from ccf_operator.domain.presentation.obstacle_advice import LIST_WEBHOOKS, step_for


def check_admission(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> list[Step]:
    """Return the step for nodes that await admission, or no step if there are none. A known refusal has its own."""
    if not nodes:
        return []
    objects = {name for record in nodes for name in (record.name, record.pod_name, record.volume)}
    for obstacle in obstacles_of(context.status.obstacles, objects):
        if obstacle.source is ObstacleSource.API_SERVER:
            return [step_for(obstacle, context.namespace)]
    text = (
        f"The API server has not yet admitted a pod for {listed('node', [record.name for record in nodes])}. If that "
        "lasts, check that the cluster's admission webhooks are running. To list their configurations, run:"
    )
    return [Step(text, LIST_WEBHOOKS)]
