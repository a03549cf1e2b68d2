"""Tests a change to `spec.restore` at each stage before the adoption."""

from dataclasses import replace
from typing import Any

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.api.decision import Action, CCFRecoveryDecisionSpec, DecisionState
from ccf_operator.api.reasons import Reason
from ccf_operator.api.restore_status import RestoredBackup
from ccf_operator.api.status import NetworkStatus
from ccf_operator.contract.scan_report import ScanReport, dump_report
from ccf_operator.contract.volume_annotation import VolumeAnnotation, read_annotation, write_annotation
from ccf_operator.domain.decide import Plan, decide
from ccf_operator.domain.effects import CreateNode, DeletePod, FillVolume, HideVolume, ShowVolume
from ccf_operator.domain.observation import ClaimView, ContainerView, DecisionView, PodView
from ccf_operator.domain.spec_digests import restore_digest
from ccf_operator.model import labels, names
from ccf_operator.model.digests import digest
from ccf_operator.model.txid import TxID
from support.domain.given import START, UID, claim, ended_container, observation, pod, spec
from support.ledgers.written_service import certificate

VOLUME, POD = names.restored_volume("bank", UID), names.restorer("bank", UID)
KEPT = {"persistentVolumeClaim": {"claimName": "kept"}}
TUESDAY = {"source": KEPT, "backup": "tuesday"}
CHANGES = {
    "name": {"source": KEPT, "backup": "monday"},
    "default name": {"source": KEPT},
    "prefix": {"source": {**KEPT, "prefix": "drill"}, "backup": "tuesday"},
    "snapshot": {"source": {"volumeSnapshot": {"name": "tuesday"}}},
}
BACKUP = RestoredBackup(name="tuesday", created_at=START, tx_id=TxID(2, 40))
DIGEST = restore_digest(spec(restore=TUESDAY))
RELEASED = VolumeAnnotation(
    network_uid="uid of the lost network",
    service_certificate=certificate(ec.generate_private_key(ec.SECP256R1())),
    next_generation=1,
    high_water_mark=BACKUP.tx_id,
    final=True,
)
"""The annotation that release b6311d00 writes after a restore."""
RESTORED = RELEASED.model_copy(update={"backup": BACKUP})
STAGES: dict[str, dict[str, Any]] = {
    "pending": {"phase": "Pending"},
    "running": {"scanner": ContainerView(running=True, started_at=START)},
    "failed": {"phase": "Failed", "scanner": ended_container(1, message=dump_report(ScanReport(problems=("no",))))},
    "finished": {"phase": "Succeeded", "scanner": ended_container(0, message=dump_report(ScanReport(RESTORED)))},
}
each_change = pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES.keys())


def restorer(stage: str, spec_digest: str | None = DIGEST) -> PodView:
    role = {labels.ROLE: labels.Role.RESTORER.value}
    return pod(POD, finalizers=(), labels=role, spec_digest=spec_digest, **STAGES[stage])


def offered(annotation: VolumeAnnotation = RESTORED, **changes: Any) -> ClaimView:
    text = write_annotation(annotation.model_copy(update={"restore_digest": DIGEST, **changes}))
    return claim(VOLUME, labels={}, annotations={labels.VOLUME_ANNOTATION: text})


def decided(restore: Any, *objects: PodView | ClaimView, after: Plan | None = None, **fields: Any) -> Plan:
    known: dict[str, Any] = {
        "spec": spec(restore=restore),
        "pods": {one.name: one for one in objects if isinstance(one, PodView)},
        "claims": {one.name: one for one in objects if isinstance(one, ClaimView)},
        "generation": 1 if restore is TUESDAY else 2,
    }
    return decide(observation(after.status if after is not None else NetworkStatus(), **{**known, **fields}))


def actions(plan: Plan) -> list[type]:
    kinds = (CreateNode, DeletePod, FillVolume, HideVolume, ShowVolume)
    return [type(effect) for effect in plan.effects if isinstance(effect, kinds)]


def token(plan: Plan) -> str:
    assert plan.status.orphaned_volumes is not None
    assert plan.status.orphaned_volumes.token is not None
    return plan.status.orphaned_volumes.token


def decision(of_token: str, action: Action = Action.ADOPT) -> tuple[DecisionView]:
    return (DecisionView("d", "uid-d", START, CCFRecoveryDecisionSpec(network="bank", action=action, token=of_token)),)


@each_change
@pytest.mark.parametrize("stage", STAGES)
def test_spec_change_replaces_the_restorer_and_discards_its_result(stage: str, change: Any) -> None:
    assert DeletePod not in actions(decided(TUESDAY, restorer(stage)))
    plan = decided(change, restorer(stage))
    assert (actions(plan), plan.status.reason) == ([DeletePod], Reason.RESTORING)
    assert actions(decided(change, replace(restorer(stage), deleting=True), after=plan)) == []
    assert actions(decided(change, after=plan)) == [FillVolume]


@pytest.mark.parametrize("stage", STAGES)
def test_removing_the_field_cancels_a_restore_in_progress(stage: str) -> None:
    assert set(actions(decided(None, restorer(stage)))) == {CreateNode, DeletePod}


def test_the_offered_volume_records_its_backup_and_its_spec() -> None:
    [shown] = [one for one in decided(TUESDAY, restorer("finished")).effects if isinstance(one, ShowVolume)]
    annotation = read_annotation(shown.annotation)
    assert annotation is not None
    assert (annotation.backup, annotation.restore_digest) == (BACKUP, DIGEST)


@each_change
def test_an_offered_volume_is_withdrawn_before_the_next_restorer_starts(change: Any) -> None:
    plan = decided(TUESDAY, offered())
    for _ in range(2):  # The operator may stop after it has written the status.
        plan = decided(change, offered(), after=plan)
        assert actions(plan) == [HideVolume]
        assert (plan.status.reason, plan.status.orphaned_volumes) == (Reason.RESTORING, None)
    assert actions(decided(change, after=plan)) == [FillVolume]


@pytest.mark.parametrize("action", [Action.ADOPT, Action.IGNORE])
def test_the_old_token_is_refused_during_and_after_the_new_restore(action: Action, wording) -> None:
    before, change = decided(TUESDAY, offered()), CHANGES["name"]
    restored_again = offered(restore_digest=restore_digest(spec(restore=change)))
    plans = [
        decided(change, *objects, after=before, decisions=decision(token(before), action))
        for objects in ([offered()], [], [restored_again])
    ]
    assert [(one.status.decisions[0].state, one.status.volumes) for one in plans] == [(DecisionState.REFUSED, [])] * 3
    assert [plans[0].status.message, plans[0].status.decisions[0].message] == wording


def test_a_change_to_another_field_keeps_the_token() -> None:
    before = decided(TUESDAY, offered())
    after = decided(TUESDAY, offered(), after=before, generation=2, spec=spec(restore=TUESDAY, nodes=5))
    assert (token(after), actions(after)) == (token(before), [])


def test_an_offered_volume_still_needs_a_decision_if_the_field_is_gone() -> None:
    """The API server rejects this change, unless it arrives before the status lists the volume."""
    plan = decided(None, offered())
    assert (plan.status.reason, actions(plan)) == (Reason.VOLUMES_FOUND, [])


@pytest.mark.parametrize(
    "volume",
    [
        pytest.param(offered(final=False), id="during its recovery"),
        pytest.param(offered(RELEASED, restore_digest=None, network_uid=UID), id="after its recovery"),
    ],
)
def test_an_adopted_volume_is_not_withdrawn_after_the_status_is_lost(volume: ClaimView) -> None:
    plan = decided(CHANGES["name"], volume)
    assert (plan.status.reason, actions(plan)) == (Reason.VOLUMES_FOUND, [])


def test_the_adoption_records_the_backup_and_later_changes_withdraw_nothing(wording) -> None:
    before = decided(TUESDAY, offered())
    assert before.status.orphaned_volumes is not None
    assert [one.backup for one in before.status.orphaned_volumes.volumes] == [BACKUP]
    assert before.status.message.partition(" It belongs to")[0] == wording
    adopted = decided(TUESDAY, offered(), after=before, decisions=decision(token(before)))
    assert adopted.status.adopted is not None
    assert adopted.status.adopted.backups == {VOLUME: BACKUP}
    assert not {HideVolume, FillVolume} & set(actions(decided(CHANGES["name"], offered(), after=adopted)))


def test_a_token_of_the_previous_release_stays_valid() -> None:
    volume = offered(RELEASED, restore_digest=None)
    listed = [[volume.name, volume.uid, volume.annotations[labels.VOLUME_ANNOTATION]]]
    released_token = f"found-{digest([UID, listed], length=8)}"
    plan = decided(TUESDAY, volume, after=decided(TUESDAY, volume), decisions=decision(released_token))
    assert plan.status.adopted is not None
    assert plan.status.adopted.backups == {VOLUME: RestoredBackup(name="tuesday", tx_id=BACKUP.tx_id)}


def test_a_restore_of_the_previous_release_is_repeated_if_the_spec_was_edited() -> None:
    assert actions(decided(CHANGES["name"], offered(RELEASED, restore_digest=None))) == [HideVolume]
    assert actions(decided(CHANGES["name"], restorer("finished", None))) == [DeletePod]
