"""The arithmetic of failure domains. A domain is one value of a topology key, such as one zone."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping

from ccf_operator.domain.quorum.quorum_loss import majority

Crowding = tuple[int, ...]
"""The numbers of CCF nodes in the domains, largest first. Of two placements, the smaller tuple is spread better."""


def nodes_per_domain(domains: Iterable[str | None]) -> Counter[str]:
    """Count the CCF nodes in each domain, given the domain of each node. Nodes in an unknown domain are left out."""
    return Counter(domain for domain in domains if domain is not None)


def crowding(counts: Mapping[str, int]) -> Crowding:
    """Return a value by which placements of the same number of nodes can be compared."""
    return tuple(sorted((count for count in counts.values() if count), reverse=True))


def critical_domains(counts: Mapping[str, int], nodes: int) -> list[str]:
    """Return the domains whose loss would leave a service of `nodes` nodes without a quorum."""
    return sorted(domain for domain, count in counts.items() if nodes - count < majority(nodes))


def best_spread(nodes: int, room: Mapping[str, int], placed: Mapping[str, int] | None = None) -> Counter[str]:
    """Return the most even counts that result from adding `nodes` nodes to those already `placed`.

    `room` is the number of nodes that can be added to each domain. Nodes that do not fit are left out.
    """
    counts, left = Counter(placed or {}), Counter(room)
    for _ in range(nodes):
        domain = min(+left, key=lambda one: (counts[one], one), default=None)
        if domain is None:
            break
        counts[domain] += 1
        left[domain] -= 1
    return counts
