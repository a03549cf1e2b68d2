"""Histories of a network that grows old on a managed cluster."""

import copy
import math
import re
from datetime import timedelta
from functools import cache

import pytest
from hypothesis import given, note, settings
from hypothesis import strategies as st

from histories.cloud.cloud_events import DAY, apply_cloud_events
from histories.cloud.cloud_search import (
    KINDS,
    Setup,
    assert_reopens_unattended,
    loses_only_what_was_approved,
    old_network,
    recovers_unattended,
    recovers_when_repaired,
    script_of,
)
from histories.search import SEARCH
from histories.service.events import Event, event_sequence
from model.cloud import (
    LongLedgerKubernetes,
    production_network,
    upgrade_node_pool,
)


@pytest.mark.parametrize("check", KINDS)
@settings(SEARCH, max_examples=math.ceil(SEARCH.max_examples / 10))
@given(seed=st.integers(0, 2**32))
def test_old_network_after_random_events(check, seed):
    script = script_of(check, seed)
    note(script)
    check(old_network(script.setup), script.events)


def test_members_are_asked_while_a_joiner_on_a_spare_volume_still_copies():
    history = production_network("abca", LongLedgerKubernetes)
    history.cluster.attach_time = timedelta(0)
    recovers_unattended(history, event_sequence(("replace host", 0, 7), "many writes", ("zone failure", 1, 1)))
    assert [pod.record.generation for pod in history.cluster.copying_pods()] == [1]


def test_joiner_on_the_volume_of_a_late_primary_copies_nothing():
    history = production_network("abc", LongLedgerKubernetes)
    volume = history.cluster.pods[history.leader().pod].volume
    recovers_unattended(history, event_sequence("many writes", ("late primary", 0, 3)))
    (joiner,) = (pod for pod in history.processes() if pod.volume == volume)
    assert history.cluster.transfers[joiner.uid].missing == 0


def test_cancelled_candidate_that_is_created_after_its_successor_reads_nothing():
    events = event_sequence(("admission", 31, 2), ("admission", 14, 2), ("late primary", 21, 4), ("passes", 14, 6))
    recovers_when_repaired(old_network(Setup(leftovers=2)), events)


def test_joiner_need_not_reuse_what_a_fenced_joiner_without_a_snapshot_replicated():
    history = old_network(Setup(leftovers=7, zones="abca", retention="KeepLineages"))
    events = event_sequence(("attach limit", 1, 0), ("reboot during recovery", 17, 4), ("unschedulable spec", 26, 1))
    loses_only_what_was_approved(history, events)
    assert history.is_healthy()


def test_joiner_need_not_reuse_a_volume_with_transactions_that_an_earlier_recovery_dropped():
    history = old_network(Setup(leftovers=2, long_ledgers=True))
    losses = [("approved loss", 0, 1), "repair", ("new image", 6, 3), "repair", ("day", 7, 0), ("late primary", 21, 0)]
    loses_only_what_was_approved(history, event_sequence(*losses, "repair", ("replace nodes", 26, 6)))
    assert history.is_healthy()


@cache
def _with_dropped_transactions():
    """Return a network whose nodes have reused the only volumes with transactions that a recovery dropped."""
    history = old_network(Setup(retention="KeepLineages"))
    history.cluster.attach_time = history.cluster.detach_time = timedelta(0)
    apply_cloud_events(history, event_sequence("approved loss", "repair", ("replace nodes", 0, 2), "repair"))
    assert history.committed_at.keys() - history.leader().log
    history.statuses.clear()
    return history


@pytest.mark.parametrize("event", ["day", "replace nodes"])
def test_dropped_transactions_outlive_the_reuse_of_their_volumes(event):
    loses_only_what_was_approved(copy.deepcopy(_with_dropped_transactions()), [Event(event, how=2)])


def _status_size(history):
    """Return the length of the status, with one digit for each number, because counters and TxIDs must grow."""
    return len(re.sub(r"\b[0-9a-f]{8,}\b|[\d.]+", "0", history.status.model_dump_json(exclude_none=True)))


def _forget_retired_nodes(history):
    """Keep the model fast. Its checks visit every process that ever ran."""
    history.statuses.clear()
    for name, process in list(history.ccf.processes.items()):
        if not process.alive and process.node_id in history.ccf.rows_gone:
            del history.ccf.processes[name]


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


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(1141, id="a joiner of a discarded service left its files"),
        pytest.param(1209, id="a postponed scrub finds damage"),
        pytest.param(1337, id="a joiner crashed before it was seen to join"),
    ],
)
def test_rare_history_ends_healthy_without_loss(seed):
    script = script_of(recovers_when_repaired, seed, with_extra_faults=False)
    recovers_when_repaired(old_network(script.setup), script.events)
