"""Runs the targets of `make fuzz` on their seeds, and on a few seeded mutations of each."""

import random
from pathlib import Path

import pytest

from fuzz.runner import fuzz, mutated
from fuzz.targets import TARGETS, Target

pytestmark = pytest.mark.component


@pytest.mark.parametrize("name", TARGETS)
def test_a_parser_raises_only_its_own_errors(name: str, tmp_path_factory) -> None:
    target, scratch, rng = TARGETS[name], tmp_path_factory.mktemp("scratch"), random.Random(name)
    seeds = list(target.seeds(tmp_path_factory.mktemp("seeds")))
    assert any([target.run(seed, scratch) for seed in seeds])
    assert not all([target.run(mutated(rng.choice(seeds), rng), scratch) for _ in range(100)])


def test_failing_input_is_kept_and_runs_first_until_the_parser_is_fixed(tmp_path: Path) -> None:
    seen: list[bytes] = []

    def faulty(data: bytes, _scratch: Path) -> bool:
        seen.append(data)
        if data != b"valid":
            raise IndexError
        return True

    def fixed(data: bytes, _scratch: Path) -> bool:
        seen.append(data)
        return False

    def seeds(_scratch: Path):
        yield b"valid"

    saved = tmp_path / "input"
    with pytest.raises(IndexError):
        fuzz(Target(faulty, seeds), saved, seconds=600)
    failing = seen[-1]
    assert saved.read_bytes() == failing

    seen.clear()
    fuzz(Target(fixed, seeds), saved, seconds=0)
    assert seen == [failing]
    assert not saved.exists()
