"""A recovery does not wait for one bad joiner, and the status says how to replace that joiner."""

from __future__ import annotations

from ccf_operator.api.node_status import Command
from histories.service.test_lone_winner import BOTH, joined, wait, with_candidates
from model.steps.scenarios import heal_and_assert_healthy, is_awaiting_members, reconcile_until

EVERYTHING = 10**6


def joiners(history):
    return [record for record in history.status.live_nodes() if record.command is Command.JOIN and record.stop is None]


def with_trusted_joiner_behind(kind):
    """One joiner has dropped the primary's handshake. Return when the other has caught up."""
    history = with_candidates(kind)
    history.ccf.next_joiners_get = [EVERYTHING, 0]
    reconcile_until(history, lambda: joined(history) == 2)
    return history


@BOTH
def test_members_are_asked_while_a_trusted_joiner_is_behind(kind):
    history = with_trusted_joiner_behind(kind)
    began = history.now
    reconcile_until(history, lambda: is_awaiting_members(history))
    assert (joined(history), (history.now - began).total_seconds() < 5) == (2, True)
    heal_and_assert_healthy(history)


def test_members_are_not_asked_while_a_configuration_cannot_commit_without_that_joiner():
    history = with_candidates()
    history.ccf.next_joiners_get = [0, EVERYTHING]  # The first joiner forms a configuration of two with the winner.
    wait(history, 40)
    assert (len(joiners(history)), is_awaiting_members(history)) == (2, False)


@BOTH
def test_recovery_finishes_if_that_joiner_dies_after_the_acceptance(kind):
    history = with_trusted_joiner_behind(kind)
    reconcile_until(history, lambda: is_awaiting_members(history))
    history.accept()
    [behind] = (record for record in joiners(history) if record.joined_at is None)
    history.kill(behind.name)
    for _ in range(8):
        history.settle()
        history.accept()
        history.submit_shares()
        history.pass_time(20)
    assert history.status.attempt is None, f"{history.status.message}\n{history.status.next_step}"
    heal_and_assert_healthy(history)
