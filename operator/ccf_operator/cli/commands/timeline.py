"""Implements the `timeline` command, which shows how long each step of a recovery took."""

from __future__ import annotations

from datetime import UTC, datetime
from enum import StrEnum
from typing import Annotated

import typer

from ccf_operator.api.attempt_status import Attempt, AttemptSummary
from ccf_operator.cli.arguments.options import NetworkName, on_cluster
from ccf_operator.cli.cluster.kubectl import Kubectl
from ccf_operator.cli.cluster.network import load
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import is_safe_to_print, write
from ccf_operator.cli.display.terminal import console, escape_controls
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.views.attempt_timeline import attempt_timeline, document, render_bars, render_svg


class Form(StrEnum):
    """Lists the output formats of a timeline."""

    TEXT = "text"
    SVG = "svg"
    JSON = "json"
    YAML = "yaml"


Number = Annotated[
    int | None, typer.Argument(metavar="ATTEMPT", help="Number of the attempt. The default is the newest.")
]
Output = Annotated[
    Form, typer.Option("--output", "-o", help="Output format. Use svg for an image, and json or yaml in scripts.")
]


@on_cluster
async def timeline(kubectl: Kubectl, name: NetworkName, attempt: Number = None, output: Output = Form.TEXT) -> None:
    """Show how long each step of a recovery took.

    The command draws one bar for each step of a current or finished attempt. A step that waits for people can take
    days. If it took longer than all automatic steps together, its bar is shortened to their total length.
    """
    status = (await load(kubectl, name)).status
    known: list[Attempt | AttemptSummary] = [*status.history]
    if status.attempt is not None:
        known.insert(0, status.attempt)
    chosen = next((one for one in known if attempt in (None, one.number)), None)
    if chosen is None:
        numbers = ", ".join(str(one.number) for one in known)
        why = f"Network {name} has no recovery attempt {attempt}." if known else f"Network {name} has had no recovery."
        raise Failure(
            Exit.NOT_FOUND,
            why,
            f"Specify one of these attempts: {numbers}" if known else "Run this command during or after a recovery.",
        )
    found = attempt_timeline(name, chosen, datetime.now(UTC))
    if found is None:
        raise Failure(
            Exit.NOT_FOUND, f"The status has no timestamps for attempt {chosen.number}.", "Specify another attempt."
        )
    match output:
        case Form.TEXT:
            console().print(render_bars(found))
        case Form.SVG:
            svg = escape_controls(render_svg(found))
            print(svg if is_safe_to_print(svg) else svg.encode("ascii", "xmlcharrefreplace").decode(), end="")
        case Form.JSON | Form.YAML:
            write(document(found), Format(output.value))
