"""Decides whether the observations prove that a service has lost its quorum.

A terminated CCF node never returns (CCF facts §0.1). A configuration has therefore lost its quorum permanently once
fewer than a majority of its nodes remain. An unresponsive node does not count as terminated.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Set
from dataclasses import dataclass
from enum import Enum, auto

NodeIds = frozenset[str]


def majority(size: int) -> int:
    """Return the quorum size of a configuration with `size` nodes (CCF facts §9)."""
    return size // 2 + 1


def deciding_minority(size: int) -> int:
    """Return the smallest number of nodes that overlaps every possible quorum: N - majority(N) + 1."""
    return size - majority(size) + 1


def has_lost_majority(configuration: Set[str], ended: Set[str]) -> bool:
    """Return whether so many nodes of a configuration have terminated that it can never form a majority again."""
    return len(configuration & ended) >= deciding_minority(len(configuration))


def possible_configurations(
    committed: Set[str], pending: Iterable[Set[str]], maybe_trusted: Set[str]
) -> frozenset[NodeIds]:
    """Return every configuration that may be active and that affects whether a majority can form.

    These are the last committed configuration and the pending ones. Each is also extended by the running joiners that
    the members may have trusted since the last reconcile. All such joiners are added together, because that case leaves
    the most voters.
    """
    known = [frozenset(committed), *(frozenset(p) for p in pending)]
    return frozenset([*known, *(base | maybe_trusted for base in known)])


@dataclass(frozen=True)
class Testimony:
    """The active configurations and the primary that a responding node reports."""

    node_id: str
    configurations: tuple[NodeIds, ...]
    primary: str | None


class Deadlock(Enum):
    """Whether the survivors' answers show that a pending reconfiguration or a hung node blocks the service."""

    NOT_SHOWN = auto()
    EXPECTED = auto()
    """The answers show a deadlock, but a node has just terminated or is being fenced. The operator does not act yet."""
    CONFIRMED = auto()


@dataclass(frozen=True)
class QuorumLoss:
    """Whether the terminated nodes alone prove the loss of quorum, with an explanation in `why`.

    If they do not, `deadlock` states whether the surviving nodes are blocked anyway.
    """

    proven: bool
    why: str
    deadlock: Deadlock = Deadlock.NOT_SHOWN

    @property
    def permits_fencing(self) -> bool:
        """Whether the operator may start an attempt and stop the surviving nodes.

        A confirmed deadlock is enough for that, but every later step needs `proven`. The proof of a deadlock assumes a
        limit on message delays, and the choice of a winner must not depend on that assumption.
        """
        return self.proven or self.deadlock is Deadlock.CONFIRMED


def judge_loss(possible: Iterable[NodeIds], ended: Set[str], testimonies: Iterable[Testimony]) -> QuorumLoss:
    """Return whether the quorum is provably lost.

    The loss is proven if no configuration in `possible` can form a majority, and no surviving node contradicts that. A
    survivor contradicts it if it reports a configuration that can still form a majority. It also does so if it follows
    another node as primary that is not known to have terminated.

    A survivor that reports itself as primary is no contradiction, because CCF lets a primary without a quorum keep its
    role for one election timeout (CheckQuorum, CCF facts §9).
    """
    configurations = list(possible)
    if not configurations or not all(configurations):
        return QuorumLoss(False, "The operator knows of no committed configuration.")
    for configuration in configurations:
        if not has_lost_majority(configuration, ended):
            gone = len(configuration & ended)
            need = deciding_minority(len(configuration))
            return QuorumLoss(
                False,
                f"Termination is confirmed for {gone} of {len(configuration)} nodes. Proving quorum loss requires "
                f"{need}.",
            )
    for testimony in testimonies:
        for configuration in testimony.configurations:
            if configuration and not has_lost_majority(configuration, ended):
                return QuorumLoss(
                    False, f"Node {testimony.node_id[:8]} reports a configuration that can still form a majority."
                )
        if testimony.primary and testimony.primary != testimony.node_id and testimony.primary not in ended:
            return QuorumLoss(
                False,
                f"Node {testimony.node_id[:8]} reports node {testimony.primary[:8]} as its primary, and that node may "
                "still be running.",
            )
    return QuorumLoss(True, "Too many nodes have terminated for the service to form a majority again.")


def agreed_primary(
    configurations: Iterable[NodeIds], opinions: Mapping[str, tuple[str | None, int | None]]
) -> str | None:
    """Return the primary that a majority of every active configuration reports in the same view, or None.

    The primary must also report itself (CCF facts §9). `opinions` maps each responding node to its (primary ID, view).
    """
    leaders = {primary: view for node, (primary, view) in opinions.items() if primary == node}
    for primary, view in sorted(leaders.items(), key=lambda item: -(item[1] or 0)):
        agreeing = {node for node, opinion in opinions.items() if opinion == (primary, view)}
        if all(len(c & agreeing) >= majority(len(c)) for c in configurations):
            return primary
    return None
