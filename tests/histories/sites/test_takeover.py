"""A takeover recovers the best ledger of the archive and the volumes, and only for a decision that still holds."""

from dataclasses import replace

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.spec import Recovery
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import Task
from ccf_operator.contract.backup_report import Failure
from model.bucket_model import Bucket, Connection, Upload
from model.steps.scenarios import is_awaiting_members, reconcile_until
from model.steps.site_steps import (
    adopt_as_another_network,
    assert_follows,
    assert_recovers,
    assert_stays_down,
    change,
    commit,
    fence,
    health,
    replaced,
    run,
    sites,
)

with_and_without_standby = pytest.mark.parametrize("standby", [False, True])


def assert_keeps(site, ledger):
    site.run_to_completion(rounds=8, decides=True)
    assert site.leader().log[: len(ledger)] == ledger


@with_and_without_standby
@pytest.mark.parametrize("unarchived", ["transactions", "service", "unobserved service"])
def test_site_takes_back_what_it_never_archived(standby, unarchived):
    east, west = sites()
    change(east, standby=standby)
    east.paused_tasks = {Task.ARCHIVE}
    ledger = commit(east)
    if unarchived != "transactions":
        fence(east)
        reconcile_until(east, lambda: is_awaiting_members(east))
        east.accept()
        east.pass_time(1)
        east.submit_shares()
        east.pass_time(1)
        ledger = commit(east) if unarchived == "service" else list(east.processes()[0].process.log)
    fence(east)
    run(west).fail_over("east")
    reconcile_until(west, lambda: is_awaiting_members(west))
    volumes = set(run(run(east, after=60)).cluster.claims)
    fence(west)
    east.fail_over("west")
    assert_keeps(east, ledger)
    assert set(east.cluster.claims) == volumes


@with_and_without_standby
def test_volumes_of_a_restored_cluster_are_ranked_with_the_archive(standby):
    east, _ = sites()
    change(east, standby=standby)
    east.paused_tasks = {Task.ARCHIVE}
    ledger = commit(east)
    run(adopt_as_another_network(east, "copy")).fail_over("east")
    assert_keeps(east, ledger)


@with_and_without_standby
def test_failing_back_recovers_the_service_of_the_other_site(standby):
    east, west = replaced(standby=standby)
    ledger = commit(west)
    fence(west)
    run(run(east)).fail_over("west")
    assert_recovers(east, ledger)


def test_switchover_continues_if_the_standby_loses_its_status_after_the_claim():
    east, west = sites()
    ledger = commit(east)
    east.switch_over("west")
    run(run(east))
    reconcile_until(west, lambda: Connection(west.bucket).open_log().refresh_head().ownership.owner.name == "west")
    west.lose_status()
    assert_recovers(west, ledger)


@pytest.mark.parametrize(
    ("hours", "returns", "state"), [(6, False, "Applied"), (12, False, "Refused"), (1, True, "Refused")]
)
def test_token_expires_with_age_and_when_the_silent_site_returns(hours, returns, state):
    east, west = sites()
    east.connection.is_down = True
    run(west, after=1000).fail_over("east")
    prepared = west.decisions.pop()
    east.connection.is_down = not returns
    run(east, after=30).connection.is_down = True
    run(west, after=hours * 3600).decisions.append(replace(prepared, created_at=west.now))
    assert run(west).decisions[0].state == state


@with_and_without_standby
def test_silence_changes_neither_the_text_nor_the_token(standby):
    east, west = replaced(standby=standby)
    shown = run(run(east)).status.archive
    assert "has left this location cannot notice the failover" in str(shown.possible_loss)
    fence(west)
    for seconds in 200, 1000:
        later = run(east, after=seconds).status.archive
        assert (later.token, later.possible_loss) == (shown.token, shown.possible_loss)


@pytest.mark.parametrize("why", ["more than an hour old", "is not fenced"])
def test_stuck_failover_expires(why):
    east, west = sites()
    west.connection.is_down = True
    west.fail_over("east")
    run(west)
    run(east, after=120 if why == "is not fenced" else 3700)
    west.heal()
    assert_follows(run(west, after=15))
    assert why in west.decisions[0].message
    assert run(east).role == "Active"


@pytest.mark.parametrize("is_written", [False, True])
def test_log_decides_the_race_between_an_abort_and_the_claim(is_written):
    east, west = sites()
    fence(east)
    west.connection.next_uploads = [Upload.DELAYED]
    west.fail_over("east")
    reconcile_until(west, lambda: west.bucket.delayed)
    west.decide(Action.ABORT, token="promotion-other")
    west.decide(Action.ABORT, token=west.status.archive.abort_token)
    assert run(west).role == "Promoting"
    if is_written:
        west.bucket.deliver()
    outcome = run(west, after=31).role, *(decision.state for decision in west.decisions)
    assert outcome == (
        ("Active", "Applied", "Refused", "Refused") if is_written else ("Standby", "Refused", "Refused", "Applied")
    )


def test_network_with_a_failed_claim_is_not_stalled_while_it_is_deleted():
    _, west = sites()
    west.connection.is_down = True
    west.fail_over("east")
    run(west).deleting = True
    west.reconcile()
    assert "Stalled" not in health(west)


def test_failed_read_of_the_heartbeat_does_not_let_a_claim_through(monkeypatch):
    def send(method, path):
        if "heartbeat" in path:
            raise StoreFailed(Failure.STORE_UNREACHABLE, "The connection was reset.")

    east, west = sites()
    monkeypatch.setattr(west.connection, "send", send)
    west.fail_over("east")
    assert (run(west).role, run(east).role) == ("Promoting", "Active")


def test_stuck_failover_does_not_replace_a_recovery_that_has_chosen_its_winner_since():
    east, west = sites()
    change(east, recovery=Recovery(mode="Manual"))
    fence(east)
    run(east)
    run(west).paused_tasks = {Task.CLAIM}
    west.fail_over("east")
    assert run(west).role == "Promoting"
    east.decide(Action.APPROVE)
    reconcile_until(east, lambda: is_awaiting_members(east))
    west.heal()
    assert (run(west).role, west.decisions[0].state) == ("Standby", "Refused")


def test_handover_is_not_accepted_from_a_copy():
    east, west = sites()
    east.switch_over("west")
    run(run(east))
    (copy := Bucket()).objects.update(east.bucket.objects)
    west.change_destination(copy)
    assert_stays_down(west, "AwaitingTakeover")
    assert Connection(copy).open_log().refresh_head().ownership.handed_to == "west"


@with_and_without_standby
def test_failover_warns_of_a_copy_that_was_made_before_the_new_owner_archived(standby):
    east, west = sites()
    change(east, standby=standby)
    fence(east)
    west.fail_over("east")
    (copy := Bucket()).objects.update(run(west).bucket.objects)
    east.change_destination(copy)
    assert "without this destination" in str(run(run(east)).status.archive.possible_loss)


def test_possible_loss_is_still_reported_if_an_old_status_interrupts_a_failover():
    east, west = sites()
    fence(east)
    west.fail_over("east")
    reconcile_until(west, lambda: west.status.attempt)
    before = west.status
    reconcile_until(west, lambda: west.status.attempt.winner)
    west.restore_status(before)
    west.run_to_completion(rounds=8, decides=True)
    assert west.status.service.approved_loss is not None


def test_waiver_does_not_outlast_the_fencing_of_its_site():
    east, _ = sites()
    east.connection.is_down = True
    fence(east)
    assert_stays_down(east, "ArchiveUnreachable")
    east.decide(Action.APPROVE)
    fence(east)
    east.pass_time(60)
    assert run(east).decisions[0].state == "Applied"
    east.pass_time(60)
    assert_stays_down(east, "ArchiveUnreachable")
    east.decide(Action.APPROVE)
    reconcile_until(east, lambda: is_awaiting_members(east))
