"""Tests how the operator distinguishes a recreated CCFBackup from a new one."""

import json
from datetime import UTC, datetime, timedelta

import pytest

from ccf_operator.api.backup import CCFBackupSpec, ScheduleRef
from ccf_operator.domain.backups.origin import Origin, has_started, origin_of
from ccf_operator.model.labels import STARTED_AS
from unit.domain.backups.given import WANTED, decide

SCHEDULED = WANTED.model_copy(update={"schedule": ScheduleRef(name="nightly", keep_last=2)})
NIGHTLY, DUE = "nightly-20260301-0200", datetime(2026, 3, 1, 2, tzinfo=UTC)
VELERO = {"velero.io/restore-name": "cluster-1"}
APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
EXPORT = {APPLIED: json.dumps({"status": {"attempts": 1}})}


@pytest.mark.parametrize(
    ("labels", "annotations", "origin"),
    [
        pytest.param({}, {}, Origin.UNKNOWN, id="only a manifest"),
        pytest.param({}, {STARTED_AS: "first"}, Origin.RECREATED, id="started before"),
        pytest.param(VELERO, {STARTED_AS: "other", **EXPORT}, Origin.NEW, id="copied and renamed"),
        pytest.param(VELERO, {}, Origin.RECREATED, id="previous release, Velero"),
        pytest.param({}, EXPORT, Origin.RECREATED, id="previous release, kubectl apply"),
        pytest.param({}, {APPLIED: json.dumps({"spec": {}})}, Origin.UNKNOWN, id="applied manifest"),
        pytest.param({}, {APPLIED: "["}, Origin.UNKNOWN, id="invalid annotation"),
    ],
)
def test_origin_of_a_manual_backup_is_derived_from_labels_and_annotations(
    labels: dict[str, str], annotations: dict[str, str], origin: Origin
) -> None:
    assert origin_of("first", WANTED, DUE, labels, annotations) is origin


@pytest.mark.parametrize(
    ("seconds", "annotations", "origin"),
    [
        pytest.param(1, {STARTED_AS: ""}, Origin.NEW, id="on time"),
        pytest.param(7200, {STARTED_AS: ""}, Origin.NEW, id="catch-up"),
        pytest.param(1, {STARTED_AS: NIGHTLY}, Origin.RECREATED, id="started before"),
        pytest.param(7200, {}, Origin.RECREATED, id="previous release, recreated"),
        pytest.param(1, {}, Origin.UNKNOWN, id="previous release, just before an upgrade"),
    ],
)
def test_origin_of_a_scheduled_backup_is_derived_from_its_annotation_and_creation_time(
    seconds: int, annotations: dict[str, str], origin: Origin
) -> None:
    assert origin_of(NIGHTLY, SCHEDULED, DUE + timedelta(seconds=seconds), {}, annotations) is origin


@pytest.mark.parametrize(("spec", "counts"), [(WANTED, False), (SCHEDULED, True)], ids=["manual", "scheduled"])
def test_a_waiting_backup_has_started_only_if_it_is_scheduled(spec: CCFBackupSpec, counts: bool) -> None:
    assert has_started(spec, decide(spec=spec, network=None).status) is counts
    assert has_started(spec, decide(spec=spec).status)
