"""A cluster that replaces a lost one recovers all that the archive has, and keeps the lost one down."""

from dataclasses import replace

import pytest

from ccf_operator.api.restore_status import RestoredBackup
from ccf_operator.api.spec import Restore
from ccf_operator.contract.archive import Task
from ccf_operator.contract.volume_annotation import read_annotation, write_annotation
from ccf_operator.model.labels import ARCHIVE_ANNOTATION, VOLUME_ANNOTATION
from model.bucket_model import Bucket
from model.ccf_model import last_tx_id
from model.site_history import Site, active_site
from model.site_objects import back_up
from model.steps.restore_steps import (
    asks_for_failover,
    decide,
    head_of,
    new_cluster,
    original,
    recover_without_archiving,
    take_over,
)
from model.steps.scenarios import kill, names, reconcile_until
from model.steps.site_steps import assert_stays_down, change, commit, fence, health, run

with_and_without_site = pytest.mark.parametrize("name", ["east", None])
CAN_STILL_OPEN = "the original network can still open"


def assert_continues(site, ledger):
    """Check that the network serves this ledger, and archives it at the same location under the same name."""
    site.run_to_completion(rounds=6, decides=True)
    end = last_tx_id(commit(site))
    assert site.leader().log[: len(ledger)] == ledger
    assert (head_of(site).tx_id, head_of(site).ownership.owner.name) == (end, site.name)
    assert (site.status.archive is None) == (site.name is None)


@with_and_without_site
@pytest.mark.parametrize("disks", ["older", "of an earlier service", "of an unarchived service", "none"])
def test_takeover_recovers_the_best_ledger_and_the_original_stays_down(name, disks):
    old, backup, ledger = original(name)
    if disks == "of an earlier service":
        kill(old)
        old.run_to_completion()
        ledger = commit(old)
    elif disks == "of an unarchived service":
        ledger = recover_without_archiving(old)
        backup = back_up(old)
    fence(old)
    old.heal()
    if disks == "none":
        new = run(run(new_cluster(old, replace(backup, volumes={}))))
    else:
        new = decide(new_cluster(old, backup), "VolumesFound")
    assert asks_for_failover(new)
    assert f"--fenced-site {name or 'unnamed'}" in new.status.next_step
    assert_continues(take_over(new), ledger)
    assert CAN_STILL_OPEN not in new.status.service.approved_loss
    assert_stays_down(old, "Superseded")


def test_takeover_is_offered_if_the_restored_volumes_are_empty():
    old, backup, ledger = original(None)
    fence(old)
    for volume in backup.volumes.values():
        volume.annotations, volume.generations = {}, {}
    new = run(run(new_cluster(old, backup)))
    assert new.status.reason == "VolumesFound"
    assert_continues(take_over(new), ledger)


def test_takeover_is_offered_if_a_spare_volume_is_from_an_earlier_ccfnetwork():
    old = active_site(None, 3)
    old.roll_out(replace=names(old)[:1])
    old.run_to_completion()
    old.delete_and_apply()
    old.run_to_completion(decides=True)
    ledger = commit(old)
    fence(old)
    assert_continues(take_over(decide(new_cluster(old, back_up(old)), "VolumesFound")), ledger)


@pytest.mark.parametrize(("restore", "is_ranked"), [({}, True), ({"archive": {}}, True), ({"backup": "monday"}, False)])
def test_restored_backup_is_ranked_with_the_archive_unless_it_was_chosen(restore, is_ranked):
    old, backup, ledger = original(None)
    fence(old)
    for volume in backup.volumes.values():
        annotation = read_annotation(volume.annotations[VOLUME_ANNOTATION])
        annotation.backup = RestoredBackup(name="monday")
        volume.annotations[VOLUME_ANNOTATION] = write_annotation(annotation)
    new = new_cluster(old, backup)
    source = old.archive.spec.destination.model_dump(by_alias=True, exclude_defaults=True)
    change(new, restore=Restore.model_validate({"source": source, **restore}))
    attempt = take_over(decide(new, "VolumesFound")).status.attempt
    assert (max(found.tx_id for found in attempt.candidates) == last_tx_id(ledger)) == is_ranked


def test_older_disks_need_an_approval_if_the_bucket_fails_after_the_claim():
    old, backup, ledger = original(None)
    fence(old)
    new = decide(new_cluster(old, backup), "VolumesFound")
    new.fail_over("unnamed")
    reconcile_until(new, lambda: new.status.promotion and new.status.promotion.claimed_at)
    new.connection.is_down = True
    assert run(run(new), after=60).status.reason == "ApprovalRequired"
    assert str(last_tx_id(ledger)) in str(new.status.attempt.possible_loss)


def test_network_without_a_site_can_repeat_a_failover_that_has_expired():
    old, backup, ledger = original(None)
    fence(old)
    new = decide(new_cluster(old, backup), "VolumesFound")
    new.connection.is_down = True
    run(take_over(new), after=3700).heal()
    assert health(run(run(new, after=30))) == ("Creating", "NotFollowing", "Stalled")
    assert_continues(take_over(new), ledger)


@with_and_without_site
@pytest.mark.parametrize("has_disks", [False, True])
def test_clone_of_a_running_network_writes_nothing_without_a_failover(name, has_disks):
    old, backup, _ = original(name)
    clone = new_cluster(old, backup if has_disks else replace(backup, volumes={}))
    clone.connection.requests.clear()
    clone.run_to_completion(decides=True)
    assert clone.connection.requests["GET"] > 0
    assert (clone.connection.requests["PUT"], health(run(old))) == (0, ("Running", "Running", "Ready"))


@with_and_without_site
def test_failover_of_a_clone_expires_if_the_idle_original_still_serves(name):
    old, backup, _ = original(name)
    clone = decide(new_cluster(old, backup), "VolumesFound")
    clone.fail_over(clone.status.archive.active_site)
    for _ in range(25):
        old.pass_time(1)
        clone.reconcile()
    assert "is not fenced" in clone.decisions[-1].message
    assert run(old).is_healthy()


@with_and_without_site
def test_creating_a_network_does_not_wait_for_its_bucket(name):
    site = Site(Bucket(), name, 1)
    site.paused_tasks = set(Task)
    site.run_to_completion()
    assert site.is_healthy()


@pytest.mark.parametrize("is_noticed", [False, True])
def test_failover_for_an_empty_service_is_refused_once_the_members_have_opened_it(is_noticed):
    old, backup, _ = original("east")
    new = run(run(new_cluster(old, replace(backup, volumes={}))))
    new.fail_over("east")
    prepared = new.decisions.pop()
    new.open()
    new.write()
    if is_noticed:
        run(new)
    new.decisions.append(prepared)
    assert (run(new).decisions[0].state, new.is_healthy()) == ("Refused", True)


@with_and_without_site
@pytest.mark.parametrize("was_applied_again", [False, True])
def test_restore_to_a_new_prefix_warns_that_the_original_can_still_open(name, was_applied_again):
    old, backup, _ = original(name)
    new = new_cluster(old, backup)
    for volume in new.cluster.claims.values():
        volume.annotations.pop(ARCHIVE_ANNOTATION, None)
    new.change_destination(Bucket())
    if was_applied_again:
        decide(new, "VolumesFound").delete_and_apply()
    assert decide(new, "VolumesFound").status.reason == "ApprovalRequired"
    assert CAN_STILL_OPEN in str(new.status.attempt.possible_loss)


@with_and_without_site
@pytest.mark.parametrize("loses_status", [False, True])
def test_stopped_clone_opens_with_an_unused_prefix(name, loses_status):
    old, backup, _ = original(name)
    clone = decide(new_cluster(old, backup), "VolumesFound")
    if loses_status:
        clone.lose_status()
        decide(clone, "VolumesFound")
    assert "unused prefix" in clone.status.next_step
    clone.change_destination(Bucket())
    clone.run_to_completion(rounds=6, decides=True)
    assert CAN_STILL_OPEN in clone.status.service.approved_loss
    assert health(run(run(clone), after=120)) == health(run(old)) == ("Running", "Running", "Ready")


def test_copy_without_a_ccfarchive_needs_an_approval():
    old = active_site(None, 3)
    new = new_cluster(old, back_up(old))
    new.archive = None
    assert decide(new, "VolumesFound").status.reason == "ApprovalRequired"


@with_and_without_site
def test_cluster_that_was_restored_with_its_status_is_led_to_the_failover(name):
    old, backup, ledger = original(name)
    fence(old)
    new = new_cluster(old, backup)
    new.restore_status(backup.status)
    new.run_to_completion(rounds=4, decides=True)
    assert asks_for_failover(new)
    assert_continues(take_over(new), ledger)


def test_takeover_without_conditional_writes_warns_that_the_original_can_still_open():
    old, backup, ledger = original(None)
    fence(old)
    old.bucket.has_conditional_writes = False
    new = take_over(run(run(new_cluster(old, replace(backup, volumes={})))))
    assert (new.status.reason, CAN_STILL_OPEN in new.status.message) == ("ApprovalRequired", True)
    assert_continues(new, ledger)


@with_and_without_site
def test_only_a_site_warns_after_15_minutes_without_its_bucket(name):
    def warnings():
        [recoverable] = (condition for condition in site.status.conditions if condition.type == "Recoverable")
        assert recoverable.status == "True"
        return {"next recovery would wait" in text for text in (site.status.message, recoverable.message)}

    site, _, _ = original(name)
    site.connection.is_down = True
    run(run(site), after=800).archive_pods.clear()
    assert warnings() == {False}
    run(run(site), after=100)
    assert warnings() == {name is not None}
    site.heal()
    run(site)
    assert warnings() == {False}
