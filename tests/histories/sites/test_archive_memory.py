"""The volumes and the archive decide the role of a site, whatever happens to its status and its manifests."""

from dataclasses import replace

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.site_status import Promotion, SiteRole
from ccf_operator.api.spec import Recovery
from ccf_operator.backup.archive.claiming import claim
from ccf_operator.contract.archive import Result
from ccf_operator.domain.effects import RememberArchive
from ccf_operator.model.labels import ARCHIVE_ANNOTATION
from model.archive_pods import ArchivePod
from model.bucket_model import Bucket, Connection
from model.site_history import active_site
from model.steps.scenarios import is_awaiting_members, kill, reconcile_until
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
from support.backups.archive_logs import failover

SERVING = ("Running", "Running", "Ready")


def annotate(site, text):
    for name, volume in site.cluster.claims.items():
        site.cluster.annotate_claim(name, volume.uid, text, ARCHIVE_ANNOTATION)


def upgrade(site):
    """Leave only what release 0.3.0 records."""
    annotate(site, None)
    site.status.archive.memory = site.status.archive.settings = None
    site.archive = replace(site.archive, service=site.status.service.public_key)
    site.archive_pods.clear()


def move(*moved, to):
    for site in moved:
        site.change_destination(to)
        run(run(site))


@pytest.mark.parametrize("evidence", ["annotation", "unreadable annotation", "spec.standby"])
def test_replaced_site_that_is_applied_before_its_ccfarchive_does_not_recover(evidence):
    east, _ = replaced(standby=evidence == "spec.standby")
    archive = east.archive
    east.archive = None
    east.delete_and_apply()
    if evidence != "annotation":
        annotate(east, None if evidence == "spec.standby" else "{")
    run(east).decide(Action.ADOPT, token=east.status.orphaned_volumes.token)
    assert_stays_down(east, "ArchiveUnreachable")
    east.archive = archive
    assert_stays_down(east, "Following" if east.spec.standby else "Superseded")


def test_volume_with_the_memory_of_a_later_release_is_not_adopted():
    east, _ = sites()
    east.delete_and_apply()
    annotate(east, '{"version": 2}')
    run(east).decide(Action.ADOPT, token=east.status.orphaned_volumes.token)
    assert "archive annotation version 2" in run(east).decisions[0].message


def test_service_that_was_opened_without_a_claim_stops_when_it_finds_the_takeover():
    east, _ = replaced()
    archive = east.archive
    east.archive = None
    adopt_as_another_network(east, "copy").run_to_completion(rounds=5, decides=True)
    assert east.leader() is not None
    east.archive = archive
    assert_follows(run(run(east)))


@pytest.mark.parametrize("is_released", [False, True])
@pytest.mark.parametrize("content", ["nothing", "another archive"])
def test_wrong_content_at_the_same_location_permits_no_recovery(content, is_released):
    east, _ = replaced()
    if is_released:
        upgrade(east)
    east.bucket.objects = {} if content == "nothing" else active_site("north", 1).bucket.objects
    assert_stays_down(east, "ArchiveUnreachable")


def test_bucket_that_was_rolled_back_permits_no_recovery():
    east, _ = sites()
    before = dict(east.bucket.objects)
    kill(east)
    east.run_to_completion()
    fence(run(east))
    east.bucket.objects = before
    assert_stays_down(east, "ArchiveUnreachable")


@pytest.mark.parametrize("loss", ["status", "old status", "network"])
def test_superseded_site_stays_so_without_its_status_and_its_bucket(loss):
    east, _ = replaced(standby=False)
    before = east.status
    run(run(east)).bucket.objects.clear()
    {"status": east.lose_status, "old status": lambda: east.restore_status(before), "network": east.delete_and_apply}[
        loss
    ]()
    if (found := run(east).status.orphaned_volumes) is not None:
        east.decide(Action.ADOPT, token=found.token)
    assert_stays_down(east, "Superseded")


def test_superseded_site_becomes_a_standby_only_after_its_volumes_are_marked():
    east, _ = replaced()
    east.refused = frozenset({RememberArchive})
    assert_stays_down(east, "Superseded")
    east.heal()
    assert_follows(run(run(east, after=60)))


def test_old_superseded_status_does_not_stop_the_service_after_failing_back():
    east, west = replaced(standby=False)
    before = run(run(east)).status
    ledger = commit(west)
    fence(west)
    east.fail_over("west")
    assert_recovers(east, ledger)
    run(east).restore_status(before)
    assert health(run(east)) == SERVING


@pytest.mark.parametrize("still_archives", [False, True])
def test_site_that_an_earlier_release_promoted_keeps_serving_after_the_next_upgrade(still_archives):
    _, west = replaced()
    annotate(west, west.status.archive.memory.model_copy(update={"active_site": "east"}).model_dump_json())
    west.status.archive.memory = None
    if not still_archives:
        west.archive = west.status.archive = None
    assert health(run(west)) == SERVING


@pytest.mark.parametrize("is_copied", [False, True])
def test_network_without_a_site_obeys_a_takeover(is_copied):
    old = active_site(None, 1)
    fence(old)
    assert claim(failover(), Connection(old.bucket).open_log()).result is Result.DONE
    assert_stays_down(adopt_as_another_network(old, "copy") if is_copied else old, "Superseded")


def test_returning_site_recognises_its_archive_at_the_new_location():
    east, west = replaced()
    move(west, to=(new := Bucket()))
    east.bucket.objects.clear()
    move(east, to=new)
    assert_follows(run(east))


def test_reverted_move_neither_stops_the_service_nor_offers_a_failover():
    east, west = sites()
    move(east, west, to=Bucket())
    ledger = commit(east)
    fence(east)
    run(west).fail_over("east")
    assert_recovers(west, ledger)
    run(west)
    assert_follows(run(run(east)))
    move(west, east, to=east.bucket)
    assert health(west) == SERVING
    assert (east.status.reason, east.status.archive.token) == ("NotFollowing", None)


def test_standby_that_was_left_behind_cannot_take_over_until_the_archive_returns():
    east, west = sites()
    west.fail_over("east")
    move(east, to=Bucket())
    assert (run(west).decisions[0].state, west.status.archive.token) == ("Refused", None)
    assert "has moved the archive" in west.status.message
    move(east, to=east.bucket)
    run(run(east, after=15))
    assert_follows(run(west))


def test_failover_at_a_location_that_was_not_closed_is_found_before_a_recovery():
    east, west = sites()
    east.connection.is_down = True
    move(east, to=Bucket())
    east.switch_over("west")
    assert "being moved" in run(east).decisions[0].message
    fence(east)
    west.fail_over("east")
    run(west)
    assert_stays_down(east, "ArchiveUnreachable")
    east.heal()
    objects = east.bucket.objects
    east.bucket.objects = {}
    assert_stays_down(east, "ArchiveUnreachable")
    east.bucket.objects = objects
    assert_stays_down(east, "NotFollowing")
    assert east.status.archive.token is None


@pytest.mark.parametrize("how", ["stopped", "copied"])
def test_failover_warns_if_the_active_site_would_not_notice_it(how):
    east, west = sites()
    assert "without this destination" not in str(west.status.archive.possible_loss)
    west.fail_over("east")
    unwarned = west.decisions.pop()
    if how == "stopped":
        change(east, standby=None)
        east.archive = None
        assert run(run(east)).status.archive is None
        assert not any(ARCHIVE_ANNOTATION in volume.annotations for volume in east.cluster.claims.values())
    else:
        (copy := Bucket()).objects.update(east.bucket.objects)
        move(west, to=copy)
    assert "without this destination" in str(run(west).status.archive.possible_loss)
    west.decisions.append(unwarned)
    assert "token" in run(west).decisions[0].message
    kill(east)
    reconcile_until(east, lambda: is_awaiting_members(east))


def test_site_recovers_after_it_has_given_up_closing_its_previous_location():
    east, _ = sites()
    east.connection.is_down = True
    move(east, to=Bucket())
    kill(run(east, after=901))
    reconcile_until(east, lambda: is_awaiting_members(east))


def test_rolled_back_bucket_does_not_stop_an_upgraded_site():
    east, west = replaced()
    ledger = commit(west)
    before = dict(east.bucket.objects)
    fence(west)
    run(run(east)).fail_over("west")
    assert_recovers(east, ledger)
    run(east)
    upgrade(east)
    assert run(run(east)).status.archive.memory.epoch >= 2
    east.bucket.objects = before
    assert health(run(run(east, after=120))) == SERVING


def test_site_that_an_earlier_release_superseded_stays_so():
    east, _ = replaced(standby=False)
    old = east.status.archive.memory.model_dump_json()
    assert run(run(east)).role == "Superseded"
    annotate(east, old)
    east.status.archive.memory = None
    east.bucket.objects.clear()
    assert run(east).role == "Superseded", east.status.message


def test_volumes_without_a_memory_accept_a_corrected_destination():
    east, _ = sites()
    east.delete_and_apply()
    annotate(east, None)
    east.change_destination(Bucket())
    east.connections[-1].is_down = True
    run(east).decide(Action.ADOPT, token=east.status.orphaned_volumes.token)
    run(run(east))
    move(east, to=east.bucket)
    assert is_awaiting_members(run(east, after=60)), east.status.message


def test_location_stays_open_until_the_new_one_has_caught_up(monkeypatch):
    east, west = sites()
    (copy := Bucket()).objects.update(east.bucket.objects)
    commit(east)
    run(west)
    monkeypatch.setattr(ArchivePod, "_ship", lambda *_: None)  # The backlog is still being uploaded.
    move(east, to=copy)
    fence(east)
    assert run(west).status.archive.token is not None


def test_claim_on_an_ancestor_at_another_location_stops_no_service():
    east, west = sites()
    ledger = commit(east)
    east.connection.is_down = True
    move(east, to=(new := Bucket()))
    run(east, after=901)
    fence(east)
    reconcile_until(east, lambda: is_awaiting_members(east))
    fence(east)
    run(west).fail_over("east")
    assert_recovers(west, ledger)
    commit(west)
    move(west, to=new)
    assert health(west) == SERVING, west.status.message


@pytest.mark.parametrize("elsewhere", [False, True])
def test_standby_takes_over_after_archiving_has_resumed_in_an_empty_location(elsewhere):
    east, west = sites()
    for _ in range(2):
        kill(east)
        east.run_to_completion()
    run(west)
    archive = east.archive
    east.archive = None
    change(east, standby=None)
    assert run(run(east)).status.archive is None
    east.archive = archive
    east.bucket.objects.clear()
    move(east, west, to=Bucket() if elsewhere else east.bucket)
    ledger = commit(east)
    run(west, after=60)
    fence(east)
    west.fail_over("east")
    assert_recovers(west, ledger)


def test_failover_of_a_superseded_site_continues_after_an_upgrade():
    east, west = replaced(standby=False)
    ledger = commit(west)
    fence(west)
    upgrade(run(run(east)))
    site = east.status.archive
    site.promotion = Promotion(decision="back", from_site="west", fenced_epoch=site.epoch)
    site.role = SiteRole.ACTIVE
    site.active_site = "east"
    east.run_to_completion(rounds=6, decides=True)
    assert_recovers(east, ledger)


def test_new_address_of_the_same_bucket_does_not_close_the_archive():
    east, _ = sites()
    east.archive.spec.destination.s3.endpoint = "https://alias.example"
    for _ in range(8):
        east.reconcile()
        assert Connection(east.bucket).open_log().refresh_head().ownership.owner.departure is None
    kill(east)
    reconcile_until(east, lambda: is_awaiting_members(east))


def test_waiting_recovery_without_a_site_obeys_a_takeover():
    old = active_site(None, 1)
    change(old, recovery=Recovery(mode="Manual"))
    kill(old)
    reconcile_until(old, lambda: old.status.reason == "ApprovalRequired")
    log = Connection(old.bucket).open_log()
    order = failover().model_copy(update={"fenced_epoch": log.refresh_head().ownership.epoch})
    assert claim(order, log).result is Result.DONE
    run(old, after=86_400).run_to_completion(rounds=1, decides=True)
    assert not is_awaiting_members(run(old))
    assert old.role == "Superseded"


def test_older_bucket_of_the_same_active_site_permits_no_failover():
    east, west = replaced(standby=False)
    commit(west)
    before = dict(east.bucket.objects)
    fence(west)
    run(run(east)).fail_over("west")
    east.run_to_completion(rounds=6)
    ledger = commit(east)
    fence(east)
    run(run(west)).fail_over("east")
    assert_recovers(west, ledger)
    run(west)
    run(run(east))
    fence(west)
    east.bucket.objects = before
    for _ in range(2):
        run(east, after=60).fail_over("west")
        assert_stays_down(east, "NotFollowing")


@pytest.mark.parametrize(
    ("standby", "reason", "warning"),
    [(False, "ApprovalRequired", "fork"), (True, "ArchiveUnreachable", "two services can commit")],
)
def test_recreated_pvcs_and_an_emptied_location_warn_of_a_fork(standby, reason, warning):
    east, _ = replaced(standby=standby)
    east.bucket.objects.clear()
    east.delete_and_apply()
    for volume in east.cluster.claims.values():
        volume.annotations = {}
    run(east).make_requested_decision()
    assert_stays_down(east, reason)
    assert warning in east.status.message + east.status.next_step


def test_restored_backup_is_still_chosen_after_an_expired_failover():
    east, west = replaced(standby=False)
    restored = east.status.service.public_key
    fence(west)
    annotate(east, None)
    run(adopt_as_another_network(east, "backup")).connection.is_down = True
    east.fail_over("west")
    run(run(east), after=3700).heal()
    run(run(east, after=30)).fail_over("west")
    assert run(run(east), after=30).status.attempt.base_service == restored


def test_service_that_was_opened_without_a_claim_is_not_stopped_by_its_own_predecessor():
    east, _ = sites()
    archive = east.archive
    east.archive = None
    adopt_as_another_network(east, "copy").run_to_completion(rounds=5, decides=True)
    east.archive = archive
    assert health(run(run(east))) == SERVING


def test_recreated_network_carries_the_identity_to_an_emptied_location():
    east, west = replaced()
    run(run(east))
    west.delete_and_apply()
    west.bucket.objects.clear()
    west.run_to_completion(rounds=6, decides=True)
    run(west)
    assert_follows(run(east, after=70))
