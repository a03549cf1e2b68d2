"""The arithmetic of failure domains."""

import pytest

from ccf_operator.domain.placement.spread import best_spread, critical_domains, crowding, nodes_per_domain


@pytest.mark.parametrize(
    ("zones", "critical"), [("abc", ""), ("aab", "a"), ("aabc", "a"), ("aabbc", ""), ("ab", "ab"), ("a", "a")]
)
def test_domain_is_critical_if_its_loss_breaks_the_quorum(zones, critical):
    assert critical_domains(nodes_per_domain(zones), len(zones)) == list(critical)


@pytest.mark.parametrize(
    ("nodes", "room", "placed", "expected"),
    [
        (3, "aabbcc", "", (1, 1, 1)),
        (3, "aabb", "", (2, 1)),
        (5, "aaaabc", "", (3, 1, 1)),
        (2, "abc", "aaa", (3, 1, 1)),
        (3, "a", "", (1,)),
    ],
)
def test_best_spread_is_as_even_as_the_capacity_allows(nodes, room, placed, expected):
    assert crowding(best_spread(nodes, nodes_per_domain(room), nodes_per_domain(placed))) == expected
