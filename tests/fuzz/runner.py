"""Runs a target on random mutations of its seeds."""

import random
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import chain
from pathlib import Path
from tempfile import TemporaryDirectory

from fuzz.targets import Target

MOST_MUTATIONS = 4
"""The limit for one input. With more, few inputs get past a parser's first checks."""


def mutated(data: bytes, rng: random.Random) -> bytes:
    at = rng.randrange(len(data) or 1)
    inserted = rng.choice([b"", b"\xff" * 8, b"[", b"1e999", rng.randbytes(1)])
    return data[:at] + inserted + data[at + rng.choice([len(inserted), 1, len(data)]) :]


def fuzz(target: Target, saved: Path, seconds: float) -> Counter[bool]:
    """Return how many inputs the parser accepted and rejected. An input that fails stays in `saved`, and runs first."""
    accepted = Counter[bool]()
    with TemporaryDirectory() as for_seeds, TemporaryDirectory() as scratch:
        earlier_failure = [saved.read_bytes()] if saved.exists() else []
        for data in chain(earlier_failure, _mutations(list(target.seeds(Path(for_seeds))), seconds)):
            saved.write_bytes(data)  # Save it first, because the parser may hang or crash the process.
            accepted[target.run(data, Path(scratch))] += 1
    saved.unlink(missing_ok=True)
    return accepted


def _mutations(seeds: Sequence[bytes], seconds: float) -> Iterator[bytes]:
    rng, deadline = random.Random(), time.monotonic() + seconds
    while time.monotonic() < deadline:
        data = rng.choice(seeds)
        for _ in range(rng.randint(1, MOST_MUTATIONS)):
            data = mutated(data, rng)
        yield data
