"""Networks split among operators: each has one, and few change theirs when there are more."""

from __future__ import annotations

import pytest

from ccf_operator.controller.replicas.sharding import Shard

NETWORKS = [(f"team-{number % 7}", f"bank-{number}") for number in range(3000)]


def owners(count: int) -> list[list[int]]:
    """For each network, the shards of `count` that have it."""
    shards = [Shard(index, count) for index in range(count)]
    return [[shard.index for shard in shards if shard.has(*network)] for network in NETWORKS]


def test_one_has_all() -> None:
    assert all(Shard().has(*network) for network in NETWORKS)


@pytest.mark.parametrize("count", [2, 3, 8])
def test_each_network_is_in_one_shard_and_they_are_of_a_size(count: int) -> None:
    found = owners(count)

    assert all(len(having) == 1 for having in found)
    fair = len(NETWORKS) / count
    assert all(0.8 * fair < found.count([index]) < 1.2 * fair for index in range(count))


def test_one_more_takes_networks_and_moves_none_between_the_others() -> None:
    moved = [after for before, after in zip(owners(3), owners(4), strict=True) if before != after]

    assert set(map(tuple, moved)) == {(3,)}
