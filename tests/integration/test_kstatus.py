"""Runs the real kstatus library, as Flux does, on networks in every phase."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from ccf_operator.kube.gateway import Gateway
from go_programs import build_program, evaluate
from integration.control_plane import ControlPlane
from integration.manifests import minimal
from unit.domain.health_cases import CASES, Case, object_of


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
