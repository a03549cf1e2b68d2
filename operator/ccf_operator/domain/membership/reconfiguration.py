"""Which nodes may join and leave an open service in one step, so that its quorum stays safe all the way.

A change needs a majority of the nodes before it and a majority of those after it (CCF facts §0.9, §7.1); whoever is
trusted counts at once, whether it lives or not.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field

from ccf_operator.domain.quorum.quorum_loss import majority


@dataclass(frozen=True)
class NodeChange:
    """CCF node ids to remove and to trust, in one proposal."""

    remove: tuple[str, ...] = ()
    trust: tuple[str, ...] = ()


@dataclass(frozen=True)
class Membership:
    """Who is part of a service (CCF node ids), and how it is with them.

    `trusted` is the one configuration in force, `ended` those who have provably ended, `following` those who are seen
    to follow `primary`, itself included. Of these, `behind` lack some of what is committed. The volumes of
    those `incomplete` lack some of the ledger. Those `disrupted` are about to be ended by Kubernetes. Those
    `copying` copy a long ledger from its first entry, or will once they are trusted.
    """

    trusted: Set[str]
    ended: Set[str]
    following: Set[str]
    primary: str
    behind: Set[str] = frozenset()
    incomplete: Set[str] = frozenset()
    disrupted: Set[str] = frozenset()
    copying: Set[str] = frozenset()


@dataclass(frozen=True)
class Replacement:
    """What is to be known to replace nodes that are well (CCF node ids).

    `old` are those to be replaced, the first before the others; `caught_up` those trusted that have once had all that
    was committed; `joins_through` has whom each joiner asks.
    """

    old: tuple[str, ...] = ()
    caught_up: Set[str] = frozenset()
    joins_through: Mapping[str, str | None] = field(default_factory=dict)


def next_replacement(now: Membership, joiners: Sequence[str], of: Replacement, wanted: int) -> NodeChange:
    """The next step to replace one old node of a service of `wanted` nodes; empty where there is none that is safe.

    Nothing is changed but where all trusted nodes follow the primary and have caught up, and where those who stay and
    have not fallen behind since are a quorum without the new node. It comes as an old one goes, in one proposal, so
    that the quorum is no greater for a node that has nothing yet. It comes first, and an old one goes once it has
    caught up, where those who stay would be no quorum by themselves, and where the old node is whom it joins through: a
    joiner asks no other. For that reason none comes first beside a primary that is about to end.
    """
    old = [node for node in of.old if node in now.trusted]
    settled = now.trusted <= now.following - now.ended and now.trusted <= of.caught_up
    if not old or not settled:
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


def _can_do_without(now: Membership, leaving: str, size: int) -> bool:
    """Whether those who stay and have all that is committed are a quorum of so many nodes, one with a whole ledger."""
    staying = (now.following & now.trusted) - now.behind - now.disrupted - {leaving}
    return len(staying) >= majority(size) and bool(staying - now.incomplete)


def next_change(now: Membership, joiners: Sequence[str], spare: Sequence[str], wanted: int) -> NodeChange:
    """The next step towards `wanted` living nodes; empty where there is none that is safe.

    `joiners` wait to be trusted and are alive; `spare` are nodes that could go, the first before the others. Whoever
    has ended goes first, and at once; others come with that or after it, and leave one at a time.
    """
    gone = now.trusted & now.ended
    staying = now.trusted - gone
    joiners = joiners_in_turn(joiners, now.trusted, now.copying)
    trust = tuple(joiners[: _may_come(now, len(staying), min(len(joiners), wanted - len(staying)), wanted)])
    if gone or trust:
        return NodeChange(tuple(sorted(gone)), trust)
    if len(staying) > wanted:
        return NodeChange(remove=_may_go(now, spare))
    return NodeChange()


def joiners_in_turn(joiners: Sequence[str], trusted: Set[str], copying: Set[str]) -> list[str]:
    """The joiners without those that must wait until another has copied the ledger; `copying` as of `Membership`.

    The primary holds in memory what each of these has not taken yet (CCF facts §14.5). Beside a node that is alone two
    copy at once: with one, the quorum would depend on a node that has nothing yet.
    """
    places = 2 if len(trusted) == 1 else 0 if trusted & copying else 1
    later = [node for node in joiners if node in copying][places:]
    return [node for node in joiners if node not in later]


def _may_come(now: Membership, staying: int, most: int, wanted: int) -> int:
    """How many may be trusted together: as many as leave those who are there already a quorum by themselves.

    A node that is alone has no such choice. Where three or more are wanted two come together, so that one of them may
    fail on the way.
    """
    if len(now.trusted) == 1:
        fewest = min(wanted - 1, 2)
        return fewest if most >= fewest else 0
    sure = len((now.following & now.trusted) - now.ended)
    return next((count for count in range(most, 0, -1) if majority(staying + count) <= sure), 0)


def _may_go(now: Membership, spare: Sequence[str]) -> tuple[str, ...]:
    """One node without which those who remain, and have all that is committed, are a quorum; never the primary."""
    for node in spare:
        if node in now.trusted and node != now.primary and _can_do_without(now, node, len(now.trusted) - 1):
            return (node,)
    return ()
