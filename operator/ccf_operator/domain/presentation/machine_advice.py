"""Advises on nodes whose termination is not proven: how to check their Kubernetes nodes, and when to taint them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.effects import DeletePod
from ccf_operator.domain.nodes.liveness import is_reported_running
from ccf_operator.domain.nodes.machines import is_machine_available
from ccf_operator.domain.nodes.termination import may_be_running
from ccf_operator.domain.nodes.uncreated_pods import unadmitted_nodes
from ccf_operator.domain.nodes.unreported import nodes_without_pods, unreported_nodes
from ccf_operator.domain.obstacles.tracking import obstacles_of
from ccf_operator.domain.presentation import offers
from ccf_operator.domain.presentation.admission_advice import check_admission
from ccf_operator.domain.presentation.message import (
    Message,
    Step,
    clock_time,
    for_person,
    last_resorts,
    listed,
)
from ccf_operator.domain.presentation.obstacles import advise_on_obstacles
from ccf_operator.domain.presentation.offers import commands_for
from ccf_operator.domain.presentation.stopped_nodes_advice import stop_and_confirm
from ccf_operator.domain.volumes.attachment import can_move
from ccf_operator.model.command_lines import ReadOnlyCommand

LIST_CONTAINERS = ReadOnlyCommand("crictl ps --name ccf")
"""The command that lists the running CCF containers on a Kubernetes node."""
LIST_WITH_STAGING = ReadOnlyCommand("crictl ps --name 'ccf|stage'")
_KILLED_WITHIN = timedelta(seconds=10)
"""How long after the grace period a kubelet normally reports that a pod has terminated."""


def _declare_lost(context: ReadOnlyContext, condition: str) -> Step:
    return Step(f"{condition}, taint it:", offers.taint(context, "NoExecute"))


def _declare_terminated(context: ReadOnlyContext, condition: str) -> Step:
    return Step(
        f"{condition}, taint the Kubernetes node to declare that the containers have terminated. Remove the taint "
        "afterwards. Replace NAME with the name of the Kubernetes node:",
        offers.taint(context, "NoSchedule"),
    )


def release_machines(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> Message:
    """Return the advice for nodes whose termination the operator waits for but cannot prove.

    The advice explains how to check their Kubernetes nodes and when to declare those lost. If the API server refuses to
    delete the pods, the advice is about that refusal instead.
    """
    nodes = [record for record in records if may_be_running(record)]
    stopping = (record.pod_name for record in nodes if record.stop is not None)
    refused = {pod for pod in stopping if context.observation.refusal(DeletePod, of=pod) is not None}
    return advise_on_obstacles(obstacles_of(context.status.obstacles, refused), context.namespace) or for_person(
        ActionKind.RELEASE_MACHINES, *advise_on_machines(context, nodes), targets=[one.name for one in nodes]
    )


def advise_on_machines(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> list[Step]:
    """Return the steps that prove that these nodes have terminated."""
    unproven = [record for record in records if may_be_running(record)]
    due = {one.pod_name: at for one in unproven if (at := _normally_terminated_by(context, one)) is not None}
    if not unproven or len(due) < len(unproven):
        return _prove_termination(context, unproven)
    wait = Step(f"Kubernetes normally terminates {listed('pod', list(due))} by {clock_time(max(due.values()))}.")
    return [wait, *last_resorts(*_prove_termination(context, unproven))]


def _normally_terminated_by(context: ReadOnlyContext, record: NodeRecord) -> datetime | None:
    """Return when a working kubelet will have stopped a deleted pod, or None if that is not expected or is overdue."""
    pod = context.pod(record)
    if pod is None or pod.grace_ends_at is None or record.alive_evidence is not None:
        return None
    due = pod.grace_ends_at + _KILLED_WITHIN
    return due if context.now < due and is_machine_available(context.observation.machines, pod.machine or "") else None


def _prove_termination(context: ReadOnlyContext, unproven: Sequence[NodeRecord]) -> list[Step]:
    alive = [record for record in unproven if record.alive_evidence is not None]
    unadmitted = unadmitted_nodes(context, unproven)
    nodes = [record for record in unproven if record not in (*alive, *unadmitted)]  # No taint helps for the others.
    unclear, gone = unreported_nodes(context, nodes), nodes_without_pods(context, nodes)
    others = [record for record in nodes if record not in unclear and record not in gone]
    stuck = [record for record in others if is_stuck_terminating(context, record)]
    return [
        *stop_and_confirm(context, alive),
        *([restart_machines(stuck)] if stuck else ()),
        *(advise_on_unreported(context, unclear) if unclear else ()),
        *(advise_on_gone_pods(context, gone) if gone else ()),
        *(_advise_on_lost_machines(context, others) if others or not unproven else ()),
        *check_admission(context, unadmitted),
    ]


def is_stuck_terminating(context: ReadOnlyContext, record: NodeRecord) -> bool:
    """Return whether a node's pod is deleted, but a working kubelet still reports CCF or `stage` as running."""
    pod = context.pod(record)
    if pod is None or not pod.deleting:
        return False
    is_staging = pod.stage.running and is_machine_available(context.observation.machines, pod.machine or "")
    return is_staging or is_reported_running(context, record)


def restart_machines(nodes: Sequence[NodeRecord]) -> Step:
    """Return the step that ends processes which cannot be killed."""
    pods = listed("pod", [record.pod_name for record in nodes])
    machines = sorted({record.machine.name for record in nodes if record.machine is not None})
    return Step(
        f"A process cannot exit while its disk hangs. If {pods} cannot terminate, repair the storage, and do not "
        f"force-delete any pod. As a last resort, restart {listed('Kubernetes node', machines)}. That stops all CCF "
        "nodes there, and loses their unsynced writes. It does not help if the storage itself hangs."
    )


def advise_on_unreported(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> list[Step]:
    """Advise on one or more nodes whose pods no longer report whether they run."""
    delete = offers.delete_pods(context, (record.name for record in nodes))
    return [
        _check_containers(nodes),
        Step("Delete the pods. A working kubelet then terminates the containers and reports that it did:", delete),
        _declare_terminated(
            context, "Only if none of these containers is running and the kubelet still reports nothing"
        ),
    ]


def advise_on_gone_pods(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> list[Step]:
    """Advise on nodes whose pods were removed from healthy Kubernetes nodes before their termination was seen."""
    return [
        _check_containers(nodes),
        _declare_terminated(
            context,
            "The pods no longer exist, so the kubelet will not report on them. Only if none of their containers is "
            "running",
        ),
    ]


def advise_replacement(context: ReadOnlyContext, excluded: Sequence[NodeRecord], primary: str | None) -> Message | None:
    """Advise replacing one of the `excluded` nodes, which run but get no traffic. The primary is chosen last."""
    if not excluded:
        return None
    first = min(excluded, key=lambda record: record.name == primary)
    text = f"If the kubelet does not terminate node {first.name}, delete its pod. The operator then replaces the node:"
    steps = [Step(text, offers.delete_pods(context, [first.name]))]
    configuration = context.status.configuration
    if configuration is not None and len(configuration.nodes) < 3:
        needed = f"The service has no quorum without node {first.name}, so a disaster recovery follows if it stops."
        steps.insert(0, Step(needed))
    return for_person(ActionKind.END_NODES, *steps, targets=[record.name for record in excluded])


def _check_containers(nodes: Sequence[NodeRecord]) -> Step:
    names = [record.name for record in nodes]
    machines = sorted({record.machine.name for record in nodes if record.machine is not None})
    where = listed("Kubernetes node", machines) if machines else "the Kubernetes node that hosted each pod"
    command = LIST_WITH_STAGING if any(record.pod_name != record.name for record in nodes) else LIST_CONTAINERS
    return Step(f"{listed('Node', names)} may still be running. To check, run this on {where}:", command)


def _advise_on_lost_machines(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> list[Step]:
    """Explain how to declare a Kubernetes node lost, after a warning about those that are Ready."""
    running = [record for record in nodes if is_reported_running(context, record)]
    find_out = _wait_or_taint(context, nodes)
    if not running:
        return find_out
    where = " ".join(
        f"Node {r.name} is reported as running on {_machine(context, r)}, which is Ready." for r in running
    )
    warning = Step(
        f"{where} Do not taint or delete a Kubernetes node in that state. Check what the kubelet reports:",
        commands_for(context).kubectl("describe", "pod", *(r.name for r in running)),
    )
    if len(running) == len(nodes):
        return [warning, _declare_lost(context, "Only if a Kubernetes node has been powered off since that report")]
    return [warning, *find_out]


def _wait_or_taint(context: ReadOnlyContext, nodes: Sequence[NodeRecord]) -> list[Step]:
    """Explain how to choose. The taint abandons a local disk, but lets another host read an attachable one."""
    check = "Check each unresponsive node's host outside Kubernetes."
    if nodes and all(can_move(context.observation, context.status.volume(record.volume)) for record in nodes):
        return [
            Step(f"{check} Wait if it runs or will boot soon."),
            _declare_lost(context, "Only if a host stays off and its disk must move to another host"),
        ]
    return [
        Step(f"{check} Wait if it can return with its disk."),
        _declare_lost(context, "Only if a Kubernetes node is permanently down"),
    ]


def _machine(context: ReadOnlyContext, record: NodeRecord) -> str:
    pod = context.pod(record)
    return f"Kubernetes node {pod.machine}" if pod is not None and pod.machine is not None else "its Kubernetes node"
