"""Advises on nodes that take no part in a service that has a quorum: the likely cause, and their replacement."""

from collections.abc import Sequence

from ccf_operator.api.node_status import AbsenceCause, NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.membership.joiner_planning import service_joiners
from ccf_operator.domain.membership.scaling import coming_joiners
from ccf_operator.domain.nodes.new_pod_settings import replacements_use_new_pod_settings
from ccf_operator.domain.nodes.records import voting_node_ids
from ccf_operator.domain.nodes.unresponsive import unresponsive_nodes
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.disk_advice import check_disks
from ccf_operator.domain.presentation.machine_advice import (
    advise_on_machines,
    is_stuck_terminating,
    release_machines,
    restart_machines,
)
from ccf_operator.domain.presentation.message import Message, Step, for_person, listed, optional
from ccf_operator.domain.presentation.network_advice import check_node_network, check_operator_network
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.presentation.processor_advice import advise_on_refused_processor
from ccf_operator.domain.quorum.node_verdict import has_failed, has_reliable_quorum
from ccf_operator.domain.quorum.service import ServiceView, view_recorded_service
from ccf_operator.domain.rollout.failed_nodes import (
    is_due,
    joiner_without_room,
    may_hide_hung_disk,
    may_stop_for_room,
    would_free_room,
)
from ccf_operator.domain.rollout.unhealthy_nodes import Kept, tolerated_absence

_ACTIONS = {AbsenceCause.HOST_DOWN: ActionKind.RELEASE_MACHINES, AbsenceCause.DISCONNECTED: ActionKind.FIX_NETWORK}

_KEPT = {
    Kept.TURNED_OFF: "The operator keeps the node, because spec.rollout.replaceUnresponsiveAfter is 0s.",
    Kept.NEVER_CAUGHT_UP: "The operator keeps the node, because it has never caught up and may be loading a snapshot.",
    Kept.REPLACEMENT_FAILED: "The node has only just replaced another failed node, so the operator keeps it for a day. "
    "Look for a common cause first.",
    Kept.ROLLOUT_KEEPS_FAILING: "The operator keeps the node, because this rollout has already replaced several failed "
    "nodes. Look for a common cause first, such as the new image.",
}


def advise_on_failed_nodes(context: ReadOnlyContext, observed: ServiceView) -> Message | None:
    """Advise on the failed node that is replaced next. Return None if no trusted node has failed."""
    trusted = (record for record in context.status.live_nodes() if record.node_id in observed.trusted)
    failed = [record for record in trusted if has_failed(record, context.now)]
    if not failed:
        return None
    if not has_reliable_quorum(context, observed):
        return _advise_on_repair(context, failed)
    record = next((record for record in failed if is_due(context, observed, record)), failed[0])
    assert record.absence is not None
    cause = record.absence.cause
    diagnosis = diagnose(context, record, cause)
    if is_due(context, observed, record) and not context.spec.rollout.paused:
        return _advise_during_replacement(context, record).followed_by(optional(*diagnosis))
    step = _request_replacement(context, record)
    kind = _ACTIONS.get(cause, ActionKind.REPLACE_NODES)
    return for_person(kind, *diagnosis, step, targets=[record.name], command=step.command)


def _advise_on_repair(context: ReadOnlyContext, failed: Sequence[NodeRecord]) -> Message:
    """Diagnose every failed node. None can be replaced, but repairing any one may restore a reliable quorum."""
    causes = [(record, record.absence.cause) for record in failed if record.absence is not None]
    steps = dict.fromkeys(step for record, cause in causes for step in diagnose(context, record, cause))
    warning = Step("Do not stop any node. The operator replaces nodes only while the others form a reliable quorum.")
    kind = _ACTIONS.get(causes[0][1], ActionKind.FIX_NETWORK)
    return for_person(kind, *steps, warning, targets=[record.name for record in failed])


def diagnose(context: ReadOnlyContext, record: NodeRecord, cause: AbsenceCause) -> list[Step]:
    """Return the steps that explain and confirm why a node takes no part."""
    kubectl = commands_for(context).kubectl
    match cause:
        case AbsenceCause.HUNG:
            # A sync that succeeds does not clear the disk, because a frozen file system has nothing to sync.
            text = f"Node {record.name} accepts connections but does not reply, so its process or disk probably hangs."
            return [Step(f"{text} To read its log, run:", kubectl("logs", record.name, "-c", "ccf", "--tail=50"))]
        case AbsenceCause.DISK_HUNG:
            text = f"The disk of node {record.name} hangs: a sync of its ledger does not finish."
            return [Step(f"{text} Check the storage:", kubectl("describe", "pvc", record.volume))]
        case AbsenceCause.TERMINATING:
            text = f"Pod {record.name} stays Terminating, so its disk or its kubelet probably hangs."
            return [Step(f"{text} Do not force-delete the pod.")]
        case AbsenceCause.HOST_DOWN:
            return advise_on_machines(context, [record])
        case AbsenceCause.REJECTS_ENTRIES:
            return [Step(f"Node {record.name} is connected to the primary but does not accept its transactions.")]
        case AbsenceCause.DISCONNECTED | AbsenceCause.OTHER:
            return [*check_node_network(context.observation), *check_disks(context, [record])]


def _request_replacement(context: ReadOnlyContext, record: NodeRecord) -> Step:
    if context.spec.rollout.paused:
        text = f"The operator cannot replace node {record.name} while the rollout is paused. To resume it, run:"
        return Step(text, offers.rollout(context, "resume"))
    wait = tolerated_absence(context, record)
    plan = (
        _KEPT[wait] if isinstance(wait, Kept) else f"The operator replaces the node once it has been absent for {wait}."
    )
    member = context.status.operator_member
    if member is None or not member.usable:
        plan += " The members must vote for the replacement."
    elif would_free_room(context, record) and not may_stop_for_room(context, record):
        plan += (
            " Request a replacement only if another Kubernetes node has room. Otherwise, the operator removes the node "
            "first, and it can no longer restore a quorum by returning."
        )
    text = f"The other nodes form a quorum. {plan} To replace node {record.name} now, run:"
    return Step(text, offers.replace_node(context, record.name))


def _advise_during_replacement(context: ReadOnlyContext, record: NodeRecord) -> Message:
    of_others = [one for one in context.status.obstacles if one.object_name != record.name]
    return (
        advise_on_room(context)
        or advise_on_silent_joiners(context)
        or advise_on_refused_processor(context)
        or advise_on_obstacles(of_others, context.namespace)
        or optional(Step(f"The operator is replacing node {record.name}."))
    )


def advise_on_room(context: ReadOnlyContext) -> Message | None:
    """Advise on a joiner that cannot be scheduled while a failed node occupies a Kubernetes node, or return None."""
    joiner = joiner_without_room(context)
    failed = [record for record in context.status.live_nodes() if has_failed(record, context.now)]
    if joiner is None or not failed:
        return None
    add = step_to_add_room(joiner)
    occupants = [record for record in failed if would_free_room(context, record)]
    if not occupants:
        return for_person(ActionKind.REMOVE_OBSTACLE, add, targets=[f"Pod {joiner.name}"])
    record = next((record for record in occupants if may_stop_for_room(context, record)), occupants[0])
    if is_stuck_terminating(context, record):
        return for_person(ActionKind.RELEASE_MACHINES, add, restart_machines([record]), targets=[record.name])
    if replacements_use_new_pod_settings(context):
        correct = Step(
            f"The new node has changed pod settings, so stopping node {record.name} may not help. If no Kubernetes "
            "node can satisfy them, correct spec.pods."
        )
        return for_person(ActionKind.REMOVE_OBSTACLE, add, correct, targets=[f"Pod {joiner.name}"])
    if not may_stop_for_room(context, record):
        return for_person(
            ActionKind.REMOVE_OBSTACLE, add, *_keep_occupant(context, record), targets=[f"Pod {joiner.name}"]
        )
    observed = view_recorded_service(context)
    if observed.foreign_followers or not has_reliable_quorum(context, observed):
        return None  # The replies of a foreign node can be rejections.
    delete = offers.delete_pods(context, [record.name])
    stop = Step(f"Alternatively, stop node {record.name} to make room. The other nodes form a quorum:", delete)
    return for_person(ActionKind.END_NODES, add, stop, targets=[record.name], command=delete.command)


def step_to_add_room(joiner: NodeRecord) -> Step:
    """Return the step that gives an unschedulable joiner a Kubernetes node."""
    return Step(f"No Kubernetes node has room for the new node {joiner.name}. Add one.")


def _keep_occupant(context: ReadOnlyContext, record: NodeRecord) -> list[Step]:
    """Explain why a failed node does not make room, and how to overrule that if only you can tell the cause."""
    if not may_hide_hung_disk(context, record):
        text = (
            f"Do not stop node {record.name} to make room. A new process on its Kubernetes node may have the same "
            "fault, and the node can still restore a quorum if it returns."
        )
        return [Step(text)]
    check = Step(
        f"The operator keeps node {record.name}, because it cannot tell a hung process from a hung disk. If the disk "
        "returns, the node can still restore a quorum. Check the storage:",
        commands_for(context).kubectl("describe", "pvc", record.volume),
    )
    text = f"If you cannot add a Kubernetes node and the storage works, remove node {record.name} to make room:"
    return [check, Step(text, offers.replace_node(context, record.name))]


def advise_on_silent_joiners(context: ReadOnlyContext) -> Message | None:
    """Advise on an unresponsive joiner that is not trusted yet, and so holds up every replacement, or return None."""
    coming = coming_joiners(service_joiners(context.status), voting_node_ids(context.status))
    silent = unresponsive_nodes(coming, context.now)
    if not silent:
        return None
    name = silent[0].name
    offer = offers.replace_node(context, name)
    step = Step(f"If the network works, the new node {name} may hang. To start another one, run:", offer)
    checks = check_operator_network(context, silent)
    return for_person(ActionKind.FIX_NETWORK, *checks, step, targets=[name], command=offer.command)


def advise_on_stopping_nodes(context: ReadOnlyContext) -> Message | None:
    """Advise on the stopped nodes that do not terminate and that a rollout waits for, or return None."""
    rollout = context.status.rollout
    if rollout is None or rollout.phase is not RolloutPhase.STOPPING_NODE:
        return None
    stuck = [record for record in context.status.current_nodes() if record.stop and has_failed(record, context.now)]
    return release_machines(context, stuck) if stuck else None


def describe_removed_nodes(context: ReadOnlyContext) -> str:
    """Describe the removed nodes that have not terminated. The result is empty if there are none."""
    status = context.status
    names = [record.name for record in status.nodes if status.is_removed(record) and has_failed(record, context.now)]
    if not names:
        return ""
    return f"The removed {listed('node', names)} may still be running, because a disk or a kubelet does not respond."
