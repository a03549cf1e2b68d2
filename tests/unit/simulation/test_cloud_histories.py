"""Histories of a network that grows old on a managed cluster."""

from __future__ import annotations

import math
import re
from datetime import timedelta
from random import Random

import pytest
from hypothesis import given, note, settings
from hypothesis import strategies as st

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.domain.nodes.ledger_sources import uncompared_volumes
from unit.simulation.cloud import (
    CloudKubernetes,
    LongLedgerKubernetes,
    production_network,
    time_until_winner,
    upgrade_node_pool,
    with_leftover_volumes,
)
from unit.simulation.cloud_events import CLOUD, DAY, apply_cloud_events
from unit.simulation.events import EVENT_HANDLERS, HARMLESS, Event
from unit.simulation.power_events import DISASTERS
from unit.simulation.scenarios import assert_healthy_without_loss, reconcile_until
from unit.simulation.search import SEARCH

_PROGRESS = ("pass", "passes", "wait for disks", "write", "accept", "shares")
_MAINTENANCE = ("replace host", "reclaim host", "day", "delete surplus", "kill", "new image", "capacity")


def _random_events(random, count, *groups):
    """Each group of events is equally likely, whatever its size."""
    kinds = [random.choice(list(random.choice(groups))) for _ in range(count)]
    return [Event(kind, random.randrange(32), random.randrange(8)) for kind in kinds]


def _around(random, disasters, faults):
    return [
        *_random_events(random, random.randrange(8), CLOUD, CLOUD, faults, _PROGRESS),
        *(Event(kind) for kind in ("day", "corrupt history") if random.random() < 0.3),
        *_random_events(random, 1, disasters),
        *_random_events(random, random.randrange(20), CLOUD, faults, _PROGRESS, _PROGRESS),
    ]


def _old_network(leftovers, zones, long_ledgers):
    return with_leftover_volumes(leftovers, zones, LongLedgerKubernetes if long_ledgers else CloudKubernetes)


def _repair(history, **options):
    """Repair all faults, and provide the spare host that a rollout needs."""
    while len(history.cluster.hosts()) <= history.spec.nodes:
        history.cluster.add_host("b")
    history.run_to_completion(**options)


def _assert_reopens_unattended(history):
    """Only the members act. Failed hosts stay down, and no capacity is added."""
    assert time_until_winner(history, timedelta(minutes=2)), history.status.message
    reconcile_until(history, lambda: history.status.attempt.phase is AttemptPhase.AWAITING_MEMBERS, passes=200)
    history.reconcile()
    history.accept()
    history.submit_shares()
    reconcile_until(history, lambda: history.status.attempt is None)
    assert history.status.history[0].approval is None
    history.check_nothing_is_lost()


def _recovers_unattended(history, sequence):
    *maintenance, disaster = sequence
    for event in maintenance:
        apply_cloud_events(history, [event])
        _repair(history)
    apply_cloud_events(history, [Event("day")] * (disaster.how > 3))
    apply_cloud_events(history, [disaster, *[Event("crash")] * (disaster.kind in CLOUD)])
    _assert_reopens_unattended(history)


def _recovers_when_repaired(history, sequence):
    """Reclaimed VMs can need an approval, but their disks have every commit."""
    apply_cloud_events(history, sequence)
    committed = dict(history.committed)
    _repair(history, decides=True)
    assert_healthy_without_loss(history)
    assert not uncompared_volumes(history.status)
    assert committed.items() <= history.committed.items()


def _loses_only_what_was_approved(history, sequence):
    apply_cloud_events(history, sequence)
    _repair(history, rounds=8, decides=True)
    if history.leader() is not None and history.status.attempt is None and history.status.outdated is None:
        history.check_nothing_is_lost()
    else:
        assert history.status.next_step, (history.status.reason, history.status.message)


_KINDS = {
    _recovers_unattended: lambda random: [
        *_random_events(random, random.randrange(5), _MAINTENANCE),
        *_random_events(random, 1, ("crash", "reboot", "zone failure", "reclaim host")),
    ],
    _recovers_when_repaired: lambda random: _around(random, ("crash", "reboot"), HARMLESS),
    _loses_only_what_was_approved: lambda random: _around(random, DISASTERS, EVENT_HANDLERS),
}


def _draw(check, seed):
    random = Random(f"{check.__name__} {seed}")
    network = random.choice((0, 2, 7)), random.choice(("abc", "abca")), random.random() < 0.5
    return network, _KINDS[check](random)


@pytest.mark.parametrize("check", _KINDS)
@settings(SEARCH, max_examples=math.ceil(SEARCH.max_examples / 10))
@given(seed=st.integers(0, 2**32))
def test_old_network_after_random_events(check, seed):
    network, sequence = _draw(check, seed)
    note(f"{network=}, {sequence=}")
    check(_old_network(*network), sequence)


def _status_size(history):
    """Return the length of the status, with one digit for each number, because counters and TxIDs must grow."""
    return len(re.sub(r"\b[0-9a-f]{8,}\b|[\d.]+", "0", history.status.model_dump_json(exclude_none=True)))


def _forget_retired_nodes(history):
    """Keep the model fast. Its checks visit every process that ever ran."""
    history.statuses.clear()
    for name, process in list(history.ccf.processes.items()):
        if not process.alive and process.node_id in history.ccf.rows_gone:
            del history.ccf.processes[name]


@pytest.mark.exhaustive
def test_two_years_of_weekly_pool_upgrades_leave_a_small_network_that_recovers_unattended():
    history = production_network()
    history.cluster.attach_time = history.cluster.detach_time = timedelta(0)  # This needs fewer reconciles.
    sizes = []
    for _ in range(104):
        history.pass_time(7 * DAY)
        upgrade_node_pool(history)
        assert len(history.cluster.claims) <= 6
        sizes.append(_status_size(history))
        _forget_retired_nodes(history)
    assert max(sizes) <= max(sizes[:10]) * 1.01
    apply_cloud_events(history, [Event("reboot")])
    _assert_reopens_unattended(history)
