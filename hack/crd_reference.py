"""This script generates a reference page for each CRD, with the type, default and description of every field.

Run: python -m hack.crd_reference docs/reference
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from ccf_operator.api.crd import INTERNAL, Schema, definitions

_BOUNDS = {
    "minimum": "at least {}",
    "maximum": "at most {}",
    "minLength": "at least {} characters",
    "maxLength": "at most {} characters",
    "minItems": "at least {} items",
    "maxItems": "at most {} items",
    "maxProperties": "at most {} entries",
}
_OBVIOUS_LIMITS = {"minLength": 1}
"""Limits that are too obvious to show."""


def pages() -> dict[str, str]:
    """Return the Markdown of each page, by file name."""
    return {f"{definition['spec']['names']['singular']}.md": page(definition) for definition in definitions()}


def page(definition: Mapping[str, Any]) -> str:
    """Return the page of a CRD that has exactly one version."""
    names, [version] = definition["spec"]["names"], definition["spec"]["versions"]
    root: Schema = version["schema"]["openAPIV3Schema"]
    api = f"{definition['spec']['group']}/{version['name']}"
    short = ", ".join(f"`{name}`" for name in names["shortNames"])
    head = (
        f"# {names['kind']}\n\nThis page is generated from the models by `make docs`. `kubectl explain "
        f"{names['singular']}.spec` shows the same descriptions.\n\n{root['description']}\n\nUse `apiVersion: {api}` "
        f"and `kind: {names['kind']}`. The short name for kubectl is {short}. The messages of validation rules "
        "appear above each table, or in parentheses after a field's description.\n"
    )
    return "".join(
        [head, *_rules(root), *_columns(version["additionalPrinterColumns"]), *_objects(root), *_internal(root)]
    )


def _rules(schema: Schema) -> Iterator[str]:
    """Yield the validation messages of an object as a list."""
    if messages := _messages(schema):
        yield "".join(f"\n- {message}" for message in messages) + "\n"


def _columns(columns: list[Schema]) -> Iterator[str]:
    yield "\n## Columns\n\n`kubectl get` shows these columns. Those marked *wide* require `-o wide`.\n\n"
    yield "| column | description | source |\n|---|---|---|\n"
    for column in columns:
        wide = " *wide*" if column["priority"] else ""
        yield f"| {column['name']}{wide} | {column['description']} | `{column['jsonPath']}` |\n"


def _objects(root: Schema) -> Iterator[str]:
    for name in ("spec", "status"):
        yield f"\n## {name}\n\n{root['properties'][name]['description']}\n"
        yield from _object(root["properties"][name], name, heading="")


def _object(schema: Schema, path: str, *, heading: str) -> Iterator[str]:
    """Yield the table of an object's fields, followed by the tables of its nested objects."""
    yield heading
    yield from _rules(schema)
    yield "\n| field | type | default | description |\n|---|---|---|---|\n"
    required = schema.get("required", [])
    fields = {name: field for name, field in schema["properties"].items() if not _is_internal(field)}
    for name, field in fields.items():
        default = "**required**" if name in required else _default(field)
        yield f"| `{name}` | {_type(field, f'{path}.{name}')} | {default} | {_meaning(field)} |\n"
    for name, field in fields.items():
        inner, place = _innermost(field, f"{path}.{name}")
        if "properties" in inner:
            yield from _object(inner, place, heading=f"\n### {place}\n")


def _is_internal(field: Schema) -> bool:
    return str(field.get("description", "")).startswith(INTERNAL)


def internal_fields(schema: Schema, path: str) -> Iterator[tuple[str, Schema]]:
    """Yield the path and the schema of every internal field below an object."""
    for name, field in schema.get("properties", {}).items():
        if _is_internal(field):
            yield f"{path}.{name}", field
        yield from internal_fields(*_innermost(field, f"{path}.{name}"))


def _internal(root: Schema) -> Iterator[str]:
    """Yield one table of all internal fields. It follows the fields that users need."""
    fields = dict(internal_fields(root["properties"]["status"], "status"))
    if fields:
        yield (
            "\n## Internal status fields\n\nThe operator uses these fields to continue its work after a restart. They "
            "can help you to debug a problem. Do not edit them, and do not rely on them in scripts or alerts.\n"
            "\n| field | type | description |\n|---|---|---|\n"
        )
    for path, field in fields.items():
        yield f"| `{path}` | {_type(field, None)} | {_meaning(field).removeprefix(INTERNAL).strip()} |\n"


def _innermost(field: Schema, path: str) -> tuple[Schema, str]:
    """Return the schema and the path of the innermost items of a list or map. Return any other field unchanged."""
    for key in ("items", "additionalProperties"):
        if isinstance(field.get(key), dict):
            return _innermost(field[key], f"{path}[]")
    return field, path


def _type(field: Schema, path: str | None) -> str:
    """Return the type of a field. An object links to the table for `path`, unless `path` is None."""
    for key, words in (("items", "list of"), ("additionalProperties", "map to")):
        if isinstance(field.get(key), dict):
            return f"{words} {_type(field[key], path and f'{path}[]')}"
    if "properties" in field:
        return f"[object](#{_anchor(path)})" if path else "object"
    if "enum" in field:
        return " \\| ".join(f"`{value}`" for value in field["enum"])
    return "integer or string" if field.get("x-kubernetes-int-or-string") else str(field.get("type", "any"))


def _anchor(place: str) -> str:
    """Return the anchor that GitHub generates for a heading."""
    return "".join(char for char in place.lower() if char.isalnum())


def _default(field: Schema) -> str:
    return f"`{json.dumps(field['default'], ensure_ascii=False)}`" if "default" in field else ""


def _meaning(field: Schema) -> str:
    """Return the description of a field, followed by its limits and validation messages."""
    inner, _ = _innermost(field, "")
    limits = {key: field[key] for key in _BOUNDS if key in field and field[key] != _OBVIOUS_LIMITS.get(key)}
    bounds = [_BOUNDS[key].format(limit) for key, limit in limits.items()]
    if "properties" not in inner:
        bounds += _messages(inner)
    description = _escaped(field.get("description", ""))
    return f"{description} *({'; '.join(bounds)})*" if bounds else description


def _messages(schema: Schema) -> list[str]:
    return [_escaped(rule["message"]) for rule in schema.get("x-kubernetes-validations", [])]


def _escaped(text: str) -> str:
    return " ".join(text.split()).replace("|", "\\|").replace("<", "&lt;").replace("*", "\\*")


def main(directory: Path) -> None:
    """Write the pages into the directory."""
    for name, text in pages().items():
        (directory / name).write_text(text)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
