"""Reports the nodes that outlived a taint or a deleted Node, and explains how to confirm that they have stopped."""

from __future__ import annotations

from collections.abc import Sequence

from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.required_action import ActionKind, Actor, RequiredAction
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.decisions.preconditions import why_not_name_nodes
from ccf_operator.domain.nodes.signs_of_life import describe_signs_of_life
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import WITHOUT_PLUGIN, Message, Step, listed, optional
from ccf_operator.domain.presentation.offers import Offer
from ccf_operator.domain.recovery.nodes_to_confirm import nodes_to_confirm
from ccf_operator.domain.recovery.tokens import stopped_nodes_token


def add_signs_of_life(context: ReadOnlyContext, message: Message) -> Message:
    """Add the nodes that were seen alive to any message, and the steps for those that the operator waits for."""
    status = context.status
    message = message.with_details(describe_signs_of_life(status))
    if any(step.confirms_stop for step in message.steps):
        return message
    awaited = nodes_to_confirm(status)
    steps = stop_and_confirm(context, awaited)
    if status.outdated is not None:
        return message.preceded_by(*steps)
    if status.attempt is None:
        return message.followed_by(optional(_advise_on_keeping(context, awaited), *steps)) if steps else message
    return message.followed_by(optional(*steps)) if status.attempt.winner is None else message


def stop_and_confirm(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> list[Step]:
    """Return the steps that end the evidence that these nodes run. There are none if the operator would refuse them."""
    names = [record.name for record in nodes]
    if not names or why_not_name_nodes(context.status, names) is not None:
        return []
    machines = sorted({record.machine.name for record in nodes if record.machine is not None})
    where = f" on {listed('Kubernetes node', machines)}" if machines else ""
    with_plugin, with_kubectl = _confirmations(context, names)
    stop = Step(
        f"To continue without {listed('node', names)}, stop each CCF process{where}, or power off its host. Wait a "
        "minute, and then confirm that it has stopped. If recovery is paused afterwards, resume it. To confirm, run:",
        with_plugin,
        confirms_stop=True,
    )
    # This is a separate step, because `for_decision` would take a `Step.without_plugin` for the required decision.
    return [stop, Step(WITHOUT_PLUGIN, with_kubectl)]


def advise_on_returned_nodes(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> Message:
    """Advise on an attempt whose proof of quorum loss these nodes have contradicted."""
    names = [record.name for record in nodes]
    _, with_kubectl = _confirmations(context, names)
    required = RequiredAction(
        actor=Actor.PERSON,
        kind=ActionKind.DECIDE,
        decision=Action.ABORT,
        targets=names,
        command=with_kubectl.command,
    )
    return Message(steps=(_advise_on_keeping(context, nodes), *stop_and_confirm(context, nodes)), required=required)


def _advise_on_keeping(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> Step:
    """Say how to keep the nodes, unless that step would stop them."""
    deleted = [record.name for record in nodes if (pod := context.pod(record)) is None or pod.deleting]
    if not deleted:
        kept = listed("node", [record.name for record in nodes])
        return Step(f"To keep {kept}, remove the taint and let the kubelet register again.")
    return Step(
        f"Clients may still use {listed('node', deleted)}, but removing the taint does not help. "
        "A kubelet that reconnects stops each node whose pod was deleted."
    )


def _confirmations(context: ReadOnlyContext, names: Sequence[str]) -> tuple[Offer, Offer]:
    return offers.name_stopped_nodes(context, names, stopped_nodes_token(context.uid, context.status))
