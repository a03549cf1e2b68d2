"""Nodes that run and do not answer: since when and why, kept in their records, and the words for it.

Silence proves nothing, and nothing is done for it. It is told because in most cases the cause is the network between
the operator and the nodes, where people find it quickly once they know where to look.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta

from ccf_operator.api.node_status import NodeRecord, Silence
from ccf_operator.ccf.node_responses import NodeAnswers
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.observation import MachineView, PodView
from ccf_operator.model import names

REPORTED_AFTER = timedelta(seconds=30)
"""How long a node whose container runs may be silent before people are told."""


SHOWN = 3
"""Nodes that are named in a sentence; the others are counted."""


def updated_silence(context: ReadOnlyContext, record: NodeRecord) -> Silence | None:
    """Since when a node runs and does not answer, and why; None once it answers, ends or has no address.

    Of a node that was never heard it is known without being noted since when its container runs: nothing is written in
    the moment in which a node starts.
    """
    pod = context.pod(record)
    answers = context.observation.answers.get(record.name)
    if pod is None or pod.ip is None or pod.deleting or not pod.ccf.running or record.ended is not None:
        return None
    if answers is None or not _says_nothing(answers):
        return None
    before = record.silence
    since = context.now if record.node_id is not None else pod.ccf.started_at or context.now
    if before is not None:
        since = before.since
    elif record.node_id is None and context.now - since < REPORTED_AFTER:
        return None
    address = names.authority(pod.ip, names.OPERATOR_PORT)
    known = answers.silence or (before if before is not None and before.address == address else None)
    return Silence(
        since=since,
        cause=known.cause if known is not None else None,
        words=known.words if known is not None else "",
        address=address,
        machine_ready=_is_machine_ready(context.observation.machines, pod),
    )


def _says_nothing(answers: NodeAnswers) -> bool:
    """Whether nothing was heard of it at all; of one that is another than expected something was."""
    return not answers.impostor and (not answers.reached or answers.silence is not None)


def _is_machine_ready(machines: Mapping[str, MachineView] | None, pod: PodView) -> bool | None:
    if machines is None:
        return None
    machine = machines.get(pod.machine or "")
    return machine is not None and machine.ready


def is_unresponsive(record: NodeRecord, now: datetime) -> bool:
    """Whether a node has been silent for so long, for a cause that is known, that people are told."""
    silence = record.silence
    return silence is not None and silence.cause is not None and now - silence.since >= REPORTED_AFTER


def unresponsive_nodes(records: Iterable[NodeRecord], now: datetime) -> list[NodeRecord]:
    """Those of the nodes that run and do not answer, as people are told."""
    return [record for record in records if is_unresponsive(record, now)]


def describe_silence(record: NodeRecord) -> str:
    """`runs and does not answer at 10.1.2.3:8443 (connection timed out)`; empty if it is not silent."""
    silence = record.silence
    if silence is None:
        return ""
    why = f" ({silence.words})" if silence.words else ""
    return f"runs and does not answer at {silence.address}{why}"


def describe_unresponsive(record: NodeRecord) -> str:
    """The same with the node's name."""
    return f"{record.name} {describe_silence(record)}"


def describe_all_unresponsive(records: Iterable[NodeRecord]) -> str:
    """The same of several nodes; empty if there are none."""
    silent = [describe_unresponsive(record) for record in records if record.silence is not None]
    more = [f"{len(silent) - SHOWN} more do not answer"] if len(silent) > SHOWN else []
    return "; ".join([*silent[:SHOWN], *more])
