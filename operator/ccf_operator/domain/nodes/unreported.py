"""This module describes nodes that have run but whose pods no longer show whether they are still running.

A restarted kubelet can reject a pod, for example after a Node label has changed, without reporting on its containers.
Evictions and other changes to a final pod phase have the same effect. The process may keep running, and a majority of
such nodes still commits transactions (`domain.nodes.termination` defines what counts as proof).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from ccf_operator.api.node_status import NodeRecord
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.nodes.termination import has_run, may_be_running
from ccf_operator.domain.observation import FINAL_PHASES, MachineView, PodView

_MESSAGE_LIMIT = 200


def unreported_state(record: NodeRecord, pod: PodView | None) -> str | None:
    """Describe why a pod does not show whether its node is still running.

    Return None if the pod does show it, or if the node was never seen running.
    """
    if pod is None or not has_run(record) or pod.ccf.running or pod.ccf.terminated is not None:
        return None
    if pod.phase in FINAL_PHASES:
        why = f"{pod.phase} ({pod.reason})" if pod.reason else pod.phase
        return f"Pod {pod.name} is in phase {why}, but the kubelet has not reported that the CCF process exited."
    if pod.stage.terminated is not None and pod.stage.terminated.exit_code != 0:
        return (
            f"Pod {pod.name} was restarted, and its stage container exited with code {pod.stage.terminated.exit_code}. "
            "The kubelet has not reported that the previous CCF process exited."
        )
    return f"The kubelet no longer reports the state of the CCF process in pod {pod.name}."


def unreported_end(record: NodeRecord, answers: NodeAnswers | None, pod: PodView | None) -> str | None:
    """Describe an unresponsive node whose pod is finished or gone without proof of termination, or return None.

    The operator expects nothing more from such a node. If the pod is in a final phase, a working kubelet reports the
    termination after the pod is deleted.
    """
    if record.ended is not None or answers is not None:
        return None
    if pod is None:
        removed = f"Pod {record.pod_name} was removed before the operator saw it terminate."
        return removed if record.pod_uid is not None else None
    return unreported_state(record, pod) if pod.phase in FINAL_PHASES else None


def unreported_nodes(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> list[NodeRecord]:
    """Return the nodes that have run and do not respond, and whose pods no longer show whether they are running.

    Only a response from the node, or a check by an administrator, can show whether such a node is still running.
    """
    return [
        record
        for record in records
        if record.ended is None
        and context.answers(record) is None
        and unreported_state(record, context.pod(record)) is not None
    ]


def nodes_without_pods(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> list[NodeRecord]:
    """Return the nodes on Ready Kubernetes nodes whose pods disappeared before the operator saw them terminate."""
    ready = {name for name, machine in (context.observation.machines or {}).items() if machine.ready}
    return [
        record
        for record in records
        if may_be_running(record)
        and context.pod(record) is None
        and record.machine is not None
        and record.machine.name in ready
    ]


def describe_unreported(context: ReadOnlyContext, record: NodeRecord) -> str | None:
    """Return the note for a node whose pod does not show whether it is running, or None for any other node."""
    pod = context.pod(record)
    state = unreported_state(record, pod)
    if state is None or pod is None or record.ended is not None:
        return None
    if context.answers(record) is not None:
        return f"{state} The node responds, so it is still running."
    reported = f" Kubernetes reports: {pod.message[:_MESSAGE_LIMIT]}" if pod.message else ""
    return f"{state} The node may still be running.{_describe_reboot(context.observation.machines, record)}{reported}"


def excluded_from_service(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> list[NodeRecord]:
    """Return the nodes that respond but that no Service routes to, because Kubernetes considers their pods finished."""
    return [
        record
        for record in records
        if record.stop is None and context.answers(record) is not None and unreported_state(record, context.pod(record))
    ]


def describe_excluded(context: ReadOnlyContext, found: Sequence[NodeRecord]) -> str:
    """Describe the nodes that `excluded_from_service` found. Return an empty string if there are none."""
    return " ".join(
        f"Node {record.name} responds, but Services do not route to it. {unreported_state(record, context.pod(record))}"
        for record in found
    )


def _describe_reboot(machines: Mapping[str, MachineView] | None, record: NodeRecord) -> str:
    known = record.machine
    now = (machines or {}).get(known.name) if known is not None else None
    if known is None or now is None or known.boot_id is None or now.boot_id in (None, known.boot_id):
        return ""
    return f" Kubernetes node {known.name} has a different boot ID than when the node was last seen running."
