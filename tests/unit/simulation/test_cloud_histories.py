"""Histories of a network that grows old on a managed cluster."""

from __future__ import annotations

import math
import re
from datetime import timedelta

import pytest
from hypothesis import given, note, settings
from hypothesis import strategies as st

from unit.simulation.cloud import (
    production_network,
    upgrade_node_pool,
)
from unit.simulation.cloud_events import DAY, apply_cloud_events
from unit.simulation.cloud_search import KINDS, assert_reopens_unattended, old_network, script_of
from unit.simulation.events import Event
from unit.simulation.search import SEARCH


@pytest.mark.parametrize("check", KINDS)
@settings(SEARCH, max_examples=math.ceil(SEARCH.max_examples / 10))
@given(seed=st.integers(0, 2**32))
def test_old_network_after_random_events(check, seed):
    script = script_of(check, seed)
    note(script)
    check(old_network(script.setup), script.events)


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
    assert_reopens_unattended(history)
