"""A service that was restored without access to the bucket keeps serving, unless it has a rival."""

import pytest

from ccf_operator.backup.archive.claiming import claim
from model.bucket_model import Bucket, Connection
from model.ccf_model import last_tx_id
from model.steps.restore_steps import (
    asks_for_failover,
    head_of,
    new_cluster,
    open_without_bucket,
    original,
    take_over,
)
from model.steps.scenarios import is_awaiting_members, kill, reconcile_until
from model.steps.site_steps import assert_stays_down, commit, fence, run
from support.backups.archive_logs import failover


def restored(name="east", lost_cluster="did nothing"):
    old, backup, _ = original(name)
    if "recovery" in lost_cluster:
        kill(old)
        reconcile_until(old, lambda: is_awaiting_members(old))
    if "finished" in lost_cluster:
        old.run_to_completion()
        run(old)._give_up_all()
    if lost_cluster == "is cut off":
        old.connection.is_down = True
    else:
        fence(old)
    return old, open_without_bucket(new_cluster(old, backup))


def repair(site):
    site.heal()
    return run(run(site, after=40))


@pytest.mark.parametrize("name", ["east", None])
@pytest.mark.parametrize("lost_cluster", ["did nothing", "began a recovery", "finished a recovery"])
def test_service_writes_nothing_until_a_failover_keeps_its_ledger(name, lost_cluster):
    old, new = restored(name, lost_cluster)
    primary, objects, archived = new.leader(), dict(new.bucket.objects), head_of(new)
    assert (repair(new).leader(), new.bucket.objects) == (primary, objects)
    assert asks_for_failover(new)
    assert f"service {archived.service[:8]} up to at least {archived.tx_id}" in str(new.status.archive.possible_loss)

    ledger = commit(take_over(new))
    assert (new.leader(), new.status.required_action) == (primary, None)
    assert (head_of(new).service, head_of(new).tx_id) == (new.status.service.public_key, last_tx_id(ledger))
    assert (new.status.archive is None) == (name is None)
    assert_stays_down(old, "Superseded")


def test_service_keeps_serving_after_its_status_is_lost():
    _, new = restored(lost_cluster="began a recovery")
    new.lose_status()
    assert repair(new).leader() is not None
    assert new.status.archive.token is not None


def test_service_keeps_serving_when_it_gets_a_site_name():
    _, new = restored(None)
    repair(new).archive.spec.site = "north"
    assert repair(new).leader() is not None


def test_original_at_the_previous_location_does_not_stop_the_service_after_its_failover():
    _, new = restored(lost_cluster="began a recovery")
    (replica := Bucket()).put_copies(new.bucket.objects)
    new.change_destination(replica)
    assert run(take_over(repair(new)), after=60).leader() is not None


def test_failover_keeps_the_ledger_of_a_service_that_has_crashed_since():
    _, new = restored(lost_cluster="finished a recovery")
    ledger = list(repair(new).leader().log)
    kill(new)
    assert asks_for_failover(run(new))
    take_over(new).run_to_completion(decides=True)
    assert new.leader().log[: len(ledger)] == ledger


@pytest.mark.parametrize("is_read_first", [False, True])
@pytest.mark.parametrize("rival", ["claims", "confirms a quorum", "is another network"])
def test_rival_stops_the_service(rival, is_read_first):
    old, new = restored(lost_cluster="is cut off" if "quorum" in rival else "did nothing")
    if is_read_first:
        assert repair(new).leader() is not None
    if rival == "is another network":
        order = failover().model_copy(update={"fenced_epoch": head_of(new).ownership.epoch})
        claim(order, Connection(new.bucket).open_log())
    else:
        repair(old)
    assert (repair(new).role, new.leader()) == ("Superseded", None)


def test_original_under_another_site_name_stops_the_service():
    old, backup, _ = original("east")
    fence(old)
    new = new_cluster(old, backup)
    new.archive.spec.site = "north"
    assert repair(open_without_bucket(new)).role == "Superseded"


def test_failover_names_the_branch_of_a_stopped_service():
    old, new = restored()
    branch = f"service {new.status.service.public_key[:8]} up to at least {last_tx_id(new.leader().log)}"
    old.run_to_completion()
    fence(run(old))
    assert branch in str(repair(new).status.archive.possible_loss)
    assert branch in str(take_over(new).status.attempt.possible_loss)


def test_approval_names_the_archived_branch_that_a_stopped_service_replaces():
    old, new = restored(lost_cluster="is cut off")
    end = last_tx_id(commit(repair(old)))
    fence(old)
    attempt = take_over(repair(new)).status.attempt
    assert attempt.reason == "ApprovalRequired"
    assert f"service {old.status.service.public_key[:8]} up to at least {end}" in str(attempt.possible_loss)
