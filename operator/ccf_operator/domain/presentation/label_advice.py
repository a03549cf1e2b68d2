"""Explains what refused pod labels mean for the Services and for the replacement of nodes."""

from ccf_operator.api.obstacle_status import Obstacle
from ccf_operator.api.required_action import Actor
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import SetGovernanceLabel, SetPrimaryLabel, SetServiceLabel
from ccf_operator.domain.governance.endpoint import has_pod_for_members
from ccf_operator.domain.obstacles.tracking import obstacles_of
from ccf_operator.domain.presentation.message import Message
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.model import names


def add_refused_labels(context: ReadOnlyContext, message: Message) -> Message:
    """Name the consequences of refused labels, and put the repair first if the members' Service leads to no node."""
    if (refused := context.status.refused_labels) is not None and refused.stopped:
        message = message.with_details("Admission also rewrites new pods, so the operator replaces no more nodes.")
    if _obstacle_for(context, SetPrimaryLabel) is not None:
        service = names.primary_service(context.name)
        message = message.with_details(f"Service {service} may not lead to the primary, because a label was refused.")
    are_members_asked = message.required is not None and message.required.actor is Actor.MEMBERS
    obstacle = _obstacle_for(context, SetGovernanceLabel)
    if obstacle is None or not are_members_asked or has_pod_for_members(context):
        return message
    return message.with_details(
        f"Service {names.governance_service(context.name)} leads to no node, so member agents cannot act. Members "
        "with access to the cluster still can."
    ).preceded_by(step_for(obstacle, context.namespace))


def _obstacle_for(context: ReadOnlyContext, kind: type[SetServiceLabel]) -> Obstacle | None:
    """Return the obstacle of a running pod whose label for one Service was refused."""
    effects = (refusal.effect for refusal in context.observation.refusals)
    pods = (context.observation.pods.get(effect.pod) for effect in effects if isinstance(effect, kind))
    running = {pod.name for pod in pods if pod is not None and pod.ccf.terminated is None}
    return next(iter(obstacles_of(context.status.obstacles, running)), None)
