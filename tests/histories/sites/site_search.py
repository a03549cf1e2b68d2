"""Runs random histories of two sites. A seed determines a history, so that processes can share a range of seeds."""

import argparse
import gc
import traceback
from dataclasses import dataclass
from functools import cache, partial
from random import Random

from histories.seeded_search import search_seeds, shrink
from histories.service.events import Event, event_sequence
from histories.sites.site_events import EAST, WEST, apply_events
from histories.sites.site_excuses import ExcusedFork
from histories.sites.two_sites import Layout, TwoSites, following

_PREPARED = ("back up cluster", ("back up cluster", WEST, 0), "copy bucket", "draft failover", "write", "run")
_REPLACED = (*_PREPARED, "lose site", "failover", "run with members")
_STANDBY_STARTS = {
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
_ALONE = ("back up cluster", "copy bucket", "write", "run")
_SINGLE_STARTS = {
    "east is alone": _ALONE,
    "east has a spare volume": (*_ALONE, "replace node", "back up cluster", "write", "run"),
    "east is recovering": (*_ALONE, "crash nodes", "run"),
    "east has recovered": (*_ALONE, "crash nodes", "runbook", "write", "run"),
    "east was applied again": (*_ALONE, "recreate network", "runbook", "back up cluster", "write", "run"),
    "east has moved": (*_ALONE, "move", "run", "write", "run"),
    "east was rebuilt": (*_ALONE, "replace cluster", "runbook", ("back up cluster", WEST, 0), "write", "run"),
}
STARTS = _STANDBY_STARTS | _SINGLE_STARTS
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
_SINGLE_THEMES = (
    *(tuple(kind for kind in theme if kind != "toggle standby") for theme in _THEMES),
    ("stop archiving", "stop archiving", "apply archive", "crash nodes", "back up cluster"),
)


@dataclass(frozen=True)
class Script:
    start: str
    events: list[Event]
    nodes: int = 1
    layout: str = Layout.STANDBY.value


def script_of(seed: int, *, is_truthful: bool = True) -> Script:
    """An even seed gives two named sites, and an odd one a single site."""
    random = Random(seed)
    return _single_site_script(random) if is_truthful and seed % 2 else _standby_script(random, is_truthful)


def _draw(random: Random, steps: tuple[tuple[str, ...], ...]) -> list[Event]:
    return [Event(random.choice(kinds), random.randrange(16), random.randrange(8)) for kinds in steps]


def _single_site_script(random: Random) -> Script:
    """Return a few rounds, in each of which faults surround the replacement or the cloning of the cluster."""
    themes = [*random.sample(_SINGLE_THEMES, 2), ("write",)]
    events = []
    for _ in range(random.choice((1, 1, 1, 2))):
        steps = (
            random.choice(themes),
            ("run", "run", "advice"),
            (*["replace cluster"] * 3, "mix backups", "replace running cluster", "clone cluster", "crash nodes"),
            random.choice((("new prefix", "write"), ("no access yet",), random.choice(themes))),
            ("runbook",),
            random.choice(themes),
            ("grant access", "grant access", "original returns"),
            ("run", "runbook"),
            ("original returns", "write"),
            random.choice(themes),
            ("run", "run with members", "advice"),
        )
        events += _draw(random, steps)
    layout = random.choice((*[Layout.NAMED, Layout.UNNAMED] * 3, Layout.UNCONDITIONAL))
    start = random.choice(("east is alone", *_SINGLE_STARTS))
    return Script(start, events, nodes=3 if random.random() < 0.08 else 1, layout=layout.value)


def _standby_script(random: Random, is_truthful: bool) -> Script:
    """Return a few rounds, in each of which faults surround a reason to move or to recover the service."""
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
        events += _draw(random, steps)
    start = random.choice(("west follows", "east follows", *_STANDBY_STARTS)) if is_truthful else "west follows"
    return Script(start, events, nodes=3 if random.random() < 0.06 else 1)


@cache
def _after(steps: tuple[str | tuple[str, int, int], ...], nodes: int, layout: Layout) -> TwoSites:
    """Return the sites after these steps. It continues from the longest start that they begin with."""
    done = max((start for start in STARTS.values() if start == steps[: len(start)] != steps), key=len, default=())
    sites = _after(done, nodes, layout).copy() if done else following(nodes, layout)
    apply_events(sites, event_sequence(*steps[len(done) :]))
    sites.counts.clear()
    sites.trace.clear()
    return sites


def start_of(script: Script) -> TwoSites:
    return _after(STARTS[script.start], script.nodes, Layout(script.layout)).copy()


def play_to_end(sites: TwoSites, script: Script) -> None:
    try:
        apply_events(sites, script.events)
        sites.finish()
    except ExcusedFork as fork:
        sites.note(sites.invariants.promoted, f"excused fork: {fork.args[0]}", fork.args[1])
        sites.check_fork_ends()


def play(script: Script) -> tuple[TwoSites, Exception | None]:
    """Return the sites after a history, and its failure if it has one."""
    sites = None
    try:
        sites = start_of(script)
        sites.counts[f"layout {script.layout}"] += 1
        play_to_end(sites, script)
    except Exception as error:
        return sites or following(script.nodes), error
    return sites, None


def replay(script: Script) -> bool:
    """Print a history with all changes of the statuses. Return whether it passes."""
    sites, error = play(script)
    print(*sites.trace, script, sep="\n")
    if error is not None:
        print(*(f"{site.region} advises: {site.status.next_step}" for site in sites.sites), sep="\n")
        print(*traceback.format_exception(error, limit=-3), sep="")
    return error is None


def play_seed(seed: int, *, is_truthful: bool = True) -> tuple[TwoSites, Exception | None]:
    return play(script_of(seed, is_truthful=is_truthful))


def search(seeds: range, *, is_truthful: bool) -> bool:
    return search_seeds(seeds, partial(play_seed, is_truthful=is_truthful))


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
