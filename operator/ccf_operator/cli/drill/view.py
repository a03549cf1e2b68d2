"""Prints the plan and the result of a drill."""

from __future__ import annotations

from collections.abc import Sequence

from rich.console import Console
from rich.table import Table
from rich.text import Text

from ccf_operator.cli.cluster.kubectl import Object
from ccf_operator.cli.display.formatting import Format
from ccf_operator.cli.display.output import marked, print_sections, titled, write
from ccf_operator.cli.drill.plan import Plan
from ccf_operator.cli.drill.step import Step


def show_plan(out: Console, heading: str, steps: Sequence[Step], plan: Plan) -> None:
    """Print what the drill will do, what that costs, and what it leaves out."""
    _print_list(out, heading, [step.title for step in steps])
    if plan.volumes:
        _print_list(
            out, "Storage", [*plan.volumes, "If their reclaim policy is Retain, the volumes remain afterwards."]
        )
    _print_list(out, "Not tested", plan.untested)


def show_result(out: Console, result: Object, output: Format) -> None:
    """Print the result document, as a table unless another format is requested."""
    if output is not Format.TEXT:
        write(result, output)
        return
    table = Table("Step", "Time", "Result", "Details", box=None)
    for step in result["steps"]:
        table.add_row(step["id"], f"{step['seconds']:.0f} s", step["result"], Text(step["message"], overflow="fold"))
    print_sections(out, titled("Results", table) if result["steps"] else "No drill has left objects here.")
    _print_list(out, "Not tested", result["untested"])
    _print_list(out, "These remain, and can cost money until you delete them", result["remaining"])
    if result["passed"] and result["network"]:
        print_sections(out, "The drill passed.")
    if result["report"]:
        out.print(f"Review {result['report']}, and attach it if you report a bug.", soft_wrap=True)


def _print_list(out: Console, title: str, items: Sequence[str]) -> None:
    """Print a titled list, unless it is empty."""
    if items:
        print_sections(out, titled(title, *(marked("-", item) for item in items)))
