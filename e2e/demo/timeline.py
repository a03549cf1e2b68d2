"""This module calculates the duration of each step from the clocks of the operator, the agents and the demo.

On the local test cluster, all use the same clock. On other clusters, clock skew distorts the steps that use two
of them. A negative duration is shown as zero.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum

from ccf_operator.api.attempt_status import Timeline


class Who(StrEnum):
    """The actor that performs a step."""

    CLUSTER = "cluster"
    OPERATOR = "operator"
    MEMBERS = "members"
    AGENTS = "agents"
    CLIENT = "client"


@dataclass(frozen=True)
class Link:
    """Defines a step, which lasts from the latest known milestone in `after` until the milestone `ends`."""

    title: str
    who: Who
    ends: str
    after: tuple[str, ...]


@dataclass(frozen=True)
class Step:
    """A completed step. Times are in seconds, and `begin` is relative to the start of the timeline."""

    title: str
    who: Who
    begin: float
    took: float

    @property
    def end(self) -> float:
        return self.begin + self.took


CREATION = (
    Link("start and join nodes", Who.OPERATOR, "awaitingOpen", ("applied",)),
    Link("open the service", Who.MEMBERS, "openVoted", ("awaitingOpen",)),
    Link("wait for all nodes", Who.OPERATOR, "serves", ("openVoted",)),
)
"""The steps from `kubectl apply` until every node is ready."""

RECOVERY = (
    Link("boot Kubernetes nodes", Who.CLUSTER, "booted", ("killed",)),
    Link("prove quorum loss", Who.OPERATOR, "proven", ("killed", "booted")),
    Link("fence volumes", Who.OPERATOR, "fenced", ("proven",)),
    Link("recover ledgers", Who.OPERATOR, "recovered", ("fenced",)),
    Link("choose the winner", Who.OPERATOR, "chosen", ("recovered",)),
    Link("stop other candidates", Who.OPERATOR, "losersGone", ("chosen",)),
    Link("join new nodes", Who.OPERATOR, "joined", ("chosen",)),
    Link("check and vote", Who.AGENTS, "accepted", ("joined", "losersGone")),
    Link("submit shares", Who.AGENTS, "shares", ("accepted",)),
    Link("decrypt and open", Who.OPERATOR, "open", ("shares",)),
    Link("wait for all nodes", Who.OPERATOR, "servesAgain", ("open",)),
    Link("verify entries", Who.CLIENT, "readBack", ("servesAgain",)),
)
"""The steps from the loss of quorum until the last entry is verified."""


def milestones(timeline: Timeline) -> dict[str, datetime]:
    """Return the attempt's known milestones, under the names that `RECOVERY` uses."""
    found = {
        "proven": timeline.proven_at,
        "fenced": timeline.fenced_at,
        "recovered": timeline.recovered_at,
        "chosen": timeline.chosen_at,
        "losersGone": timeline.losers_gone_at,
        "joined": timeline.joined_at,
        "accepted": timeline.accepted_at,
        "open": timeline.open_at,
    }
    return {name: at for name, at in found.items() if at is not None}


def steps(links: Sequence[Link], known: Mapping[str, datetime], start: str) -> list[Step]:
    """Return the completed steps in the order of `links`. Raises KeyError if the milestone `start` is unknown."""
    zero = known[start]
    taken = []
    for link in links:
        if link.ends in known:
            began = max((known[name] for name in link.after if name in known), default=zero)
            begin = (began - zero).total_seconds()
            taken.append(Step(link.title, link.who, begin, max((known[link.ends] - began).total_seconds(), 0.0)))
    return taken


def share(taken: Sequence[Step], who: Who) -> float:
    """Return the seconds during which at least one of the actor's steps was in progress."""
    total, reached = 0.0, float("-inf")
    for begin, end in sorted((step.begin, step.end) for step in taken if step.who is who):
        total += max(end - max(begin, reached), 0.0)
        reached = max(reached, end)
    return total


def bar(step: Step, total: float, width: int) -> tuple[int, int]:
    """Return the offset and length of a step's bar, where `width` characters represent `total` seconds."""
    if total <= 0:
        return 0, 1
    begin = min(round(step.begin / total * width), width - 1)
    return begin, max(min(round(step.end / total * width), width) - begin, 1)
