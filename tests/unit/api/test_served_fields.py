from typing import Any

import pytest

from ccf_operator.api import crd
from ccf_operator.api.served_fields import differing_paths, lacking


def schema(**properties: Any) -> dict[str, Any]:
    return {"type": "object", "properties": properties}


TEXT = {"type": "string"}
ENUM = {"type": "string", "enum": ["A", "B"]}
LIST = {"type": "array", "items": schema(a=TEXT)}
MAP = {"type": "object", "additionalProperties": TEXT}
ANYTHING = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}


@pytest.mark.parametrize(
    ("wanted", "served", "found"),
    [
        (schema(a=TEXT), schema(a=TEXT), []),
        (schema(a=TEXT), schema(a=TEXT, more=TEXT), []),
        (schema(a=TEXT, b=TEXT), schema(a=TEXT), [".status.b"]),
        (schema(a=schema(b=schema(c=TEXT))), schema(), [".status.a"]),
        (schema(a=schema(b=schema(c=TEXT))), schema(a=schema(b=schema())), [".status.a.b.c"]),
        (schema(a=LIST), schema(a={"type": "array", "items": schema()}), [".status.a[].a"]),
        (schema(a=MAP), schema(a={"type": "object"}), [".status.a[]"]),
        (schema(a=TEXT), ANYTHING, []),
        (schema(a=MAP), schema(a=ANYTHING), []),
        (schema(a=ENUM), schema(a={**ENUM, "enum": ["A", "B", "C"]}), []),
        (schema(a=ENUM), schema(a=TEXT), []),
    ],
)
def test_each_field_missing_from_the_served_schema_is_reported_once(wanted: Any, served: Any, found: list[str]) -> None:
    assert lacking(wanted, served, ".status") == found


@pytest.mark.parametrize(
    ("wanted", "served", "facts"),
    [(TEXT, {"type": "integer"}, ["integer", "string"]), (ENUM, {**ENUM, "enum": ["A"]}, ["B"])],
    ids=["type", "enum"],
)
def test_a_field_that_is_served_differently_is_named_with_the_difference(
    wanted: Any, served: Any, facts: list[str], wording
) -> None:
    [found] = lacking(schema(a=wanted), schema(a=served), ".status")
    assert all(fact in found for fact in [".status.a", *facts])
    assert found == wording


@pytest.mark.parametrize(
    "definition", [crd.definition, crd.decision_definition, crd.backup_definition, crd.schedule_definition]
)
def test_schema_compared_with_itself_has_no_missing_fields(definition: Any) -> None:
    whole = definition()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    assert lacking(whole, whole, "") == []


@pytest.mark.parametrize(
    ("wrote", "kept", "found"),
    [
        ({"a": 1}, {"a": 1}, []),
        ({"a": 1, "b": {"c": 2}}, {"a": 1}, [".status.b"]),
        ({"a": {"b": 1, "c": 2}}, {"a": {"b": 1}}, [".status.a.c"]),
        ({"a": [{"b": 1, "c": 2}, {"b": 1, "c": 2}]}, {"a": [{"b": 1}, {"b": 1}]}, [".status.a[].c"]),
        ({"a": [1, 2]}, {"a": [1]}, [".status.a"]),
        ({"a": 1}, {"a": 1, "b": 2}, [".status.b"]),
        ({"a": "1"}, {"a": "2"}, [".status.a"]),
    ],
)
def test_differences_between_written_and_stored_values_are_reported_by_path(
    wrote: Any, kept: Any, found: list[str]
) -> None:
    assert differing_paths(wrote, kept, ".status") == found
