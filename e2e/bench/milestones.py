"""Derives the time of each recovery step from watch events, with the same rules for the operator and the script."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from ccf_operator.contract.layout import CCF
from ccf_operator.kube.parsing.pods import container_view
from ccf_operator.model import labels
from e2e.bench.recorder import WatchEvent


class Milestone(StrEnum):
    """The steps, in the order of the script. Times are in seconds after the last process was killed."""

    PROOF = "loss proven"
    FENCED = "volumes fenced"
    FIRST_CANDIDATE = "first candidate created"
    CANDIDATES = "candidates created"
    RECOVERED = "candidates recovered"
    LOSERS_GONE = "losers gone"
    JOINED = "joiners caught up"
    ASKED = "members asked"
    OPEN = "open"


@dataclass(frozen=True)
class PodRoles:
    """The names of the pods in each role."""

    killed: frozenset[str]
    old: frozenset[str]
    winner: str


def pod_milestones(events: Sequence[WatchEvent], roles: PodRoles) -> dict[Milestone, float]:
    """Return the time of each milestone that pod events show, on the clock of the events."""
    candidates = list(dict.fromkeys(event.name for event in events if _is_candidate(event)))
    created = [first_where(events, lambda event, name=name: event.name == name) for name in candidates]  # type: ignore[misc]
    known = [at for at in created if at is not None]
    found = {
        Milestone.PROOF: all_ended(events, roles.killed),
        Milestone.FENCED: all_ended(events, roles.old),
        Milestone.FIRST_CANDIDATE: min(known, default=None),
        Milestone.CANDIDATES: max(known, default=None),
        Milestone.LOSERS_GONE: all_ended(events, set(candidates) - {roles.winner}),
    }
    return {milestone: at for milestone, at in found.items() if at is not None}


def all_ended(events: Sequence[WatchEvent], pods: Collection[str]) -> float | None:
    """Return when the last pod terminated or disappeared, or None if any still runs or `pods` is empty."""
    ends = [first_where(events, lambda event, name=name: event.name == name and has_ended(event)) for name in pods]  # type: ignore[misc]
    return max((end for end in ends if end is not None), default=None) if None not in ends else None


def all_gone(events: Sequence[WatchEvent], pods: Collection[str]) -> bool | None:
    """Return True if all the pods have disappeared, and None otherwise."""
    gone = {event.name for event in events if event.kind == "pods" and event.gone}
    return True if gone >= set(pods) else None


def has_ended(event: WatchEvent) -> bool:
    """Return whether an event shows that a pod's CCF process has terminated."""
    return event.kind == "pods" and (event.gone or _ccf(event).terminated is not None)


def address(events: Sequence[WatchEvent], pod: str) -> str | None:
    """The address of a pod whose CCF process runs."""
    for event in reversed(events):
        if event.kind == "pods" and event.name == pod:
            return str(event.object["status"]["podIP"]) if _ccf(event).running else None
    return None


def statuses(events: Sequence[WatchEvent]) -> Iterator[tuple[float, Mapping[str, Any]]]:
    """The network's status after each change, with its time."""
    return ((event.at, event.object.get("status") or {}) for event in events if event.kind == "ccfnetworks")


def first_status(events: Sequence[WatchEvent], check: Callable[[Mapping[str, Any]], object]) -> float | None:
    """Return when the network's status first passed the check."""
    return next((at for at, status in statuses(events) if check(status)), None)


def first_where(events: Sequence[WatchEvent], check: Callable[[WatchEvent], object]) -> float | None:
    """When an event first passed a check."""
    return next((event.at for event in events if check(event)), None)


def _is_candidate(event: WatchEvent) -> bool:
    return event.kind == "pods" and event.object["metadata"]["labels"].get(labels.ROLE) == labels.Role.CANDIDATE.value


def _ccf(event: WatchEvent) -> Any:
    return container_view((event.object.get("status") or {}).get("containerStatuses"), CCF)
