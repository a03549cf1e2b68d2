"""Runs a range of seeded histories, and shortens one that fails."""

import re
import time
from collections import Counter
from dataclasses import replace


def _kind(error: Exception | None) -> str:
    return re.sub(r"\S*\d\S*", "_", repr(error).partition(":")[0])


def shrink(script, play):
    """Remove the events that a script does not need in order to fail in the same way.

    `play` runs a script, and returns its final state and its failure.
    """
    kind = _kind(play(script)[1])
    for size in (8, 3, 1):
        for first in reversed(range(0, len(script.events), size)):
            shorter = replace(script, events=script.events[:first] + script.events[first + size :])
            if _kind(play(shorter)[1]) == kind:
                script = shorter
    return script


def search_seeds(seeds: range, play_seed) -> bool:
    """Print each seed that fails, and in how many histories each thing happened. Return whether all pass."""
    counts = Counter[str]()
    failures = 0
    reconciles = 0
    for seed in seeds:
        history, error = play_seed(seed)
        reconciles += history.counts.pop("reconcile", 0)
        counts.update(history.counts.keys())
        if error is not None:
            failures += 1
            print(f"seed {seed}: {error!r}", flush=True)
    for what, count in sorted(counts.items()):
        print(f"{count:6} {what}")
    print(f"{reconciles} reconciles took {time.process_time():.0f} seconds of CPU time.")
    print(f"{failures} of {len(seeds)} histories failed.")
    return not failures
