"""The status explains why another network owns the archive, and what to do with this one."""

from dataclasses import replace

import pytest

from model.steps.restore_steps import decide, new_cluster, original, take_over
from model.steps.scenarios import reconcile_until
from model.steps.site_steps import fence, replaced, run
from support.domain.given_archive import status_after

ORIGINAL = "the original network, from which this one was restored"
EXPECTED = "the expected step before a failover"


def ccfarchive_message(site):
    return status_after(network=site.status, pods=[]).conditions[0].message


@pytest.mark.parametrize("name", ["east", None])
def test_restored_network_reports_a_readable_archive_that_its_original_owns(name):
    old, backup, _ = original(name)
    fence(old)
    new = decide(new_cluster(old, backup), "VolumesFound")
    for message in (new.status.message, ccfarchive_message(new)):
        assert "The archive is readable" in message
        assert ORIGINAL in message
    assert EXPECTED in new.status.message


def test_second_copy_does_not_call_the_first_copy_its_original():
    old, backup, _ = original(None)
    fence(old)
    first = take_over(decide(new_cluster(old, backup), "VolumesFound"))
    second = decide(new_cluster(first, backup), "VolumesFound")
    assert second.status.reason == "Superseded"
    assert ORIGINAL not in second.status.message + ccfarchive_message(second)
    assert "is not the one from which this one was restored" in second.status.message
    assert EXPECTED not in second.status.message


def test_empty_network_reports_that_another_owner_is_expected():
    old, backup, _ = original(None)
    fence(old)
    new = run(run(new_cluster(old, replace(backup, volumes={}))))
    assert "The archive is readable" in new.status.message
    assert EXPECTED in new.status.message


def test_replaced_network_without_a_site_must_keep_its_pvcs_before_it_is_deleted():
    old, backup, _ = original(None)
    fence(old)
    take_over(decide(new_cluster(old, backup), "VolumesFound"))
    old.heal()
    reconcile_until(old, lambda: old.status.reason == "Superseded" and not any(old.status.live_nodes()))
    advice = old.status.next_step
    assert advice.index("Keep this network stopped, and keep its PVCs") < advice.index("delete the CCFNetwork")
    assert "standby" not in advice
    assert EXPECTED not in old.status.message


def test_replaced_site_is_offered_to_become_a_standby_that_keeps_its_pvcs():
    east, _ = replaced(standby=False)
    reconcile_until(east, lambda: east.status.reason == "Superseded" and not any(east.status.live_nodes()))
    _, command, note, *_ = east.status.next_step.splitlines()
    assert "keeps the old PVCs" in note
    assert '"standby": true' in command
