"""Reports the nodes whose pods have a deadline that the operator did not set, and those that a deadline has stopped."""

from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.disruptions import DEADLINE_EXCEEDED
from ccf_operator.domain.presentation.message import Message, Step, clock_time, listed, optional

_EXEMPT = Step(
    "Exempt the network's pods from the admission policy that sets activeDeadlineSeconds. Existing pods keep their "
    "deadline, so then add the nodes that have one to spec.rollout.replace."
)


def add_deadlines(context: ReadOnlyContext, message: Message) -> Message:
    """Add the deadlines and their remedy after any other advice, because a deadline blocks nothing."""
    details = [detail for detail in (_describe_stopped(context), _describe_next(context)) if detail is not None]
    return message.with_details(*details).followed_by(optional(_EXEMPT)) if details else message


def _describe_stopped(context: ReadOnlyContext) -> str | None:
    names = [it.name for it in context.status.nodes if it.ended and it.ended.disruption == DEADLINE_EXCEEDED]
    if not names:
        return None
    return f"The kubelet stopped {listed('node', names)} because of activeDeadlineSeconds ({DEADLINE_EXCEEDED})."


def _describe_next(context: ReadOnlyContext) -> str | None:
    pods = (context.pod(record) for record in context.status.live_nodes() if record.stop is None)
    deadlines = [(pod.expires_at, pod.name) for pod in pods if pod is not None and pod.expires_at is not None]
    if not deadlines:
        return None
    at, first = min(deadlines)
    return (
        f"The operator did not set the activeDeadlineSeconds of {listed('pod', [name for _, name in deadlines])}. "
        f"The kubelet stops pod {first} on {at:%Y-%m-%d} at {clock_time(at)}."
    )
