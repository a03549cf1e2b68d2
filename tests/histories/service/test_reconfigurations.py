"""Histories in which the quorum is lost while a reconfiguration is pending."""

import copy
from collections.abc import Iterable
from functools import cache
from unittest.mock import patch

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from ccf_operator.api.reasons import Reason
from ccf_operator.api.required_action import ActionKind
from ccf_operator.api.service_status import Verdict
from ccf_operator.domain.recovery.ranking import best_candidate
from histories.search import SEARCH
from histories.service.events import Event, apply_events, event_sequence, events
from histories.service.late_votes import requested_nodes
from model.ccf_model import Entry, Process, majority_of
from model.history import History
from model.steps.running_service import backups, living, primary, wait
from model.steps.scenarios import (
    assert_healthy_without_loss,
    has_winner,
    heal_and_assert_healthy,
    is_awaiting_members,
    kill,
    opened,
    reconcile_until,
)
from simulator.versions import PRE_RELEASE


@cache
def _waiting_joiners(nodes: int) -> History:
    history = opened(nodes)
    kill(history, *(p.pod for p in backups(history)[: nodes // 2]))
    history.settle()
    history.pass_time(30)
    history.write()
    assert len(joiners(history)) == nodes // 2
    return history


def waiting_joiners(nodes: int = 5) -> History:
    """Return a network that has lost as many nodes as it can. Their replacements wait for the members' vote."""
    return copy.deepcopy(_waiting_joiners(nodes))


def joiners(history: History) -> list[Process]:
    return [p for p in living(history) if not p.log]


def vote_late(history: History, victim: Process) -> None:
    leader = primary(history)
    nodes = requested_nodes(history, leader)
    kill(history, victim.pod)
    history.ccf.change_nodes(leader, nodes)
    assert len(leader.active()) == 2


def commit_unnoticed(history: History, unaware: Iterable[Process]) -> None:
    """The vote commits, and the primary dies before it tells these nodes."""
    leader = primary(history)
    before = [(process, leader.commit) for process in unaware]
    history.ccf.change_nodes(leader, requested_nodes(history, leader))
    history.record_committed(leader)
    assert len(leader.active()) == 1
    for process, commit in before:
        process.commit = commit
    kill(history, leader.pod)


def recovers_unaided(history: History) -> None:
    """Check that only the members are asked for anything, and that the loss is never in doubt once it is reported."""
    seen = len(history.statuses)
    reconcile_until(history, lambda: is_awaiting_members(history))
    statuses = history.statuses[seen:]
    kinds = {status.required_action.kind for status in statuses if status.required_action is not None}
    assert kinds <= {ActionKind.TRUST_OR_REMOVE_NODES, ActionKind.ACCEPT_SERVICE}
    assert Reason.LOSS_DOUBTED not in {status.reason for status in statuses}
    assert {status.quorum.verdict for status in statuses if status.attempt is not None} == {Verdict.LOST}
    heal_and_assert_healthy(history)
    assert (history.status.recoveries, history.decisions) == (1, [])


def test_network_recovers_when_a_third_node_dies_while_two_joiners_wait() -> None:
    history = waiting_joiners()
    kill(history, backups(history)[0].pod)
    recovers_unaided(history)


@pytest.mark.parametrize("nodes", [3, 5])
@pytest.mark.parametrize("joiner_state", ["has the ledger", "has its beginning", "has no ledger", "is pending"])
def test_network_recovers_when_the_vote_arrives_after_the_quorum_is_lost(nodes: int, joiner_state: str) -> None:
    history = waiting_joiners(nodes)
    for joiner in joiners(history):
        joiner.gets = 2 if joiner_state == "has its beginning" else joiner.gets
        joiner.slow = joiner_state in ("has no ledger", "is pending")
        joiner.joined = None if joiner_state == "is pending" else "PartOfNetwork"
    vote_late(history, backups(history)[0])
    recovers_unaided(history)


def test_network_recovers_when_a_dead_joiner_leaves_the_new_configuration_without_a_majority() -> None:
    history = opened(1)
    history.spec = history.spec.model_copy(update={"nodes": 2})
    history.generation += 1
    history.settle()
    vote_late(history, joiners(history)[0])
    recovers_unaided(history)


def unsigned_vote(*versions: str) -> tuple[History, list[Process]]:
    """Return a network and its two backups, which run `versions` and hold an unsigned vote for a fourth node.

    The primary and the joiner have died, so only the new configuration has lost its majority.
    """
    history = History(ccfVersion="7.0.24")
    history.settle()
    history.open()
    history.settle()
    history.write()
    history.spec = history.spec.model_copy(update={"nodes": 4})
    history.generation += 1
    history.settle()
    survivors = backups(history)
    for process, version in zip(survivors, versions, strict=True):
        process.version = version
    leader, (joiner,) = primary(history), joiners(history)
    history.ccf.change_nodes(leader, requested_nodes(history, leader), signed=False)
    kill(history, leader.pod, joiner.pod)
    assert [len(process.active()) for process in survivors] == [2, 2]
    return history, survivors


def test_an_unsigned_vote_that_every_survivor_keeps_is_recovered() -> None:
    history, _ = unsigned_vote("7.0.24", "7.0.24")
    assert not can_continue(history)
    recovers_unaided(history)


def test_one_older_node_can_still_discard_an_unsigned_vote() -> None:
    history, (older, _) = unsigned_vote(PRE_RELEASE, "7.0.24")
    with patch.object(older, "become_follower"):  # No message of a later view has reached it yet.
        wait(history)
    assert history.status.attempt is None
    assert history.status.required_action.kind is ActionKind.END_NODES
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0


def test_network_recovers_when_no_survivor_learns_that_the_vote_committed() -> None:
    history = waiting_joiners()
    commit_unnoticed(history, backups(history) + joiners(history))
    recovers_unaided(history)


def test_no_recovery_starts_while_an_unresponsive_node_may_know_that_the_vote_committed() -> None:
    history = waiting_joiners()
    informed, other = joiners(history)
    commit_unnoticed(history, [*backups(history), other])
    informed.frozen = True
    wait(history)
    assert (history.status.attempt, history.status.quorum.verdict) == (None, Verdict.SUSPECTED)
    assert history.status.required_action.kind is ActionKind.FIX_NETWORK
    assert history.status.required_action.targets == [informed.pod]
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0


def test_no_recovery_starts_while_a_partitioned_joiner_knows_that_the_vote_committed() -> None:
    history = waiting_joiners()
    informed, other = joiners(history)
    commit_unnoticed(history, [*backups(history), other])
    informed.side = 1
    wait(history)
    assert history.status.attempt is None
    assert history.status.required_action.kind is ActionKind.FIX_NETWORK
    heal_and_assert_healthy(history)
    assert history.status.recoveries == 0


def test_no_recovery_starts_when_a_survivor_learns_of_the_commit_after_the_primary_terminates() -> None:
    history = waiting_joiners()
    survivors = backups(history) + joiners(history)
    commit_unnoticed(history, survivors)
    for _ in range(3):
        history.reconcile()
    survivors[0].commit = len(survivors[0].log)
    heal_and_assert_healthy(history)
    assert (history.status.recoveries, history.status.history) == (0, [])


def test_no_winner_is_chosen_while_the_survivors_cannot_be_stopped() -> None:
    history = waiting_joiners()
    vote_late(history, backups(history)[0])
    reconcile_until(history, lambda: history.status.quorum.unseen_since is not None)
    history.pass_time(1)
    for machine in history.cluster.machines.values():
        machine.cut = any(history.cluster.pods[p.pod].machine == machine.name for p in living(history))
    wait(history, rounds=12)
    assert history.status.attempt is not None
    assert not has_winner(history)
    assert history.status.reason == Reason.LOSS_DOUBTED
    assert history.status.required_action.kind is ActionKind.RELEASE_MACHINES
    heal_and_assert_healthy(history)


def test_the_joiners_volumes_count_when_the_primarys_volume_is_lost() -> None:
    """The joiners hold an entry that committed under the new configuration. No survivor knows that it did."""
    history = waiting_joiners()
    leader, old, new = primary(history), backups(history), joiners(history)
    commit = leader.commit
    history.ccf.change_nodes(leader, requested_nodes(history, leader))
    history.write(to=[joiner.pod for joiner in new])
    assert len(history.committed) > len(old[0].log)
    for process in old + new:
        process.commit = commit
    kill(history, leader.pod)
    history.cluster.claims[history.status.node(leader.pod).volume].damage = 1
    volumes = {history.status.node(joiner.pod).volume for joiner in new}
    reconcile_until(history, lambda: has_winner(history))
    assert history.status.attempt.winner.volume in volumes
    recovers_unaided(history)


def test_approval_is_required_if_too_few_members_of_the_new_configuration_have_a_ledger() -> None:
    history = waiting_joiners()
    victim = backups(history)[0]
    for joiner in joiners(history):
        joiner.slow = True
    vote_late(history, victim)
    history.cluster.claims[history.status.node(victim.pod).volume].damage = 1
    reconcile_until(history, lambda: has_winner(history) or history.status.reason == Reason.APPROVAL_REQUIRED)
    assert not has_winner(history)


def write_before_a_dead_configuration(version: str) -> tuple[History, Entry]:
    """Return a network whose vote for a fourth node can never commit, and a write that precedes the vote.

    Only the primary and one backup hold the write. They are a majority of three nodes, but not of four.
    """
    history = opened(3)
    history.spec = history.spec.model_copy(update={"nodes": 4})
    history.generation += 1
    history.settle()
    leader, (joiner,) = primary(history), joiners(history)
    leader.version, nodes = version, requested_nodes(history, leader)
    history.write(to=[])
    kill(history, backups(history)[0].pod, joiner.pod)
    history.ccf.change_nodes(leader, nodes)
    history.check()
    return history, leader.log[-2]


@pytest.mark.parametrize(("version", "commits"), [("7.0.24", False), ("7.0.25", True)])
def test_write_before_a_dead_configuration_survives_whether_or_not_it_commits(version: str, commits: bool) -> None:
    history, write = write_before_a_dead_configuration(version)
    assert (write in history.committed.values()) is commits
    recovers_unaided(history)
    assert write in primary(history).log


@pytest.mark.parametrize("lost_volumes", [1, 2])
def test_commit_before_a_dead_configuration_is_lost_only_with_an_approval(lost_volumes: int) -> None:
    history, write = write_before_a_dead_configuration("7.0.34")
    holders = [process.pod for process in living(history) if write in process.log]
    kill(history)
    for pod in holders[:lost_volumes]:
        history.cluster.claims[history.status.node(pod).volume].damage = 1
    reconcile_until(history, lambda: has_winner(history) or history.status.reason == Reason.APPROVAL_REQUIRED)
    assert write in history.ccf.processes[best_candidate(history.status.attempt).node].log or not has_winner(history)
    assert (history.status.reason == Reason.APPROVAL_REQUIRED) or lost_volumes == 1


def can_continue(history: History) -> bool:
    """Return whether the model would elect a primary if every fault except the deaths healed."""
    ccf = copy.deepcopy(history.ccf)
    for process in ccf.processes.values():
        process.frozen, process.slow, process.side, process.gets = False, False, 0, 10**6
    for _ in range(3):
        ccf.tick()
    return ccf.leader(history.status.service.public_key) is not None


def is_provably_lost(history: History) -> bool:
    """Return whether every survivor that has a ledger needs a majority of the same dead committed configuration."""
    alive = {p.node_id for p in living(history)}
    committed = {p.active()[0] for p in living(history) if p.log}
    return len(committed) == 1 and not majority_of(committed.pop()[1], alive)


FAULTS = ("pass", "passes", "write", "kill", "freeze", "mute", "slow", "partition", "time", "late vote", "trust")


@SEARCH
@example(nodes=5, before=[], vote=Event("late vote", 1, 0), after=event_sequence("mute", ("time", 0, 2), "passes"))
@given(
    nodes=st.sampled_from([3, 5, 5]),
    before=events(*FAULTS, least=0, most=3),
    vote=st.builds(Event, st.sampled_from(["late vote", "vote behind a write"]), st.integers(0, 4), st.integers(0, 3)),
    after=events(*FAULTS, least=0, most=12),
)
def test_recovery_starts_for_a_provable_loss_and_never_while_the_service_can_continue(
    nodes: int, before: list[Event], vote: Event, after: list[Event]
) -> None:
    history = waiting_joiners(nodes)
    if vote.kind == "vote behind a write":
        for process in living(history):
            process.version = "7.0.34"
    for event in [*before, vote, *after]:
        apply_events(history, [event])
        assert history.status.attempt is None or not can_continue(history)
    history.heal()
    history.pass_time(1)
    lost = is_provably_lost(history)
    wait(history, rounds=3)
    assert history.status.attempt is not None or not lost
    assert history.status.attempt is None or not can_continue(history)
    history.run_to_completion(decides=True)
    assert_healthy_without_loss(history)
