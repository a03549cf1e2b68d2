"""A takeover, a restore and an adoption report their data loss, and name the candidates from the archive."""

import pytest

from ccf_operator.api.attempt_status import LossCause
from ccf_operator.api.decision import Action
from ccf_operator.api.reasons import Reason
from ccf_operator.contract.archive import Task
from model.checks.loss_verdicts import MAY_BE_LOST, NONE_FOUND, NONE_LOST, shown_verdict
from model.site_history import active_site
from model.steps.scenarios import reconcile_until
from model.steps.site_steps import (
    adopt_as_another_network,
    assert_recovers,
    commit,
    fence,
    replaced,
    run,
    sites,
)


def verdict(site):
    assert site.is_healthy(), site.status.message
    return shown_verdict(site.status)[0]


def test_failover_reports_a_possible_loss_and_marks_the_followers_volume():
    _, west = replaced()
    past = west.status.history[0]
    assert (verdict(west), past.archive_copies) == (MAY_BE_LOST, [past.winner_volume])


def test_switchover_reports_only_what_the_old_site_found():
    east, west = sites()
    ledger = commit(east)
    east.switch_over("west")
    run(run(east))
    assert_recovers(west, ledger)
    assert verdict(west) == NONE_FOUND
    [promoted] = {event.message for event in west.published if event.reason == "Promoted"}
    assert promoted.endswith(f"{NONE_FOUND}.")


def test_switchover_is_blocked_after_a_power_cut():
    east = active_site("east")
    run(east, after=20).switch_over_unchecked("west")
    reconcile_until(east, lambda: east.status.start is not None)
    for host in east.cluster.machines:
        east.cluster.power_off(host)
    for host in east.cluster.machines:
        east.cluster.power_on(host)
    assert run(run(east), after=20).status.reason == Reason.SWITCHOVER_BLOCKED


def test_adoption_of_complete_own_volumes_reports_no_loss_and_marks_no_volume():
    east, _ = sites()
    ledger = commit(east)
    assert_recovers(adopt_as_another_network(east, "deletion"), ledger)
    assert (verdict(east), east.status.history[0].archive_copies) == (NONE_LOST, None)


@pytest.mark.parametrize("source", ["copy", "backup"])
def test_failover_from_restored_volumes_reports_a_possible_loss(source):
    east, _ = sites()
    commit(east)
    run(adopt_as_another_network(east, source)).fail_over("east")
    east.run_to_completion(rounds=8, decides=True)
    assert verdict(east) == MAY_BE_LOST


def test_recovery_that_skips_the_archive_reports_a_possible_loss():
    east, _ = sites()
    commit(east)
    fence(east)
    east.paused_tasks = {Task.CLAIM}
    run(run(east), after=60)
    for _ in range(40):
        if east.status.reason == "ArchiveUnreachable":
            east.decide(Action.APPROVE)
        east.accept()
        east.submit_shares()
        run(east, after=10)
        if east.status.attempt is None:
            break
    assert (verdict(east), east.status.history[0].data_loss.cause) == (MAY_BE_LOST, LossCause.ARCHIVE_NOT_READ)
