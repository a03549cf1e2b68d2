"""A volume that failed the write check does not count in the proof that no data was lost."""

import pytest

from ccf_operator.api.attempt_status import AttemptPhase
from ccf_operator.api.decision import Action
from ccf_operator.api.node_status import WriteCheck, WriteCheckResult
from ccf_operator.api.status import Phase
from model.world import World
from support.domain.given import START


def network(result: WriteCheckResult, count: int) -> World:
    """Return a running network in which `count` nodes have this result, and every volume has a readable ledger."""
    world = World().running()
    for node in world.status.nodes[:count]:
        node.write_check = WriteCheck(result=result, at=START, runtime_class="kata")
    world.write(7)
    world.settle()
    return world


@pytest.mark.parametrize(
    ("result", "count", "required"),
    [(WriteCheckResult.MISSING, 2, True), (WriteCheckResult.MISSING, 1, False), (WriteCheckResult.FOUND, 3, False)],
)
def test_recovery_requires_approval_unless_enough_volumes_received_the_writes(result, count, required) -> None:
    world = network(result, count)
    world.kill(*world.living())
    world.settle()
    assert (world.attempt.phase is AttemptPhase.AWAITING_APPROVAL) is required
    if required:
        world.decide(Action.APPROVE, world.attempt.token)
        world.settle()
    assert world.phase() is Phase.AWAITING_MEMBERS


def test_starting_a_recovery_announces_the_approval() -> None:
    world = network(WriteCheckResult.MISSING, 2)
    assert world.status.recovery_token is not None
    decision = world.decide(Action.START, world.status.recovery_token)
    world.settle()
    assert "approval" in world.answered[decision][0][1]


def test_adoption_does_not_count_a_volume_that_failed_the_check() -> None:
    world = network(WriteCheckResult.MISSING, 2)
    world.delete()
    world.recreate()
    world.settle()
    assert world.status.orphaned_volumes is not None
    assert world.status.orphaned_volumes.token is not None
    world.decide(Action.ADOPT, world.status.orphaned_volumes.token)
    world.settle()
    assert world.status.adopted is not None
    assert len(world.status.adopted.disks_kept) == 1
    assert world.attempt.phase is AttemptPhase.AWAITING_APPROVAL


def test_starting_a_recovery_is_refused_if_only_the_pods_have_the_ledger() -> None:
    world = network(WriteCheckResult.MISSING, 3)
    assert world.status.recovery_token is not None
    before = world.living()
    decision = world.decide(Action.START, world.status.recovery_token)
    world.settle()
    assert "No node was stopped" in world.answered[decision][0][1]
    assert world.living() == before
