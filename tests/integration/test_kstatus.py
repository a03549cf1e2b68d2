"""Runs the real kstatus library, as Flux does, on every kind."""

import json
from datetime import UTC, datetime
from pathlib import Path

import pytest

from ccf_operator.controller.backup_schedules import BackupSchedules
from ccf_operator.kube.gateway import Gateway
from ccf_operator.model import labels
from integration.conftest import Helm
from integration.control_plane import ControlPlane
from integration.manifests import minimal
from support.domain.backups.given_schedule import COPY
from support.domain.backups.health_cases import OTHER_KINDS
from support.domain.given_archive import ARCHIVE
from support.domain.health_cases import CASES, Case, object_of
from support.programs.go_programs import build_program, evaluate

SPECS = {
    "CCFArchive": ARCHIVE,
    "CCFBackup": COPY,
    "CCFBackupSchedule": {**COPY, "schedule": "@daily", "retention": {"keepLast": 1}},
    "CCFRecoveryDecision": {"network": "bank", "token": "1", "action": "Approve"},
}


def manifest(kind: str, **spec: object) -> str:
    return json.dumps(
        {"apiVersion": "ccf.dev/v1alpha1", "kind": kind, "metadata": {"name": "one"}, "spec": SPECS[kind] | spec}
    )


@pytest.fixture(scope="session")
def kstatus() -> Path:
    return build_program("kstatus")


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
def test_each_phase_has_the_expected_kstatus(kstatus: Path, case: Case) -> None:
    of = object_of(case)
    assert evaluate(kstatus, of) == case.kstatus, of["status"].get("reason")


def test_kstatus_treats_an_empty_status_as_current(kstatus: Path) -> None:
    """This is why the CRD gives each new object an impossible default observedGeneration."""
    assert evaluate(kstatus, object_of(CASES[0]) | {"status": {}}) == "Current"


async def test_network_that_was_never_reconciled_is_in_progress(
    kstatus: Path, control_plane: ControlPlane, gateway: Gateway, namespace: str
) -> None:
    done = control_plane.kubectl("apply", "--namespace", namespace, "-f", "-", stdin=json.dumps(minimal()))
    assert done.returncode == 0, done.stderr
    created = await gateway.get_network(namespace, "bank")
    assert created is not None
    assert evaluate(kstatus, created) == "InProgress"


@pytest.mark.parametrize("name", OTHER_KINDS)
def test_backups_schedules_and_decisions_have_the_expected_kstatus(kstatus: Path, name: str) -> None:
    of, expected = OTHER_KINDS[name]
    assert evaluate(kstatus, of) == expected


@pytest.mark.parametrize("kind", SPECS)
def test_other_kinds_are_in_progress_before_the_first_reconcile(
    kstatus: Path, control_plane: ControlPlane, namespace: str, kind: str
) -> None:
    done = control_plane.kubectl("create", "-n", namespace, "-o", "json", "-f", "-", stdin=manifest(kind))
    assert done.returncode == 0, done.stderr
    assert evaluate(kstatus, json.loads(done.stdout)) == "InProgress"


async def test_helm_wait_fails_for_an_invalid_schedule_and_succeeds_when_it_is_suspended(
    helm: Helm, control_plane: ControlPlane, gateway: Gateway, namespace: str, tmp_path: Path
) -> None:
    (tmp_path / "templates").mkdir()
    (tmp_path / "Chart.yaml").write_text("{apiVersion: v2, name: backups, version: 1.0.0}")
    install = (
        "upgrade",
        "--install",
        "backups",
        str(tmp_path),
        "-n",
        namespace,
        f"--kubeconfig={control_plane.kubeconfig}",
    )

    async def deploy(**spec: object) -> None:
        (tmp_path / "templates/schedule.yaml").write_text(manifest("CCFBackupSchedule", **spec))
        helm(*install)
        raw = await gateway.find(labels.SCHEDULE_KIND, namespace, "one")
        assert raw is not None
        await BackupSchedules(gateway, lambda: datetime.now(UTC)).reconcile(namespace, "one", raw["metadata"]["uid"])
        helm(*install, "--wait=watcher", "--timeout=30s")

    with pytest.raises(AssertionError, match="status: Failed"):
        await deploy(schedule="0 0 31 2 *")
    await deploy(suspend=True)
