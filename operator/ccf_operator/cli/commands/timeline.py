"""kubectl ccf timeline: where the time of a recovery went."""

from __future__ import annotations

from datetime import UTC, datetime
from enum import StrEnum
from typing import Annotated

import typer

from ccf_operator.api.attempt_status import Attempt, AttemptSummary
from ccf_operator.cli.attempt_timeline import attempt_timeline, document, drawn, picture
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.kubectl import Kubectl
from ccf_operator.cli.network import load
from ccf_operator.cli.options import Format, NetworkName, on_cluster
from ccf_operator.cli.output import is_safe_to_print, write
from ccf_operator.cli.terminal import console, harmless


class Form(StrEnum):
    """How a timeline is written."""

    TEXT = "text"
    SVG = "svg"
    JSON = "json"
    YAML = "yaml"


Number = Annotated[int | None, typer.Argument(metavar="[ATTEMPT]", help="Number of the attempt (default: the newest).")]
Output = Annotated[Form, typer.Option("--output", "-o", help="Bars in the terminal, a picture, or for programs.")]


@on_cluster
async def timeline(kubectl: Kubectl, name: NetworkName, attempt: Number = None, output: Output = Form.TEXT) -> None:
    """Show where the time of a recovery went.

    A bar for each part of the attempt, of the present one or of one that has ended. People may take days: where they
    took longer than all else together, their bar is cut to that length."""
    status = (await load(kubectl, name)).status
    known: list[Attempt | AttemptSummary] = [*status.history]
    if status.attempt is not None:
        known.insert(0, status.attempt)
    chosen = next((one for one in known if attempt in (None, one.number)), None)
    if chosen is None:
        numbers = ", ".join(str(one.number) for one in known)
        why = f"network {name} has no attempt {attempt}" if known else f"network {name} has had no recovery"
        raise Failure(Exit.NOT_FOUND, why, f"name one of {numbers}" if known else "nothing: there is nothing to show")
    found = attempt_timeline(name, chosen, datetime.now(UTC))
    if found is None:
        raise Failure(Exit.NOT_FOUND, f"the times of attempt {chosen.number} are not known", "name another attempt")
    match output:
        case Form.TEXT:
            console().print(drawn(found))
        case Form.SVG:
            svg = harmless(picture(found))
            print(svg if is_safe_to_print(svg) else svg.encode("ascii", "xmlcharrefreplace").decode(), end="")
        case Form.JSON | Form.YAML:
            write(document(found), Format(output.value))
