"""The old PVCs of a site are surplus only if it has handed their whole ledger over, and holds a later service."""

from unit.simulation.site_steps import assert_follows, assert_recovers, commit, replaced, run, sites


def surplus(site):
    listed = run(run(site)).status.surplus_claims
    return set(listed.names) if listed is not None else set()


def test_old_pvcs_are_listed_once_the_other_site_has_archived_its_service():
    east, west = sites()
    old, ledger = set(east.cluster.claims), commit(east)
    east.switch_over("west")
    assert surplus(east) == set()
    run(west)
    assert surplus(east) == set()
    assert_recovers(west, ledger)
    run(west)
    assert surplus(east) == old
    east.connection.is_down = True
    assert surplus(east) == set()


def test_old_pvcs_of_a_failover_are_not_listed():
    east, _ = replaced()
    assert surplus(east) == set()
    assert_follows(east)
