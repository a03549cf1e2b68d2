"""Simulated recoveries in which nodes fail after the winner is chosen."""

import copy
from datetime import timedelta
from functools import cache

import pytest

from ccf_operator.api.attempt_status import AttemptPhase, AttemptResult, Opening
from ccf_operator.api.decision import Action
from ccf_operator.api.status import Phase
from ccf_operator.domain.decide import decide
from ccf_operator.domain.recovery.recovered_network import DEAD_END_CONFIRMATION_TIME
from ccf_operator.model.txid import TxID
from model.world import World


def lost_network(nodes: int = 3, **spec: object) -> tuple[World, TxID]:
    """Return a network that has just lost all its nodes, and its last committed TxID."""
    world = World(nodes, **spec).running()
    committed = world.write(5)
    world.kill(*world.living())
    return world, committed


def awaiting_members(nodes: int = 3) -> tuple[World, TxID]:
    """Return a recovered network that waits for its members, and its last committed TxID."""
    return copy.deepcopy(_awaiting_members(nodes))


@cache
def _awaiting_members(nodes: int) -> tuple[World, TxID]:
    world, committed = lost_network(nodes)
    world.settle()
    assert world.phase() is Phase.AWAITING_MEMBERS
    return world, committed


def winner(world: World) -> str:
    found = world.attempt.winner
    assert found is not None
    return found.node


def attempt_results(world: World) -> list[AttemptResult]:
    return [one.result for one in world.status.history]


def finish_recovery(world: World, committed: TxID) -> None:
    """Open the recovered service as the members, and check that no committed transaction is lost."""
    world.settle()
    assert world.phase() is Phase.AWAITING_MEMBERS, (world.status.reason, world.status.message)
    found = world.attempt.winner
    assert found is not None
    assert found.tx_id >= committed
    assert world.status.reason == "AcceptService"
    world.accept()
    world.settle()
    assert attempt_results(world)[0] is AttemptResult.SUCCEEDED
    assert world.phase() in (Phase.RUNNING, Phase.DEGRADED)


# The winner dies


def test_winner_lost_before_joiners_exist_restarts_recovery_from_the_last_open_service() -> None:
    world, committed = lost_network()
    for _ in range(60):
        if (of := decide(world.observe()).status.attempt) is not None and of.winner is not None:
            break
        world.step()
    world.step(crash_after=0)
    world.kill(winner(world))
    world.settle()
    assert attempt_results(world) == [AttemptResult.SUPERSEDED]
    assert world.attempt.number == 2
    assert all(c.lineage == [0] for c in world.attempt.candidates)
    finish_recovery(world, committed)


def test_winner_lost_before_the_vote_is_replaced_in_the_same_attempt() -> None:
    world, committed = awaiting_members()
    dead = winner(world)
    world.kill(dead)
    world.settle()
    assert world.attempt.number == 1
    assert len(world.living()) == 3
    assert dead not in world.status.next_step
    finish_recovery(world, committed)


def test_members_submit_shares_to_the_new_primary_if_the_winner_dies_after_the_vote() -> None:
    world, committed = awaiting_members()
    world.vote()
    world.settle()
    assert world.status.reason == "RecoveryShares"
    dead = winner(world)
    world.kill(dead)
    world.settle()
    assert world.status.reason == "RecoveryShares"
    assert dead not in world.status.next_step
    assert len(world.living()) == 2, "none joins any more: it would only be pending"
    world.submit()
    world.decrypted()
    world.settle()
    assert attempt_results(world) == [AttemptResult.SUCCEEDED]
    assert world.service.commit >= committed
    assert len(world.living()) == 3
    assert "transition_node_to_trusted" in world.status.next_step


def test_attempt_continues_if_the_winner_dies_during_decryption() -> None:
    world, _ = awaiting_members()
    world.vote()
    world.submit()
    world.settle()
    assert world.status.reason == "Decrypting"
    assert not world.status.next_step
    world.kill(winner(world))
    world.settle()
    assert (world.attempt.number, world.status.reason) == (1, "Decrypting")
    world.decrypted()
    world.settle()
    assert attempt_results(world) == [AttemptResult.SUCCEEDED]


def test_primary_lost_before_the_opening_commits_leads_to_a_new_attempt() -> None:
    world, committed = lost_network(ccfVersion="7.0.17")  # In later releases, the next primary repeats the opening.
    world.settle()
    world.vote()
    world.submit()
    world.settle()
    world.kill_primary_before_opening_commits()
    began, ended = world.now, list(world.deleted_running)
    world.step()
    world.step()
    assert world.status.reason == "DeadEndSuspected"
    assert world.attempt.number == 1, "one pass proves nothing"
    while world.status.attempt is not None and world.status.attempt.number == 1:
        assert world.deleted_running == ended, "nothing is destroyed before it is certain"
        world.step()
        assert world.now - began < timedelta(minutes=1)
    assert world.now - began > DEAD_END_CONFIRMATION_TIME
    assert world.status.prior_network(Opening.POSSIBLE) is None
    finish_recovery(world, committed)
    assert world.status.recoveries == 1


# All nodes of the recovered network die


def test_recovered_network_lost_while_nodes_join_is_recovered_without_approval() -> None:
    world, committed = lost_network()
    while world.status.attempt is None or world.status.attempt.phase is not AttemptPhase.JOINING:
        world.step()
    world.kill(*world.living())
    world.settle()
    assert attempt_results(world) == [AttemptResult.SUPERSEDED]
    finish_recovery(world, committed)


def test_network_opened_and_lost_while_nodes_join_is_recovered_after_approval() -> None:
    world, _ = lost_network()
    while world.status.attempt is None or world.status.attempt.phase is not AttemptPhase.JOINING:
        world.step()
    world.accept()
    committed = world.write_to(world.recovering, 4)
    world.kill(*world.living())
    world.settle()
    assert attempt_results(world) == [AttemptResult.SUPERSEDED, AttemptResult.SUPERSEDED]
    # The operator never observed the joiners, so it does not know which of them wrote which ledger.
    assert world.status.reason == "ApprovalRequired"
    world.decide(Action.APPROVE, world.attempt.token)
    finish_recovery(world, committed)
    assert world.status.recoveries == 2
    assert world.status.prior_networks == []
    assert not any(volume.possibly_opened for volume in world.status.volumes)


def test_network_lost_after_the_vote_is_recovered_from_the_previous_service() -> None:
    world, committed = awaiting_members()
    world.vote()
    world.kill(*world.living())
    world.settle()
    assert attempt_results(world) == [AttemptResult.SUPERSEDED, AttemptResult.SUPERSEDED]
    assert world.status.prior_network(Opening.POSSIBLE) is None
    assert all(c.lineage == [0] for c in world.attempt.candidates), "a failed attempt never feeds the next one"
    finish_recovery(world, committed)


@pytest.mark.parametrize("opened", [True, False])
def test_recovered_network_that_loses_most_volumes_requires_approval(opened: bool) -> None:
    world, _ = awaiting_members()
    if opened:
        world.accept()
    else:
        world.vote()
    volumes = {name: pod.volume for name, pod in world.pods.items()}
    kept = volumes[world.living()[0]]
    world.kill(*world.living())
    for volume in set(world.claims) - {kept}:
        del world.claims[volume]
    world.settle()
    assert world.phase() is Phase.BLOCKED
    assert world.status.reason == ("ApprovalRequired" if opened else "MayHaveOpened")
    assert world.attempt.possible_loss
    assert world.attempt.winner is None


# Repeated failures


def test_joiner_that_dies_while_awaiting_members_is_replaced() -> None:
    world, committed = awaiting_members()
    world.kill(next(name for name in world.living() if name != winner(world)))
    world.settle()
    assert len(world.living()) == 3
    finish_recovery(world, committed)


def test_five_consecutive_recoveries_keep_all_committed_transactions() -> None:
    world, committed = lost_network()
    for number in range(1, 6):
        finish_recovery(world, committed)
        assert world.status.recoveries == number
        assert world.status.service.recovery_count == number
        committed = world.write(3)
        world.kill(*world.living())
