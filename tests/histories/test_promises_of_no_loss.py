"""The status and the plugin promise that nothing is lost only if the network's settings keep that promise."""

from copy import deepcopy

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.decision import Action
from ccf_operator.api.reasons import Reason
from ccf_operator.api.spec import RecoveryMode
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views import recovery_plan
from ccf_operator.cli.views.choices import stakes_of
from ccf_operator.domain.presentation.consequences import WAIT, of_decision
from histories.hangs.hung_disk_steps import set_recovery
from histories.service.lossy_recoveries import after_power_cut, approve, open_unobserved
from histories.service.unattended_recovery import (
    ALL_VERIFIED,
    OUT_OF_SERVICE,
    destroy,
    let_survivor_lag,
    wait_for_choice,
    with_settings,
)
from model.checks.offered_steps import assert_losing_steps_have_warnings, lost_by, offered_steps
from model.history import History
from model.site_history import active_site
from model.steps.restore_steps import archive_waived
from model.steps.running_service import run_for
from model.steps.scenarios import has_winner, kill, reconcile_until
from model.steps.site_steps import commit, fence, run, sites


def network_of(history: History) -> Network:
    spec = history.spec.model_dump(mode="json", by_alias=True, exclude_none=True)
    return Network("bank", "default", history.cluster.network_uid, spec, history.status)


def consequence(history: History, action: Action, volume: str | None = None) -> str:
    return str(of_decision(stakes_of(network_of(history)), action, volume=volume))


def plan_text(history: History) -> str:
    network, out = network_of(history), plain(200)
    with out.capture() as captured:
        out.print(recovery_plan.render(network, recovery_plan.plan(network), history.now))
    return " ".join(captured.get().split())


def blocked_switchover() -> History:
    """The two hosts that have the last commits are lost during a switchover."""
    site = with_settings(active_site("east"), standingApproval=OUT_OF_SERVICE)
    run(site, after=20).switch_over_unchecked("west")
    reconcile_until(site, lambda: site.status.start is not None)
    while site.status.start.ending_since is None:
        site.reconcile(stop_after=0)  # The pods are not deleted yet.
        site.pass_time(1)
    let_survivor_lag(site)
    destroy(site, "m0", "m1")
    reconcile_until(site, lambda: site.status.reason == Reason.SWITCHOVER_BLOCKED, passes=200)
    return site


def test_abort_of_a_switchover_has_a_warning_if_the_standing_approval_then_loses_commits():
    site = blocked_switchover()
    [abort] = [step for step in offered_steps(site.status.next_step) if "recovery abort" in step.commands[0]]
    assert lost_by(site, abort)
    assert list(assert_losing_steps_have_warnings(site)) == []


def test_prompt_to_approve_a_blocked_switchover_does_not_call_the_ledger_complete():
    assert "is missing" not in consequence(blocked_switchover(), Action.APPROVE)


def standing_approval_awaits_archive() -> History:
    site = with_settings(active_site(None), standingApproval=ALL_VERIFIED)
    site.write()
    run(site, after=20)
    site.connection.is_down = True
    for host in site.cluster.machines:
        site.cluster.power_off(host, unsynced=0)
    site.heal()
    site.connection.is_down = True
    wait_for_choice(site)
    assert "minutes for the archive" in site.status.message
    return site


def test_wait_that_ends_in_an_unasked_loss_names_the_setting_that_prevents_it():
    history = standing_approval_awaits_archive()
    advice, manual = history.status.next_step, deepcopy(history)
    for _ in range(60):
        if not has_winner(history):
            run_for(history, 60, pause=20)
    assert has_winner(history)
    assert history.decisions == []
    assert WAIT not in advice
    assert "set spec.recovery.mode to Manual" in advice

    set_recovery(manual, mode=RecoveryMode.MANUAL)
    manual.settle()
    assert WAIT in manual.status.next_step
    run_for(manual, (history.now - manual.now).total_seconds() + 60, pause=20)
    assert manual.status.attempt.phase is AttemptPhase.AWAITING_APPROVAL


def test_exclusion_in_a_failover_says_that_the_announced_loss_needs_no_decision():
    east, west = sites(3)
    commit(east)
    fence(east)
    west.fail_over("east")
    reconcile_until(west, lambda: west.status.attempt is not None)
    volume = west.status.attempt.candidates[-1].volume
    warning = consequence(west, Action.EXCLUDE, volume)
    west.decide(Action.EXCLUDE, volume=volume)
    reconcile_until(west, lambda: has_winner(west))
    assert west.status.attempt.excluded == [volume]
    assert "If more can be lost than the failover announced" in warning


def test_approval_of_a_complete_ledger_does_not_deny_the_loss_of_an_earlier_attempt():
    history = after_power_cut(is_observed=True)
    approve(history)
    open_unobserved(history)
    kill(history)
    with_settings(history, mode="Manual")
    reconcile_until(history, lambda: history.status.reason == Reason.APPROVAL_REQUIRED)
    assert history.status.attempt.possible_loss == []
    assert "No committed transaction is missing" not in history.status.next_step + plan_text(history)
    assert "Some committed transactions were lost" in plan_text(history)


def test_approval_that_an_earlier_release_requests_without_a_proof_promises_nothing():
    """With `trustMachineDisks` in Manual mode, release 0.8.0 stores neither a possible loss nor a proof."""
    history = after_power_cut(is_observed=True)
    reconcile_until(history, lambda: history.status.reason == Reason.APPROVAL_REQUIRED)
    attempt = history.status.attempt
    assert attempt.lossless_since is None
    attempt.possible_loss = []
    assert "You permanently lose" in consequence(history, Action.APPROVE)
    assert "No committed transaction is missing" not in plan_text(history)


def test_plan_for_restored_disks_does_not_wait_for_the_fenced_hosts():
    assert "Kubernetes nodes return" not in plan_text(archive_waived())
