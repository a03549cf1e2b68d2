"""Runs the targets of `make fuzz` on their seeds, and on a few seeded mutations of each."""

import random

import pytest

from fuzz.targets import TARGETS

pytestmark = pytest.mark.component


def mutated(data: bytes, rng: random.Random) -> bytes:
    at = rng.randrange(len(data))
    inserted = rng.choice([b"", b"\xff" * 8, b"[", b"1e999", rng.randbytes(1)])
    return data[:at] + inserted + data[at + rng.choice([len(inserted), 1, len(data)]) :]


@pytest.mark.parametrize("name", TARGETS)
def test_a_parser_raises_only_its_own_errors(name: str, tmp_path_factory) -> None:
    target, scratch, rng = TARGETS[name], tmp_path_factory.mktemp("scratch"), random.Random(name)
    seeds = list(target.seeds(tmp_path_factory.mktemp("seeds")))
    assert any([target.run(seed, scratch) for seed in seeds])
    assert not all([target.run(mutated(rng.choice(seeds), rng), scratch) for _ in range(100)])
