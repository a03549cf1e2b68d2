"""An outage fits on one screen, which names each cause once and the step that fits."""

import copy
import math
from datetime import timedelta
from functools import cache

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.status import Condition, Phase
from ccf_operator.cli.views import recovery_plan
from ccf_operator.domain.presentation.aftermath import SHOWN_FOR
from ccf_operator.domain.presentation.message import OTHER_OPTIONS
from ccf_operator.domain.recovery.ranking import best_candidate
from hack.excerpts import printed
from model.checks.offered_steps import offered_steps
from model.cloud import production_network
from model.steps.deleted_nodes import approve_in_advance
from model.steps.scenarios import has_winner
from model.steps.volumes import run_for, run_until
from support.cli import incidents
from support.cli.phases import observe_history
from support.cli.screens import shown

LINES, COLUMNS = 30, 80
TRY_NOW = "kubectl ccf recovery abort bank -n default\nkubectl ccf recovery resume bank -n default"


@cache
def _history(incident):
    return incident()


def history_of(incident):
    return copy.deepcopy(_history(incident))


def screen_of(incident, *, verbose=False):
    return shown(observe_history(_history(incident)), COLUMNS, verbose=verbose)


def plan_of(incident):
    observed = observe_history(_history(incident))
    return printed(recovery_plan.render(observed.network, recovery_plan.plan(observed.network), observed.now))


def words(text):
    return " ".join(text.split())


@pytest.mark.parametrize("incident", [*incidents.OUTAGES, *incidents.WHILE_OPEN])
def test_screen_of_each_incident_matches_the_golden_file(incident, wording):
    assert screen_of(incident) == wording


@pytest.mark.parametrize("incident", incidents.OUTAGES)
def test_outage_fits_on_one_screen_although_the_terminal_wraps_its_commands(incident):
    lines = screen_of(incident).rstrip().splitlines()
    assert sum(max(1, math.ceil(len(line) / COLUMNS)) for line in lines) <= LINES


@pytest.mark.parametrize("incident", incidents.OUTAGES)
def test_command_on_the_short_screen_keeps_its_warning(incident):
    first = _history(incident).status.next_step.partition(OTHER_OPTIONS)[0]
    screen, verbose = words(screen_of(incident)), words(screen_of(incident, verbose=True))
    assert screen.count("Warning: ") >= first.count("Warning: ")
    assert verbose.count("Warning: ") >= _history(incident).status.next_step.count("Warning: ")
    assert ("Quorum" in verbose.partition("Runbook:")[2], "--verbose" in screen) == (True, True)


def test_full_volumes_are_one_cause_in_the_status_the_plan_and_the_runbook():
    status, verbose, plan = (
        _history(incidents.volumes_full).status,
        *(words(text) for text in (screen_of(incidents.volumes_full, verbose=True), plan_of(incidents.volumes_full))),
    )
    assert len(status.obstacles) == 3
    assert status.message.count("free") == 1
    for one in status.obstacles:
        assert (status.message.count(one.object_name), status.next_step.count(one.object_name)) == (1, 1)
    assert "volume-filling.md" in verbose
    for text in (verbose, plan):
        assert "Enlarge volumes" in text
        assert [wrong for wrong in ("Unreachable", "Possible data loss", "missing volume") if wrong in text] == []


@pytest.mark.parametrize("count", [2, 3])
def test_screen_never_speaks_of_a_loss_while_the_recovery_only_needs_space(count):
    history = production_network()
    for name in list(history.cluster.claims)[:count]:
        history.cluster.fill(name)
    run_until(history, lambda: history.status.attempt is not None, 60)
    for _ in range(45):
        run_for(history, 10, 10)
        screen = words(shown(observe_history(history), COLUMNS, verbose=False))
        assert [wrong for wrong in ("loss", "may be missing", "approve") if wrong in screen] == []
    assert history.status.phase is Phase.BLOCKED


def test_loss_is_shown_if_a_volume_is_missing_although_another_is_full():
    history = history_of(incidents.majority_of_fixed_size_full)
    assert "complete ledgers" in words(plan_of(incidents.majority_of_fixed_size_full))
    history.decide(Action.EXCLUDE, volume=history.status.attempt.candidates[0].volume)
    run_for(history, 20, 10)
    assert "may be missing" in history.status.message


def in_long_backoff():
    history = history_of(incidents.volumes_full)

    def has_begun():
        later = history.now + timedelta(minutes=3)
        return all(one.retry_at and one.retry_at > later for one in history.status.attempt.candidates)

    run_until(history, has_begun, 600)
    return history


def test_offered_commands_end_a_backoff_and_warn_of_no_host_that_is_off():
    history = in_long_backoff()
    assert TRY_NOW in history.status.next_step
    assert offered_steps(history.status.next_step)[0].has_warning
    assert "is off" not in history.status.next_step
    retry_at = min(one.retry_at for one in history.status.attempt.candidates)
    for claim in history.cluster.claims.values():
        claim.full = False
    for action in (Action.ABORT, Action.RESUME):
        history.decide(action)
        history.settle()
    run_until(history, lambda: has_winner(history), 2)
    assert history.now < retry_at


def test_no_new_attempt_is_offered_if_it_would_undo_a_decision():
    history = in_long_backoff()
    history.decide(Action.EXCLUDE, volume=history.status.attempt.candidates[0].volume)
    history.settle()
    assert history.status.attempt.excluded
    assert "starts the next candidate" in history.status.next_step
    assert TRY_NOW not in history.status.next_step


def test_exclusion_is_left_to_the_plan_while_the_wait_has_a_deadline():
    screen = words(screen_of(incidents.awaiting_lost_volume))
    assert "stops waiting for" in screen
    assert "recovery exclude" not in screen
    assert "recovery exclude" in plan_of(incidents.awaiting_lost_volume)
    assert "CCFRecoveryDecision" in _history(incidents.awaiting_lost_volume).status.next_step


def test_short_screen_says_how_to_prevent_a_loss_at_the_deadline():
    history = history_of(incidents.awaiting_lost_volume)
    approve_in_advance(history, {"outOfService": {"rpo": "1h"}})
    history.reconcile()
    assert "set spec.recovery.mode to Manual" in words(shown(observe_history(history), verbose=False))


@pytest.mark.parametrize(("action", "volume"), [(Action.EXCLUDE, 2), (Action.PIN, 0)])
def test_short_screen_offers_to_undo_a_decision_that_leaves_no_ledger(action, volume):
    history = history_of(incidents.both_hosts_tainted)
    history.decide(action, volume=history.status.attempt.candidates[volume].volume)
    history.settle()
    screen = words(shown(observe_history(history), verbose=False))
    assert history.status.reason == "NothingRecovered"
    assert "To undo that" in screen
    assert "kubectl ccf recovery abort bank" in screen


def test_short_screen_keeps_the_warnings_about_other_causes():
    observed = observe_history(history_of(incidents.expansion_fails))
    other = Condition(
        type="ServicesReady", status="False", reason="Any", message="OTHER", last_transition_time=observed.now
    )
    observed.network.status.conditions.append(other)
    screen = words(shown(observed, verbose=False))
    assert ("Warning: OTHER" in screen, screen.count("modified too recently")) == (True, 1)


def test_taint_and_restart_are_offered_only_after_the_grace_period():
    history = history_of(incidents.pod_terminating)
    first, _, others = history.status.next_step.partition(OTHER_OPTIONS)
    assert "normally terminates" in first
    for last_resort in ("kubectl taint", "restart Kubernetes node"):
        assert (last_resort in first, last_resort in others) == (False, True)
    run_for(history, 60, 10)
    assert "restart Kubernetes node" in history.status.next_step.partition(OTHER_OPTIONS)[0]


@pytest.mark.parametrize(
    "incident", [incidents.restored_volumes, incidents.restored_and_adopted, incidents.restored_and_failed_over]
)
def test_restored_cluster_leads_to_its_runbook(incident):
    assert "cluster-lost.md" in screen_of(incident)


@pytest.mark.parametrize("has_failed", [False, True])
def test_plan_offers_to_pin_a_shorter_ledger_only_if_the_longest_has_failed(has_failed):
    network = observe_history(history_of(incidents.restored_and_failed_over)).network
    attempt = network.status.attempt
    assert len({one.tx_id for one in attempt.candidates if one.tx_id}) == 2
    attempt.tried = [best_candidate(attempt).volume] if has_failed else []
    assert any("recovery pin" in one.command for one in recovery_plan.plan(network).choices) == has_failed


def test_steps_after_a_recovery_are_shown_for_a_day():
    history = history_of(incidents.open_without_one_host)
    assert "bank-service-identity" in history.status.message
    assert "taint is still on Kubernetes node m1" in history.status.message
    history.pass_time(SHOWN_FOR.total_seconds())
    history.settle()
    assert "bank-service-identity" not in history.status.message
