"""Explains the wait for disks that Kubernetes still has attached to deleted Nodes."""

from collections.abc import Sequence

from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.consequences import describe_waiting
from ccf_operator.domain.presentation.message import Message, Step, clock_time, for_person, listed, optional
from ccf_operator.domain.presentation.obstacle_advice import step_for
from ccf_operator.domain.recovery.stakes import stakes_of
from ccf_operator.domain.volumes.held_disks import HeldDisk, deletable_attachments


def add_held_disks(context: ReadOnlyContext, held: Sequence[HeldDisk], message: Message) -> Message:
    """Add the disks to a message. Their advice replaces the general advice for a disk that does not attach."""
    if not held:
        return message
    general = [step_for(disk.obstacle, context.namespace) for disk in held if disk.obstacle is not None]
    others = tuple(step for step in message.steps if step not in general)
    message, attempt = message.with_details(_describe(held)), context.status.attempt
    if others and others == message.steps and (attempt is None or attempt.winner is not None):
        return message  # No choice depends on these disks, so the other advice matters more.
    advice = _advise(context, held)
    steps = (*advice.steps, *(step for step in others if step not in advice.steps))
    return Message(message.problem, steps, (message.required if others else None) or advice.required)


def _describe(held: Sequence[HeldDisk]) -> str:
    volumes = listed("volume", [disk.waiting.volume for disk in held])
    hosts = listed("Node", sorted({host for disk in held for host in disk.holders}))
    has = "still has" if all(len(disk.holders) == 1 for disk in held) else "may still have"
    return f"Kubernetes {has} {volumes} attached to the deleted {hosts}, because no kubelet confirms the unmount."


def _advise(context: ReadOnlyContext, held: Sequence[HeldDisk]) -> Message:
    overdue = [disk for disk in held if disk.is_overdue(context.now)]
    if not overdue:
        released_by = clock_time(max(disk.released_by for disk in held))
        wait = Step(describe_waiting(stakes_of(context)))
        return optional(
            Step(f"Kubernetes normally releases the disks by {released_by}."), wait, *_release(context, held)
        )
    check = Step(
        f"Kubernetes should have released the disks by {clock_time(min(disk.released_by for disk in overdue))}. It "
        "never does if kube-controller-manager has the option disable-force-detach-on-timeout. Otherwise, check your "
        "storage driver."
    )
    pods = [f"Pod {disk.waiting.pod_name}" for disk in overdue]
    return for_person(ActionKind.REMOVE_OBSTACLE, check, *_release(context, held), targets=pods)


def _release(context: ReadOnlyContext, held: Sequence[HeldDisk]) -> list[Step]:
    attachments = {name: host for disk in held for name, host in deletable_attachments(context, disk).items()}
    if not attachments:
        return []
    text = (
        "If the VMs are off, you can release the disks now. They attach about a minute later. A command deletes "
        "nothing if a Node has that name again:"
    )
    return [Step(text, offers.delete_attachments(context, attachments))]
