"""A recovery that waits for long names a next step, and that step leads to an open service (rule 28)."""

import json
import re
from datetime import timedelta

import pytest

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import PodState, StageProgress
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.spec import SnapshotBefore
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views import recovery_plan
from ccf_operator.cli.views.screen import screen
from ccf_operator.contract.archive import Task
from ccf_operator.domain.decide import decide
from ccf_operator.model.labels import VOLUME_ANNOTATION
from histories import unattended_search
from histories.hangs.hung_disk_steps import cut_power, periodic, set_recovery, with_hung_disk
from histories.service.power_events import UNSYNCED
from model.checks.hang_invariants import commits
from model.hang_history import HangHistory, Setup, network
from model.steps.running_service import run_for
from model.steps.scenarios import kill, reconcile_until
from model.steps.site_steps import sites

EXCLUDE = "kubectl ccf recovery exclude"


def follow_manifests(history: HangHistory) -> None:
    """Create the decisions exactly as the next step spells them."""
    manifests = re.findall(r"^echo '(.*)' \| kubectl", history.status.next_step, re.MULTILINE)
    assert manifests, history.status.next_step
    for spec in (json.loads(manifest)["spec"] for manifest in manifests):
        history.decide(Action(spec["action"]), volume=spec.get("volume"), token=spec["token"])
    history.run(15)


def approve_and_open(history: HangHistory, restarts: str | None = None) -> None:
    assert history.status.reason == Reason.APPROVAL_REQUIRED
    assert history.status.attempt.possible_loss
    if restarts is not None:
        history.cluster.power_off(restarts, unsynced=UNSYNCED)
        history.cluster.power_on(restarts)
        history.run(15)
    follow_manifests(history)
    history.run(100)
    assert history.status.attempt is None, history.status.message
    assert commits(history)


def text_of(history: HangHistory) -> str:
    return f"{history.status.message}\n{history.status.next_step}"


def test_hung_stage_is_named_after_two_minutes_and_its_exclusion_opens_the_service(wording):
    history = periodic(spare_hosts=0)
    volume, host = with_hung_disk(history)
    history.run(150)
    assert text_of(history) == wording
    assert history.status.required_action.decision is Action.EXCLUDE
    follow_manifests(history)
    assert f"ignores the excluded volume {volume}" in history.status.next_step
    approve_and_open(history, restarts=host)


@pytest.mark.parametrize("view", ["status", "plan"])
def test_plugin_shows_the_exclusion_of_the_stalled_volume_with_its_risk(view):
    history = periodic()
    volume, _ = with_hung_disk(history)
    history.run(150)
    shown = Network("bank", "default", history.cluster.network_uid, {}, history.status, {})
    out = plain(1000)
    with out.capture() as captured:
        if view == "status":
            out.print(screen(shown, {}, history.now))
        else:
            out.print(recovery_plan.render(shown, recovery_plan.plan(shown), history.now))
    assert re.findall(rf"{EXCLUDE} bank (\S+)", captured.get()) == [volume]
    assert "If the disk is only slow, you can lose committed transactions" in captured.get()


def test_operator_wakes_within_seconds_of_the_two_minutes():
    history = periodic()
    volume, _ = with_hung_disk(history)
    history.run(30)
    [node] = [record for record in history.status.live_nodes() if record.volume == volume]
    history.now = node.state_since + timedelta(seconds=119)
    plan = history.reconcile()
    assert not history.status.next_step
    assert plan.wake_after <= 2
    history.now = node.state_since + timedelta(seconds=120)
    history.reconcile()
    assert EXCLUDE in history.status.next_step


def test_volume_on_a_deleted_node_is_named_and_its_exclusion_opens_the_service(wording):
    history = periodic()
    _, host = cut_power(history)
    history.cluster.power_off(host)
    history.cluster.declare_host_lost(host, deleted=True, lingers=False)
    history.run(170)
    assert text_of(history) == wording
    follow_manifests(history)
    approve_and_open(history)


@pytest.mark.parametrize("state", [PodState.ATTACHING, PodState.PULLING, PodState.CREATING, PodState.STAGED])
def test_exclusion_of_a_pod_that_never_starts_opens_the_service(state):
    history = periodic()
    history.cluster.sticks.append(state)
    cut_power(history)
    history.run(150)
    follow_manifests(history)
    approve_and_open(history)


def test_exclusion_of_a_hung_replay_opens_the_service():
    history = periodic()
    history.ccf.replays_slowly = True
    cut_power(history)
    history.run(20)
    history.ccf.replays_slowly = False
    hung, *others = history.processes()
    hung.process.frozen = True
    for pod in others:
        pod.process.replaying = False
    history.run(150)
    assert f"{EXCLUDE} bank {hung.volume} " in history.status.next_step
    follow_manifests(history)
    approve_and_open(history)


def test_announced_deadline_still_ends_the_wait():
    history = periodic()
    history.cluster.sticks.append(PodState.ATTACHING)
    cut_power(history)
    history.run(150)
    hour, minute, second = map(
        int, re.search(r"stops waiting for .* by (\d+):(\d+):(\d+) UTC", history.status.next_step).groups()
    )
    history.now = history.now.replace(hour=hour, minute=minute, second=second) - timedelta(seconds=1)
    history.reconcile()
    assert history.status.reason == Reason.CANDIDATES
    history.pass_time(2)
    history.reconcile()
    assert CandidateResult.UNREACHABLE in [candidate.result for candidate in history.status.attempt.candidates]


def test_stage_that_reports_progress_is_not_offered_for_exclusion():
    history = periodic()
    volume, _ = with_hung_disk(history)
    history.run(150)
    assert EXCLUDE in history.status.next_step
    [node] = [record for record in history.status.live_nodes() if record.volume == volume]
    node.staged = StageProgress(done=1, total=9, at=history.now - timedelta(seconds=100))
    assert not decide(history.observe()).status.next_step


def test_exclusion_is_not_offered_if_no_other_ledger_is_available(wording):
    history = periodic()
    cut_power(history)
    for volume in history.cluster.claims:
        history.cluster.hang_disk(volume, history.now)
    history.run(150)
    assert history.requires_action(ActionKind.OTHER)
    assert text_of(history) == wording


def test_exclusion_is_not_offered_while_the_attempt_waits_for_other_candidates():
    history = periodic()
    history.ccf.replays_slowly = True
    volume, _ = with_hung_disk(history)
    history.run(20)
    history.processes()[0].process.replaying = False
    history.run(130)
    assert f"volume {volume} has shown no progress" in history.status.message
    assert f"{EXCLUDE} bank {volume} " not in history.status.next_step
    assert history.status.required_action is None


def test_advice_warns_that_the_volume_of_a_later_release_can_hold_a_later_service():
    history = network(Setup(operator_member=False))
    volume, _ = with_hung_disk(history)
    history.cluster.claims[volume].annotations[VOLUME_ANNOTATION] = json.dumps({"version": 2})
    history.run(150)
    assert "hold every committed transaction" not in history.status.next_step
    assert "can hold a later service" in history.status.next_step
    follow_manifests(history)
    assert history.status.attempt.winner is not None


def test_advice_warns_that_an_exclusion_ends_the_standing_approval():
    history = periodic(standing_approval=True)
    with_hung_disk(history)
    history.run(150)
    assert "The standing approval does not apply after an exclusion." in history.status.next_step
    follow_manifests(history)
    assert history.status.reason == Reason.APPROVAL_REQUIRED


def test_joiners_that_hang_are_named_with_the_end_of_the_wait(wording):
    history = network(Setup(operator_member=False, spare_hosts=0))
    kill(history)
    reconcile_until(history, lambda: history.status.attempt and len(history.processes()) == 3)
    history.cluster.sticks += [PodState.STAGING] * 2
    history.run(240)
    assert history.status.reason == Reason.JOINING
    assert text_of(history) == wording


def test_recovery_on_a_hung_disk_is_never_silent_for_three_minutes():
    """The invariant of all histories is the only check."""
    history = periodic()
    with_hung_disk(history)
    history.run(300)


@pytest.mark.parametrize("seed", range(60, 74))
def test_random_history_without_an_administrator_names_its_waits(seed):
    _, error = unattended_search.play(seed)
    assert error is None


def awaiting_members() -> HangHistory:
    history = network(Setup(operator_member=False, agents=False))
    kill(history)
    reconcile_until(history, lambda: history.requires_action(ActionKind.ACCEPT_SERVICE))
    return history


def _decryption_hangs() -> HangHistory:
    history = awaiting_members()
    history.accept()
    history.submit_shares(reading=10**6)
    return history


def _snapshots_are_slow() -> HangHistory:
    history = periodic()
    history.snapshots_become_ready = False
    set_recovery(history, snapshot_before=SnapshotBefore.model_validate({"deadline": "10m"}))
    kill(history)
    return history


def _followers_hang():
    _, standby = sites()
    standby.paused_tasks = {Task.FOLLOW}
    standby.fail_over("east")
    return standby


@pytest.mark.parametrize(
    ("begin", "reason"),
    [
        pytest.param(_decryption_hangs, Reason.DECRYPTING, id="decryption"),
        pytest.param(_snapshots_are_slow, Reason.TAKING_VOLUME_SNAPSHOTS, id="volume snapshots"),
        pytest.param(_followers_hang, Reason.PROMOTING, id="takeover"),
    ],
)
def test_wait_that_needs_no_action_gets_an_optional_step(begin, reason, wording):
    history = begin()
    run_for(history, 30)
    assert not history.status.next_step
    run_for(history, 200)
    assert (history.status.reason, history.status.required_action) == (reason, None)
    assert history.status.next_step == wording


def test_advised_removal_of_the_snapshots_from_the_spec_ends_their_wait():
    history = _snapshots_are_slow()
    history.run(150)
    assert '{"snapshotBefore":null}' in history.status.next_step
    set_recovery(history, snapshot_before=None)
    history.run(60)
    assert commits(history)


def test_exclusion_of_a_best_candidate_that_stops_responding_opens_the_service():
    history = periodic()
    cut_power(history)
    history.run(30)
    history.decide(Action.APPROVE)
    best = history.status.attempt.candidates[0]
    history.process(best.node).frozen = True
    history.run(160)
    assert history.status.reason == Reason.BEST_IS_SILENT
    assert f"{EXCLUDE} bank {best.volume} " in history.status.next_step
    follow_manifests(history)
    approve_and_open(history)


def test_slow_series_of_tries_says_how_many_remain(wording):
    history = periodic()
    history.cluster.sticks += [PodState.STAGING] * 6
    cut_power(history)
    history.run(80)
    for pod in list(history.cluster.pods.values()):
        history.delete_by_hand(pod.name)
    history.run(80)
    assert history.status.next_step == wording


def test_repeated_attempts_name_the_last_failure_and_the_next_start(wording):
    history = awaiting_members()
    history.run(130)
    advice = {}
    for _ in range(35):
        if history.requires_action(ActionKind.ACCEPT_SERVICE):
            kill(history)
        history.step(pause=1)
        if history.status.next_step and history.status.required_action is None:
            advice.setdefault(history.status.reason, history.status.next_step)
    assert f"{advice[Reason.CANDIDATES]}\n{advice[Reason.BETWEEN_ATTEMPTS]}" == wording
