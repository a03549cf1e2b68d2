"""Builds the messages for a new or recovered service that is discarded because a foreign node has joined it."""

from ccf_operator.api.decision import Action
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.status import NetworkStatus
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.unidentified_joiners import suspect_hosts
from ccf_operator.domain.presentation.hold_summary import replace_service
from ccf_operator.domain.presentation.message import Message, Step, decision_step, for_decision, for_person, listed
from ccf_operator.domain.protection.unopened_service import describe_discarded_service, describe_repeated_joins
from ccf_operator.model import names
from ccf_operator.model.command_lines import kubectl_command

_FIND = Step(
    "Find the pod or host at that address, and stop it. A node can publish a false address, so also make sure that "
    f"only this network's pods can reach port {names.JOIN_PORT}. To list the pods with their addresses, run:",
    kubectl_command("get", "pods", "--all-namespaces", "-o", "wide"),
)


def foreign_node(context: ReadOnlyContext) -> Message:
    """Return the message while a discarded service is stopped, or while recovery is paused after several."""
    status = context.status
    if status.paused is not None:
        resume = decision_step(context, "Then resume recovery:", Action.RESUME, status.paused.token)
        message = Message(describe_repeated_joins(status)).with_details(_describe_own_joiners(status))
        return message.with_advice(for_decision(Action.RESUME, _FIND, resume))
    message = Message(describe_discarded_service(status))
    if status.attempt is not None:
        return message.with_details("A new attempt begins when they have terminated.", _describe_own_joiners(status))
    steps = replace_service(context, "Make sure that the foreign node has stopped.")
    return message.with_advice(for_person(ActionKind.RECREATE_NETWORK, _FIND, *steps))


def _describe_own_joiners(status: NetworkStatus) -> str | None:
    if not (hosts := sorted(suspect_hosts(status))):
        return None
    return (
        f"That may have been the operator's own joiner on {listed('Kubernetes node', hosts)}, which did not respond "
        "and whose log did not show its ID. Check that the operator can reach pods there, and that they keep running."
    )
