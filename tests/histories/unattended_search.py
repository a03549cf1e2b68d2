"""Runs random histories in which no administrator acts for minutes, so that `silent_waits` can judge each wait.

The other searches repair their faults sooner than that. This one interrupts their histories at a random event. After
each wait, it also tries the steps that the status offers without a warning.
"""

import argparse
import gc
from collections import Counter
from copy import deepcopy
from dataclasses import replace
from functools import cache
from random import Random

from ccf_operator.api.decision import Action
from ccf_operator.api.required_action import ActionKind
from histories.cloud import cloud_search
from histories.cloud.cloud_events import apply_cloud_events
from histories.hangs import hang_search
from histories.hangs.hang_events import HANGS, apply_hang_events
from histories.seeded_search import search_seeds
from histories.service.events import HARMLESS, Event, apply_events
from histories.service.unattended_recovery import destroy, let_survivor_lag, with_settings
from histories.sites import site_events, site_search
from histories.sites.site_excuses import ExcusedFork
from model.checks.offered_steps import assert_losing_steps_have_warnings
from model.hang_history import network
from model.history import History
from model.steps.running_service import run_for
from model.steps.scenarios import kill, opened

_WAIT = 270
_PAUSE = 25
_RECOVERY_SETTINGS = {
    "mode": ("Automatic", "Automatic", "Manual", "Disabled"),
    "standingApproval": (None, {"allVolumesVerified": True}, {"outOfService": {"rpo": "1h"}}),
}
_RECOVERY_FAULTS = (
    "stuck",
    "stuck",
    "kill",
    "freeze",
    "mute",
    "lag",
    "partition",
    "rot",
    "cut",
    "power",
    "believed gone",
)


def _draw(random: Random, kinds, count: int = 1) -> list[Event]:
    return [Event(random.choice(kinds), random.randrange(32), random.randrange(8)) for _ in range(count)]


def _some_of(random: Random, events: list[Event]) -> list[Event]:
    return events[: random.randint(len(events) // 2, len(events))]


def _advance(random: Random, history: History) -> None:
    """Bring a recovery to any of its steps before the opening."""
    for _ in range(random.randrange(10)):
        history.reconcile()
        history.make_requested_decision()
        if history.requires_action(ActionKind.ACCEPT_SERVICE):
            history.accept()
            history.submit_shares(reading=random.choice((0, 30)), commit=False)
            return


def _wait(history: History, counts: Counter[str]) -> None:
    before = history.asked
    run_for(history, _WAIT, _PAUSE)
    counts["reconcile"] += history.asked - before
    _try_offered_steps(history, counts)


def _try_offered_steps(history: History, counts: Counter[str]) -> None:
    counts[f"waits in {history.status.reason}"] += 1
    counts.update(f"tried {step}" for step in assert_losing_steps_have_warnings(history))


@cache
def _service(nodes: int) -> History:
    return opened(nodes)


def _with_service_faults(random: Random, counts: Counter[str]) -> None:
    history = deepcopy(_service(random.choice((1, 3, 3))))
    history.ccf.always_reports_state = random.random() < 0.5
    history.ccf.replays_slowly = random.random() < 0.2
    apply_events(history, _draw(random, HARMLESS, random.randrange(3)))
    kill(history)
    for _ in range(random.randint(1, 2)):
        _advance(random, history)
        apply_events(history, _draw(random, random.choice((_RECOVERY_FAULTS, HARMLESS)), random.randint(1, 3)))
        _wait(history, counts)


def _with_hangs(random: Random, counts: Counter[str]) -> None:
    script = hang_search.script_of(random.randrange(2**32))
    history = network(replace(script.setup, agents=False))
    if random.random() < 0.5:
        apply_hang_events(history, _some_of(random, script.events))
    else:
        apply_hang_events(history, [Event("reboot"), *_draw(random, ("hang disk", "pass"))])
        kill(history)
        _advance(random, history)
        apply_hang_events(history, _draw(random, (*HANGS, "hang newest"), random.randint(1, 2)))
    _wait(history, counts)


def _in_a_cloud(random: Random, counts: Counter[str]) -> None:
    script = cloud_search.script_of(cloud_search.loses_only_what_was_approved, random.randrange(2**32))
    history = cloud_search.old_network(script.setup)
    apply_cloud_events(history, _some_of(random, script.events))
    _wait(history, counts)


def _with_two_sites(random: Random, counts: Counter[str]) -> None:
    script = site_search.script_of(random.randrange(2**32))
    sites = site_search.start_of(script)
    site_events.apply_events(sites, _some_of(random, script.events))
    running = [site for site in sites.in_use if site not in sites.offline]
    for _ in range(_WAIT // _PAUSE):
        sites.pass_time(_PAUSE)
        for site in running:
            sites.reconcile(site)
    for site in running:
        _try_offered_steps(site, counts)


def _with_commits_on_few_disks(random: Random, counts: Counter[str]) -> None:
    """An administrator follows the advice, while the disks that have the last commits come and go."""
    history = with_settings(opened(), **{name: random.choice(values) for name, values in _RECOVERY_SETTINGS.items()})
    let_survivor_lag(history)
    hosts = ["m0", "m1"]
    for host in hosts:
        history.cluster.power_off(host)
    for _ in range(random.randint(2, 4)):
        _wait(history, counts)
        random.choice(
            (
                lambda: history.cluster.declare_host_lost(random.choice(hosts), deleted=False, lingers=False),
                lambda: destroy(history, *hosts),
                lambda: history.cluster.power_on(random.choice(hosts)),
                lambda: history.decide(Action.ABORT),
                history.make_requested_decision,
                history.make_requested_decision,
            )
        )()
    _wait(history, counts)


KINDS = (
    _with_service_faults,
    _with_hangs,
    _in_a_cloud,
    _with_service_faults,
    _with_hangs,
    _with_two_sites,
    _with_commits_on_few_disks,
)


class Outcome:
    """What the networks of one history waited in."""

    def __init__(self) -> None:
        self.counts = Counter[str]()


def play(seed: int) -> tuple[Outcome, Exception | None]:
    """Return the outcome of a history, and its failure if it has one."""
    outcome = Outcome()
    try:
        KINDS[seed % len(KINDS)](Random(seed), outcome.counts)
    except ExcusedFork:
        outcome.counts["excused fork"] += 1
    except Exception as error:
        return outcome, error
    return outcome, None


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("end", type=int, help="the seed after the last one")
    arguments = parser.parse_args()
    gc.freeze()
    gc.set_threshold(20_000)
    return int(not search_seeds(range(arguments.first, arguments.end), play))


if __name__ == "__main__":
    raise SystemExit(main())
