"""The migrations of a stored status. tests/unit/releases applies them to what each release stored."""

from copy import deepcopy

import pytest

from ccf_operator.api import crd
from ccf_operator.api.status import NetworkStatus
from ccf_operator.api.stored_status import from_stored, to_stored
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


def test_attach_limit_that_was_stored_as_the_schedulers_is_read_with_its_own_reason() -> None:
    stored = [{"source": source, "reason": "AttachLimitReached"} for source in ("Scheduler", "Storage")]
    assert from_stored({"obstacles": stored})["obstacles"] == [
        {"source": "Storage", "reason": "NoFreeAttachment"},
        {"source": "Storage", "reason": "AttachLimitReached"},
    ]


def without(status, path):
    changed = deepcopy(status)
    del value_at(changed, path[:-1])[path[-1]]
    return changed


@pytest.mark.parametrize(("old", "new"), COPIES.items(), ids=str)
def test_copy_neither_overrides_nor_restores_its_replacement(old, new) -> None:
    with_copy = with_value(FULL, old, "stale")
    assert from_stored(with_copy) == FULL
    assert from_stored(without(with_copy, new)) == without(FULL, new)


def test_current_status_is_stored_and_read_unchanged() -> None:
    variants = [with_value(FULL, path, value) for path, values in enums(NetworkStatus).items() for value in values]
    for status in (required_only(NetworkStatus), *variants):
        before = deepcopy(status)
        assert to_stored(status) == from_stored(status) == status == before


def test_a_candidate_without_a_result_is_not_surpassed_before_the_choice() -> None:
    undecided = without(without(FULL, ("attempt", "candidates", 0, "result")), ("attempt", "winner"))
    assert from_stored(undecided) == undecided


@pytest.mark.parametrize(
    "path",
    [*COPIES, ("unsettled",), ("doubted",), ("attempt", "givenUp"), ("attempt", "candidates", 0, "placeholder")],
    ids=str,
)
def test_crd_keeps_an_old_field_as_an_untyped_stub(path) -> None:
    schema = crd.definition()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["status"]
    for step in path:
        schema = schema["items"] if step == 0 else schema["properties"][step]
    assert schema.keys() == {"description", "x-kubernetes-preserve-unknown-fields"}


@pytest.mark.parametrize(
    ("text", "outcome"),
    [
        ("Recovered 2.30", {"result": "Recovered", "txID": "2.30"}),
        ("Surpassed", {"result": "Surpassed"}),
        ("Damaged: The ledger ends at 2.5", {"result": "Damaged"}),
        ("no result", {}),
    ],
)
def test_outcome_is_read_from_text_only_if_no_values_are_stored(text, outcome) -> None:
    past = {"candidates": {"v": text}}
    assert from_stored({"history": [past]})["history"] == [past | {"outcomes": {"v": outcome}}]
    current = {"history": [past | {"outcomes": {"v": {"result": "Empty"}}}]}
    assert from_stored(current) == current


@pytest.mark.parametrize(
    ("evidence", "reason", "never_ran"),
    [
        ("NeverStarted", "StageFailed", "StageFailed"),
        ("NeverStarted", "NeverCreated", "NeverCreated"),
        ("NeverStarted", "Evicted", None),
        ("NeverStarted", None, None),
        ("ContainerTerminated", "StageFailed", None),
    ],
)
def test_never_ran_is_derived_from_the_reason(evidence, reason, never_ran) -> None:
    [node] = from_stored({"nodes": [{"ended": {"evidence": evidence, "reason": reason}}]})["nodes"]
    assert (node["ended"].get("neverRan"), node["ended"]["reason"]) == (never_ran, reason)


@pytest.mark.parametrize(
    ("check", "is_interruption"),
    [
        ({"problem": '"event": "surveying", "done": 5}'}, True),
        ({"problem": "The container exited with code 255."}, True),
        ({"problem": "The container exited with code 255.", "interruptions": 0}, False),
        ({"problem": "PermissionError: gen-0"}, False),
    ],
)
def test_problem_of_a_killed_scrubber_becomes_an_interruption(check, is_interruption) -> None:
    check = check | {"failure": "Other"}
    [volume] = from_stored({"volumes": [{"check": check}]})["volumes"]
    assert volume["check"] == ({"interruptions": 1} if is_interruption else check)
