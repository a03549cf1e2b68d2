"""The deprecated status fields. tests/contract/test_released_plugins.py gives the result to the released plugins."""

from __future__ import annotations

from copy import deepcopy

import pytest

from ccf_operator.api import crd
from ccf_operator.api.attempt_status import Candidate
from ccf_operator.api.compatibility import from_stored, needs_rewrite, to_stored
from ccf_operator.api.served_fields import lacking
from ccf_operator.api.status import NetworkStatus
from support.specs.examples import enums, full_network_status, required_only, value_at, with_value

FULL = full_network_status()

COPIES = {
    ("found",): ("orphanedVolumes",),
    ("disowned",): ("ignored",),
    ("quorum", "evidence", 0, "seen"): ("quorum", "evidence", 0, "observation"),
    ("nodes", 0, "fit"): ("nodes", 0, "serving"),
    ("nodes", 0, "strandedSince"): ("nodes", 0, "rolledBackSince"),
    ("attempt", "unsettled"): ("attempt", "baseAttempt"),
    ("attempt", "membersOf"): ("attempt", "nodeVolumes"),
    ("attempt", "evidence", 0, "seen"): ("attempt", "evidence", 0, "observation"),
    ("attempt", "winner", "approvedLoss"): ("attempt", "approvedLoss"),
    ("adopted", "membersOf"): ("adopted", "nodeVolumes"),
}


def status_schema(definition):
    return definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["status"]


def without(status, path):
    changed = deepcopy(status)
    del value_at(changed, path[:-1])[path[-1]]
    return changed


@pytest.mark.parametrize(("old", "new"), COPIES.items(), ids=str)
def test_a_deprecated_field_follows_its_replacement(old, new) -> None:
    assert value_at(to_stored(with_value(FULL, new, "changed")), old) == "changed"
    assert old[-1] not in value_at(to_stored(without(FULL, new)), old[:-1])


@pytest.mark.parametrize(("old", "new"), COPIES.items(), ids=str)
def test_a_deprecated_field_neither_overrides_nor_restores_its_replacement(old, new) -> None:
    edited, removed = with_value(to_stored(FULL), old, "edited"), without(to_stored(FULL), new)
    assert from_stored(edited) == FULL
    assert from_stored(removed) == without(FULL, new)
    assert needs_rewrite(edited)
    assert needs_rewrite(removed)


@pytest.mark.parametrize(("opening", "old"), [("Possible", "unsettled"), ("Doubtful", "doubted")])
def test_a_prior_network_is_copied_to_the_field_for_its_opening(opening: str, old: str) -> None:
    stored = to_stored(with_value(FULL, ("priorNetworks", 0, "opening"), opening))
    assert stored.keys() & {"unsettled", "doubted"} == {old}
    assert stored[old]["membersOf"] == FULL["priorNetworks"][0]["nodeVolumes"]
    assert "priorNetworks" not in from_stored(without(stored, ("priorNetworks",)))
    assert old not in to_stored({**FULL, "priorNetworks": []})


@pytest.mark.parametrize(("approved_at", "given_up"), [("04:05.677", []), ("04:05.678", []), ("04:05.679", ["2.7"])])
def test_given_up_is_set_only_by_an_approval_after_the_choice(approved_at: str, given_up: list[str]) -> None:
    status = with_value(FULL, ("attempt", "approval", "at"), f"2026-01-02T03:{approved_at}Z")
    assert to_stored(status)["attempt"]["givenUp"] == given_up


def test_every_status_round_trips_and_needs_no_rewrite() -> None:
    variants = [with_value(FULL, path, value) for path, values in enums(NetworkStatus).items() for value in values]
    for status in (required_only(NetworkStatus), *variants):
        before = deepcopy(status)
        stored = to_stored(status)
        assert from_stored(stored) == status == before
        assert not needs_rewrite(stored)


def test_a_candidate_without_a_result_is_not_surpassed_before_the_choice() -> None:
    undecided = without(without(FULL, ("attempt", "candidates", 0, "result")), ("attempt", "winner"))
    assert from_stored(to_stored(undecided)) == undecided


def test_only_a_status_with_missing_copies_needs_a_rewrite() -> None:
    assert needs_rewrite(FULL)
    assert not needs_rewrite(crd.INITIAL_STATUS)


def test_the_crd_marks_every_old_field_as_deprecated() -> None:
    served, needed = status_schema(crd.definition()), status_schema(crd.definition(deprecated_fields=False))
    assert lacking(needed, served, "") == []
    for path in (*COPIES, ("unsettled",), ("doubted",), ("attempt", "givenUp")):
        schema = served
        for step in path:
            schema = schema["items"] if step == 0 else schema["properties"][step]
        assert schema["description"].startswith("Deprecated: use ")
        assert "".join("[]" if step == 0 else f".{step}" for step in path) in lacking(served, needed, "")


@pytest.mark.parametrize(("phase", "listed"), [("AwaitingApproval", ["new", "old"]), ("Recovering", ["new"])])
def test_older_plugins_find_an_older_volume_among_the_candidates_while_a_person_decides(phase, listed) -> None:
    services = {"new": "a", "old": "a", "foreign": "b"}
    status = {
        "attempt": {"phase": phase, "baseService": "a", "candidates": [{"volume": "new", "lineage": [0]}]},
        "volumes": [{"name": name, "service": service, "lineage": [0]} for name, service in services.items()],
    }
    stored = to_stored(status)
    assert [Candidate.model_validate(item).volume for item in stored["attempt"]["candidates"]] == listed
    assert from_stored(stored) == status
    assert not needs_rewrite(stored)
