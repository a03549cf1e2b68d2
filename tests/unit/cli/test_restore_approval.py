"""Tests that each approval of a restore shows the name, the time and the TxID of the backup."""

import json
from pathlib import Path

import pytest

from ccf_operator.api.decision import Action
from ccf_operator.api.event_reasons import EventReason
from ccf_operator.api.spec import Restore
from ccf_operator.cli.app import run
from ccf_operator.cli.display.terminal import plain
from ccf_operator.cli.errors import Exit
from ccf_operator.cli.governance.confirmation import show_service
from ccf_operator.cli.sessions.service import expected_service
from ccf_operator.domain.effects import PublishEvent
from ccf_operator.model.labels import VOLUME_ANNOTATION
from model.world import World
from support.cli import phases
from support.cli.kubectl_stub import stub
from support.cli.screens import shown
from unit.cli.sessions import cluster_session

BACKUP = {"name": "tuesday", "createdAt": "2026-03-03T02:00:07.000Z", "txID": "2.4040", "warning": "Drill?"}


def names_the_backup(text: str) -> bool:
    words = " ".join(text.split())
    return all(part in words for part in ("tuesday", "2026-03-03", "02:00:07", "2.4040", "Drill?"))


def awaiting_adoption() -> World:
    """Return a world with one orphaned volume, which is annotated as a restored one."""
    world = phases.running()
    world.delete()
    volume, *others = sorted(world.claims)
    for name in others:
        del world.claims[name]
    annotation = json.loads(world.annotations[volume][VOLUME_ANNOTATION])
    world.annotations[volume][VOLUME_ANNOTATION] = json.dumps({**annotation, "backup": BACKUP})
    world.recreate()
    world.settle()
    return world


def adopt(world: World) -> None:
    assert world.status.orphaned_volumes is not None
    world.decide(Action.ADOPT, world.status.orphaned_volumes.token or "")


def awaiting_approval() -> World:
    adopt(world := awaiting_adoption())
    world.settle()
    return world


@pytest.mark.parametrize(("action", "make"), [("adopt", awaiting_adoption), ("approve", awaiting_approval)])
def test_the_status_the_plan_and_the_prompt_show_the_backup(
    action: str, make, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    world, kubectl = make(), stub(tmp_path)
    monkeypatch.setenv("KUBECTL", kubectl.program)
    kubectl.put("ccfnetworks", phases.network_object(world))
    kubectl.put("ccfrecoverydecisions", {"metadata": {"name": f"bank-{action}-1"}, "status": {"state": "Applied"}})
    expected = [{"volume": next(iter(world.claims)), **BACKUP}]
    assert names_the_backup(world.status.message)
    assert names_the_backup(shown(phases.observe(world), 200))
    assert run(["recovery", "plan", "bank", "-o", "json"]) == Exit.DONE
    assert json.loads(capsys.readouterr().out)["backups"] == expected
    assert run(["recovery", action, "bank", "--yes", "-o", "json"]) == Exit.DONE
    output = capsys.readouterr()
    assert json.loads(output.out)["backups"] == expected
    plan, _, prompt = output.err.partition("Decision to submit")
    assert names_the_backup(plan)
    assert names_the_backup(prompt)


def test_the_events_and_the_answers_to_both_decisions_show_the_backup() -> None:
    adopt(world := awaiting_adoption())
    events = [one for _ in range(20) for one in world.step().effects if isinstance(one, PublishEvent)]
    assert names_the_backup(next(one.message for one in events if one.reason == EventReason.APPROVAL_REQUIRED))
    world.decide(Action.APPROVE, world.attempt.token)
    world.settle()
    assert [names_the_backup(one.message) for one in world.status.decisions] == [True, True]


def test_the_members_see_the_backup_before_they_open_the_service() -> None:
    world = awaiting_approval()
    world.decide(Action.APPROVE, world.attempt.token)
    world.settle()
    assert names_the_backup(world.status.message)
    observed, out, node = phases.observe(world), plain(200), world.living()[0]
    expected = expected_service(observed.network)
    with out.capture() as captured:
        show_service(out, cluster_session(observed.network, expected, answers=observed.node_answers[node]))
    assert names_the_backup(captured.get())


def test_a_change_after_the_adoption_is_reported_and_keeps_the_approval_token(wording) -> None:
    world = awaiting_approval()
    token, restore = world.attempt.token, {"source": {"persistentVolumeClaim": {"claimName": "kept"}}}
    world.spec = world.spec.model_copy(update={"restore": Restore.model_validate(restore)})
    world.settle()
    assert world.attempt.token == token
    assert world.attempt.message == wording


def test_the_approval_token_does_not_depend_on_the_recorded_backup() -> None:
    """The previous release recorded no backup, and its tokens must stay valid after an upgrade."""
    world = awaiting_approval()
    token = world.attempt.token
    assert world.status.adopted is not None
    world.status.adopted.backups = None
    world.settle()
    assert (world.attempt.token, names_the_backup(world.attempt.message)) == (token, False)


def test_the_annotation_keeps_the_backup_until_a_service_opens_on_the_volume() -> None:
    deleted, recovered = awaiting_approval(), awaiting_approval()
    [volume] = deleted.claims
    deleted.delete()
    assert json.loads(deleted.annotations[volume][VOLUME_ANNOTATION])["backup"] == BACKUP
    recovered.decide(Action.APPROVE, recovered.attempt.token)
    recovered.settle()
    recovered.accept()
    recovered.settle()
    assert "backup" not in json.loads(recovered.annotations[volume][VOLUME_ANNOTATION])
