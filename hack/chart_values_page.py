"""This script generates the reference page of the chart's values from values.yaml and its schema.

Run: python -m hack.chart_values_page docs/reference/chart-values.md
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

CHART = Path(__file__).parents[1] / "charts/ccf-operator"

_INTRODUCTION = """\
# Helm chart values

This page is generated from the chart by `make docs`. To get the same values as a file that you can edit, run
`helm show values charts/ccf-operator`. The chart's schema rejects any value that is not listed here.

| Value | Type | Default | Description |
|---|---|---|---|
"""


def page() -> str:
    """Return the page as Markdown."""
    source = (CHART / "values.yaml").read_text()
    schema = json.loads((CHART / "values.schema.json").read_text())
    values = yaml.compose(source)
    assert isinstance(values, yaml.MappingNode)
    return _INTRODUCTION + "".join(_rows(values, schema, source.splitlines(), "", ""))


def _rows(
    values: yaml.MappingNode, schema: dict[str, Any], lines: list[str], path: str, parent_comment: str
) -> Iterator[str]:
    """Yield a table row for each leaf value of the schema. A value without a comment uses `parent_comment`."""
    for key, value in values.value:
        place = f"{path}{key.value}"
        known = schema["properties"][key.value]
        comment = _comment_above(lines, key.start_mark.line)
        if "properties" in known:
            yield from _rows(value, known, lines, f"{place}.", comment or parent_comment)
            continue
        default = json.dumps(yaml.safe_load(yaml.serialize(value)))
        text = (comment or parent_comment).replace("|", "\\|").replace("<", "&lt;")
        yield f"| `{place}` | {_type(known)} | `{default}` | {text} |\n"


def _comment_above(lines: list[str], line: int) -> str:
    found: list[str] = []
    while line > 0 and lines[line - 1].lstrip().startswith("#"):
        line -= 1
        found.insert(0, lines[line].lstrip()[1:].strip())
    return " ".join(found)


def _type(known: dict[str, Any]) -> str:
    if "enum" in known:
        return " \\| ".join(f"`{value}`" for value in known["enum"])
    if known["type"] == "array":
        return f"list of {_type(known['items'])}"
    return str(known["type"])


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(page())
