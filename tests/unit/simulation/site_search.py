"""Runs random histories of two sites. A seed determines a history, so that processes can share a range of seeds."""

from __future__ import annotations

import argparse
import gc
import traceback
from dataclasses import dataclass
from functools import cache
from random import Random

from unit.simulation.events import Event, event_sequence
from unit.simulation.seeded_search import search_seeds, shrink
from unit.simulation.site_events import EAST, WEST, apply_events
from unit.simulation.site_invariants import ApprovedFork
from unit.simulation.two_sites import TwoSites, following

_PREPARED = ("back up cluster", ("back up cluster", WEST, 0), "copy bucket", "draft failover", "write", "run")
_REPLACED = (*_PREPARED, "lose site", "failover", "run with members")
STARTS = {
    "west follows": _PREPARED,
    "both have moved": (*_PREPARED, ("move", EAST, 6), "write", "run"),
    "west follows a copy": (*_PREPARED, ("move", WEST, 1), "run"),
    "east is moving": (*_PREPARED, "move", ("run", EAST, 4)),
    "east has waived its claim": (*_PREPARED, "store outage", "crash nodes", "advice"),
    "east is switching over": (*_PREPARED, "switchover", ("run", EAST, 5)),
    "east has handed over": (*_PREPARED, ("stop operator", WEST, 0), "switchover", "run", "repair"),
    "west has claimed": (*_PREPARED, "lose site", "failover", ("run", WEST, 4)),
    "west awaits members": (*_PREPARED, "lose site", "failover", "run"),
    "west has replaced east": _REPLACED,
    "west has moved alone": (*_REPLACED, ("move", WEST, 0), "run"),
    "east is superseded": (*_REPLACED, "toggle standby", "repair", "run"),
    "east follows": (*_REPLACED, "repair", "run"),
}
"""The events before a history. Each process runs them only once."""

_NODE_FAULTS = ("crash nodes", "crash operator", "stop operator", "lose site", "kill", "partition", "late", "members")
_STORE_FAULTS = ("store outage", "read only", "bad upload", "deliver", "pause pods", "crash archive pods", "pause")
_THEMES = (
    _NODE_FAULTS,
    _STORE_FAULTS,
    ("move", "move", "revert move", "any location", "empty bucket", "copy bucket", "foreign location"),
    ("move", "revert move", "empty bucket", "pause", "store outage"),
    ("recreate network", "restore cluster", "back up cluster", "delete volumes", "toggle standby"),
    ("delete archive", "apply archive", "toggle standby", "recreate network", "change image"),
    ("lose status", "restore status"),
    ("merge late", "draft failover", "delete decisions", "apply decisions again", "aborted failover", "abort"),
)
"""A history draws its faults from a few of these, which makes it likely that related faults meet."""


@dataclass(frozen=True)
class Script:
    start: str
    events: list[Event]
    nodes: int = 1


def script_of(seed: int, *, is_truthful: bool = True) -> Script:
    """Return a few rounds, in each of which faults surround a reason to move or to recover the service."""
    random = Random(seed)
    themes = (
        random.sample(_THEMES, random.choice((2, 2, 3))) if is_truthful else (_NODE_FAULTS, _STORE_FAULTS, ("abort",))
    )
    failover = "failover" if is_truthful else "unfenced failover"
    events = []
    for _ in range(random.choice((1, 1, 2, 2, 3))):
        steps = (
            random.choice(themes),
            ("run", "run", "repair"),
            ("write",),
            (failover, failover, "switchover", "crash nodes", "repair"),
            ("run",),
            random.choice(themes),
            ("repair", *random.choice(themes)),
            ("run", "run with members", "advice"),
        )
        events += [Event(random.choice(kinds), random.randrange(16), random.randrange(8)) for kinds in steps]
    start = random.choice(("west follows", "east follows", *STARTS)) if is_truthful else "west follows"
    return Script(start, events, nodes=3 if random.random() < 0.06 else 1)


@cache
def _after(steps: tuple[str | tuple[str, int, int], ...], nodes: int) -> TwoSites:
    """Return the sites after these steps. It continues from the longest start that they begin with."""
    done = max((start for start in STARTS.values() if start == steps[: len(start)] != steps), key=len, default=())
    sites = _after(done, nodes).copy() if done else following(nodes)
    apply_events(sites, event_sequence(*steps[len(done) :]))
    sites.counts.clear()
    sites.trace.clear()
    return sites


def start_of(script: Script) -> TwoSites:
    return _after(STARTS[script.start], script.nodes).copy()


def play(script: Script) -> tuple[TwoSites, Exception | None]:
    """Return the sites after a history, and its failure if it has one."""
    sites = None
    try:
        sites = start_of(script)
        apply_events(sites, script.events)
        sites.finish()
    except ApprovedFork:
        sites.counts["approved fork"] += 1
    except Exception as error:
        return sites or following(script.nodes), error
    return sites, None


def replay(script: Script) -> bool:
    """Print a history with all changes of the statuses. Return whether it passes."""
    sites, error = play(script)
    print(*sites.trace, script, sep="\n")
    if error is not None:
        print(*(f"{site.name} advises: {site.status.next_step}" for site in sites.sites), sep="\n")
        print(*traceback.format_exception(error, limit=-3), sep="")
    return error is None


def search(seeds: range, *, is_truthful: bool) -> bool:
    return search_seeds(seeds, lambda seed: play(script_of(seed, is_truthful=is_truthful)))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("first", type=int, help="the first seed, or the only seed, whose history is then printed")
    parser.add_argument("end", type=int, nargs="?", help="the seed after the last one")
    parser.add_argument("--unfenced", action="store_true", help="fail over without fencing the other site")
    parser.add_argument("--shrink", action="store_true", help="shorten the history of a single seed that fails")
    arguments = parser.parse_args()
    gc.freeze()
    gc.set_threshold(20_000)
    if arguments.end is not None:
        return int(not search(range(arguments.first, arguments.end), is_truthful=not arguments.unfenced))
    script = script_of(arguments.first, is_truthful=not arguments.unfenced)
    return int(not replay(shrink(script, play) if arguments.shrink else script))


if __name__ == "__main__":
    raise SystemExit(main())
