"""This script generates the reference page of the charts' values from each values.yaml and its schema.

Run: python -m hack.chart_values_page docs/reference/chart-values.md
"""

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import yaml

from hack.release import CHARTS

_INTRODUCTION = """\
# Helm chart values

This page is generated from the charts by `make docs`. To get the same values as a file that you can edit, run
`helm show values charts/NAME`. Each chart's schema rejects any value that is not listed here.
"""
_SECTION = """
## {name}

{description}

| Value | Type | Default | Description |
|---|---|---|---|
"""


def page() -> str:
    """Return the page as Markdown."""
    return _INTRODUCTION + "".join(section(chart) for chart in CHARTS)


def section(chart: Path) -> str:
    """Return the heading and the table of one chart."""
    heading = _SECTION.format_map(yaml.safe_load((chart / "Chart.yaml").read_text()))
    source = (chart / "values.yaml").read_text()
    schema = json.loads((chart / "values.schema.json").read_text())
    values = yaml.compose(source)
    assert isinstance(values, yaml.MappingNode)
    return heading + "".join(_rows(values, schema, source.splitlines(), "", ""))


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
    if isinstance(known["type"], list):  # `helm --set` passes fractions as strings, so a number may allow both.
        return str(known["type"][0])
    return str(known["type"])


if __name__ == "__main__":
    Path(sys.argv[1]).write_text(page())
