"""The timer replaces a joiner that has acknowledged entries and then rejects them, but not in a loop (rule 38)."""

import pytest

from ccf_operator.api.node_status import AbsenceCause
from ccf_operator.model.durations import Duration
from model.hang_history import WAIT, Setup, network
from model.kubernetes_model import IMAGES
from model.steps.running_service import backups, primary, run_for
from model.zones import opened_in_zones

NEW_IMAGE = IMAGES[1]


def with_stalled_joiners(count=1, *, in_rollout=True, spare_hosts=1):
    """Return a network whose next `count` joiners stop after three entries, and the record of the first."""
    history = network(Setup(agents=False, version="7.0.24", spare_hosts=spare_hosts))
    for _ in range(5):
        history.write()
    history.ccf.next_joiners_get = [3] * count
    if in_rollout:
        history.correct_image(NEW_IMAGE)
    else:
        history.kill(backups(history)[0].pod)
    history.run(45)
    (stalled,) = (record for record in history.status.live_nodes() if record.joined_at is None)
    assert (stalled.absence.cause, stalled.absence.acknowledged) == (AbsenceCause.REJECTS_ENTRIES, 3)
    return history, stalled


def test_rollout_finishes_after_one_joiner_stalls():
    history, _ = with_stalled_joiners()
    history.run(300)
    assert history.is_healthy(), history.status.next_step
    assert {record.image for record in history.status.live_nodes()} == {NEW_IMAGE}


def test_joiner_that_drops_acknowledged_entries_in_an_idle_service_is_replaced():
    """This is the stall of CCF facts §14.6: the primary's last acknowledgement is ahead of the node's ledger."""
    history, stalled = with_stalled_joiners()
    node = history.process(stalled.name)
    node.rejects_entries = True
    node.take(node.log[:-1])
    history.run(2 * WAIT)
    assert stalled.node_id not in primary(history).nodes(), history.status.next_step


def test_stalled_joiner_leaves_first_if_only_its_host_has_room():
    history, stalled = with_stalled_joiners(in_rollout=False, spare_hosts=0)
    history.run(3 * WAIT)
    assert stalled.node_id not in primary(history).nodes(), history.status.next_step
    assert history.status.ready_nodes == "3/3"


def test_replacement_of_a_stalled_joiner_outlasts_a_missed_answer():
    history, stalled = with_stalled_joiners(in_rollout=False)
    while history.status.rollout is None:
        history.step()
    replacement = history.status.nodes[-1].name
    history.process(stalled.name).mute = True
    history.run(WAIT / 2)
    assert stalled.node_id not in primary(history).nodes(), history.status.next_step
    assert history.status.node(replacement).joined_at is not None


def test_joiner_that_copies_a_ledger_slowly_is_kept():
    history, joiner = with_stalled_joiners()
    for _ in range(4):
        history.process(joiner.name).gets += 1
        history.run(WAIT / 2)
    assert history.status.node(joiner.name).absence.cause is AbsenceCause.REJECTS_ENTRIES
    assert history.status.rollout.unhealthy_nodes == []


@pytest.mark.parametrize("is_silent", [False, True])
def test_joiner_that_has_acknowledged_nothing_is_kept(is_silent):
    history = network(Setup(agents=False, version="7.0.24"))
    history.ccf.next_joiners_get = [0]
    history.kill(backups(history)[0].pod)
    history.run(45)
    joiner = history.process(history.status.nodes[-1].name)
    joiner.frozen = is_silent
    history.run(3 * WAIT)
    assert joiner.node_id in primary(history).nodes()


def test_replacement_that_also_stalls_is_kept():
    history, _ = with_stalled_joiners(2, in_rollout=False)
    history.run(5 * WAIT)
    (kept,) = (record for record in history.status.live_nodes() if record.joined_at is None)
    assert f"replace bank {kept.name}" in history.status.required_action.command
    assert "keeps it for a day" in history.status.next_step


def test_rollout_whose_joiners_always_stall_keeps_the_third():
    """Each replacement has the previous image, and works."""
    history, _ = with_stalled_joiners()
    history.ccf.next_joiners_get = [10**6, 3] * 10
    history.run(8 * WAIT)
    assert len(history.status.rollout.unhealthy_nodes) == 2
    (kept,) = (record for record in history.status.live_nodes() if record.image == NEW_IMAGE)
    assert f"replace bank {kept.name}" in history.status.required_action.command
    assert "already replaced several failed nodes" in history.status.next_step


def test_move_whose_new_node_stalls_is_not_repeated():
    """The only Kubernetes node of the new zone is occupied, so the replacement returns to a crowded zone."""
    history = opened_in_zones(3, "aabbc", "Preferred", "Required", without="c")
    history.roll_out(replace_unresponsive_after=Duration("30s"))
    history.ccf.next_joiners_get = [3, 10**6] * 10
    before = history.status.counters.next_node
    for machine in history.cluster.machines.values():
        machine.exists = True
    run_for(history, 240)
    assert history.status.counters.next_node - before == 2
    assert history.status.placement.failure.count == 1
    assert history.status.ready_nodes == "3/3"


def moving_to_a_new_zone():
    """Return a network that has just got its first Kubernetes node in a third zone."""
    history = opened_in_zones(3, "aabbc", "Preferred", "Required", without="c")
    for machine in history.cluster.machines.values():
        machine.exists = True
    return history


def test_move_whose_new_node_is_replaced_on_request_is_not_repeated():
    history = moving_to_a_new_zone()
    history.ccf.next_joiners_get = [0, 10**6] * 10
    run_for(history, 60)
    history.roll_out(replace=[history.status.nodes[-1].name])
    run_for(history, 120)
    assert history.status.ready_nodes == "3/3"
    assert history.status.placement.failure.count == 1


def test_move_whose_new_node_lags_is_not_repeated():
    history = moving_to_a_new_zone()
    history.ccf.next_joiners_get = [0]
    run_for(history, 20)
    new = history.process(history.status.nodes[-1].name)
    trusted_at = len(history.leader().log)
    history.write()
    run_for(history, 10)
    new.gets = trusted_at  # It receives the entry that trusts it, but not the commit that the operator has seen.
    for _ in range(36):
        history.write()
        history.reconcile()
        history.pass_time(20)
    assert history.status.placement.failure.count == 1
