"""Runs random histories with hangs. A seed determines a history, so that processes can share a range of seeds."""

import argparse
import gc
import traceback
from dataclasses import dataclass, replace
from random import Random

from histories.hangs.hang_administrator import finish
from histories.hangs.hang_events import HANGS, SILENT, apply_hang_events
from histories.seeded_search import search_seeds, shrink
from histories.service.events import Event
from model.hang_history import HangHistory, Setup, network
from model.releases import OLD_VERSION

_THEMES = (
    tuple(HANGS),
    ("end hangs", "flap"),
    ("kill", "delete", "exit", "torn pass"),
    ("power", "power cut", "reboot"),
    ("partition", "cut all off", "cut", "slow", "lag"),
    ("operator cut off", "hide", "late answers"),
    ("crash operator", "time", "conflicts", "refuse"),
    ("new image", "replace", "pause", "evict", "drain", "cordon", "nodes", "stuck"),
)
"""A history draws its other faults from two of these, which makes it likely that related faults meet."""
_CLOUD = ("replace host", "reclaim host", "zone failure", "capacity", "day", "delete surplus")
_RELEASE = "7.0.34"
"""A CCF release in which a node with a hung disk still responds, and every node has limits for overload."""


@dataclass(frozen=True)
class Script:
    setup: Setup
    events: list[Event]
    patience: int = 6
    """How many reconciles without a change the administrator waits for. With 6, the timers expire first."""


def _random_setup(random: Random) -> Setup:
    return Setup(
        nodes=random.choice((3, 3, 3, 5)),
        operator_member=random.random() < 0.7,
        spare_hosts=random.choice((0, 1, 1)),
        cloud=random.random() < 0.3,
        durability=random.choice(("Synchronous", "Periodic")),
        agents=random.random() < 0.7,
        standing_approval=random.random() < 0.4,
        replaces=random.random() < 0.9,
        fences=random.random() < 0.9,
        version=OLD_VERSION,
    )


def _random_plot(random: Random, nodes: int) -> list[tuple[str, ...]]:
    """Return the kinds of each event of a story that starts a timer. Independent events would rarely do so."""
    hang, silence, crash, write = tuple(HANGS), tuple(SILENT), ("exit",), ("write",)
    minority = nodes // 2
    ending = ("end hangs", "end hangs", "exit", "write", random.choice(hang))
    replacement = [hang, write, ("run", "until joiner", "until removal"), ending]
    stuck = [write, *random.sample([silence, *[crash] * minority], minority + 1), ("run", "until attempt"), ending]
    no_majority = [*[hang] * minority, write, (*hang, "exit"), ("run",), ending]
    hidden_majority = [("cut off", "drop incoming", "exit"), *[("hide",)] * random.randint(1, nodes - 1), ("run",)]
    late_return = [silence, ("until removal",), *[crash] * minority, ("exit", "hang"), ("until attempt",), ending]
    flapping = [("hang",), *[crash] * minority, ("run briefly",), ("flap", "time"), ("run",)]
    hung_joiner = [(*hang, "exit", "new image"), ("until joiner",), ("hang newest",), ("run",), ending]
    hung_recovery = [*[crash] * (minority + 1), ("until attempt", "until winner"), hang, ("run",), ending]
    short_hang = [("hang", "hang disk", "hide"), ("watch closely",), (*ending, "operator cut off"), ("watch closely",)]
    others = [no_majority, hidden_majority, late_return, flapping, hung_joiner, hung_recovery, short_hang, short_hang]
    return random.choice([replacement, stuck] * 3 + others)


def _slow_repair(random: Random, setup: Setup) -> tuple[Setup, list[tuple[str, ...]]]:
    """Return a setup and a plot in which a replacement waits for the members' votes, or for a host."""
    start, missed = [tuple(HANGS), ("write",)], ("miss answer",)
    if random.random() < 0.5:
        vote = [("until proposal",), ("end hangs", "end hangs", "pass"), missed, ("passes",), missed, ("run briefly",)]
        return replace(setup, operator_member=False, spare_hosts=1), [*start, *vote]
    wait = [("until joiner",), ("run briefly",), (*missed, "outlast deadline"), ("exit", "run"), ("end hangs", "run")]
    return replace(setup, nodes=3, spare_hosts=0), [*start, *wait]


def _stalled_recovery(setup: Setup) -> tuple[Setup, list[tuple[str, ...]]]:
    """Return a setup and a plot in which a recovery needs a volume whose candidate makes no progress."""
    plot = [("write",), ("hang disk",), ("reboot",), ("run",), ("run", "run", "end hangs", *HANGS)]
    return replace(setup, durability="Periodic"), plot


def _stalled_joiners() -> list[tuple[str, ...]]:
    """Return a plot in which the joiners of a rollout or of a repair stall while they catch up."""
    meanwhile = ("run", "miss answer", "end hangs", "hang newest", "exit")
    return [("write",), ("stall joiners",), ("new image", "new image", "exit"), ("run",), meanwhile, ("run",)]


def _disk_trouble(random: Random, setup: Setup) -> tuple[Setup, list[tuple[str, ...]]]:
    """Return a setup and a plot in which a node responds although its disk hangs or is slow."""
    disk, crashes = ("hang disk", "hang disk", "hang disk", "slow sync"), [("exit",)] * (setup.nodes // 2)
    ending = ("end hangs", "exit", "write", "hang disk", "cut all off", "power")
    stuck = [disk, ("write",), *crashes, ("run", "until attempt"), ending]
    replacement = [disk, ("write",), ("run", "until joiner", "until removal", "watch closely"), ending]
    with_another_hang = [disk, ("write",), tuple(HANGS), ("run",), ending]
    in_a_recovery = [*crashes, ("exit",), ("until attempt", "until winner"), disk, ("run",), ending]
    plot = random.choice([stuck, stuck, replacement, with_another_hang, in_a_recovery])
    return replace(setup, version=_RELEASE), plot


def _overload(random: Random) -> list[tuple[str, ...]]:
    """Return a plot in which nodes answer with 503 while another fault needs a repair."""
    limit, fault = ("too many uncommitted", "write backlog"), ("exit", "new image", "run", *HANGS)
    ending = ("end overload", "exit", "end hangs", *limit)
    return [("write", "future proposals"), limit, (*limit, "write"), fault, ("run",), ending, ("run briefly",)]


def _burst(random: Random) -> list[tuple[str, ...]]:
    """Return a plot in which commits advance while most requests are refused, before and during a repair."""
    fault = ("exit", "new image", "write", "crash operator", *HANGS)
    return [("burst",), fault, ("burst",), ("burst", "exit", "end hangs", "run"), ("run briefly",)]


def _in_use(random: Random, nodes: int) -> list[tuple[str, ...]]:
    """Return a plot in which nodes are replaced or recovered while clients write and followers lag."""
    start, fault = [("steady writes",), ("slow joiners", "write", "write")], ("exit", "new image", "replace", *HANGS)
    repair = [fault, ("until joiner", "run"), ("run", "exit", "crash operator", "miss answer", "time"), ("run",)]
    recovery = [*[("exit",)] * (nodes // 2 + 1), ("until winner", "run"), ("run", "exit", "new image")]
    return [*start, *random.choice([repair, repair, recovery])]


def _rekey(random: Random, nodes: int) -> list[tuple[str, ...]]:
    """Return a plot in which a rekey races with a write, and another fault precedes, meets or follows its stall."""
    fault, moment = ("exit", "new image", "slow", "crash operator", *HANGS), ("pass", "run briefly", "until stop")
    before = [fault, ("write",), ("rekey",), ("run",), ("end hangs", "run")]
    during = [("write",), ("rekey",), moment, fault, ("run",)]
    repeated = [("rekey",), ("until stop",), moment, ("rekey",), ("run",)]
    lost_majority = [("write",), ("rekey",), moment, *[("exit",)] * (nodes // 2 + 1), ("run",)]
    return random.choice([before, during, during, repeated, lost_majority])


def _interrupted_recovery(random: Random, nodes: int) -> list[tuple[str, ...]]:
    """Return a plot in which a recovery is aborted at any moment. The quorum loss is real, or wrongly declared."""
    moment, abort = ("pass", "passes", "run briefly", "until winner"), ("abort", "abort and resume", "abort and resume")
    if random.random() < 0.4:
        start = [*[("exit",)] * (nodes // 2 + 1), ("until attempt",)]
    else:
        start = [("declare majority lost",), ("until attempt",), ("pass", "passes"), ("nodes answer briefly",)]
    return [("write",), *start, moment, abort, moment, (*abort, "resume", "nodes answer briefly"), ("run",)]


def script_of(seed: int) -> Script:
    random = Random(seed)
    setup = _random_setup(random)
    themes = random.sample(_THEMES, 2) + [_CLOUD] * setup.cloud
    plot = _random_plot(random, setup.nodes)
    if seed % 5 == 0:  # This draws no number, so the other seeds keep their histories.
        setup, plot = _slow_repair(random, setup)
    elif seed % 10 == 3:
        setup, plot = _stalled_recovery(setup)
    elif seed % 5 == 2:
        setup, plot = _disk_trouble(random, setup)
    if seed % 2 == 0:
        setup = replace(setup, version=_RELEASE)
    if seed % 10 == 1:
        plot = _interrupted_recovery(random, setup.nodes)
    if seed % 20 in (8, 19):
        plot = _stalled_joiners()
    if seed % 10 == 4:
        plot = _overload(random)
    if seed % 20 == 6:
        plot = _burst(random)
    if seed % 20 in (16, 18):
        plot = _rekey(random, setup.nodes)
    if seed % 20 in (10, 17):
        plot = _in_use(random, setup.nodes)
    if random.random() < 0.25:
        plot += [("run",), *_random_plot(random, setup.nodes)]
    for _ in range(random.randrange(4)):
        position = random.randint(0, len(plot))
        plot[position:position] = [random.choice(themes), ("pass", "write", "passes", "trust")]
    events = [Event(random.choice(kinds), random.randrange(32), random.randrange(8)) for kinds in plot]
    return Script(setup, events, patience=random.choice((2, 6, 6)))


def play(script: Script) -> tuple[HangHistory, Exception | None]:
    """Return the network after a history, and its failure if it has one."""
    history = network(script.setup)
    try:
        apply_hang_events(history, script.events)
        finish(history, script.patience)
    except Exception as error:
        return history, error
    return history, None


def replay(script: Script) -> bool:
    """Print a history with all changes of the status message. Return whether it passes."""
    history, error = play(script)
    print(*history.trace, script, sep="\n")
    if error is not None:
        print(f"The status advises: {history.status.next_step}")
        print(*traceback.format_exception(error, limit=-1), sep="")
    return error is None


def play_seed(seed: int) -> tuple[HangHistory, Exception | None]:
    return play(script_of(seed))


def search(seeds: range) -> bool:
    return search_seeds(seeds, play_seed)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("first", type=int, help="the first seed, or the only seed, whose history is then printed")
    parser.add_argument("end", type=int, nargs="?", help="the seed after the last one")
    parser.add_argument("--shrink", action="store_true", help="shorten the history of a single seed that fails")
    arguments = parser.parse_args()
    gc.freeze()
    gc.set_threshold(20_000)
    if arguments.end is not None:
        return int(not search(range(arguments.first, arguments.end)))
    script = script_of(arguments.first)
    return int(not replay(shrink(script, play) if arguments.shrink else script))


if __name__ == "__main__":
    raise SystemExit(main())
