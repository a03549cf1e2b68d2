"""Each network belongs to one shard, and few networks move when a shard is added."""

import pytest

from ccf_operator.controller.replicas.sharding import Shard

NETWORKS = [(f"team-{number % 7}", f"bank-{number}") for number in range(3000)]


def owners(count: int) -> list[list[int]]:
    """Return, for each network, which of the `count` shards own it."""
    shards = [Shard(index, count) for index in range(count)]
    return [[shard.index for shard in shards if shard.has(*network)] for network in NETWORKS]


def test_default_shard_owns_all_networks() -> None:
    assert all(Shard().has(*network) for network in NETWORKS)


@pytest.mark.parametrize("count", [2, 3, 8])
def test_each_network_has_one_shard_and_the_shards_are_balanced(count: int) -> None:
    found = owners(count)

    assert all(len(having) == 1 for having in found)
    fair = len(NETWORKS) / count
    assert all(0.8 * fair < found.count([index]) < 1.2 * fair for index in range(count))


def test_adding_a_shard_moves_networks_only_to_the_new_shard() -> None:
    moved = [after for before, after in zip(owners(3), owners(4), strict=True) if before != after]

    assert set(map(tuple, moved)) == {(3,)}
