"""This script generates the reference page of metrics from their definitions in the code.

Run: python -m hack.metrics_page docs/reference/metrics.md
"""

import sys
from pathlib import Path

from ccf_operator.controller.metrics import Metrics
from ccf_operator.domain.presentation.measurements import METRICS

_INTRODUCTION = """\
# Metrics

This page is generated from the code by `make docs`.

The operator serves Prometheus metrics at `/metrics` on port 8080, which is named `health`. To set up scraping and
alerts, see [Monitor networks](../operate/monitor.md).

Each network metric has the labels `namespace` and `network`. A state metric has one series for each possible state. The
series of the current state is 1, and the others are 0. When you delete a network, its series are removed.
The metrics `ccf_backup_schedule_*` also have the label `schedule`. They exist for as long as the schedule does.
The metrics `ccf_archive_*` have the label `archive`. An archive has no lag while it has no open service to copy.

"""


def page() -> str:
    """Return the page as Markdown."""
    own = [family for family in Metrics().registry.collect() if family.name not in METRICS]
    rows = [(name, "gauge", text) for name, text in METRICS.items()]
    rows += [(f"{one.name}_total" if one.type == "counter" else one.name, one.type, one.documentation) for one in own]
    lines = ["| Metric | Type | Description |", "|---|---|---|"]
    return _INTRODUCTION + "\n".join(lines + [f"| `{name}` | {kind} | {text} |" for name, kind, text in rows]) + "\n"


def main(arguments: list[str]) -> None:
    """Write the page to the given path."""
    [path] = arguments
    Path(path).write_text(page())


if __name__ == "__main__":
    main(sys.argv[1:])
