"""A standby notices that the active site stopped archiving, and a switchover checks the standby first."""

import pytest

from ccf_operator.contract.archive import Task
from histories.sites.two_sites import following
from model.site_history import Site, active_site
from model.steps.scenarios import is_awaiting_members, kill, reconcile_until


def advance(site, seconds):
    site.pass_time(seconds)
    for _ in range(4):
        site.reconcile()


def is_ready(site):
    return any(condition.type == "Ready" and condition.status == "True" for condition in site.status.conditions)


def use_missing_image(site):
    site.spec = site.spec.model_copy(update={"image": "registry.example/app:missing", "ccf_version": None})
    site.generation += 1


def refusal_of_switchover(east, to_site):
    nodes = [pod.name for pod in east.processes()]
    east.switch_over(to_site)
    advance(east, 0)
    assert east.decisions[-1].state == "Refused"
    assert [pod.name for pod in east.processes()] == nodes
    return east.decisions[-1].message


def test_standby_is_not_ready_while_the_active_site_does_not_archive():
    east, west = following(1).sites
    east.connection.is_down = True
    advance(west, 90)
    assert is_ready(west)
    advance(west, 40)
    assert (west.status.reason, is_ready(west)) == ("NotFollowing", False)
    assert "Site east has not archived here since 2026-" in west.status.message
    assert "failover" not in west.status.next_step
    east.heal()
    advance(west, 20)
    assert is_ready(west)


def test_failover_is_possible_without_a_heartbeat():
    east, west = following(1).sites
    kill(east)
    east.archive_pods.clear()
    advance(west, 200)
    assert not is_ready(west)
    west.fail_over("east")
    reconcile_until(west, lambda: is_awaiting_members(west))


def test_standby_of_a_release_without_heartbeats_stays_ready():
    east, west = following(1).sites
    east.paused_tasks = {Task.ARCHIVE}
    del east.bucket.objects["archive/-heartbeat"]
    advance(west, 3600)
    assert is_ready(west)


def test_switchover_to_a_mistyped_name_is_refused():
    east, _ = following(1).sites
    assert "but west has" in refusal_of_switchover(east, "wset")


def test_switchover_to_a_deleted_standby_is_refused():
    east, west = following(1).sites
    west.archive_pods.clear()
    advance(east, 61)
    assert "has not acknowledged the archive since" in refusal_of_switchover(east, "west")


def test_switchover_to_a_standby_with_a_missing_image_is_refused():
    east, west = following(1).sites
    use_missing_image(west)
    advance(west, 0)
    assert "its image" in refusal_of_switchover(east, "west")


def test_read_only_standby_is_ready_but_gets_the_service_only_when_it_can_write():
    east = active_site(nodes=1)
    west = Site(east.bucket, "west", 1, standby=True)
    west.connection.is_read_only = True
    reconcile_until(west, lambda: is_ready(west))
    assert "No standby named west" in refusal_of_switchover(east, "west")
    west.heal()
    advance(west, 70)
    east.switch_over("west")
    advance(east, 0)
    assert east.decisions[-1].state == "Applied"
    assert "Warning" not in east.decisions[-1].message


def test_switchover_to_a_release_without_acknowledgements_proceeds_with_a_warning():
    east, west = following(1).sites
    east.switch_over_unchecked("west")
    reconcile_until(east, lambda: east.role != "Active")
    assert "Warning: site west has not shown" in east.decisions[-1].message
    reconcile_until(west, lambda: is_awaiting_members(west))


@pytest.mark.parametrize("reconciles", [0, 2])
def test_new_verdict_on_the_image_does_not_disturb_a_promotion(reconciles):
    _, west = following(1).sites
    [follower] = west.archive_pods.values()
    west.paused_tasks = {Task.CLAIM}
    west.fail_over("east")
    for _ in range(reconciles):
        west.reconcile()
    use_missing_image(west)
    advance(west, 0)
    assert west.role == "Promoting"
    assert follower in west.archive_pods.values()


def test_refilled_bucket_still_requires_an_acknowledgement():
    east, west = following(1).sites
    west.archive_pods.clear()
    east.bucket.objects.clear()
    advance(east, 90)
    assert "No standby named west" in refusal_of_switchover(east, "west")
