"""The old PVCs of a site are surplus only if it has handed their whole ledger over, and holds a later service."""

from ccf_operator.api.decision import Action
from ccf_operator.domain.effects import CreateNode
from model.steps.scenarios import reconcile_until
from model.steps.site_steps import assert_follows, assert_recovers, commit, replaced, run, sites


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


def test_handed_over_pvcs_are_not_listed_if_the_other_site_dropped_transactions():
    east, west = sites()
    west.spec = west.spec.model_copy(update={"recovery": type(west.spec.recovery)(mode="Manual")})
    commit(east)
    ledger = commit(east)
    east.switch_over("west")
    run(run(east))
    west.refused = frozenset({CreateNode})
    reconcile_until(west, lambda: west.status.attempt is not None)
    volume = west.status.attempt.candidates[0].volume
    del west.cluster.claims[volume].generations[0].entries[-1:]
    west.refused = frozenset()
    west.decide(Action.PIN, volume=volume)
    run(west).make_requested_decision()
    west.run_to_completion(rounds=6, decides=True)
    run(west)
    assert ledger[-1] not in west.leader().log
    assert surplus(east) == set()


def test_pvcs_are_listed_after_switching_back():
    east, west = sites()
    old, ledger = set(east.cluster.claims), commit(east)
    east.switch_over("west")
    run(run(east))
    assert_recovers(run(west), ledger)
    ledger = commit(run(west))
    run(run(east))
    west.switch_over("east")
    run(run(west))
    assert_recovers(run(east), ledger)
    run(east, after=east.spec.storage.scrub_interval.total_seconds())
    run(east)
    assert surplus(east) == old
