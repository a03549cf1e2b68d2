"""Volumes fill up, and an administrator repairs them."""

import copy
from datetime import timedelta
from functools import cache

import pytest

from model.cloud import production_network
from model.steps.scenarios import has_winner
from model.steps.volumes import condition, give_disks_a_size, run_for, run_until, set_size
from model.storage_driver import RESIZE_PENDING

RAISE = "raising spec.storage.size"
REFUSAL = "The disk was modified too recently."


@cache
def _long_outage():
    history = production_network()
    give_disks_a_size(history)
    for name in history.cluster.claims:
        history.cluster.fill(name)
    run_for(history, 200, 10)
    run_for(history, 5500, 120)
    run_until(history, lambda: all(it.node is None for it in history.status.attempt.candidates), 60)
    assert RAISE in history.status.next_step
    history.statuses.clear()
    return history


@pytest.fixture
def outage():
    """All volumes have been full for 95 minutes."""
    return copy.deepcopy(_long_outage())


def has_new_try(history):
    return any(candidate.node is not None for candidate in history.status.attempt.candidates)


def test_next_try_starts_as_soon_as_the_disks_have_grown(outage):
    run_until(outage, lambda: has_new_try(outage), 3600)
    run_until(outage, lambda: not has_new_try(outage), 60)
    set_size(outage, "20Gi")
    run_until(outage, lambda: has_new_try(outage), outage.cluster.storage.expansion_time.seconds + 20, step=2)
    run_until(outage, lambda: has_winner(outage), 60)


def test_next_try_starts_within_five_minutes_of_a_repair_that_the_operator_cannot_see(outage):
    run_until(outage, lambda: has_new_try(outage), 3600)
    run_until(outage, lambda: not has_new_try(outage), 60)
    for name in outage.cluster.claims:
        outage.cluster.drain(name)
    run_until(outage, lambda: has_new_try(outage), 300)
    run_until(outage, lambda: has_winner(outage), 60)


def test_status_never_asks_for_a_second_expansion(outage):
    set_size(outage, "20Gi")
    outage.reconcile()
    outage.reconcile()
    assert condition(outage, "VolumesExpanding").reason == "Expanding"
    assert {it.expansion for it in outage.status.obstacles} == {"Expanding"}
    run_until(outage, lambda: has_winner(outage), 300, step=2)
    assert not [status.next_step for status in outage.statuses if RAISE in status.next_step]


def test_refused_expansion_is_quoted_until_the_cloud_accepts_it(outage):
    outage.cluster.storage.expansion_error = REFUSAL
    set_size(outage, "20Gi")
    run_for(outage, 600, 30)
    assert condition(outage, "VolumesExpanding").reason == "Failed"
    assert REFUSAL in outage.status.message
    assert RAISE not in outage.status.next_step
    outage.cluster.storage.expansion_error = None
    run_until(outage, lambda: has_winner(outage), 90)


@pytest.mark.parametrize("is_raised", [False, True])
def test_larger_size_is_advised_only_after_the_class_allows_expansion(outage, is_raised):
    outage.cluster.storage.allows_expansion = False
    if is_raised:
        set_size(outage, "20Gi")
    run_for(outage, 60, 10)
    assert [it.expansion for it in outage.status.obstacles[:3]] == ["NotAllowed"] * 3
    assert RAISE not in outage.status.next_step
    assert "allowVolumeExpansion: true" in outage.status.next_step

    outage.cluster.storage.allows_expansion = True
    if not is_raised:
        run_until(outage, lambda: RAISE in outage.status.next_step, 30)
        set_size(outage, "20Gi")
    run_until(outage, lambda: has_winner(outage), 300)


def test_volume_that_is_still_too_small_after_it_has_grown_needs_a_larger_size(outage):
    outage.cluster.storage.ledger_bytes = 25 << 30
    set_size(outage, "20Gi")
    run_for(outage, 400, 10)
    assert RAISE in outage.status.next_step
    assert len(outage.cluster.provisioned) == 3


def expanded_network(*, expands_online):
    history = production_network()
    give_disks_a_size(history)
    history.cluster.storage.expands_online = expands_online
    set_size(history, "20Gi")
    run_for(history, 900, 60)
    return history


def test_online_expansion_needs_no_action():
    history = expanded_network(expands_online=True)
    reasons = {it.reason for status in history.statuses for it in status.conditions if it.type == "VolumesExpanding"}
    assert reasons == {"Expanding", "None"}
    assert condition(history, "VolumesExpanding").status == "False"


def test_expansion_that_needs_a_remount_ends_when_the_nodes_are_replaced_as_advised():
    history = expanded_network(expands_online=False)
    for node in [record.name for record in history.status.live_nodes()]:
        found = condition(history, "VolumesExpanding")
        assert (found.status, found.reason) == ("True", "RemountRequired")
        assert RESIZE_PENDING in found.message
        assert f"kubectl ccf replace bank {node}" in found.message
        history.roll_out(replace=[node])
        run_for(history, 300, 15)
    assert condition(history, "VolumesExpanding").status == "False"
    assert history.is_healthy()
    assert history.status.recoveries == 0


def test_expansion_that_reports_no_progress_gets_a_next_step_after_ten_minutes():
    history = production_network()
    give_disks_a_size(history)
    history.cluster.storage.expansion_time = timedelta(minutes=20)
    set_size(history, "20Gi")
    run_for(history, 540, 60)
    assert condition(history, "VolumesExpanding").reason == "Expanding"

    run_for(history, 180, 60)
    found = condition(history, "VolumesExpanding")
    assert (found.status, found.reason) == ("True", "Stalled")
    assert f"describe pvc {' '.join(sorted(history.cluster.claims))}" in found.message
    assert "do not delete their pods" in found.message

    run_for(history, 600, 60)
    assert condition(history, "VolumesExpanding").status == "False"


def test_stalled_expansion_in_a_recovery_does_not_advise_replacing_nodes(outage):
    outage.cluster.storage.expansion_time = timedelta(hours=1)
    set_size(outage, "20Gi")
    run_for(outage, 720, 60)
    found = condition(outage, "VolumesExpanding")
    assert found.reason == "Stalled"
    assert "replace" not in found.message.lower()
