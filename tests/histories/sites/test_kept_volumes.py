"""A site that has lost the service names the PVCs that may hold the only copy of lost transactions."""

from ccf_operator.model.labels import VOLUME_ANNOTATION
from model.steps.restore_steps import decide, new_cluster, original
from model.steps.scenarios import reconcile_until
from model.steps.site_steps import commit, fence, replaced, run, sites

ONLY_COPY = "may hold the only copy of lost transactions"


def assert_keeps(site, volumes):
    """Check that the status names exactly these PVCs with their generation, and offers none for deletion."""
    message = site.status.message
    assert {name for name in site.cluster.claims if f"{name} (gen-0)" in message} == volumes, message
    assert ONLY_COPY in message
    assert "docs/runbooks/find-out-what-was-lost.md" in message
    assert (site.status.unused_claims, site.status.surplus_claims) == (None, None)


def old_volumes(site):
    return {name for name, volume in site.cluster.claims.items() if VOLUME_ANNOTATION in volume.annotations}


def test_superseded_site_names_its_pvcs():
    old, backup, _ = original(None)
    fence(old)
    new = decide(new_cluster(old, backup), "VolumesFound")
    assert ONLY_COPY not in new.status.message  # Its failover recovers these volumes.
    new.fail_over("unnamed")
    run(run(new), after=30)
    old.heal()
    reconcile_until(old, lambda: old.status.reason == "Superseded")
    assert_keeps(old, set(old.cluster.claims))


def test_standby_names_its_old_pvcs_after_a_failover():
    east, _ = replaced()
    assert run(run(east)).status.reason == "Following"
    assert set() < old_volumes(east) < set(east.cluster.claims)
    assert_keeps(east, old_volumes(east))


def test_standby_with_a_lost_status_still_names_its_old_pvcs():
    east, _ = replaced()
    run(run(east)).lose_status()
    assert_keeps(run(run(east)), old_volumes(east))


def test_standby_names_an_old_pvc_whose_annotation_is_unreadable():
    east, _ = replaced()
    name = min(old_volumes(run(run(east))))
    east.cluster.claims[name].annotations[VOLUME_ANNOTATION] = "{"
    assert name in run(east).status.message
    assert f"{name} (gen-" not in east.status.message


def test_site_names_no_pvc_during_or_after_a_switchover():
    east, west = sites()
    commit(east)
    east.switch_over("west")
    run(run(east))
    assert {"HandedOver", "AwaitingTakeover"} <= {status.reason for status in east.statuses}
    assert not any(ONLY_COPY in status.message for status in (*east.statuses, west.status))
