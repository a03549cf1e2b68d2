"""A step that loses commits comes with a warning, after a step that loses nothing."""

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.reasons import Reason
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.views.choices import stakes_of
from ccf_operator.domain.presentation.consequences import of_decision
from histories.service.unattended_recovery import (
    ALL_VERIFIED,
    OUT_OF_SERVICE,
    destroy,
    let_survivor_lag,
    wait_for_choice,
    with_settings,
)
from model.checks.offered_steps import assert_losing_steps_have_warnings, lost_by, offered_steps
from model.steps.restore_steps import archive_unreachable, archive_waived, restored
from model.steps.running_service import run_for
from model.steps.scenarios import opened, reconcile_until


def hosts_off(standing=OUT_OF_SERVICE):
    """Two hosts are off, and only their disks have the last commits."""
    history = with_settings(opened(), standingApproval=standing)
    let_survivor_lag(history)
    for host in ("m0", "m1"):
        history.cluster.power_off(host)
    run_for(history, 60)
    assert history.status.reason == Reason.QUORUM_SUSPECTED
    return history


def awaiting_approval():
    history = hosts_off(None)
    destroy(history, "m0", "m1")
    wait_for_choice(history)
    return history


def paused():
    history = hosts_off()
    destroy(history, "m0", "m1")
    reconcile_until(history, lambda: history.status.attempt is not None)
    history.decide(Action.ABORT)
    history.settle()
    return history


LOSING_STEPS = {
    "taint": (hosts_off, "kubectl taint"),
    "approve": (awaiting_approval, "recovery approve"),
    "resume": (paused, "recovery resume"),
    "approve without the archive": (archive_waived, "recovery approve"),
}


@pytest.mark.parametrize("name", LOSING_STEPS)
def test_step_that_loses_a_commit_has_a_warning(name):
    reach, command = LOSING_STEPS[name]
    history = reach()
    list(assert_losing_steps_have_warnings(history))
    [step] = [step for step in offered_steps(history.status.next_step) if command in step.commands[0]]
    assert lost_by(history, step)


@pytest.mark.parametrize("reach", [hosts_off, awaiting_approval, paused, restored, archive_unreachable])
def test_step_that_loses_nothing_precedes_the_first_warning(reach):
    before, warning, _ = reach().status.next_step.partition("\nWarning: ")
    assert warning
    assert "no data" in before.splitlines()[-1]


def test_adopting_old_disks_is_offered_without_a_warning_and_loses_nothing():
    assert list(assert_losing_steps_have_warnings(restored())) == ["ccf recovery adopt"]


@pytest.mark.parametrize(
    ("standing", "outcome"),
    [
        (None, "asks you before it recovers"),
        (ALL_VERIFIED, "standing approval accepts only the loss of writes that reached no disk"),
        (OUT_OF_SERVICE, "without asking you, and can lose up to 30m"),
    ],
)
def test_taint_and_start_name_the_only_copy_and_what_the_standing_approval_does(standing, outcome):
    warnings = [line for line in hosts_off(standing).status.next_step.splitlines() if line.startswith("Warning: ")]
    assert len(warnings) == 2
    assert all("only copy" in line and outcome in line for line in warnings), warnings


def test_approval_without_the_archive_says_that_it_gives_up_what_only_the_archive_has():
    for site in (archive_unreachable(), archive_waived()):
        assert "transactions that only the archive has" in site.status.next_step


@pytest.mark.parametrize(
    ("reach", "action"),
    [
        (hosts_off, Action.START),
        (awaiting_approval, Action.APPROVE),
        (paused, Action.RESUME),
        (restored, Action.ADOPT),
        (restored, Action.IGNORE),
        (archive_unreachable, Action.APPROVE),
    ],
)
def test_plugin_shows_the_consequence_that_the_status_shows(reach, action):
    history = reach()
    spec = history.spec.model_dump(mode="json", by_alias=True, exclude_none=True)
    network = Network("bank", "default", history.cluster.network_uid, spec, history.status)
    assert str(of_decision(stakes_of(network), action)) in history.status.next_step.splitlines()
