"""Histories of a service that trusts a node which an administrator joined by hand."""

import pytest

from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.rollout_status import RolloutPhase
from ccf_operator.api.service_status import Verdict
from ccf_operator.ccf.governance.actions import remove_node
from ccf_operator.ccf.governance.state import ProposalState
from model import consortium, governed
from model.ccf_model import Generation, Process, service_of
from model.history import History
from model.steps import scenarios
from model.steps.running_service import backups, primary, wait
from model.steps.scenarios import assert_writes_commit, heal_and_assert_healthy, kill, names

with_and_without_operator_member = pytest.mark.parametrize(
    "opened", [governed.opened, scenarios.opened], ids=["operator member", "members only"]
)


def join_by_hand(history: History, name: str = "manual") -> Process:
    leader = primary(history)
    foreign = history.ccf.join(name, leader.pod, f"PEM {service_of(leader.log)}", Generation(0))
    history.ccf.tick()
    history.ccf.change_nodes(leader, leader.nodes() | {foreign.node_id})
    history.settle()
    return foreign


def remove_by_hand(history: History, foreign: Process) -> None:
    leader = primary(history)
    history.ccf.change_nodes(leader, leader.nodes() - {foreign.node_id})
    foreign.alive = False


def scale_to(history: History, nodes: int) -> None:
    history.spec = history.spec.model_copy(update={"nodes": nodes})
    history.generation += 1
    follow_advice(history)


def follow_advice(history: History) -> None:
    """Let the operator work, while the members do everything that the status asks for."""
    for _ in range(4):
        history.settle()
        history.pass_time(130)
        history.trust_and_remove()
    history.settle()


def assert_trusted(history: History, own: int, foreign: Process) -> None:
    """Check that the service has `own` running nodes of the network and the foreign node, and reports the latter."""
    assert len(names(history)) == own
    assert primary(history).nodes() == {foreign.node_id, *(history.process(name).node_id for name in names(history))}
    assert foreign.node_id in history.status.message
    assert_writes_commit(history)


@with_and_without_operator_member
def test_a_healthy_foreign_node_is_reported_and_nothing_is_removed(opened) -> None:
    history = opened()
    before = names(history)
    foreign = join_by_hand(history)
    follow_advice(history)
    assert_trusted(history, 3, foreign)
    assert names(history) == before
    assert history.status.quorum.verdict is Verdict.HEALTHY
    heal_and_assert_healthy(history)


@with_and_without_operator_member
def test_an_unresponsive_foreign_node_is_reported_without_a_command_that_removes_it(opened, wording) -> None:
    history = opened()
    foreign = join_by_hand(history)
    foreign.alive = False
    follow_advice(history)
    assert_trusted(history, 3, foreign)
    assert (history.status.reason, history.status.required_action.kind) == (Reason.NODES_SILENT, ActionKind.FIX_NETWORK)
    assert f"{history.status.message}\n{history.status.next_step}" == wording


@with_and_without_operator_member
@pytest.mark.parametrize("nodes", [1, 5])
def test_scaling_counts_only_the_networks_own_nodes(opened, nodes: int) -> None:
    history = opened()
    foreign = join_by_hand(history)
    scale_to(history, nodes)
    assert_trusted(history, nodes, foreign)
    heal_and_assert_healthy(history)


@with_and_without_operator_member
def test_scaling_down_keeps_a_quorum_without_an_unresponsive_foreign_node(opened) -> None:
    history = opened()
    foreign = join_by_hand(history)
    foreign.alive = False
    history.pass_time(6)  # Until then, the primary reports a recent acknowledgement.
    scale_to(history, 1)
    assert_trusted(history, 2, foreign)
    remove_by_hand(history, foreign)
    heal_and_assert_healthy(history)


@with_and_without_operator_member
def test_a_failed_node_is_replaced_while_the_quorum_needs_the_foreign_node(opened) -> None:
    history = opened()
    foreign = join_by_hand(history)
    kill(history, next(p.pod for p in backups(history) if p is not foreign))
    follow_advice(history)
    assert_trusted(history, 3, foreign)
    assert history.status.recoveries == 0


def test_a_rollout_names_the_foreign_node_that_it_waits_for(wording) -> None:
    history = governed.opened()
    foreign, before = join_by_hand(history), names(history)
    history.correct_image("ccf:8")
    follow_advice(history)
    assert names(history) == before
    assert (history.status.rollout.phase, history.status.rollout.message) == (RolloutPhase.WAITING, wording)
    remove_by_hand(history, foreign)
    heal_and_assert_healthy(history)
    assert not set(before) & set(names(history))


def test_the_operator_member_withdraws_its_proposal_to_remove_a_foreign_node() -> None:
    """An earlier release of the operator made such proposals."""
    history = governed.opened(alone=False)
    foreign = join_by_hand(history)
    proposal = ProposalState("ab" * 32, consortium.MEMBER, "Open", frozenset(), (remove_node(foreign.node_id),))
    history.consortium.open.append((history.status.service.public_key, proposal))
    follow_advice(history)
    assert history.consortium.open == []
    assert_trusted(history, 3, foreign)


@pytest.mark.parametrize(("own", "others"), [(3, 0), (1, 1)])
def test_a_foreign_primary_is_reported_and_starts_no_recovery(own: int, others: int, wording) -> None:
    history = governed.opened(own)
    for number in range(others):
        join_by_hand(history, f"another-{number}")
    foreign = join_by_hand(history)  # Among equal nodes, the model elects the one whose name sorts last.
    primary(history).become_follower()
    wait(history)
    assert primary(history) is foreign
    assert (history.status.reason, history.status.attempt) == (Reason.QUORUM_SUSPECTED, None)
    assert history.status.next_step == wording


def test_the_service_is_recovered_once_half_of_all_nodes_have_terminated() -> None:
    history = governed.opened()
    foreign = join_by_hand(history)
    kill(history, *names(history)[:2])
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 1
    assert foreign.node_id not in history.status.message


def test_an_own_node_whose_record_was_lost_is_still_removed() -> None:
    history = governed.opened(5)
    foreign = join_by_hand(history)
    lost = next(p for p in backups(history) if p is not foreign)
    kill(history, lost.pod)
    del history.cluster.pods[lost.pod]
    history.status = history.status.model_copy(
        update={"nodes": [r for r in history.status.nodes if r.name != lost.pod]}
    )
    history.invariants.forget_status(history.status)
    scale_to(history, 4)
    assert_trusted(history, 4, foreign)
