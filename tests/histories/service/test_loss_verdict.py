"""After a recovery, the status says in one sentence whether committed transactions were lost."""

import pytest

from ccf_operator.api.attempt_status import AttemptResult, LossCause
from ccf_operator.api.decision import Action
from ccf_operator.api.durability import Durability
from ccf_operator.api.reasons import Reason
from ccf_operator.domain.recovery.data_loss.verdict import REPORTED_FOR
from histories.service.lossy_recoveries import after_power_cut, approve, open_unobserved, with_durability
from model.checks.loss_verdicts import MAY_BE_LOST, NONE_LOST, SOME_LOST, shown_verdict
from model.history import History
from model.steps.scenarios import (
    declare_hosts_lost,
    is_awaiting_members,
    kill,
    opened,
    reconcile_until,
    reconnect_hosts,
)


def verdict(history: History) -> str | None:
    return shown_verdict(history.status)[0]


def recovered(history: History) -> History:
    history.run_to_completion(decides=True)
    assert history.is_healthy(), history.status.message
    return history


def after_crash() -> History:
    history = opened()
    kill(history)
    return history


def forget_verdicts(history: History) -> None:
    """Leave the history as an earlier release writes it."""
    for past in history.status.history:
        past.service = past.data_loss = past.discarded_service = None


def test_service_that_was_never_recovered_has_no_verdict() -> None:
    assert verdict(opened()) is None


def test_proven_recovery_reports_no_loss_to_the_members_and_after_the_opening() -> None:
    history = after_crash()
    reconcile_until(history, lambda: is_awaiting_members(history))
    assert verdict(history) == NONE_LOST
    assert recovered(history).status.message.startswith(f"The service is open. {NONE_LOST} in the last recovery.")


def test_approved_recovery_reports_a_possible_loss_without_the_arithmetic() -> None:
    history = recovered(after_power_cut(is_observed=False))
    assert verdict(history) == MAY_BE_LOST
    assert "find-out-what-was-lost.md" in history.status.message
    assert "complete ledger" not in history.status.message
    assert "complete ledger" in history.status.service.approved_loss


def test_recovery_without_an_observed_commit_reports_a_certain_loss() -> None:
    assert verdict(recovered(after_power_cut(is_observed=True))) == SOME_LOST


@pytest.mark.parametrize(("is_observed", "expected"), [(False, MAY_BE_LOST), (True, SOME_LOST)])
def test_proven_attempt_reports_the_loss_of_the_attempt_that_it_continues(is_observed: bool, expected: str) -> None:
    history = after_power_cut(is_observed=is_observed)
    approve(history)
    open_unobserved(history)
    kill(history)
    last = recovered(history).status.history[0]
    assert (verdict(history), last.approval, last.data_loss.cause) == (expected, None, LossCause.EARLIER_ATTEMPT)


def test_attempt_whose_service_never_opened_does_not_weaken_the_proof_of_the_next() -> None:
    history = after_crash()
    reconcile_until(history, lambda: is_awaiting_members(history))
    kill(history)
    assert verdict(recovered(history)) == NONE_LOST
    assert history.status.history[-1].result is AttemptResult.SUPERSEDED


def test_proven_recovery_after_a_discarded_service_reports_a_possible_loss() -> None:
    history = opened()
    declare_hosts_lost(history, "m0", "m1")
    reconcile_until(history, lambda: history.status.attempt is not None)
    history.pass_time(700)
    approve(history)
    open_unobserved(history)
    reconnect_hosts(history, "m0", "m1")
    history.pass_time(2)
    reconcile_until(history, lambda: history.status.reason == Reason.TWO_SERVICES)
    history.decide(Action.ABORT)
    history.reconcile()
    kill(history)
    last = recovered(history).status.history[0]
    assert (verdict(history), last.data_loss.cause) == (MAY_BE_LOST, LossCause.EARLIER_ATTEMPT)


def test_each_recovery_has_its_own_verdict() -> None:
    history = recovered(after_power_cut(is_observed=True))
    kill(history)
    assert verdict(recovered(history)) == NONE_LOST


def test_recovery_by_an_earlier_release_reports_a_possible_loss() -> None:
    history = recovered(after_crash())
    forget_verdicts(history)
    history.reconcile()
    assert verdict(history) == MAY_BE_LOST


def test_recovery_that_an_earlier_release_began_reports_a_possible_loss() -> None:
    history = after_power_cut(is_observed=False)
    approve(history)
    open_unobserved(history)
    kill(history)
    reconcile_until(history, lambda: history.status.history)
    forget_verdicts(history)
    assert verdict(recovered(history)) == MAY_BE_LOST


def test_winner_that_an_earlier_release_chose_without_a_proof_reports_a_possible_loss() -> None:
    history = after_crash()
    reconcile_until(history, lambda: is_awaiting_members(history))
    history.status.attempt.lossless_since = None
    history.reconcile()
    assert verdict(history) == MAY_BE_LOST
    assert "Opening the service makes that loss final" in history.status.next_step
    assert "--accept-failed-check NoRollback" in history.status.next_step
    past = recovered(history).status.history[0]
    assert (verdict(history), past.number, past.approval) == (MAY_BE_LOST, 1, None)


def test_only_an_approved_loss_is_still_reported_after_a_week() -> None:
    proven, approved = recovered(after_crash()), recovered(after_power_cut(is_observed=False))
    for history in (proven, approved):
        history.pass_time(REPORTED_FOR.total_seconds())
        history.settle()
    assert (verdict(proven), verdict(approved)) == (None, MAY_BE_LOST)


def test_loss_is_not_ruled_out_after_its_attempt_has_left_the_history() -> None:
    history = after_power_cut(is_observed=True)
    approve(history)
    open_unobserved(history)
    for _ in range(6):  # Each service that may have opened costs two attempts.
        kill(history)
        history.settle()
        for _ in range(3):
            history.pass_time(3600)
            history.settle()
        assert is_awaiting_members(history)
    assert history.status.history[-1].number > 1
    assert verdict(recovered(history)) == MAY_BE_LOST


def test_power_cut_with_synchronous_writes_reports_no_loss() -> None:
    history = with_durability(Durability.SYNCHRONOUS)
    history.write()
    for machine in history.cluster.machines:
        history.cluster.power_off(machine)
    history.heal()
    assert verdict(recovered(history)) == NONE_LOST


def test_power_cut_that_erases_an_unseen_opening_is_reported_as_a_possible_loss():
    history = opened()
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    history.settle()
    committed_before = dict(history.committed)
    open_unobserved(history)
    committed = set(history.committed.values())

    for host in history.cluster.machines:
        history.cluster.power_off(host, unsynced=3)
    # The approval accepts this loss, so only the verdict is checked.
    history.committed = committed_before
    history.invariants.give_up([history.status.attempt.winner.public_key])
    history.run_to_completion(decides=True)

    assert committed - set(history.leader().log)
    assert verdict(history) == MAY_BE_LOST
