"""A standing approval reopens a service without an administrator, but only within its terms."""

from datetime import timedelta

import pytest

from ccf_operator.api.attempt_status import StandingCase
from ccf_operator.api.decision import Action
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import WriteCheck, WriteCheckResult
from ccf_operator.api.spec import Recovery
from ccf_operator.domain.context import ReadOnlyContext
from ccf_operator.domain.presentation.measurements import measure
from ccf_operator.domain.steady_state import steady_network
from histories.service.unattended_recovery import assert_reopens, destroy, let_survivor_lag, wait_for_choice
from model.history import History
from model.steps.scenarios import has_winner, opened, reconcile_until

ALL_VERIFIED = {"allVolumesVerified": True}
OUT_OF_SERVICE = {"outOfService": {"rpo": "5m"}}
BOTH = ALL_VERIFIED | OUT_OF_SERVICE


def approve_in_advance(history: History, standing: dict[str, object] | None, **recovery: object) -> None:
    settings = Recovery.model_validate({"standingApproval": standing, "startDeadline": "20s", **recovery})
    history.spec = history.spec.model_copy(update={"recovery": settings})
    history.generation += 1


def network(standing: dict[str, object] | None = BOTH, **recovery: object) -> History:
    """Return a network with nodes on m0, m1 and m2, whose commits the operator has seen."""
    history = opened()
    approve_in_advance(history, standing, **recovery)
    history.pass_time(10)
    history.settle()
    return history


def reboot(history: History, *hosts: str, unsynced: int = 0) -> None:
    for host in hosts:
        history.cluster.power_off(host, unsynced=unsynced)
    for host in hosts:
        history.cluster.power_on(host)


def assert_refused(history: History, why: str) -> None:
    wait_for_choice(history)
    assert not has_winner(history)
    assert "The standing approval does not apply." in history.status.message
    assert why in history.status.message


# The approval applies


@pytest.mark.parametrize("hosts", [("m0", "m1"), ("m0", "m1", "m2")], ids=len)
def test_service_reopens_after_hosts_reboot(hosts: tuple[str, ...]) -> None:
    history = network(ALL_VERIFIED)
    history.write()
    reboot(history, *hosts, unsynced=1)
    assert_reopens(history, StandingCase.ALL_VOLUMES_VERIFIED)


def test_service_reopens_after_pods_with_their_own_vm_crash() -> None:
    history = network(ALL_VERIFIED)
    for record in history.status.nodes:
        record.own_vm = True
        history.kill(record.name)
    assert_reopens(history, StandingCase.ALL_VOLUMES_VERIFIED)


@pytest.mark.parametrize("then_deleted", [False, True])
def test_service_reopens_after_two_hosts_are_destroyed(then_deleted: bool) -> None:
    history = network(OUT_OF_SERVICE)
    let_survivor_lag(history)
    destroy(history, "m0", "m1")
    history.reconcile()
    for host in ("m0", "m1") if then_deleted else ():
        history.cluster.declare_host_lost(host, deleted=True, lingers=False)
    assert_reopens(history, StandingCase.OUT_OF_SERVICE)


def test_service_that_committed_nothing_for_a_day_reopens() -> None:
    history = network()
    history.pass_time(86_400)
    history.reconcile()
    destroy(history, "m0", "m1")
    assert_reopens(history, StandingCase.OUT_OF_SERVICE)


def test_time_spent_in_the_recovery_does_not_count_towards_the_rpo() -> None:
    history = network()
    destroy(history, "m0", "m1")
    history.settle(8)
    assert not has_winner(history)
    history.pass_time(3600)
    assert_reopens(history, StandingCase.OUT_OF_SERVICE)


def test_approval_that_is_added_during_the_outage_applies() -> None:
    history = network(None)
    reboot(history, "m0", "m1")
    wait_for_choice(history)
    assert "set spec.storage.durability to Synchronous" in history.status.message
    approve_in_advance(history, ALL_VERIFIED)
    history.reconcile()
    assert_reopens(history, StandingCase.ALL_VOLUMES_VERIFIED)


def test_approval_is_not_recorded_if_no_loss_is_possible() -> None:
    history = network()
    for record in history.status.nodes:
        history.kill(record.name)
    assert_reopens(history, None)


def test_approval_is_recorded_in_the_history_an_event_and_a_metric() -> None:
    history = network()
    destroy(history, "m0", "m1")
    assert_reopens(history, StandingCase.OUT_OF_SERVICE)
    approval = history.status.history[0].approval
    assert approval.decision == "spec.recovery.standingApproval"
    assert approval.reason.endswith("can be missing, within the RPO of 5m.")
    assert approval.possible_loss
    assert "the standing approval approved" in history.status.service.approved_loss
    (event,) = (it for it in history.published if it.reason == EventReason.STANDING_APPROVAL_APPLIED)
    assert approval.reason in event.message
    samples = measure(ReadOnlyContext(history.observe(), history.status))
    (sample,) = (it for it in samples if it.metric == "ccf_network_approval_timestamp_seconds")
    assert (sample.labels, sample.value) == ({"by": "OutOfService"}, approval.at.timestamp())


# The approval does not apply


def test_each_case_must_be_enabled() -> None:
    history = network(OUT_OF_SERVICE)
    reboot(history, "m0", "m1")
    assert_refused(history, "allVolumesVerified is not set")
    history = network(ALL_VERIFIED)
    destroy(history, "m0", "m1")
    assert_refused(history, "outOfService is not set")


def test_deleted_nodes_of_a_partitioned_majority_are_not_approved() -> None:
    history = network()
    for host in ("m0", "m1"):
        history.cluster.disconnect_host(host)
        history.cluster.declare_host_lost(host, deleted=True, lingers=False)
    let_survivor_lag(history)
    assert_refused(history, "was deleted, which does not prove that it is powered off")


def test_operator_downtime_counts_towards_the_rpo() -> None:
    """The survivor reports a newer commit than the operator knew, but that commit is an hour old."""
    history = network()
    history.write()
    let_survivor_lag(history)
    history.pass_time(3600)
    destroy(history, "m0", "m1")
    assert_refused(history, "exceeds the RPO of 5m")


def test_time_until_the_taint_counts_towards_the_rpo() -> None:
    """The majority keeps committing after the operator has lost sight of it."""
    history = network()
    for host in ("m0", "m1"):
        history.cluster.disconnect_host(host)
    history.reconcile()
    let_survivor_lag(history)
    history.pass_time(600)
    history.write()
    destroy(history, "m0", "m1", tainted_after=1)
    assert_refused(history, "exceeds the RPO of 5m")


def test_rpo_that_is_added_during_the_outage_does_not_apply() -> None:
    history = network(None)
    destroy(history, "m0", "m1")
    approve_in_advance(history, BOTH)
    assert_refused(history, "has not confirmed the service's latest commit")


@pytest.mark.parametrize("fault", ["empty", "damaged"])
def test_volumes_that_were_read_without_an_intact_ledger_are_not_approved(fault: str) -> None:
    history = network()
    let_survivor_lag(history)
    reboot(history, "m0", "m1")
    for claim in history.cluster.claims.values():
        if claim.machine != "m2" and fault == "empty":
            claim.generations[0].entries.clear()
        elif claim.machine != "m2":
            claim.damage = 2
    assert_refused(history, "could be read, but its ledger was not recovered")


def test_unread_volume_on_a_host_without_the_taint_is_not_approved() -> None:
    history = network()
    reboot(history, "m0", "m1")
    history.cluster.machines["m0"].cordoned = True
    assert_refused(history, "its Kubernetes node has no out-of-service taint")


def test_node_that_may_be_running_is_not_approved() -> None:
    history = network()
    reboot(history, "m0", "m1")
    history.cluster.disconnect_host("m2")
    assert_refused(history, "may still be running")


def test_standing_approval_refuses_to_lose_a_commit_that_the_operator_saw() -> None:
    history = network()
    reboot(history, "m0", "m1", "m2", unsynced=1)
    assert_refused(history, "is known to be missing")


def test_standing_approval_refuses_to_lose_a_commit_reported_after_the_attempt_began() -> None:
    history = network()
    history.write()
    committed = history.ccf.answers(history.leader()).commit
    reboot(history, "m0", "m1", "m2", unsynced=1)
    history.reconcile()
    assert history.status.attempt.base_high_water_mark < committed
    history.status.high_water_mark.tx_id = committed
    assert_refused(history, f"{committed} is known to be missing")


@pytest.mark.parametrize("own_vm", [None, True])
def test_ledger_that_is_known_not_to_reach_its_volume_is_not_approved(own_vm: bool | None) -> None:
    history = network()
    record = history.status.nodes[0]
    record.own_vm = own_vm
    record.write_check = WriteCheck(result=WriteCheckResult.MISSING, at=history.now, runtime_class="kata")
    reboot(history, "m0", "m1", "m2")
    assert_refused(history, "are known not to have reached its volume")


def test_manual_mode_is_not_approved() -> None:
    history = network(mode="Manual")
    reboot(history, "m0", "m1")
    assert_refused(history, "The recovery mode is Manual.")


@pytest.mark.parametrize(("action", "why"), [(Action.PIN, "is pinned."), (Action.EXCLUDE, "is excluded.")])
def test_recovery_with_a_pinned_or_excluded_volume_is_not_approved(action: Action, why: str) -> None:
    history = network()
    reboot(history, "m0", "m1", "m2")
    history.reconcile()
    history.decide(action, volume=history.status.volumes[0].name)
    assert_refused(history, why)


def test_adoption_is_not_approved() -> None:
    history = network()
    reboot(history, "m0", "m1", "m2")
    history.delete_and_apply()
    history.settle()
    history.make_requested_decision()
    assert_refused(history, "adopted or restored")


def test_administrator_can_approve_what_the_standing_approval_does_not_cover() -> None:
    history = network()
    destroy(history, "m0", "m1", tainted_after=600)
    assert_refused(history, "exceeds the RPO")
    history.decide(Action.APPROVE)
    history.reconcile()
    assert has_winner(history)
    assert history.status.attempt.approval.standing is None


# Confirming the high-water mark


def test_idle_network_writes_its_status_ten_times_per_rpo() -> None:
    history = network()
    before, until = len(history.statuses), history.now + timedelta(minutes=5)
    while history.now < until:
        history.reconcile()
    assert len(history.statuses) - before == 10
    idle = steady_network(ReadOnlyContext(history.observe(), history.status))
    assert idle.confirm_at <= history.now + timedelta(seconds=30)


def test_idle_network_without_an_rpo_never_writes_its_status() -> None:
    history = network(ALL_VERIFIED)
    before = history.status
    history.pass_time(600)
    history.reconcile()
    assert history.status == before
    assert steady_network(ReadOnlyContext(history.observe(), history.status)).confirm_at is None


# A clock is set back

DAY = timedelta(days=1)


def test_loss_window_is_not_shortened_by_a_corrected_clock():
    history = network()
    destroy(history, "m0", "m1", tainted_after=600)
    history.reconcile()
    history.now -= timedelta(seconds=500)
    assert_refused(history, "clock was set back")


def test_confirmation_stays_void_when_the_clock_reaches_it():
    history = network()
    history.now -= DAY
    destroy(history, "m0", "m1", tainted_after=DAY.total_seconds() + 60)
    assert_refused(history, "clock was set back")


def test_standing_approval_applies_after_a_new_confirmation_although_a_kubelet_is_ahead():
    history = network()
    history.now -= DAY
    history.reconcile()
    destroy(history, "m0", "m1")
    reconcile_until(
        history, lambda: history.status.attempt and any(c.started_at for c in history.status.attempt.candidates)
    )
    next(one for one in history.status.attempt.candidates if one.started_at).started_at += DAY
    assert_reopens(history, StandingCase.OUT_OF_SERVICE)
