"""Wherever the bucket refuses a login, the status names the Secret and offers its repair first."""

import pytest

from ccf_operator.api.decision import Action
from model.steps.restore_steps import asks_for_failover, decide, new_cluster, open_without_bucket, original
from model.steps.scenarios import kill, reconcile_until
from model.steps.site_steps import assert_follows, commit, fence, run, sites
from support.domain.given_archive import status_after


def secret_of(site):
    return site.archive.spec.destination.s3.credentials_secret_ref.name


def assert_repair_is_first(site):
    text, command, note, *_ = site.status.next_step.splitlines()
    assert f"refuses the credentials in Secret {secret_of(site)}." in text, site.status.next_step
    assert "loses no data. The operator retries" in note
    assert f"create secret generic {secret_of(site)} " in command


def assert_ccfarchive_reports_it(site):
    ready, stalled = status_after(spec=site.archive.spec, network=site.status, pods=[]).conditions
    assert (stalled.type, ready.reason) == ("Stalled", "AccessDenied")
    assert "denied the request" in ready.message
    assert f"Secret {secret_of(site)}" in ready.message


def restored_with_old_key(name):
    old, backup, _ = original(name)
    fence(old)
    new = new_cluster(old, backup)
    new.connection.refuses_login = True
    return decide(new, "VolumesFound")


@pytest.mark.parametrize(("name", "reason"), [("east", "ArchiveUnreachable"), (None, "ApprovalRequired")])
def test_recovery_names_the_secret_until_it_is_corrected_and_then_offers_the_failover(name, reason):
    site = restored_with_old_key(name)
    for _ in range(8):  # The claim pod is replaced in between.
        site.pass_time(4)
        site.reconcile()
        assert site.status.reason == reason
        assert_repair_is_first(site)
        assert_ccfarchive_reports_it(site)
    site.connection.refuses_login = False
    reconcile_until(site, lambda: site.status.reason == "Superseded")
    assert asks_for_failover(run(site))


def test_later_outage_is_not_blamed_on_the_credentials():
    site = restored_with_old_key("east")
    site.connection.refuses_login, site.connection.is_down = False, True
    reconcile_until(site, lambda: "denied" not in site.status.message)
    assert "refuses" not in site.status.next_step
    assert status_after(network=site.status, pods=[]).conditions[0].reason == "StoreUnreachable"


def test_standby_names_the_secret_and_follows_again_after_the_repair():
    _, west = sites()
    west.connection.refuses_login = True
    assert run(west).status.reason == "NotFollowing"
    assert_repair_is_first(west)
    west.connection.refuses_login = False
    assert_follows(run(west))


@pytest.mark.parametrize("is_aborted", [False, True])
def test_failover_whose_claim_is_refused_names_the_secret(is_aborted):
    east, west = sites()
    fence(east)
    west.connection.is_read_only = True
    west.fail_over("east")
    reconcile_until(west, lambda: west.status.promotion is not None and west.status.promotion.problem)
    if is_aborted:
        west.connection.refuses_login = True
        west.decide(Action.ABORT, token=west.status.archive.abort_token)
        run(run(west), after=40)
        reconcile_until(west, lambda: west.status.promotion.aborted_by and west.status.promotion.problem)
    assert_repair_is_first(west)
    assert_ccfarchive_reports_it(west)


def test_unclaimed_service_whose_claim_is_refused_names_the_secret():
    old, backup, _ = original(None)
    fence(old)
    site = open_without_bucket(new_cluster(old, backup))
    site.connection.is_down, site.connection.is_read_only = False, True
    reconcile_until(site, lambda: site.status.is_unclaimed)
    site.fail_over("unnamed")
    reconcile_until(site, lambda: site.status.promotion is not None and site.status.promotion.problem)
    assert_repair_is_first(site)
    assert_ccfarchive_reports_it(site)


def test_switchover_whose_handover_is_refused_names_the_secret():
    east, _ = sites()
    commit(east)
    east.switch_over("west")
    reconcile_until(east, lambda: east.status.attempt is not None and east.status.attempt.is_handing_over)
    east.connection.refuses_login = True
    reconcile_until(east, lambda: east.status.reason == "SwitchoverBlocked")
    assert_repair_is_first(east)
    assert_ccfarchive_reports_it(east)


def test_recovery_of_an_unclaimed_service_offers_the_repair_before_the_failover():
    old, backup, _ = original("east")
    fence(old)
    site = open_without_bucket(new_cluster(old, backup))
    site.connection.is_down = False
    reconcile_until(site, lambda: site.status.is_unclaimed)
    site.connection.refuses_login = True
    kill(site)
    reconcile_until(site, lambda: site.status.reason == "ArchiveUnreachable")
    assert_repair_is_first(site)
    assert site.status.next_step.index("ccf failover") < site.status.next_step.index("ccf recovery approve")
