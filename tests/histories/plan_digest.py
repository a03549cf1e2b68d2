"""Prints a digest of all plans in each history. Equal output at two commits shows that no decision has changed."""

import argparse
import hashlib
from collections.abc import Callable, Iterator
from functools import partial
from unittest.mock import patch

from ccf_operator.domain.decide import decide
from histories.cloud import cloud_search
from histories.hangs import hang_search
from histories.sites import site_search
from model import history
from model.steps import scenarios


def digest_of(run: Callable[[], object]) -> tuple[str, int]:
    """Run a history, and return the digest and the number of its plans."""
    digest = hashlib.sha256()
    plans = 0

    def recording_decide(observation):
        nonlocal plans
        plan = decide(observation)
        digest.update(f"{plan.status.model_dump_json()}{plan.effects!r}{plan.wake_after}".encode())
        plans += 1
        return plan

    with patch.object(history, "decide", recording_decide):
        run()
    return digest.hexdigest()[:16], plans


def histories(seeds: range) -> Iterator[tuple[str, Callable[[], object]]]:
    """Yield the fixed scenarios, and then the seeded histories of each family, with their names."""
    for scenario in scenarios.ALL:
        yield scenario.__name__, scenario
    for search in (site_search, hang_search, cloud_search):
        for seed in seeds:
            yield f"{search.__name__} {seed}", partial(search.play_seed, seed)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, default=20, help="the number of seeded histories of each family")
    for name, run in histories(range(parser.parse_args().seeds)):
        digest, plans = digest_of(run)
        print(f"{digest} {plans:5} plans  {name}", flush=True)


if __name__ == "__main__":
    main()
