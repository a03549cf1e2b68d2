"""Runs the Argo CD health checks in Argo CD's own interpreter, on every kind."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from ccf_operator.api.crd import INITIAL_STATUS, definitions
from hack.argocd_health import RULES
from support.domain.backups.health_cases import OTHER_KINDS
from support.domain.health_cases import CASES, Case, object_of
from support.programs.go_programs import build_program, evaluate

RULE = RULES / "CCFNetwork/health.lua"
FROM_KSTATUS = {"Current": "Healthy", "InProgress": "Progressing", "Failed": "Degraded"}


@pytest.fixture(scope="session")
def argocd() -> Path:
    return build_program("argocd")


def health(argocd: Path, of: dict[str, Any]) -> dict[str, str]:
    found: dict[str, str] = evaluate(argocd, of, str(RULES / of["kind"] / "health.lua"))
    assert found.keys() == {"status", "message"}
    return found


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)
def test_each_phase_has_the_expected_argo_cd_health(argocd: Path, case: Case) -> None:
    of = object_of(case)
    found = health(argocd, of)
    assert found["status"] == case.argocd, of["status"].get("reason")
    assert found["message"]


@pytest.mark.parametrize(
    "case", [c for c in CASES if c.argocd in ("Degraded", "Suspended")], ids=lambda case: case.name
)
def test_degraded_or_suspended_message_has_the_reason_and_the_next_step(argocd: Path, case: Case) -> None:
    of = object_of(case)
    found = health(argocd, of)
    assert found["message"].startswith(f"{of['status']['reason']}: ") or of["status"]["reason"] == "Running"
    assert of["status"]["nextStep"] in found["message"]


@pytest.mark.parametrize("status", [None, {}, {"phase": "Running"}], ids=["none", "empty", "no conditions"])
def test_network_without_conditions_is_progressing(argocd: Path, status: dict[str, Any] | None) -> None:
    of = object_of(CASES[0]) | {"status": status}
    assert health(argocd, of)["status"] == "Progressing"


def test_bundled_argo_cd_test_data_passes_and_covers_every_health_status(argocd: Path) -> None:
    tests = yaml.safe_load(RULE.with_name("health_test.yaml").read_text())["tests"]
    found = [health(argocd, yaml.safe_load((RULE.parent / test["inputPath"]).read_text())) for test in tests]
    assert found == [test["healthStatus"] for test in tests]
    assert {one["status"] for one in found} == {case.argocd for case in CASES}


@pytest.mark.parametrize("name", OTHER_KINDS)
def test_backups_schedules_and_decisions_have_the_same_health_as_in_kstatus(argocd: Path, name: str) -> None:
    of, expected = OTHER_KINDS[name]
    assert health(argocd, of)["status"] == FROM_KSTATUS[expected]


def test_every_kind_is_progressing_before_its_first_reconcile(argocd: Path) -> None:
    for crd in definitions():
        for status in (None, INITIAL_STATUS):
            of = {"kind": crd["spec"]["names"]["kind"], "metadata": {"generation": 1}, "status": status}
            assert health(argocd, of)["status"] == "Progressing"
