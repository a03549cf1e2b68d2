"""The operator replaces a node that takes no part in the service, and only such a node (rules 38 and 39)."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest

from ccf_operator.api.status import Phase
from ccf_operator.domain.decide import decide
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.volumes.reuse import unused_volumes
from ccf_operator.model.durations import Duration
from model import governed, hang_history
from model.cloud import production_network
from model.kubernetes_model import IMAGE, IMAGES
from model.steps.running_service import backups, primary, run_for
from model.steps.scenarios import opened


def hang_and_delete(history, node):
    history.hang_disk(node.pod)
    history.delete_by_hand(node.pod)


FAULTS = {
    "hung process": lambda _, node: setattr(node, "frozen", True),
    "hung disk": lambda history, node: history.hang_disk(node.pod),
    "stays terminating": hang_and_delete,
    "dead host": lambda history, node: history.cluster.power_off(history.cluster.pods[node.pod].machine),
    "cut off": lambda _, node: setattr(node, "side", 1),
    "one-way loss": lambda _, node: setattr(node, "drops_outgoing", True),
    "rejects entries": lambda _, node: setattr(node, "rejects_entries", True),
}


def with_fault(fault="hung process", history=None, *, of_primary=False):
    history = history or production_network("aabbcc")
    history.watch()
    node = primary(history) if of_primary else backups(history)[0]
    FAULTS[fault](history, node)
    history.pass_time(1)
    history.write()
    return history, node


def change_spec(history, **fields):
    history.spec = history.spec.model_copy(update=fields)
    history.generation += 1


def new_nodes_within(history, seconds):
    before = history.status.counters.next_node
    run_for(history, seconds)
    return history.status.counters.next_node - before


def assert_replaced(history, node):
    assert node.node_id not in primary(history).nodes(), history.status.next_step
    assert history.is_healthy(), (history.status.message, history.status.next_step)
    history.check_nothing_is_lost()


def with_removed_node_on_a_hung_disk():
    history, node = with_fault("hung disk")
    run_for(history, 420)
    assert_replaced(history, node)
    assert node.alive
    return history, node


@pytest.mark.parametrize(
    ("fault", "of_primary"), [*((fault, False) for fault in FAULTS), ("hung process", True), ("hung disk", True)]
)
def test_failed_node_is_replaced_after_five_minutes(fault, of_primary):
    history, node = with_fault(fault, of_primary=of_primary)
    assert new_nodes_within(history, 270) == 0
    assert not history.status.node(node.pod).serving
    assert history.status.placement.survives_host_loss is False
    assert new_nodes_within(history, 150) == 1
    assert_replaced(history, node)


@pytest.mark.parametrize("fault", FAULTS)
def test_advised_command_replaces_a_failed_node_while_the_timer_is_off(fault):
    history, node = with_fault(fault)
    history.roll_out(replace_unresponsive_after=Duration("0s"))
    assert new_nodes_within(history, 400) == 0
    assert f"replace bank {node.pod}" in history.status.required_action.command
    history.roll_out(replace=[node.pod])
    run_for(history, 90)
    assert_replaced(history, node)


@pytest.mark.parametrize("is_busy", [False, True])
def test_node_that_only_the_operator_cannot_reach_is_kept(is_busy):
    history = production_network("aabbcc")
    history.watch()
    node = backups(history)[0]
    node.mute = True
    for _ in range(10):
        if is_busy:  # The node falls further behind, but it advances.
            node.gets = len(node.log) + 1
            history.write()
            history.write()
        assert new_nodes_within(history, 45) == 0
        assert is_busy or history.status.node(node.pod).absence is None


def test_node_that_returns_restarts_the_wait():
    history, node = with_fault()
    for frozen, seconds in [(True, 240), (False, 10), (True, 240)]:
        node.frozen = frozen
        assert new_nodes_within(history, seconds) == 0


def test_outage_of_all_nodes_restarts_the_wait():
    history, _ = with_fault("cut off")
    run_for(history, 60)
    leader = primary(history)
    leader.side = 2
    run_for(history, 400)
    leader.side = 0
    assert new_nodes_within(history, 200) == 0


def test_nothing_is_replaced_while_the_others_are_no_reliable_quorum():
    history, _ = with_fault()
    leader = primary(history).pod
    history.cluster.machines[history.cluster.pods[leader].machine].cut = True
    history.delete_by_hand(leader)  # It keeps running until its kubelet returns.
    assert new_nodes_within(history, 420) == 0


def test_paused_rollout_keeps_a_failed_node_and_says_so():
    history, _ = with_fault()
    history.roll_out(paused=True)
    assert new_nodes_within(history, 420) == 0
    assert "rollout resume" in history.status.required_action.command


def test_failed_node_is_replaced_although_the_new_image_does_not_start():
    history, node = with_fault()
    run_for(history, 60)
    change_spec(history, image="ccf:typo")
    run_for(history, 400)
    assert node.node_id not in history.trusted()
    assert history.status.ready_nodes == "3/3"


def test_two_failed_nodes_of_five_are_replaced_one_at_a_time():
    history, first = with_fault(history=governed.opened(5))
    second = backups(history)[1]
    second.frozen = True
    for _ in range(90):
        run_for(history, 1, pause=10)
        assert sum(record.joined_at is None for record in history.status.live_nodes()) <= 1
    assert_replaced(history, first)
    assert_replaced(history, second)


def test_members_replace_a_failed_node_without_an_operator_member():
    history, node = with_fault(history=opened())
    run_for(history, 400)
    assert history.status.rollout.remove == [node.node_id]
    history.trust_and_remove()
    run_for(history, 60)
    assert_replaced(history, node)


def test_members_are_not_asked_to_trust_a_replacement_that_hangs():
    history, node = with_fault(history=opened())
    run_for(history, 400)
    joiner = history.status.nodes[-1].name
    history.process(joiner).frozen = True
    run_for(history, 60)
    assert f"replace bank {joiner}" in history.status.required_action.command
    history.roll_out(replace=[joiner])
    run_for(history, 90)
    history.trust_and_remove()
    run_for(history, 60)
    assert_replaced(history, node)


def test_node_that_returns_before_its_removal_is_proposed_is_kept():
    history, node = with_fault()
    while history.status.rollout is None:
        run_for(history, 1)
    node.frozen = False
    history.pass_time(1)
    run_for(history, 120)
    assert node.node_id in history.trusted()
    assert history.is_healthy()


def test_replacement_finishes_if_the_node_returns_after_the_proposal():
    history, node = with_fault(history=governed.opened(alone=False))
    run_for(history, 400)
    proposal = history.status.operator_member.proposal
    node.frozen = False
    run_for(history, 60)
    assert history.status.operator_member.proposal == proposal
    history.trust_and_remove()
    run_for(history, 60)
    assert_replaced(history, node)


def test_replacement_that_also_hangs_is_not_replaced_in_a_loop():
    history, _ = with_fault()
    run_for(history, 420)
    new = history.status.nodes[-1].name
    history.process(new).frozen = True
    assert new_nodes_within(history, 900) == 0
    assert f"replace bank {new}" in history.status.required_action.command


def test_fault_that_follows_the_primary_replaces_each_node_once():
    history = hang_history.network(hang_history.Setup())
    for _ in range(4):
        if history.is_healthy():
            primary(history).frozen = True
            history.run(170)
    assert history.status.counters.next_node <= 6


def test_members_replace_a_failed_node_before_the_service_grows():
    history, node = with_fault(history=opened())
    change_spec(history, nodes=4)
    run_for(history, 400)
    assert history.status.rollout.remove == [node.node_id]


def test_node_that_keeps_lagging_adds_no_fault_tolerance():
    history = production_network("aabbcc")
    backups(history)[0].slow = True
    history.write()
    run_for(history, 120)
    assert history.status.placement.survives_host_loss is False


def test_joiner_that_loads_a_snapshot_for_long_is_kept():
    history = production_network("aabbcc")
    history.watch()
    history.ccf.next_joiners_get = [2]
    history.kill(backups(history)[0].pod)
    run_for(history, 90)
    joiner = history.process(history.status.nodes[-1].name)
    assert joiner.node_id in history.trusted()
    joiner.frozen = True
    assert new_nodes_within(history, 900) == 0


def test_failed_node_leaves_first_if_only_its_host_has_room():
    history, node = with_fault(history=hang_history.network(hang_history.Setup(spare_hosts=0, version="7.0.24")))
    run_for(history, 240)
    assert_replaced(history, node)


def test_replacement_is_kept_when_the_failed_node_frees_its_host():
    setup = hang_history.Setup(operator_member=False, spare_hosts=0)
    history, node = with_fault(history=hang_history.network(setup))
    history.run(180)
    joiner = history.status.nodes[-1]
    waiting = history.observe().pods[joiner.name]
    history.kill(node.pod)
    history.pass_time(1)
    history.pass_time(1)
    history.process(joiner.name).mute = True
    observed = history.observe()
    assert observed.claims[joiner.volume].phase == "Bound"
    observed = replace(observed, pods={**observed.pods, joiner.name: waiting})  # The pod is bound after its PVC.
    assert decide(observed).status.node(joiner.name).stop is None


def test_status_names_the_node_that_cannot_exit_and_occupies_the_only_host():
    history, node = with_fault("hung disk", production_network("abc"))
    history.roll_out(replace=[node.pod])
    run_for(history, 240)
    assert history.status.required_action.targets == [node.pod]
    history.cluster.add_host("a")
    run_for(history, 120)
    assert_replaced(history, node)


def test_removed_node_that_cannot_exit_keeps_its_record_and_its_volume():
    history, node = with_removed_node_on_a_hung_disk()
    change_spec(history, image=min(set(IMAGES) - {IMAGE}))
    run_for(history, 600)
    assert history.is_healthy(), history.status.message
    record = history.status.node(node.pod)
    assert record.ended is None
    assert list(history.status.nodes_on_volume(record.volume)) == [record]


@pytest.mark.parametrize("returns", [False, True])
def test_removed_node_does_not_delay_a_later_recovery(returns):
    history, node = with_fault()
    host = history.cluster.machines[history.cluster.pods[node.pod].machine]
    host.cut = True
    run_for(history, 420)
    assert_replaced(history, node)
    volume = history.status.node(node.pod).volume
    node.frozen = not returns
    for record in history.status.joined_nodes()[1:]:
        history.kill(record.name)
    run_for(history, 60, pause=2)
    assert history.status.phase is Phase.AWAITING_MEMBERS, history.status.message
    assert volume not in {candidate.volume for candidate in history.status.attempt.candidates}
    assert node.alive


def test_recovery_starts_no_joiner_on_the_volume_of_a_removed_node():
    history, node = with_removed_node_on_a_hung_disk()
    volume = history.status.node(node.pod).volume
    for record in history.status.joined_nodes()[1:]:
        history.kill(record.name)
    run_for(history, 60, pause=2)
    assert history.status.attempt.winner is not None
    assert volume not in {one.name for one in unused_volumes(Draft.of(history.observe()))}


def test_deletion_names_the_removed_node_that_it_waits_for():
    history, node = with_removed_node_on_a_hung_disk()
    history.deleting = True
    run_for(history, 120)
    assert history.status.required_action.targets == [node.pod]


def test_lost_status_is_rebuilt_although_a_removed_node_reports_an_earlier_service():
    history, node = with_fault(history=hang_history.network(hang_history.Setup()))
    history.cluster.machines[history.cluster.pods[node.pod].machine].cut = True
    history.run(200)
    history.start_recovery()
    history.run(200)
    node.frozen = False
    history.run(30)
    history.lose_status()
    history.run(100)
    assert history.is_healthy(), history.status.message


def test_joiners_that_die_while_they_catch_up_get_a_backoff():
    history = production_network("aabbcc")
    history.ccf.next_joiners_get = [2] * 100
    history.kill(backups(history)[0].pod)
    old, end, killed = set(history.cluster.pods), history.now + timedelta(minutes=10), 0
    while history.now < end and killed <= 10:
        run_for(history, 1)
        for pod in history.processes():
            if pod.name not in old and pod.process.log:
                history.kill(pod.name)
                killed += 1
    assert 3 <= killed <= 10


@pytest.mark.parametrize(
    ("exit_code", "outcome", "error"),
    [
        pytest.param(9, "DiskError", "The wording does not matter", id="current release"),
        pytest.param(1, "Failed", "OSError: [Errno 30] Read-only file system", id="pod of release 0.5.0"),
    ],
)
def test_read_only_spare_volume_does_not_block_later_joiners(exit_code, outcome, error):
    history = production_network("aabbcc")
    crashed, stage = history.cluster.pods[backups(history)[0].pod], history.cluster._stage

    def stage_unless_read_only(pod):
        if pod.volume != crashed.volume:
            return stage(pod)
        report = {"version": 1, "outcome": outcome, "error": error}
        pod.stage_code, pod.stage_message = exit_code, json.dumps(report)
        return None

    history.cluster._stage = stage_unless_read_only
    history.kill(crashed.name)
    run_for(history, 120)
    change_spec(history, nodes=5)
    run_for(history, 600)
    assert history.is_healthy(), history.status.message
