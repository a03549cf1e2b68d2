"""Lists the events of one recovery in order, to show where the time goes."""

from collections.abc import Iterable, Iterator, Mapping
from datetime import datetime
from itertools import groupby
from typing import Any

from ccf_operator.model import labels
from e2e.bench.recorder import WatchEvent
from e2e.harness.example_clients import Application

Entry = tuple[float, str]
"""A time on the monotonic clock, and what happened."""


def changes(events: Iterable[WatchEvent]) -> Iterator[Entry]:
    """Yield each change to the state of a pod, of a Service's endpoints or of the network."""
    describe = {"pods": _pod, "endpointslices": _endpoints, "ccfnetworks": _network}
    last: dict[tuple[str, str], str] = {}
    for event in events:
        state = "gone" if event.gone else describe[event.kind](event.object)
        if last.get((event.kind, event.name)) != state:
            last[event.kind, event.name] = state
            yield event.at, f"{event.name}: {state}"


def audited(member: str, entries: Iterable[Mapping[str, Any]], epoch: float) -> Iterator[Entry]:
    """Yield the entries of an agent's audit log. `epoch` is the Unix time at which the monotonic clock was zero."""
    for entry in entries:
        words = (entry.get(key) for key in ("event", "verdict", "message", "proposalState", "error"))
        yield datetime.fromisoformat(entry["time"]).timestamp() - epoch, f"{member}: {_joined(words)}"


def written(application: Application, epoch: float) -> Iterator[Entry]:
    """Yield each write of an application whose result differs from that of the write before it."""
    for result, writes in groupby(application.writes(), key=lambda write: write.result):
        first = next(writes)
        took = first.ended_at - first.sent_at
        yield first.ended_at - epoch, f"client with {application.connections} connections: {result} after {took:.2f} s"


def text(entries: Iterable[Entry], zero: float) -> str:
    """Return one line for each entry from `zero` on, with the seconds since then."""
    return "\n".join(f"{at - zero:6.2f} {what}" for at, what in sorted(entries) if at >= zero)


def _pod(pod: Mapping[str, Any]) -> str:
    metadata, status = pod["metadata"], pod.get("status") or {}
    containers = [*status.get("initContainerStatuses", []), *status.get("containerStatuses", [])]
    started = [f"{one['name']} {state}" for one in containers for state in one["state"] if state != "waiting"]
    conditions = {one["type"]: one["status"] for one in status.get("conditions", [])}
    return _joined(
        [
            *(started or ["accepted by the kubelet" if containers else "created"]),
            pod["spec"].get("nodeName") or (conditions.get("PodScheduled") == "False" and "unschedulable"),
            status.get("phase") in ("Succeeded", "Failed") and "final",
            conditions.get("Ready") == "True" and "ready",
            metadata["labels"].get(labels.TRAFFIC) == "true" and "selected for clients",
            metadata["labels"].get(labels.GOVERNANCE) and "selected for members",
            metadata.get("deletionTimestamp") and "deleted",
        ]
    )


def _endpoints(endpoint_slice: Mapping[str, Any]) -> str:
    return f"{sum(one['conditions']['ready'] for one in endpoint_slice.get('endpoints') or [])} ready endpoints"


def _network(network: Mapping[str, Any]) -> str:
    status = network.get("status") or {}
    attempt = status.get("attempt") or {}
    nodes = [one for one in status.get("nodes") or [] if not one.get("ended")]
    counts = f"{sum('nodeId' in one for one in nodes)} answered, {sum('joinedAt' in one for one in nodes)} joined"
    return _joined([status.get("phase"), attempt.get("phase"), status.get("reason"), counts])


def _joined(words: Iterable[object]) -> str:
    return ", ".join(str(word) for word in words if word)
