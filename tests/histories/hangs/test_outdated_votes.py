"""An endpoint that keeps failing does not make the status ask for a vote that has become harmful (rule 38)."""

import pytest

from ccf_operator.api.required_action import ActionKind
from model.hang_history import Setup, network
from model.history import History
from model.steps.running_service import backups

with_either_unread = pytest.mark.parametrize("unread", ["node table", "proposals"])


def during_a_vote(unread, *, spare_hosts):
    """Return a network whose operator member has proposed to remove a hung node, and its two backups."""
    history = network(Setup(durability="Periodic", agents=False, fences=False, spare_hosts=spare_hosts))
    history.alone = False
    hung, other = backups(history)
    hung.frozen = True
    history.write()
    history.run(180)
    history.lists_nodes, history.consortium.lists_proposals = unread != "node table", unread != "proposals"
    history.run(30)
    assert history.requires_action(ActionKind.VOTE_ON_PROPOSAL)
    return history, hung, other


def resume(history, node):
    node.frozen = False
    history.pass_time(3)
    history.write()


@with_either_unread
def test_no_vote_is_requested_to_trust_a_joiner_that_has_terminated(unread):
    history, hung, _ = during_a_vote(unread, spare_hosts=1)
    resume(history, hung)
    history.kill(history.status.nodes[-1].name)
    history.run(30)
    assert not history.requires_action(ActionKind.VOTE_ON_PROPOSAL)


@with_either_unread
def test_no_vote_is_requested_to_remove_a_node_that_the_quorum_now_needs(unread):
    history, hung, other = during_a_vote(unread, spare_hosts=0)
    resume(history, hung)
    history.kill(other.pod)
    history.run(30)
    assert not history.requires_action(ActionKind.VOTE_ON_PROPOSAL)
    if unread == "node table":
        assert history.consortium.open == []


@with_either_unread
def test_no_vote_is_requested_for_a_removal_that_the_spec_no_longer_needs(unread):
    history = network(Setup(nodes=5, agents=False))
    history.alone = False
    history.spec = history.spec.model_copy(update={"nodes": 3})
    history.generation += 1
    history.run(30)
    history.lists_nodes, history.consortium.lists_proposals = unread != "node table", unread != "proposals"
    history.run(30)
    assert history.requires_action(ActionKind.VOTE_ON_PROPOSAL)
    history.spec = history.spec.model_copy(update={"nodes": 5})
    history.generation += 1
    history.run(30)
    assert not history.requires_action(ActionKind.VOTE_ON_PROPOSAL)


def test_vote_is_requested_again_once_the_proposals_show_that_it_is_still_valid():
    history, hung, _ = during_a_vote("proposals", spare_hosts=1)
    proposals = list(history.consortium.open)
    resume(history, hung)
    history.run(30)
    history.consortium.lists_proposals = True
    history.run(30)
    assert history.requires_action(ActionKind.VOTE_ON_PROPOSAL)
    assert history.consortium.open == proposals


def test_members_are_asked_to_propose_while_the_operator_member_cannot_read_the_proposals():
    history = network(Setup(agents=False))
    history.consortium.lists_proposals = False
    history.kill(backups(history)[0].pod)
    history.run(30)
    assert not history.requires_action(ActionKind.TRUST_OR_REMOVE_NODES)
    history.run(90)
    assert history.requires_action(ActionKind.TRUST_OR_REMOVE_NODES)
    assert "GET /gov/members/proposals" in history.status.message
    History.trust_and_remove(history)  # The members make the proposal themselves.
    history.run(30)
    assert history.status.ready_nodes == "3/3"
