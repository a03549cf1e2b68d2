import json
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from pydantic import BaseModel, Field

from ccf_operator.api import cel_rules, crd
from ccf_operator.api.base import Internal
from ccf_operator.api.owned_keys import field_of
from ccf_operator.ccf.versions.configuration_keys import CHANGES, COMMON
from ccf_operator.ccf.versions.settings import FIELDS
from hack import crds

REPOSITORY = Path(__file__).resolve().parents[3]


def _schema(definition: Callable[[], dict[str, Any]] = crd.definition) -> dict[str, Any]:
    schema: dict[str, Any] = definition()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]
    return schema


def _fields(schema: dict[str, Any], path: str = "") -> Iterator[tuple[str, dict[str, Any]]]:
    yield path, schema
    for name, field in schema.get("properties", {}).items():
        yield from _fields(field, f"{path}.{name}")
    for key in ("items", "additionalProperties"):
        if key in schema:
            yield from _fields(schema[key], f"{path}[]")


EACH_CRD = pytest.mark.parametrize(
    "definition", [crd.definition, crd.decision_definition, crd.backup_definition, crd.schedule_definition]
)


@pytest.mark.parametrize("directory", ["crds", "charts/ccf-operator/files"])
def test_crd_files_match_the_models(directory: str) -> None:
    found = {path.name: path.read_text() for path in (REPOSITORY / directory).glob("*.yaml")}
    assert found == crds.files(), "run: make crd"


@EACH_CRD
def test_crd_is_not_in_the_all_category(definition: Callable[[], dict[str, Any]]) -> None:
    assert "all" not in definition()["spec"]["names"].get("categories", [])


@EACH_CRD
def test_every_field_is_described(definition: Callable[[], dict[str, Any]]) -> None:
    silent = [
        path
        for path, field in _fields(_schema(definition))
        if not path.endswith("[]") and path != ".metadata" and not field.get("description")
    ]
    assert silent == []


def test_every_cel_rule_targets_an_existing_field() -> None:
    assert set(cel_rules.RULES) <= {path for path, _ in _fields(_schema())}
    places = {path for path, _ in _fields(_schema(crd.decision_definition))}
    assert set(cel_rules.DECISION_RULES) <= places


@EACH_CRD
def test_strings_and_lists_with_cel_rules_have_a_maximum_size(definition: Callable[[], dict[str, Any]]) -> None:
    unbounded = [
        path
        for path, field in _fields(_schema(definition)["properties"]["spec"])
        if "x-kubernetes-validations" in field
        and (
            (field.get("type", "string") == "string" and "maxLength" not in field)  # int-or-string has no type.
            or (field.get("type") == "array" and "maxItems" not in field)
        )
    ]
    assert unbounded == []


def test_every_key_that_the_operator_owns_is_refused_with_a_reason() -> None:
    """The keys in `command` are exempt, because `spec.command` is a list."""
    refused = {
        f"{path}.{name}"
        for path, field in _fields(_schema())
        for name in field.get("properties", {})
        for rule in field.get("x-kubernetes-validations", [])
        if rule["rule"] == f"!has(self.{name})" and rule["message"].startswith(f"Remove the field {name}. ")
    }
    keys = (*COMMON, *(key for change in CHANGES for key in change.keys))
    owned = [field_of(key) for key in keys if key not in FIELDS]
    unexplained = [field for field in owned if not any(f".spec.{field}.".startswith(f"{it}.") for it in refused)]
    assert unexplained == [field for field in owned if field.startswith("command.")]


def test_status_has_no_defaults_except_the_initial_observed_generation() -> None:
    status = _schema()["properties"]["status"]
    assert status["default"] == {"observedGeneration": -1}
    assert [path for path, field in _fields({**status, "default": None}) if field.get("default") is not None] == []


def test_structural_schema_drops_null_inlines_references_and_keeps_free_form_fields() -> None:
    class Inner(BaseModel):
        """An inner part."""

        size: int = 1

    class Outer(BaseModel):
        """The whole."""

        inner: Inner | None = Field(default=None, description="Described here.")
        free: dict[str, Any] = Field(default_factory=dict)
        amounts: dict[str, int | str] = Field(default_factory=dict)
        names: list[str] = Field(default_factory=lambda: ["a"])

    assert crd.structural(Outer)["properties"] == {
        "inner": {
            "description": "Described here.",
            "type": "object",
            "properties": {"size": {"type": "integer", "format": "int64", "default": 1}},
        },
        "free": {"type": "object", "x-kubernetes-preserve-unknown-fields": True},
        "amounts": {"type": "object", "additionalProperties": {"x-kubernetes-int-or-string": True}},
        "names": {
            "type": "array",
            "default": ["a"],
            "items": {"type": "string"},
            "x-kubernetes-list-type": "atomic",
        },
    }


def test_union_without_a_structural_schema_is_rejected() -> None:
    class Choice(BaseModel):
        """A choice."""

        either: list[str] | dict[str, str]

    with pytest.raises(TypeError):
        crd.structural(Choice)


def test_the_internal_marker_covers_a_subtree_and_nothing_else():
    class Inner(BaseModel):
        size: int = Field(description="Size.")
        count: Internal[int] = Field(description="Count.")

    class Outer(BaseModel):
        marked: Internal[list[Inner] | None] = Field(default=None, description="Marked.")
        single: Internal[Inner] = Field(description="Single.")
        plain: Inner = Field(description="Plain.")

    fields = dict(_fields(crd.structural(Outer)))
    assert {path: field["description"] for path, field in fields.items() if "description" in field} == {
        ".marked": "Internal: Marked.",
        ".marked[].size": "Internal: Size.",
        ".marked[].count": "Internal: Count.",
        ".single": "Internal: Single.",
        ".single.size": "Internal: Size.",
        ".single.count": "Internal: Count.",
        ".plain": "Plain.",
        ".plain.size": "Size.",
        ".plain.count": "Internal: Count.",
    }
    assert not any("internal" in field for field in fields.values())


@pytest.mark.parametrize("file", sorted((REPOSITORY / "crds").glob("*.yaml")), ids=lambda file: file.name)
def test_each_crd_fits_in_the_annotation_that_kubectl_apply_writes(file):
    """kubectl writes each of `<>&` as six bytes. The margin is for the metadata that other tools add."""
    text = json.dumps(yaml.safe_load(file.read_text()), separators=(",", ":"))
    assert len(text) + 5 * sum(map(text.count, "<>&")) < 0.95 * 256 * 1024


@pytest.fixture(scope="module")
def installed() -> dict[str, dict[str, Any]]:
    """The fields of the CCFNetwork CRD that users install, by path."""
    definition = yaml.safe_load((REPOSITORY / "crds/ccf.dev_ccfnetworks.yaml").read_text())
    return dict(_fields(_schema(lambda: definition)))


def _validation(field: dict[str, Any]) -> dict[str, Any]:
    """Return a field's own keywords, including those that the API server assumes."""
    assumed = {"array": {"x-kubernetes-list-type": "atomic"}, "integer": {"format": "int64"}}
    ignored = ("description", "properties", "items", "additionalProperties")
    return assumed.get(field.get("type"), {}) | {key: value for key, value in field.items() if key not in ignored}


def test_shortened_crd_validates_like_the_models(installed):
    expected = {path: _validation(field) for path, field in _fields(_schema())}
    assert {path: _validation(field) for path, field in installed.items()} == expected


@pytest.mark.parametrize("warning", ["Internal", "Removed", "Not allowed"])
def test_shortened_crd_still_warns_against_using_a_field(installed, warning):
    fields = {path: field for path, field in _fields(_schema()) if not path.endswith("[]")}
    marked = [path for path, field in fields.items() if field.get("description", "").startswith(warning)]
    assert marked
    assert [path for path in marked if not installed[path].get("description", "").startswith(warning)] == []


def _status_paths_in(paragraph: str) -> Iterator[str]:
    """Yield each status path and its parents. A name in backticks or a JSONPath range can be below any of them."""
    names = re.findall(r"(?:`|\{\.)(\w+)[`}]", paragraph)
    for path in re.findall(r"\bstatus(?:\.\w+)+", re.sub(r"\[[*\d]*\]|\[\?.*?\]", "", paragraph)):
        while "." in path:
            yield f".{path}"
            yield from (f".{path}.{name}" for name in names)
            path = path.rpartition(".")[0]


def test_status_fields_that_the_runbooks_name_keep_their_descriptions(installed):
    text = "\n\n".join(page.read_text() for page in (REPOSITORY / "docs/runbooks").glob("*.md"))
    named = {path for paragraph in text.split("\n\n") for path in _status_paths_in(paragraph)}
    expected = {
        path: field["description"]
        for path, field in _fields(_schema())
        if path.replace("[]", "") in named and not path.endswith("[]")
    }
    assert {".status.nodes[].silence", ".status.nodes[].nodeId", ".status.attempt.candidates[].txID"} <= expected.keys()
    shortened = [path for path, description in expected.items() if installed[path].get("description") != description]
    assert shortened == [], "add them to _NAMED_IN_RUNBOOKS in hack/crds.py, and run: make crd"
