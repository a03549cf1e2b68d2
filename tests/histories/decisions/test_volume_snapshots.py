from dataclasses import replace
from typing import Any

import pytest

from ccf_operator.api.attempt_status import CandidateResult
from ccf_operator.api.spec import SnapshotBefore
from ccf_operator.api.status import Phase
from ccf_operator.domain.effects import CreateVolumeSnapshot
from model.world import World


def running(policy: str) -> World:
    """Return a running network whose storage driver does not complete snapshots automatically."""
    world = World(recovery={"snapshotBefore": {"className": "csi", "policy": policy}}).running()
    world.history.snapshots_become_ready = False
    world.write(3)
    return world


def lost(policy: str) -> World:
    world = running(policy)
    world.kill(*world.living()[:2])
    world.settle()
    return world


def set_snapshot_status(world: World, after: float = 0, **status: Any) -> None:
    world.history.volume_snapshots = {
        name: replace(it, **status) for name, it in world.history.volume_snapshots.items()
    }
    world.history.pass_time(after)
    world.settle()


def test_volume_snapshot_is_taken_only_after_its_writer_has_terminated() -> None:
    world = running("Required")
    world.kill(*world.living()[:2])
    copied = []
    for _ in range(10):
        written = {record.volume for record in world.status.nodes if record.name in world.living()}
        asked = [one.volume for one in world.step().effects if isinstance(one, CreateVolumeSnapshot)]
        assert written.isdisjoint(asked)
        copied += asked
    assert sorted(copied) == sorted(world.claims)
    assert (world.status.reason, world.living()) == ("TakingVolumeSnapshots", [])


@pytest.mark.parametrize(
    ("policy", "status", "after", "state", "phase"),
    [
        ("BestEffort", {"taken": True}, 0, "Taken", Phase.AWAITING_MEMBERS),
        ("BestEffort", {"error": "busy"}, 60, "Pending", Phase.RECOVERING),
        ("BestEffort", {"error": "busy"}, 120, "Skipped", Phase.AWAITING_MEMBERS),
        ("Required", {"taken": True}, 60, "Pending", Phase.RECOVERING),
        ("Required", {"taken": True}, 86400, "Pending", Phase.BLOCKED),
        ("Required", {"ready": True}, 86400, "Taken", Phase.AWAITING_MEMBERS),
    ],
)
def test_snapshot_policy_determines_how_long_candidates_wait(
    policy: str, status: dict[str, Any], after: int, state: str, phase: Phase
) -> None:
    world = lost(policy)
    set_snapshot_status(world, after, **status)
    assert [one.volume_snapshot.state for one in world.attempt.candidates if one.volume_snapshot] == [state] * 3
    assert world.phase() is phase


@pytest.mark.parametrize("instead", [None, SnapshotBefore()], ids=["none", "best effort"])
def test_relaxing_the_snapshot_policy_unblocks_the_recovery(instead: SnapshotBefore | None) -> None:
    world = lost("Required")
    set_snapshot_status(world, 120, error="no such class")
    assert "no such class" in world.status.message
    assert '"policy": "BestEffort"' in world.status.next_step
    world.spec.recovery.snapshot_before = instead
    world.settle()
    assert world.phase() is Phase.AWAITING_MEMBERS


def test_approval_is_not_requested_while_a_volume_waits_for_its_snapshot() -> None:
    world = running("Required")
    first, second, silent = world.status.nodes
    world.silence(silent.name)
    world.kill(first.name, second.name)
    world.claims[first.volume].generations.clear()
    world.settle()
    set_snapshot_status(world, 120, ready=True)
    assert world.attempt.candidates[-1].result is CandidateResult.UNREACHABLE
    reasons = [world.status.reason]
    world.kill(silent.name)
    world.settle()
    reasons.append(world.status.reason)
    set_snapshot_status(world, ready=True)
    assert [*reasons, world.status.reason] == ["ApprovalRequired", "TakingVolumeSnapshots", "AcceptService"]
