"""A PVC or a volume of a later release is reported and left untouched, and a recovery then requires approval."""

import json
from dataclasses import replace

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.status import Phase
from ccf_operator.contract.stage_report import Outcome, Report, termination_message
from ccf_operator.domain import effects as fx
from ccf_operator.domain.decide import decide
from ccf_operator.domain.draft import Draft
from ccf_operator.domain.observation import Terminated
from ccf_operator.domain.volumes.reuse import unused_volumes
from ccf_operator.model.labels import VOLUME_ANNOTATION
from ccf_operator.model.stored_formats import VOLUME_LAYOUT, NewerFormat
from model.world import World

NEWER_LAYOUT = str(NewerFormat(VOLUME_LAYOUT, 2, "gen-0"))


def make_annotation_newer(world: World, volume: str) -> str:
    annotations = world.claims[volume].annotations
    annotations[VOLUME_ANNOTATION] = json.dumps({**json.loads(annotations[VOLUME_ANNOTATION]), "version": 2})
    return annotations[VOLUME_ANNOTATION]


def reported(status) -> list[str]:
    """Return the PVCs that the status reports as newer, and check that each message names both versions."""
    obstacles = [one for one in status.obstacles if one.reason == "NewerFormat"]
    assert all("version 2" in one.message and "version 1" in one.message for one in obstacles)
    return [one.object_name for one in obstacles]


def test_a_newer_annotation_survives_the_running_network_and_its_deletion(wording) -> None:
    world = World().running()
    volume = min(world.claims)
    newer = make_annotation_newer(world, volume)
    world.settle()
    assert (world.phase(), reported(world.status)) == (Phase.RUNNING, [volume])
    assert (world.status.message, world.status.next_step) == wording
    world.delete()
    assert world.claims[volume].annotations[VOLUME_ANNOTATION] == newer


def step_until_candidates_have_pods(world: World) -> list[str]:
    for _ in range(20):
        world.step()
        candidates = [one.name for one in world.status.nodes if one.attempt is not None and one.name in world.pods]
        if len(candidates) == world.spec.nodes:
            return candidates
    raise AssertionError("the candidates were not created")


def orphaned() -> tuple[World, str]:
    world = World().running()
    world.delete()
    world.settle()
    return world, min(world.claims)


def test_an_orphaned_pvc_with_a_newer_annotation_is_not_scanned_and_prevents_adoption(wording) -> None:
    world, volume = orphaned()
    newer = make_annotation_newer(world, volume)
    world.recreate()
    assert not [effect for effect in world.step().effects if isinstance(effect, fx.ScanVolume)]
    world.settle()
    assert (reported(world.status), world.status.required_action.kind) == ([volume], "RemoveObstacle")
    assert (world.status.message, world.status.next_step) == wording

    decision = world.decide(Action.ADOPT, world.status.orphaned_volumes.token)
    world.settle()
    assert world.answer(decision) != "Applied"
    assert (world.phase(), world.status.volumes) == (Phase.BLOCKED, [])
    assert world.claims[volume].annotations[VOLUME_ANNOTATION] == newer


def test_an_orphaned_volume_with_a_newer_layout_prevents_adoption() -> None:
    world, volume = orphaned()
    world.claims[volume].annotations.clear()
    world.recreate()
    world.step()
    observation = world.observe()
    [scanner] = observation.pods.values()
    refused = Terminated(exit_code=11, reason="Error", message=NEWER_LAYOUT, finished_at=world.now)
    scanner = replace(scanner, scanner=replace(scanner.scanner, running=False, terminated=refused))
    much_later = world.now + 10 * world.spec.recovery.start_deadline
    plan = decide(replace(observation, pods={scanner.name: scanner}, now=much_later))
    assert (reported(plan.status), plan.status.required_action.kind) == ([volume], "RemoveObstacle")
    assert not [effect for effect in plan.effects if isinstance(effect, fx.DeletePod | fx.AnnotateClaim)]


def test_layout_that_stage_rejects_is_recorded_as_newer_and_not_as_damaged() -> None:
    world = World().running()
    world.kill(*world.living())
    staged = step_until_candidates_have_pods(world)
    observation = world.observe()
    pod, volume = observation.pods[staged[0]], world.status.node(staged[0]).volume
    message = termination_message(Report(Outcome.NEWER_FORMAT, 1, error=NEWER_LAYOUT, layout_version=2))
    refused = Terminated(exit_code=11, reason="Error", message=message, finished_at=world.now)
    pod = replace(
        pod,
        phase="Failed",
        stage=replace(pod.stage, running=False, terminated=refused),
        ccf=type(pod.ccf)(waiting_reason="PodInitializing"),
    )
    status = decide(replace(observation, pods={**observation.pods, pod.name: pod}, answers={})).status
    assert (status.volume(volume).newer_layout, reported(status)) == (2, [volume])
    assert [one.result for one in status.attempt.candidates if one.volume == volume] == ["Unreachable"]


def test_the_record_of_a_newer_layout_is_cleared_when_a_node_stages_the_volume() -> None:
    world = World().running()
    world.kill(*world.living())
    step_until_candidates_have_pods(world)
    world.status.volumes[0].newer_layout = 2
    world.settle()
    assert (world.status.volumes[0].newer_layout, world.phase()) == (None, Phase.AWAITING_MEMBERS)


@pytest.mark.parametrize("newer", ["annotation", "layout"])
def test_newer_volume_makes_recovery_require_approval_and_is_not_reused_by_joiners(newer) -> None:
    world = World().running()
    volume = max(world.claims)
    world.kill(*world.living())
    if newer == "annotation":
        make_annotation_newer(world, volume)
    else:
        world.claims[volume].full = True  # so that `stage` fails on it in the model, too
        step_until_candidates_have_pods(world)
        world.status.volume(volume).newer_layout = 2
    world.settle()
    assert (world.status.reason, world.attempt.winner) == ("ApprovalRequired", None)
    assert "version 2" in world.attempt.message
    assert not world.attempt.possible_loss

    world.decide(Action.APPROVE, world.attempt.token)
    world.settle()
    assert world.phase() is Phase.AWAITING_MEMBERS
    assert [
        one.name for one in world.status.nodes if one.volume == volume and one.command == "Join" and one.attempt
    ] == []
    assert volume not in [one.name for one in unused_volumes(Draft.of(world.observe()))]


@pytest.mark.parametrize("action", [Action.APPROVE, Action.EXCLUDE, "delete the PVC"])
def test_recovery_without_a_newer_volume_does_not_rule_out_a_loss(action) -> None:
    world = World().running()
    volume = max(world.claims)
    world.kill(*world.living())
    make_annotation_newer(world, volume)
    world.settle()
    if isinstance(action, Action):
        world.decide(action, world.attempt.token, **({"volume": volume} if action is Action.EXCLUDE else {}))
    else:
        del world.claims[volume]
    world.settle()
    assert world.phase() is Phase.AWAITING_MEMBERS
    assert "Some committed transactions may have been lost" in world.status.message
