"""JSON documents that are generated from a model, so that they cover every field and every enum value."""

from collections.abc import Iterator
from copy import deepcopy
from typing import Any

from pydantic import BaseModel

from ccf_operator.api.crd import structural
from ccf_operator.api.status import NetworkStatus

Path = tuple[str | int, ...]


def full(model: type[BaseModel]) -> dict[str, Any]:
    """A status with every field, and one item in each list."""
    status = model.model_validate(_example(_schema(model)))
    return status.model_dump(mode="json", by_alias=True, exclude_none=True)


def full_network_status() -> dict[str, Any]:
    """Like `full` for a network, with a candidate whose stage matches its result."""
    return with_value(full(NetworkStatus), ("attempt", "candidates", 0, "stage"), "Done")


def required_only(model: type[BaseModel]) -> dict[str, Any]:
    """A status with every nested object, and with as few values in each as its model allows."""
    status = model.model_validate(_example(_schema(model), optional=False))
    return status.model_dump(mode="json", by_alias=True, exclude_none=True)


def enums(model: type[BaseModel]) -> dict[Path, list[str]]:
    """The values of each enum field, by its path in the `full` status."""
    return {path: schema["enum"] for path, schema in _fields(_schema(model)) if "enum" in schema}


def objects(model: type[BaseModel]) -> list[Path]:
    """The path of each object with named fields in the `full` status."""
    return [path for path, schema in _fields(_schema(model)) if "properties" in schema]


def with_value(document: dict[str, Any], path: Path, value: Any) -> dict[str, Any]:
    changed = deepcopy(document)
    value_at(changed, path[:-1])[path[-1]] = value
    return changed


def value_at(document: Any, path: Path) -> Any:
    for step in path:
        document = document[step]
    return document


def _schema(model: type[BaseModel]) -> dict[str, Any]:
    """The schema without `restoreDrill`, which would hide most other fields of the stored status."""
    schema = deepcopy(structural(model))
    schema["properties"].pop("restoreDrill", None)
    return schema


def _fields(schema: dict[str, Any], path: Path = ()) -> Iterator[tuple[Path, dict[str, Any]]]:
    yield path, schema
    for name, field in schema.get("properties", {}).items():
        yield from _fields(field, (*path, name))
    for key, step in (("items", 0), ("additionalProperties", "key")):
        if key in schema:
            yield from _fields(schema[key], (*path, step))


def _example(schema: dict[str, Any], optional: bool = True) -> Any:
    if "enum" in schema:
        return schema["enum"][0]
    if "properties" in schema:
        return {
            name: _example(field, optional)
            for name, field in schema["properties"].items()
            if optional or name in schema.get("required", ()) or "properties" in field.get("items", field)
        }
    if "additionalProperties" in schema:
        return {"key": _example(schema["additionalProperties"], optional)}
    if "items" in schema:
        return [_example(schema["items"], optional)]
    if schema.get("format") == "date-time":
        return "2026-01-02T03:04:05.678Z"
    return {"string": "2.7", "integer": 7, "boolean": True}[schema["type"]]
