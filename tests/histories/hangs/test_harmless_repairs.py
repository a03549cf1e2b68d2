"""The replacement of a failed node costs no useful voter, and wastes no vote of the members (rule 38)."""

from dataclasses import replace

import pytest

from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.node_status import AbsenceCause
from ccf_operator.api.required_action import ActionKind
from ccf_operator.domain.decide import decide
from ccf_operator.domain.effects import Propose
from histories.hangs.hang_events import apply_hang_events
from histories.service.events import event_sequence
from model import governed
from model.checks.hang_invariants import commits
from model.hang_history import Setup, network
from model.kubernetes_model import IMAGE, IMAGES
from model.steps.running_service import backups, primary, run_for

FAULTS = {
    "hung process": lambda _, node: setattr(node, "frozen", True),
    "rejects entries": lambda _, node: setattr(node, "rejects_entries", True),
    "hung disk": lambda history, node: history.hang_disk(node.pod),
    "cut off": lambda _, node: setattr(node, "side", 1),
    "one-way loss": lambda _, node: setattr(node, "drops_outgoing", True),
}
MISSED = {"primary": (0, 0), "backup": (1, 1), "joiner": (3, 1), "node table": (0, 2), "proposals": (0, 3)}


def with_fault(fault, durability="Periodic", **setup):
    history = network(Setup(durability=durability, agents=False, fences=False, **setup))
    node = backups(history)[0]
    FAULTS[fault](history, node)
    history.write()
    history.run(180)
    return history, node


def miss_answer(history, missed):
    apply_hang_events(history, event_sequence(("miss answer", *MISSED[missed])))


def assert_replaced(history, node):
    """A later rollout may move the replacement to another zone."""
    assert node.node_id not in primary(history).nodes(), history.status.next_step
    assert history.status.ready_nodes == "3/3", history.status.message


# Three hosts without a spare


@pytest.mark.parametrize(
    ("fault", "durability", "version"),
    [
        ("hung disk", "Periodic", "7.0.34"),
        ("hung disk", "Synchronous", "7.0.34"),
        ("hung disk", "Synchronous", "7.0.18"),
        ("cut off", "Periodic", "7.0.34"),
        ("one-way loss", "Periodic", "7.0.34"),
    ],
)
def test_node_whose_process_is_not_at_fault_restores_the_quorum_after_a_crash(fault, durability, version):
    history, node = with_fault(fault, durability, version=version, spare_hosts=0)
    history.kill(primary(history).pod)
    history.run(30)
    apply_hang_events(history, event_sequence("end hangs"))
    history.run(60)
    assert (commits(history), history.status.attempt) == (True, None), history.status.message
    assert node.node_id in primary(history).nodes()


@pytest.mark.parametrize("operator_member", [True, False])
def test_status_asks_for_a_host_if_the_process_is_not_at_fault(operator_member):
    history, node = with_fault("cut off", spare_hosts=0, operator_member=operator_member)
    assert history.requires_action(ActionKind.REMOVE_OBSTACLE)
    assert "delete pod" not in history.status.next_step
    history.cluster.add_host("a")
    history.run(60)
    history.trust_and_remove()
    history.run(30)
    assert_replaced(history, node)


@pytest.mark.parametrize("fault", ["hung process", "rejects entries"])
def test_node_whose_process_is_at_fault_leaves_first(fault):
    assert_replaced(*with_fault(fault, spare_hosts=0))


@pytest.mark.parametrize(("fault", "version"), [("hung process", "7.0.24"), ("rejects entries", "7.0.18")])
def test_node_without_a_sync_container_leaves_first_if_no_hung_disk_looks_like_its_fault(fault, version):
    assert_replaced(*with_fault(fault, "Synchronous", version=version, spare_hosts=0))


@pytest.mark.parametrize("operator_member", [True, False])
def test_advised_command_replaces_a_hung_process_that_looks_like_a_hung_disk(operator_member):
    setup = {"version": "7.0.18", "spare_hosts": 0, "operator_member": operator_member}
    history, node = with_fault("hung process", "Synchronous", **setup)
    assert node.node_id in primary(history).nodes()
    assert history.requires_action(ActionKind.REMOVE_OBSTACLE)
    assert f"replace bank {node.pod}" in history.status.next_step
    history.roll_out(replace=[node.pod])
    history.run(30)
    if not operator_member:
        assert f"delete pod {node.pod}" in history.status.next_step
        history.delete_by_hand(node.pod)
    history.run(90)
    history.trust_and_remove()
    history.run(30)
    assert_replaced(history, node)


def test_node_leaves_first_on_request():
    history, node = with_fault("cut off", spare_hosts=0)
    history.roll_out(replace=[node.pod])
    history.run(90)
    assert_replaced(history, node)


def test_one_missed_answer_does_not_point_to_the_process():
    history, node = with_fault("cut off", spare_hosts=0)
    node.mute = True
    for _ in range(4):
        history.step(pause=3)
    assert node.node_id in history.trusted()
    assert history.status.node(node.pod).absence.cause is AbsenceCause.HUNG


def test_unread_sync_report_does_not_point_to_the_process():
    history, node = with_fault("hung disk", spare_hosts=0)
    node.mute = True
    history.run(60)
    plan = decide(replace(history.observe(), syncs={}))
    assert not any(isinstance(effect, Propose) for effect in plan.effects)


# Missed answers


def with_returned_node_during_a_vote():
    history, node = with_fault("cut off", operator_member=False)
    history.propose_node_changes()
    node.side = 0
    history.run(30)
    assert history.status.rollout.remove == [node.node_id]
    return history, node, history.status.nodes[-1].name


@pytest.mark.parametrize("missed", MISSED)
def test_replacement_outlasts_a_missed_answer_while_the_members_vote(missed):
    history, node, joiner = with_returned_node_during_a_vote()
    miss_answer(history, missed)
    history.run(30)
    assert history.status.required_action.targets == [joiner, node.pod]
    history.trust_and_remove()
    history.run(30)
    assert_replaced(history, node)


def test_replacement_outlasts_a_change_of_the_spec_while_the_members_vote():
    history, node, _ = with_returned_node_during_a_vote()
    history.correct_image(min(set(IMAGES) - {IMAGE}))
    history.run(30)
    assert history.status.rollout.unhealthy_nodes == [node.pod]


def test_replacement_stays_if_its_proposal_passes_between_two_reads():
    history, _, joiner = with_returned_node_during_a_vote()
    before = history.observe()
    history.trust_and_remove()
    torn = replace(before, governance=history.consortium.said(primary(history)))
    assert decide(torn).status.node(joiner).stop is None


def test_returned_node_stays_once_the_proposals_show_that_none_is_open():
    history, node, _ = with_returned_node_during_a_vote()
    history.consortium.open.clear()
    history.consortium.lists_proposals = False
    history.run(30)
    assert history.status.rollout.remove == [node.node_id]
    history.consortium.lists_proposals = True
    history.run(30)
    assert node.node_id in primary(history).nodes()
    assert history.is_healthy(), history.status.message


def test_unreadable_proposals_do_not_keep_a_replacement_that_has_no_host():
    history, node = with_fault("cut off", operator_member=False, spare_hosts=0)
    history.consortium.lists_proposals = False
    node.side = 0
    history.run(60)
    assert history.is_healthy(), history.status.message
    assert len(history.cluster.pods) == 3


def test_replacement_is_not_offered_without_the_removal_if_the_node_table_is_unread():
    history, _, joiner = with_returned_node_during_a_vote()
    miss_answer(history, "node table")
    assert history.status.rollout.waiting == [history.process(joiner).node_id]


def with_proposal_of_operator_member():
    history = governed.opened(alone=False)
    history.kill(backups(history)[0].pod)
    run_for(history, 60)
    assert len(history.consortium.open) == 1
    return history


@pytest.mark.parametrize("missed", ["node table", "proposals"])
def test_operator_member_keeps_its_proposal_after_a_missed_answer(missed):
    history = with_proposal_of_operator_member()
    proposals, shown = list(history.consortium.open), history.status.operator_member.proposal
    history.lists_nodes, history.consortium.lists_proposals = missed != "node table", missed != "proposals"
    history.reconcile()
    assert (history.consortium.open, history.status.operator_member.proposal) == (proposals, shown)


def test_proposal_for_a_terminated_joiner_is_withdrawn_without_the_node_table():
    history = with_proposal_of_operator_member()
    history.lists_nodes = False
    history.kill(history.status.nodes[-1].name)
    run_for(history, 30)
    assert history.consortium.open == []


# Waiting for a host


def outlast_start_deadlines(history, count):
    apply_hang_events(history, event_sequence(*["outlast deadline"] * count))


def test_members_vote_once_for_a_replacement_that_has_waited_for_a_host():
    history, node = with_fault("hung process", operator_member=False, spare_hosts=0)
    outlast_start_deadlines(history, 3)
    assert history.status.join_failures is None
    assert EventReason.JOIN_FAILED not in {event.reason for event in history.decided}
    history.delete_by_hand(node.pod)
    history.run(90)
    history.trust_and_remove()
    history.run(30)
    assert_replaced(history, node)


def test_proposal_to_leave_first_outlasts_the_recreation_of_the_joiner():
    history = network(Setup(spare_hosts=0, fences=False, version="7.0.24"))
    history.alone = False
    backups(history)[0].frozen = True
    history.run(180)
    proposals = list(history.consortium.open)
    assert len(proposals) == 1
    outlast_start_deadlines(history, 2)
    assert history.consortium.open == proposals
