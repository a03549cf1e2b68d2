"""This script generates the reference pages of the CRDs, with the type, default and description of every field.

Run: python -m hack.crd_reference docs/reference
"""

import json
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from ccf_operator.api.ccf_settings import DATA_SIZE_PATTERN
from ccf_operator.api.cel_rules import LOCATION_RULES, PATTERNS
from ccf_operator.api.crd import INTERNAL, Schema, definitions
from ccf_operator.api.references import OBJECT_NAME_PATTERN
from ccf_operator.model import labels
from ccf_operator.model.durations import DURATION_PATTERN

_BOUNDS = {
    "minimum": "At least {}.",
    "maximum": "At most {}.",
    "minLength": "At least {} characters.",
    "maxLength": "At most {} characters.",
    "minItems": "At least {} items.",
    "maxItems": "At most {} items.",
    "maxProperties": "At most {} entries.",
}
_OBVIOUS_LIMITS = {"minLength": 1}
"""Limits that are too obvious to show."""
_FORMATS = {
    PATTERNS[DURATION_PATTERN]: "duration",
    PATTERNS[DATA_SIZE_PATTERN]: "size",
    PATTERNS[OBJECT_NAME_PATTERN]: "name",
}
"""The formats that many fields share, by their validation message. Only the spec of CCFNetwork shows these messages."""
INTERNAL_PAGE = "../development/internal-status.md"
_INTERNAL_HEAD = """\
# Internal status fields

This page is generated from the models by `make docs`.

The operator uses these fields to continue its work after a restart. They can help you to debug a problem. Do not edit
them, and do not rely on them in scripts or alerts.
"""

Tables = dict[str, str]
"""The link to the table of each object type, by the JSON of its fields and rules."""


def pages() -> dict[str, str]:
    """Return the Markdown of each page, by its path relative to the reference directory."""
    tables: Tables = {}
    crds = definitions(stubs=False)
    public = {name: text for definition in crds for name, text in pages_of(definition, tables).items()}
    internal = "".join(block for definition in crds for block in _internal(definition))
    return {**public, INTERNAL_PAGE: _INTERNAL_HEAD + internal}


def pages_of(definition: Mapping[str, Any], tables: Tables) -> dict[str, str]:
    """Return the pages of a CRD that has exactly one version. CCFNetwork has a spec page and a status page."""
    names, [version] = definition["spec"]["names"], definition["spec"]["versions"]
    kind, singular = names["kind"], names["singular"]
    root: Schema = version["schema"]["openAPIV3Schema"]
    short = ", ".join(f"`{name}`" for name in names["shortNames"])
    usage = (
        f"{root['description']}\n\nUse `apiVersion: {definition['spec']['group']}/{version['name']}` and "
        f"`kind: {kind}`. The short name for kubectl is {short}. The API server rejects an invalid object with one of "
        "the messages that this page lists for validation.\n"
    )
    spec_page = f"{singular}-spec.md" if kind == labels.KIND else f"{singular}.md"
    status_page = spec_page.replace("-spec", "-status")
    spec = _section(root, "spec", spec_page, tables)
    spec += "".join(_rules(root, heading="\n## Validation of the whole object\n"))
    status = "".join(_columns(version["additionalPrinterColumns"])) + _section(root, "status", status_page, tables)
    if any(_internal(definition)):
        status += f"\n## Internal status fields\n\nSee the [development pages]({INTERNAL_PAGE}#{singular}).\n"
    if spec_page == status_page:
        return {spec_page: _head(kind, singular) + usage + spec + status}
    after_spec = f"\nSee also the [status fields]({status_page}) and the [effects of spec changes](spec-changes.md).\n"
    after_status = f"See also the [spec fields]({spec_page}) and the [conditions and reasons](conditions.md).\n"
    formats = "\n## Formats\n\n" + "".join(f"- **{name.title()}.** {message}\n" for message, name in _FORMATS.items())
    return {
        spec_page: _head(f"{kind} spec", f"{singular}.spec") + usage + after_spec + spec + formats,
        status_page: _head(f"{kind} status", f"{singular}.status") + after_status + status,
    }


def _head(title: str, explained: str) -> str:
    extent = "some of the" if title.startswith(labels.KIND) else "the same"
    return (
        f"# {title}\n\nThis page is generated from the models by `make docs`. `kubectl explain {explained}` shows "
        f"{extent} descriptions. Fields of the same type link to one table, which is named after one of them.\n\n"
    )


def _rules(schema: Schema, *, heading: str = "") -> Iterator[str]:
    """Yield the validation messages of an object as a labelled list, except those that repeat a field's row."""
    in_rows = {
        _escaped(field.get("description", "")).replace("Not allowed.", f"Remove the field {name}.")
        for name, field in schema["properties"].items()
    }
    if messages := [message for message in _messages(schema) if message not in in_rows]:
        yield f"{heading}\n**Validation rules.**\n"
        yield "".join(f"\n- {message}" for message in messages) + "\n"


def _without_storage_rules(destination: Schema) -> Schema:
    """Return a destination in which one link replaces the rules that every storage location has."""
    link = "The rules of [`spec.restore.source`](ccfnetwork-spec.md#specrestoresource) for these fields also apply."
    shared = {rule.message for rule in LOCATION_RULES}
    own = [rule for rule in destination["x-kubernetes-validations"] if rule["message"] not in shared]
    return {**destination, "x-kubernetes-validations": [*own, {"message": link}]}


def _columns(columns: list[Schema]) -> Iterator[str]:
    yield "\n## Columns\n\n`kubectl get` shows these columns. Those marked *wide* require `-o wide`.\n\n"
    yield "| Column | Description | Source |\n|---|---|---|\n"
    for column in columns:
        wide = " *wide*" if column.get("priority") else ""
        yield f"| {column['name']}{wide} | {column['description']} | `{column['jsonPath']}` |\n"


def _section(root: Schema, name: str, page: str, tables: Tables) -> str:
    schema = root["properties"][name]
    return f"\n## {name}\n\n{schema['description']}\n" + "".join(_object(schema, name, page, tables))


def _object(schema: Schema, path: str, page: str, tables: Tables) -> Iterator[str]:
    """Yield the table of an object's fields and its rules, followed by the nested types that have no table yet."""
    yield "\n| Field | Type | Default | Description |\n|---|---|---|---|\n"
    required = schema.get("required", [])
    fields = {name: field for name, field in schema["properties"].items() if not _is_internal(field)}
    nested: list[str] = []
    for name, field in fields.items():
        inner, place = _innermost(field, f"{path}.{name}")
        shape = json.dumps([inner.get("properties"), inner.get("required"), _messages(inner)])
        if "properties" in inner and shape not in tables:
            tables[shape] = f"{page}#{_anchor(place)}"
            nested += [f"\n### {place}\n", *_object(inner, place, page, tables)]
        link = tables.get(shape, "").removeprefix(page)
        default = "**required**" if name in required else _default(field)
        yield f"| `{name}` | {_type(field, link)} | {default} | {_meaning(field)} |\n"
    yield from _rules(_without_storage_rules(schema) if path == "spec.destination" else schema)
    yield from nested


def _is_internal(field: Schema) -> bool:
    return str(field.get("description", "")).startswith(INTERNAL)


def internal_fields(schema: Schema, path: str) -> Iterator[tuple[str, Schema]]:
    """Yield the path and the schema of every internal field below an object."""
    for name, field in schema.get("properties", {}).items():
        if _is_internal(field):
            yield f"{path}.{name}", field
        yield from internal_fields(*_innermost(field, f"{path}.{name}"))


def _internal(definition: Mapping[str, Any]) -> Iterator[str]:
    """Yield one table of all internal fields of a CRD."""
    [version] = definition["spec"]["versions"]
    fields = dict(internal_fields(version["schema"]["openAPIV3Schema"]["properties"]["status"], "status"))
    if fields:
        yield f"\n## {definition['spec']['names']['kind']}\n\n| Field | Type | Description |\n|---|---|---|\n"
    for path, field in fields.items():
        yield f"| `{path}` | {_type(field, None)} | {_meaning(field).removeprefix(INTERNAL).strip()} |\n"


def _innermost(field: Schema, path: str) -> tuple[Schema, str]:
    """Return the schema and the path of the innermost items of a list or map. Return any other field unchanged."""
    for key in ("items", "additionalProperties"):
        if isinstance(field.get(key), dict):
            return _innermost(field[key], f"{path}[]")
    return field, path


def _type(field: Schema, link: str | None) -> str:
    """Return the type of a field. An object links to its table, unless `link` is None."""
    for key, words in (("items", "list of"), ("additionalProperties", "map to")):
        if isinstance(field.get(key), dict):
            return f"{words} {_type(field[key], link)}"
    if "properties" in field:
        return f"[object]({link})" if link else "object"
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
    rules = [_BOUNDS[key].format(limit).replace(" 1 items", " 1 item") for key, limit in limits.items()]
    if "properties" not in inner:
        rules += [_format_link(message) for message in _messages(inner)]
    description = _escaped(field.get("description", ""))
    return f"{description}<br>**Validation:** {' '.join(rules)}" if rules else description


def _format_link(message: str) -> str:
    """Return a link for the message of a shared format, and any other message unchanged."""
    return f"A [{_FORMATS[message]}](ccfnetwork-spec.md#formats)." if message in _FORMATS else message


def _messages(schema: Schema) -> list[str]:
    """Return the validation messages. Omit a rule for creation whose message starts that of the rule for updates."""
    messages = [_escaped(rule["message"]) for rule in schema.get("x-kubernetes-validations", [])]
    return [message for message in messages if not any(other.startswith(f"{message} ") for other in messages)]


def _escaped(text: str) -> str:
    return " ".join(text.split()).replace("\\", "\\\\").replace("|", "\\|").replace("<", "&lt;").replace("*", "\\*")


def main(directory: Path) -> None:
    """Write the pages into the directory."""
    for name, text in pages().items():
        (directory / name).write_text(text)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
