"""A ledger that CCF could not decrypt does not win again, and the printed steps reopen the service (rule 50)."""

import re
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.api.attempt_status import LossVerdict
from ccf_operator.api.decision import Action, DecisionState
from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.spec import Recovery
from ccf_operator.cli.cluster.network import Network
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.views import recovery_plan
from ccf_operator.domain.nodes.unidentified_joiners import LOG_AWAITED
from ccf_operator.domain.recovery.data_loss.verdict import HISTORY
from histories.search import SEARCH
from histories.service.events import HARMLESS, apply_events, events
from model.ccf_model import service_of
from model.checks.offered_steps import follow_step, offered_steps
from model.steps.running_service import backups
from model.steps.scenarios import assert_healthy_without_loss, is_awaiting_members, kill, opened, reconcile_until
from model.steps.undecryptable import (
    after_failed_decryption,
    append_bad_entry,
    await_reason,
    follow_first_step,
    give_shares,
    lost_during_stall,
)
from support.cli.documented import parse


def failed_services(history):
    return {service_of(process.log) for process in history.ccf.processes.values() if process.failed_task}


def failed_volume(history):
    return next(past.winner_volume for past in history.status.history if past.crash is not None)


def account(history):
    return f"{history.status.message}\n{history.status.next_step}"


def printed_plan(history):
    spec = history.spec.model_dump(mode="json", by_alias=True, exclude_none=True)
    network, out = Network("bank", "default", history.cluster.network_uid, spec, history.status), plain(120)
    with out.capture() as captured:
        out.print(recovery_plan.render(network, recovery_plan.plan(network), history.now), crop=False)
    return captured.get()


def assert_waits_without_winner(history, reason):
    history.run_to_completion(rounds=3)
    assert (history.status.reason, history.status.attempt.winner) == (reason, None)


def assert_reopens(history):
    history.run_to_completion()
    assert_healthy_without_loss(history)
    assert "decrypt" not in history.status.message


def with_standing_approval():
    history = opened()
    standing = {"allVolumesVerified": True, "outOfService": {"rpo": "1h"}}
    history.spec = history.spec.model_copy(update={"recovery": Recovery.model_validate({"standingApproval": standing})})
    return history


def test_printed_pin_reopens_the_service_without_a_loss(wording):
    history = after_failed_decryption(with_standing_approval())
    assert_waits_without_winner(history, Reason.LEDGER_UNDECRYPTABLE)
    required = history.status.required_action
    assert (required.kind, required.decision) == (ActionKind.DECIDE, Action.PIN)
    assert failed_volume(history) not in required.command
    plan = printed_plan(history)
    assert plan == wording
    for command in re.findall(r"kubectl ccf (recovery pin .+?)(?:  |$)", plan, re.MULTILINE):
        parse(command)

    follow_first_step(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    assert "OneSuccessor" in history.status.message
    assert_reopens(history)
    assert len(failed_services(history)) == 1
    assert history.status.history[0].data_loss.verdict is LossVerdict.RULED_OUT


def test_failed_service_is_first_shown_never_to_have_opened_and_abort_is_refused():
    history = lost_during_stall()
    give_shares(history)
    history.decide(Action.ABORT)
    history.reconcile()
    assert history.status.decisions[0].state is DecisionState.REFUSED
    await_reason(history, Reason.LEDGER_UNDECRYPTABLE)
    assert history.status.history[0].message == "The service of attempt 1 was never opened."


def test_approval_without_a_pin_is_refused():
    history = after_failed_decryption()
    history.decide(Action.APPROVE)
    assert_waits_without_winner(history, Reason.LEDGER_UNDECRYPTABLE)
    assert history.status.decisions[0].state is DecisionState.REFUSED


def test_only_intact_ledger_needs_an_approval_despite_a_standing_one(wording):
    history = after_failed_decryption(with_standing_approval())
    history.decide(Action.EXCLUDE, volume=max(history.cluster.claims.keys() - {failed_volume(history)}))
    await_reason(history, Reason.LEDGER_UNDECRYPTABLE)
    assert account(history) == wording

    follow_first_step(history)
    assert_waits_without_winner(history, Reason.APPROVAL_REQUIRED)
    follow_first_step(history)
    assert_reopens(history)
    assert history.status.history[0].data_loss.verdict is LossVerdict.POSSIBLE


def test_commit_that_only_the_failed_and_an_unread_ledger_hold_is_a_possible_loss():
    history = opened()
    history.settle()
    ahead, behind = (history.status.node(node.pod) for node in backups(history))
    history.write(to=[ahead.name])
    append_bad_entry(history)
    kill(history)
    give_shares(history)
    await_reason(history, Reason.LEDGER_UNDECRYPTABLE)
    history.decide(Action.EXCLUDE, volume=ahead.volume)
    history.settle()
    history.decide(Action.PIN, volume=behind.volume)
    assert_waits_without_winner(history, Reason.APPROVAL_REQUIRED)


def test_failure_is_remembered_after_it_has_left_the_history():
    history = after_failed_decryption()
    for _ in range(HISTORY):
        history.decide(Action.ABORT)
        await_reason(history, Reason.RECOVERY_PAUSED)
        assert "failed to decrypt" in history.status.message
        history.pass_time(5)
        history.decide(Action.RESUME)
        await_reason(history, Reason.LEDGER_UNDECRYPTABLE)
    assert not any(past.crash for past in history.status.history)
    follow_first_step(history)
    assert_reopens(history)


def test_next_loss_is_recovered_automatically():
    history = after_failed_decryption()
    follow_first_step(history)
    history.run_to_completion()
    history.write()
    kill(history)
    assert_reopens(history)


def test_operator_that_restarts_after_the_crash_still_reads_the_cause():
    history = lost_during_stall()
    history.watch()
    give_shares(history)
    reconcile_until(history, lambda: any(record.ended for record in history.status.nodes if record.attempt))
    history.pass_time(600)
    history.joiner_logs.requested.clear()
    assert_waits_without_winner(history, Reason.LEDGER_UNDECRYPTABLE)


def test_logs_that_never_arrive_delay_the_next_attempt_only_briefly(monkeypatch):
    history = lost_during_stall()
    give_shares(history)
    monkeypatch.setattr(history.joiner_logs, "latest", lambda *_: {})
    history.settle()
    assert history.status.attempt.number == 1
    history.pass_time(LOG_AWAITED.total_seconds())
    history.reconcile()
    assert history.status.history[0].number == 1


def lost_after_committing_the_entry():
    history = opened(1)
    seqno = append_bad_entry(history, commits=True)
    history.settle()
    history.delete_by_hand(history.leader().pod)
    return history, seqno


def test_committed_entry_leads_to_a_snapshot_or_a_backup_and_a_retry_needs_approval(wording):
    history, _ = lost_after_committing_the_entry()
    give_shares(history)
    assert_waits_without_winner(history, Reason.LEDGER_UNDECRYPTABLE)
    assert history.status.required_action.kind is ActionKind.OTHER
    assert account(history) == wording

    follow_first_step(history)
    assert_waits_without_winner(history, Reason.APPROVAL_REQUIRED)
    follow_first_step(history)
    assert_waits_without_winner(history, Reason.LEDGER_UNDECRYPTABLE)
    assert len(failed_services(history)) == 2


@pytest.mark.parametrize(("offset", "skips_entry"), [(-1, False), (0, True)])
def test_candidate_that_starts_from_a_later_snapshot_is_offered(offset, skips_entry):
    history, seqno = lost_after_committing_the_entry()
    give_shares(history)
    history.cluster.snapshot = seqno + offset
    await_reason(history, Reason.LEDGER_UNDECRYPTABLE)
    assert history.status.node(history.status.attempt.candidates[0].node).history.least_snapshot == seqno
    assert (history.status.required_action.decision is Action.PIN) is skips_entry
    if skips_entry:
        follow_first_step(history)
        assert_reopens(history)


def test_earlier_snapshot_is_not_blamed_for_the_entry():
    history, seqno = lost_after_committing_the_entry()
    history.cluster.snapshot = seqno - 1
    give_shares(history)
    await_reason(history, Reason.LEDGER_UNDECRYPTABLE)
    assert history.status.attempt.candidates[0].snapshot == seqno - 1


def fail_to_read(history, seqno, *, winner_too=True):
    reconcile_until(history, lambda: is_awaiting_members(history))
    for pod in history.processes():
        if winner_too or not pod.process.leads:
            pod.process.unreadable_seqno = seqno


def test_intact_ledger_is_retried_after_a_failed_read():
    history = opened()
    history.settle()
    kill(history)
    fail_to_read(history, 2)
    give_shares(history)
    await_reason(history, Reason.LEDGER_UNDECRYPTABLE)
    follow_step(history, offered_steps(history.status.next_step)[-1])
    await_reason(history, Reason.APPROVAL_REQUIRED)
    follow_first_step(history)
    assert_reopens(history)


def test_service_that_one_node_opened_is_recovered_instead_of_a_backup(wording):
    history = opened()
    kill(history)
    fail_to_read(history, 2, winner_too=False)
    give_shares(history)
    await_reason(history, Reason.LEDGER_UNDECRYPTABLE)
    assert history.status.attempt.base_attempt == 1
    assert history.status.next_step == wording
    follow_first_step(history)
    await_reason(history, Reason.APPROVAL_REQUIRED)
    follow_first_step(history)
    assert_reopens(history)
    assert history.status.recoveries == 2


def test_failed_read_of_the_new_services_own_entries_needs_no_administrator():
    history = opened()
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    fail_to_read(history, history.status.attempt.winner.tx_id.seqno + 1)
    give_shares(history)
    assert_reopens(history)
    assert len(failed_services(history)) == 1


def test_failed_read_of_one_joiner_needs_no_administrator():
    history = opened()
    kill(history)
    reconcile_until(history, lambda: is_awaiting_members(history))
    next(pod for pod in history.processes() if not pod.process.leads).process.unreadable_seqno = 2
    give_shares(history)
    assert_reopens(history)
    kill(history)
    assert_reopens(history)


def without_choice_of_volume(event):
    """Limit decisions to Approve, Abort and Resume. An administrator who pins the failed ledger may retry it."""
    return replace(event, how=event.how % 3) if event.kind == "decide" else event


@SEARCH
@given(sequence=events(*HARMLESS, "decide", "decide late"), has_failed=st.booleans())
def test_random_faults_let_the_ledger_fail_only_once(sequence, has_failed):
    """Before the operator has read the cause, a fault can destroy the logs. The ledger may then fail again."""
    history = after_failed_decryption() if has_failed else lost_during_stall()
    apply_events(history, list(map(without_choice_of_volume, sequence)))
    for _ in range(12):
        history.run_to_completion(rounds=2)
        if history.is_healthy():
            break
        if history.status.reason == Reason.LEDGER_UNDECRYPTABLE:
            follow_first_step(history)
        else:
            history.make_requested_decision()
    assert_healthy_without_loss(history)
    if has_failed:
        assert len(failed_services(history)) == 1
