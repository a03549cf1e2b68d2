"""Power cuts lose no committed transaction, unless an administrator or the terms of a standing approval allowed it.

The invariants check that in every history. A mutation breaks one rule for each of the `COUNTEREXAMPLES`.
"""

import math
from collections.abc import Sequence
from random import Random

import pytest
from hypothesis import given, note, settings
from hypothesis import strategies as st

from ccf_operator.api.attempt_status import StandingCase
from ccf_operator.api.reasons import Reason
from histories.search import SEARCH
from histories.service.events import Event, apply_events, event_sequence
from histories.service.power_events import ADOPTIONS, DISASTERS
from histories.service.power_networks import network
from histories.service.unattended_recovery import assert_reopens
from model.steps.scenarios import has_winner

ALL, TWO = 0, 1
"""The values of `pick` for all hosts and for a majority."""

COUNTEREXAMPLES = {
    "flag without effect": ("Synchronous", "zfs", False, ("reboot", ALL, 0)),
    "failed flag with a standing approval": ("Synchronous", "zfs", True, ("reboot", ALL, 0)),
    "flag fails on new nodes": ("Synchronous", "local disks", True, ("reboot after the flag fails", 2, 7)),
    "flag set outside the VM": ("Synchronous", "confidential", False, ("crash", ALL, 0)),
    "generations from before the change": ("None", "local disks", False, ("reboot during rollout", ALL, 1)),
    "partitioned writer": ("Synchronous", "shared storage", False, ("partition declared lost", TWO, 0)),
    "hung sync": ("Periodic", "local disks", False, ("reboot with hung sync", ALL, 0)),
    "power loss after termination": ("None", "local disks", False, ("reboot after crash", ALL, 0)),
    "erased opening": ("Periodic", "local disks", False, ("reboot during recovery", ALL, 0)),
    "erased opening and a deletion": ("Periodic", "local disks", False, ("adopt after an erased opening", 20, 0)),
    "erased opening and a lost status": ("Periodic", "local disks", True, ("adopt after an erased opening", 20, 1)),
    "single node": ("Synchronous", "single node", False, ("crash", ALL, 0)),
    "deleted Nodes": ("Synchronous", "shared storage", True, ("partition declared lost", TWO, 1)),
    "operator was down": ("Synchronous", "local disks", True, ("destroy", TWO, 1)),
    "late taint": ("Synchronous", "local disks", True, ("destroy", TWO, 2)),
    "known loss": ("Periodic", "local disks", True, ("reboot with hung sync", ALL, 4)),
    "empty volumes": ("Periodic", "local disks", True, ("reboot with bad disks", TWO, 1)),
    "damaged volumes": ("Periodic", "local disks", True, ("reboot with bad disks", TWO, 0)),
}
"""Disasters that lose transactions: the durability, the platform, whether a standing approval is set, and an event."""


@pytest.mark.parametrize("name", COUNTEREXAMPLES)
def test_disaster_loses_only_what_was_approved(name: str) -> None:
    durability, platform, standing, disaster = COUNTEREXAMPLES[name]
    history = network(durability, platform, standing=standing)
    apply_events(history, event_sequence(disaster, "wait"))
    assert history.status.reason == Reason.APPROVAL_REQUIRED
    committed = len(history.committed)
    history.make_requested_decision()
    history.reconcile()
    assert has_winner(history)
    assert len(history.committed) < committed, "the disaster really loses transactions"


@pytest.mark.parametrize("how", range(2), ids=["termination reported", "tainted until the reboot"])
@pytest.mark.parametrize("hosts", [TWO, ALL], ids=["two hosts", "all hosts"])
def test_synchronous_network_reopens_after_a_reboot_without_approval_or_loss(hosts: int, how: int) -> None:
    history = network("Synchronous")
    apply_events(history, event_sequence(("reboot", hosts, how)))
    committed = dict(history.committed)
    assert_reopens(history, None)
    assert history.committed == committed


def test_power_loss_after_the_candidates_have_synced_the_ledgers_needs_no_approval() -> None:
    history = network("None")
    history.ccf.replays_slowly = True
    apply_events(history, event_sequence(("reboot after crash", ALL, 7)))
    history.ccf.replays_slowly = False
    history.run_to_completion()
    assert history.is_healthy(), history.status.message
    history.check_nothing_is_lost()


@pytest.mark.parametrize(
    ("durability", "platform", "disaster", "case"),
    [
        ("Synchronous", "local disks", "destroy", StandingCase.OUT_OF_SERVICE),
        ("Synchronous", "shared storage", "destroy", StandingCase.ALL_VOLUMES_VERIFIED),
        ("Periodic", "local disks", "reboot", StandingCase.ALL_VOLUMES_VERIFIED),
        ("Periodic", "confidential", "crash", StandingCase.ALL_VOLUMES_VERIFIED),
        ("Synchronous", "single node", "crash", StandingCase.ALL_VOLUMES_VERIFIED),
    ],
)
def test_standing_approval_reopens_the_service(
    durability: str, platform: str, disaster: str, case: StandingCase
) -> None:
    history = network(durability, platform, standing=True)
    apply_events(history, event_sequence(disaster))
    assert_reopens(history, case)


_PLATFORMS = ("local disks", "shared storage", "zfs", "confidential", "single node")
_OTHER_EVENTS = (
    *("pass", "passes", "write", "kill", "time", "trust", "accept", "shares"),
    *("power", "power cut", "slow", "came back", "decide", "nodes"),
)


def _random_events(random: Random, kinds: Sequence[str], most: int) -> list[Event]:
    count = random.randint(0, most)
    return [Event(random.choice(kinds), random.randrange(32), random.randrange(8)) for _ in range(count)]


@pytest.mark.parametrize("name", COUNTEREXAMPLES)
@settings(SEARCH, max_examples=math.ceil(SEARCH.max_examples / len(COUNTEREXAMPLES)))
@given(seed=st.integers(0, 2**32))
def test_random_disasters_lose_only_what_was_approved(name: str, seed: int) -> None:
    """Surround a counterexample with random events. A seed gives more variety than a few examples of a strategy."""
    random = Random(f"{name} {seed}")
    durability, platform, standing, disaster = COUNTEREXAMPLES[name]
    if random.random() < 0.25:
        durability, platform = random.choice(("Synchronous", "Periodic", "None")), random.choice(_PLATFORMS)
        standing = random.random() < 0.5
    sequence = [
        *_random_events(random, _OTHER_EVENTS, 2),
        Event(*disaster),
        *_random_events(random, _OTHER_EVENTS, 2),
        Event("wait"),
        *_random_events(random, (*_OTHER_EVENTS, *DISASTERS, *ADOPTIONS, "wait"), 8),
    ]
    note(f"{durability=}, {platform=}, {standing=}, {sequence=}")
    history = network(durability, platform, standing=standing)
    apply_events(history, sequence)
    history.run_to_completion(rounds=8, decides=True)
    if history.is_healthy():
        history.check_nothing_is_lost()
    else:
        assert history.status.next_step, (history.status.phase, history.status.reason, history.status.message)
