"""Tools that wait for a network get the correct health in every phase."""

from typing import Any

import pytest

from ccf_operator.api.status import Phase
from ccf_operator.domain.presentation.reasons import MEANINGS, Health, health_of
from support.domain.health_cases import CASES, Case, object_of

EACH_CASE = pytest.mark.parametrize("case", CASES, ids=lambda case: case.name)


def conditions(of: dict[str, Any]) -> dict[str, dict[str, Any]]:
    return {condition["type"]: condition for condition in of["status"].get("conditions", [])}


@EACH_CASE
def test_ready_condition_has_the_expected_value_in_each_state(case: Case) -> None:
    found = conditions(object_of(case))
    assert ("Ready" in found and found["Ready"]["status"] == "True") == case.ready


@EACH_CASE
def test_phase_and_reason_of_each_state_are_documented(case: Case) -> None:
    status = object_of(case)["status"]
    if "phase" in status:
        assert [m for m in MEANINGS if m.reason.value == status["reason"] and Phase(status["phase"]) in m.phases]


@EACH_CASE
def test_stalled_network_has_a_next_step_and_is_not_also_reconciling(case: Case) -> None:
    of = object_of(case)
    found = conditions(of)
    both = [kind for kind in ("Reconciling", "Stalled") if kind in found and found[kind]["status"] == "True"]
    assert len(both) <= 1
    if both == ["Stalled"]:
        assert of["status"]["nextStep"]
        assert of["status"]["nextStep"] in found["Stalled"]["message"]


def test_cases_cover_every_phase() -> None:
    assert {object_of(case)["status"].get("phase") for case in CASES} >= {phase.value for phase in Phase}


def test_health_of_an_unknown_reason_is_derived_from_the_phase() -> None:
    assert health_of(Phase.BLOCKED, "SomethingNew") is Health.PERSON
    assert health_of(Phase.AWAITING_OPEN, "SomethingNew") is Health.MEMBERS
    assert health_of(Phase.RECOVERING, "SomethingNew") is Health.WORKS
