"""Nodes that have run, and whose pods cannot tell any more whether they still do: what was seen of them, in words.

A kubelet that starts anew and does not want a pod any more, for a label of its machine has changed, rejects it and says
nothing of its containers; so do evictions and whoever else makes a pod's phase final. What ran may run on, and a
majority of such nodes still commits. Only words are made here; what is proven is in `domain.nodes.termination`.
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
    """What a pod says that leaves it open whether its node still runs, in a few words; None if it says it clearly.

    None, too, for a node that was never seen to run.
    """
    if pod is None or not has_run(record) or pod.ccf.running or pod.ccf.terminated is not None:
        return None
    if pod.phase in FINAL_PHASES:
        why = f"{pod.phase} ({pod.reason})" if pod.reason else pod.phase
        return f"its pod is {why}, and the end of its process was not reported"
    if pod.stage.terminated is not None and pod.stage.terminated.exit_code != 0:
        return (
            f"its pod was started anew, where stage ended with exit code {pod.stage.terminated.exit_code}, and the end "
            "of the process that had run before was not reported"
        )
    return "the kubelet reports nothing of its process any more"


def unreported_end(record: NodeRecord, answers: NodeAnswers | None, pod: PodView | None) -> str | None:
    """What is seen of a silent node whose pod is over or gone, though its end is not known; None of others.

    Nothing more is to be expected of it. Of a pod that is over a kubelet that works reports the end once it is deleted.
    """
    if record.ended is not None or answers is not None:
        return None
    if pod is None:
        return "its pod is gone, and its end was not seen" if record.pod_uid is not None else None
    return unreported_state(record, pod) if pod.phase in FINAL_PHASES else None


def unreported_nodes(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> list[NodeRecord]:
    """Those of the nodes that may run on, or not: nobody but they themselves, or a person, can tell."""
    return [
        record
        for record in records
        if record.ended is None
        and context.answers(record) is None
        and unreported_state(record, context.pod(record)) is not None
    ]


def nodes_without_pods(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> list[NodeRecord]:
    """Those of the nodes whose pods went before their ends were seen, from machines that are Ready."""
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
    """What a person should know of such a node: what was seen, and what was said to it; None of any other."""
    pod = context.pod(record)
    state = unreported_state(record, pod)
    if state is None or pod is None or record.ended is not None:
        return None
    if context.answers(record) is not None:
        return f"{state}; but it answers, so it still runs"
    said = f": {pod.message[:_MESSAGE_LIMIT]}" if pod.message else ""
    return f"{state}; it may still run{said}{_rebooted(context.observation.machines, record)}"


def excluded_from_service(context: ReadOnlyContext, records: Iterable[NodeRecord]) -> list[NodeRecord]:
    """Those of the nodes that run by their own word, and to which no Service leads, for their pods are over."""
    return [
        record
        for record in records
        if record.stop is None and context.answers(record) is not None and unreported_state(record, context.pod(record))
    ]


def describe_excluded(context: ReadOnlyContext, found: Sequence[NodeRecord]) -> str:
    """What is to be known of such nodes; empty if there is none."""
    return "; ".join(
        f"{record.name} answers, but {unreported_state(record, context.pod(record))}: Services leave it out"
        for record in found
    )


def _rebooted(machines: Mapping[str, MachineView] | None, record: NodeRecord) -> str:
    known = record.machine
    now = (machines or {}).get(known.name) if known is not None else None
    if known is None or now is None or known.boot_id is None or now.boot_id in (None, known.boot_id):
        return ""
    return f"; {known.name} has another boot id than when it was seen to run"
