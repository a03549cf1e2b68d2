"""Explains a recovery that waits for a second node, whose pod lacks a host, a disk or an image."""

from ccf_operator.api.node_status import PodState
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.message import Message, Step, last_resorts, listed, optional
from ccf_operator.domain.recovery.fencing import is_machine_down
from ccf_operator.domain.recovery.lone_winner import is_pulling, joiners_without_place
from ccf_operator.domain.recovery.recovered_network import JOINER_WAIT_LIMIT


def add_lone_winner(context: ReadOnlyContext, message: Message) -> Message:
    """Say what the joiners lack and how to open the service without them, once the wait is no longer ordinary."""
    waiting = joiners_without_place(context)
    if not waiting or context.now - context.winner.chosen_at <= JOINER_WAIT_LIMIT:
        return message
    without_disk = [record.name for record in waiting if record.state is PodState.ATTACHING]
    available = (record for record in waiting if not is_machine_down(context.observation.machines, record))
    without_image = [record.name for record in available if is_pulling(context, record)]
    without_host = [record.name for record in waiting if record.name not in (*without_disk, *without_image)]
    if without_image:
        remedy = "Wait for the pull. If it does not finish, check the registry and the events of the pods."
    elif without_host:
        remedy = "Add a Kubernetes node that can run a CCF node, unless that is already under way."
    else:
        remedy = "Repair the storage, unless that is already under way."
    repair = Step(
        f"{remedy} If you set spec.nodes to 1 instead, the service opens alone, and one failure can then lose "
        "committed transactions."
    )
    alone = Step(
        f"To open the service alone, run this command. Set spec.nodes back to {context.spec.nodes} as soon as the "
        "members are asked:",
        offers.open_alone(context),
    )
    return message.with_details(
        f"No Kubernetes node can run {listed('node', without_host)}." if without_host else None,
        f"The disk or the pod network is not ready for {listed('node', without_disk)}." if without_disk else None,
        f"The kubelet seems to be pulling an image for {listed('node', without_image)}." if without_image else None,
        "The operator asks the members after a second node has joined, so that no commit depends on one disk. There "
        "is no time limit.",
    ).followed_by(optional(repair, *last_resorts(alone)))
