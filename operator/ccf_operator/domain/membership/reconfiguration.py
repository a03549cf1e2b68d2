"""This module decides which nodes can join or leave an open service in one step without risking the quorum.

A change needs a majority of both the old and the new configuration (CCF facts §0.9, §7.1). A trusted node counts toward
the quorum immediately, whether or not it is alive.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field

from ccf_operator.domain.quorum.quorum_loss import majority


@dataclass(frozen=True)
class NodeChange:
    """The CCF node IDs to remove and to trust in one proposal."""

    remove: tuple[str, ...] = ()
    trust: tuple[str, ...] = ()


@dataclass(frozen=True)
class Membership:
    """The nodes of a service and their states, as sets of CCF node IDs.

    `trusted` is the only active configuration. `ended` nodes are proven terminated. `following` nodes report that they
    follow `primary`, which is included. `behind` nodes lack some committed transactions. `incomplete` nodes lack part
    of the ledger on their volumes. `disrupted` nodes are about to be terminated by Kubernetes. `copying` nodes copy a
    long ledger from the beginning, or will once they are trusted. `foreign` nodes were not created by this network.
    They count toward the quorum, but not toward the wanted number of nodes. `overdue` joiners have waited long
    enough for another joiner.
    """

    trusted: Set[str]
    ended: Set[str]
    following: Set[str]
    primary: str
    behind: Set[str] = frozenset()
    incomplete: Set[str] = frozenset()
    disrupted: Set[str] = frozenset()
    copying: Set[str] = frozenset()
    foreign: Set[str] = frozenset()
    overdue: Set[str] = frozenset()


@dataclass(frozen=True)
class Replacement:
    """The input for replacing running nodes, as CCF node IDs.

    `old` lists the nodes to replace, in order. `caught_up` holds the trusted nodes that have had all committed
    transactions at least once. `joins_through` maps each joiner to its join target.
    """

    old: tuple[str, ...] = ()
    caught_up: Set[str] = frozenset()
    joins_through: Mapping[str, str | None] = field(default_factory=dict)
    failed: str | None = None
    """The old node that is replaced although it does not work."""
    leaves_first: bool = False
    """Whether that node is removed before it has a replacement."""


def next_replacement(now: Membership, joiners: Sequence[str], of: Replacement, wanted: int) -> NodeChange:
    """Return the next step to replace one old node in a service of `wanted` nodes. It is empty if no step is safe.

    A working node leaves only if all trusted nodes work and have caught up at least once. Normally one proposal
    trusts the new node and removes an old one, so that a node without data does not increase the quorum size. For that,
    the remaining up-to-date nodes must form a quorum without the new node.

    In two cases, the new node is trusted first and the old node is removed after the new one has caught up: if the
    service is too small to have a quorum without the old node, or if the old node is the new node's join target. A
    joiner never contacts another node than its join target, which is the primary. It is therefore not trusted first
    while Kubernetes is about to terminate the primary.

    No step is safe while a foreign node is trusted. It could succeed the primary, and the operator cannot query it.
    """
    if of.failed is not None:
        return _replace_failed(now, joiners, of, wanted)
    old = [node for node in of.old if node in now.trusted]
    settled = now.trusted <= now.following - now.ended and now.trusted <= of.caught_up
    if not old or not settled or now.foreign:
        return NodeChange()
    if len(now.trusted) == wanted + 1:
        return NodeChange(remove=(old[0],)) if _can_do_without(now, old[0], wanted) else NodeChange()
    if len(now.trusted) != wanted or not joiners:
        return NodeChange()
    new = joiners[0]
    leaving = next((node for node in old if node != of.joins_through.get(new)), None)
    if leaving is None or wanted - 1 < majority(wanted):
        return NodeChange() if now.behind or now.primary in now.disrupted else NodeChange(trust=(new,))
    return NodeChange((leaving,), (new,)) if _can_do_without(now, leaving, wanted) else NodeChange()


def _replace_failed(now: Membership, joiners: Sequence[str], of: Replacement, wanted: int) -> NodeChange:
    """Return the step that removes a node that does not work. The others must commit it without either node."""
    assert of.failed is not None
    if not _can_do_without(now, of.failed, len(now.trusted)):
        return NodeChange()
    is_spare = len(now.trusted - now.foreign) > wanted
    able = [
        node for node in joiners_in_turn(joiners, now.trusted, now.copying) if of.joins_through.get(node) != of.failed
    ]
    if able and not is_spare:
        return NodeChange(remove=(of.failed,), trust=(able[0],))
    return NodeChange(remove=(of.failed,)) if is_spare or of.leaves_first else NodeChange()


def _can_do_without(now: Membership, leaving: str, size: int) -> bool:
    """Return whether the remaining up-to-date nodes are a majority of `size`, and an own one has a complete ledger."""
    staying = (now.following & now.trusted) - now.behind - now.disrupted - {leaving}
    return len(staying) >= majority(size) and bool(staying - now.incomplete - now.foreign)


def next_change(now: Membership, joiners: Sequence[str], spare: Sequence[str], wanted: int) -> NodeChange:
    """Return the next step toward `wanted` live nodes. It is empty if no step is safe.

    `joiners` are alive and wait to be trusted. `spare` lists the removable nodes in order of preference. Terminated
    nodes are removed first, all together. Joiners are trusted in the same step or later, and live nodes are removed one
    at a time.
    """
    wanted += len(now.foreign)
    gone = now.trusted & now.ended
    staying = now.trusted - gone
    joiners = joiners_in_turn(joiners, now.trusted, now.copying)[: max(0, wanted - len(staying))]
    if len(now.trusted) == 1:
        trust = joiners_of_single_node(now, joiners, wanted)
    else:
        trust = tuple(joiners[: _safe_number_to_trust(now, len(staying), len(joiners))])
    if gone or trust:
        return NodeChange(tuple(sorted(gone)), trust)
    if len(staying) > wanted:
        return NodeChange(remove=_safe_removal(now, spare))
    return NodeChange()


def joiners_in_turn(joiners: Sequence[str], trusted: Set[str], copying: Set[str]) -> list[str]:
    """Return the joiners that may be trusted now, without those that must wait while another copies the ledger.

    `copying` holds the nodes that copy a long ledger from the beginning, or will once they are trusted. Normally only
    one may copy at a time, because the primary buffers in memory all entries that each has not received yet (CCF facts
    §14.5). In a single-node service, two may. If only one were trusted, the quorum would depend on that node, which has
    no data yet.
    """
    places = 2 if len(trusted) == 1 else 0 if trusted & copying else 1
    later = [node for node in joiners if node in copying][places:]
    return [node for node in joiners if node not in later]


def joiners_of_single_node(now: Membership, joiners: Sequence[str], wanted: int) -> tuple[str, ...]:
    """Return the joiners that a service with one node trusts next. It commits nothing until one of them has caught up.

    If it grows to three or more nodes, two joiners are trusted together so that one of them may fail. Meanwhile, one
    disk holds every commit. A joiner with little to copy therefore waits only briefly for the other.
    """
    together = min(wanted - 1, 2)
    if len(joiners) >= together:
        return tuple(joiners[:together])
    return tuple(node for node in joiners if node in now.overdue and node not in now.copying)


def _safe_number_to_trust(now: Membership, staying: int, most: int) -> int:
    """Return how many joiners can be trusted together while the existing nodes still form a quorum without them."""
    sure = len((now.following & now.trusted) - now.ended)
    return next((count for count in range(most, 0, -1) if majority(staying + count) <= sure), 0)


def _safe_removal(now: Membership, spare: Sequence[str]) -> tuple[str, ...]:
    """Return one node whose removal leaves a quorum of up-to-date nodes, if there is one. It is never the primary."""
    for node in spare:
        if node in now.trusted and node != now.primary and _can_do_without(now, node, len(now.trusted) - 1):
            return (node,)
    return ()
