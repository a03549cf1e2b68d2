"""A new network that is restored from a backup."""

from collections.abc import Sequence
from typing import Any

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.api.reasons import Reason
from ccf_operator.contract.scan_report import ScanReport, dump_report
from ccf_operator.contract.volume_annotation import VolumeAnnotation
from ccf_operator.domain.decide import Plan, decide
from ccf_operator.domain.effects import CreateNode, DeletePod, FillVolume, ShowVolume
from ccf_operator.domain.observation import PodView
from ccf_operator.domain.restore.from_backup import LedgerOrigin, continues_ledger
from ccf_operator.model import labels, names
from support.domain.given import (
    NEW,
    OLD,
    UID,
    claim,
    ended_container,
    inputs,
    observation,
    pod,
    record,
    service,
    spec,
    status,
    terminated,
)
from support.ledgers.written_service import certificate

SOURCE = {"source": {"persistentVolumeClaim": {"claimName": "kept"}}}
VOLUME, POD = names.restored_volume("bank", UID), names.restorer("bank", UID)


def restorer(report: ScanReport | None = None, **fields: Any) -> PodView:
    ended = {"phase": "Succeeded", "scanner": ended_container(0, message=dump_report(report))} if report else {}
    return pod(POD, finalizers=(), labels={labels.ROLE: labels.Role.RESTORER.value}, **{**ended, **fields})


def decided(*pods: PodView, after: float = 0, ignored: Sequence[str] = (), **fields: Any) -> Plan:
    new = status(service=service(public_key=None, certificate=None, opened_at=None), configuration=None)
    new.volumes, new.ignored = [], list(ignored)
    wanted = spec(restore=SOURCE)
    return decide(observation(new, after=after, spec=wanted, pods={one.name: one for one in pods}, **fields))


def effects(plan: Plan, *kinds: type) -> list[Any]:
    return [effect for effect in plan.effects if isinstance(effect, kinds)]


def test_no_node_starts_before_the_backup_is_restored() -> None:
    plan = decided()
    assert effects(plan, FillVolume) == [FillVolume(VOLUME)]
    assert effects(plan, CreateNode) == []
    assert plan.status.reason == Reason.RESTORING


def test_a_restore_does_not_need_the_members_or_the_constitution() -> None:
    plan = decided(inputs=inputs("a certificate is refused"))
    assert effects(plan, FillVolume) == [FillVolume(VOLUME)]
    assert plan.status.reason == Reason.RESTORING


def test_volume_is_offered_once_the_restore_is_complete() -> None:
    annotation = VolumeAnnotation(service_certificate=certificate(ec.generate_private_key(ec.SECP384R1())), final=True)
    plan = decided(restorer(ScanReport(annotation)))
    [shown] = effects(plan, ShowVolume)
    assert shown.volume == VOLUME
    assert effects(plan, DeletePod) == []


def test_failed_restore_is_reported_and_retried() -> None:
    failed = restorer(ScanReport(problems=("there is no backup first",)))
    assert "there is no backup first" in decided(failed).status.message
    assert [one.pod for one in effects(decided(failed, after=120), DeletePod)] == [POD]


def test_orphaned_volumes_take_precedence_over_the_restore() -> None:
    plan = decided(restorer(), claims={"bank-old": claim("bank-old")})
    assert effects(plan, FillVolume) == []
    assert [one.pod for one in effects(plan, DeletePod)] == [POD]
    assert plan.status.reason == Reason.VOLUMES_FOUND


def test_ignoring_orphaned_volumes_starts_the_restore() -> None:
    old = claim("bank-old")
    plan = decided(claims={old.name: old}, ignored=[old.uid])
    assert effects(plan, FillVolume) == [FillVolume(VOLUME)]
    assert effects(plan, CreateNode) == []


def test_ignoring_the_restored_volume_starts_a_new_service() -> None:
    shown = claim(VOLUME)
    plan = decided(claims={shown.name: shown}, ignored=[shown.uid])
    assert effects(plan, FillVolume) == []
    assert effects(plan, CreateNode) != []


@pytest.mark.parametrize(
    ("uid", "adopted_from", "key", "continues"),
    [
        pytest.param(UID, None, "two services ago", True, id="the same network"),
        pytest.param("another", [UID], "two services ago", True, id="restored, and recovered since"),
        pytest.param("another", None, OLD, True, id="the same service"),
        pytest.param("another", ["a third"], NEW, False, id="a stranger"),
    ],
)
def test_network_continues_a_backup_if_its_uid_adoption_or_service_key_matches(
    uid: str, adopted_from: list[str] | None, key: str, continues: bool
) -> None:
    known = status(record("a", ended=terminated()), service=service(adopted_from=adopted_from))
    assert continues_ledger(uid, known, LedgerOrigin({UID}, key, None)) is continues


@pytest.mark.parametrize(
    ("recoveries", "its_first", "first_of_backup", "continues"),
    [
        pytest.param(3, "first", "first", True, id="restored from a restored one"),
        pytest.param(0, None, OLD, True, id="the first service runs, and the backup is of what was restored elsewhere"),
        pytest.param(3, "another", "first", False, id="a stranger"),
        pytest.param(3, None, None, False, id="neither knows its first service"),
    ],
)
def test_network_continues_a_backup_if_their_first_service_matches(
    recoveries: int, its_first: str | None, first_of_backup: str | None, continues: bool
) -> None:
    known = status(service=service(recovery_count=recoveries, first_public_key=its_first))
    assert continues_ledger("another", known, LedgerOrigin({UID}, NEW, first_of_backup)) is continues
