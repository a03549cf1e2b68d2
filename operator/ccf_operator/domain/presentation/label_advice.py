"""Explains what refused pod labels mean for the members and for the replacement of nodes."""

from __future__ import annotations

from ccf_operator.api.required_action import Actor
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import SetGovernanceLabel
from ccf_operator.domain.governance.endpoint import has_pod_for_members
from ccf_operator.domain.obstacles.tracking import obstacles_of
from ccf_operator.domain.presentation.message import Message
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.model import names


def add_refused_labels(context: ReadOnlyContext, message: Message) -> Message:
    """Say if new nodes do not help, and put the repair first if the members' Service leads to no node."""
    if (refused := context.status.refused_labels) is not None and refused.stopped:
        message = message.with_details("Admission also rewrites new pods, so the operator replaces no more nodes.")
    if message.required is None or message.required.actor is not Actor.MEMBERS or has_pod_for_members(context):
        return message
    effects = (refusal.effect for refusal in context.observation.refusals)
    pods = {effect.pod for effect in effects if isinstance(effect, SetGovernanceLabel)}
    for obstacle in obstacles_of(context.status.obstacles, pods)[:1]:
        message = message.with_details(
            f"Service {names.governance_service(context.name)} leads to no node, so member agents cannot act. Members "
            "with access to the cluster still can."
        ).preceded_by(step_for(obstacle, context.namespace))
    return message
