"""This script renders the recovery transitions as a Mermaid diagram, between two markers in a page.

Run: python -m hack.transition_diagram docs/runbooks/recovery-in-progress.md
"""

import sys
from pathlib import Path

from ccf_operator.api.attempt_status import AttemptPhase, AttemptResult
from ccf_operator.domain.recovery.transitions import TRANSITIONS

BEGIN, END = (
    "<!-- BEGIN GENERATED: `make docs` generates this from ccf_operator/domain/recovery/transitions.py -->",
    "<!-- END GENERATED -->",
)


def to_mermaid() -> str:
    """Return the state diagram, with one arrow for each transition. The conditions are too long to be labels."""
    lines = ["stateDiagram-v2"]
    for step in TRANSITIONS:
        source = step.source.value if step.source is not None else "[*]"
        lines.append(f"    {source} --> {step.target.value}")
    lines.extend(f"    {result.value} --> [*]" for result in AttemptResult if _is_reachable(result))
    return "\n".join(lines)


def _is_reachable(result: AttemptResult) -> bool:
    return any(step.target is result for step in TRANSITIONS)


def to_table() -> str:
    """Return a table of the transitions, sorted by source phase."""
    order = [None, *AttemptPhase]
    lines = ["| From | To | When | Required action |", "|---|---|---|---|"]
    for step in sorted(TRANSITIONS, key=lambda step: order.index(step.source)):
        source = step.source.value if step.source is not None else "–"
        lines.append(f"| {source} | {step.target.value} | {step.when} | {step.person or '–'} |")
    return "\n".join(lines)


def refresh(page: str) -> str:
    """Return the page with a regenerated diagram. Raises ValueError if a marker is missing."""
    before, begin, rest = page.partition(BEGIN)
    _, end, after = rest.partition(END)
    if not begin or not end:
        raise ValueError(f"The page must contain the two lines {BEGIN!r} and {END!r}.")
    return f"{before}{BEGIN}\n\n```mermaid\n{to_mermaid()}\n```\n\n{END}{after}"


def main(files: list[str]) -> None:
    """Regenerate the diagram in the given pages. Without pages, print it and a table of its conditions."""
    for file in files:
        Path(file).write_text(refresh(Path(file).read_text()))
    if not files:
        sys.stdout.write(f"{to_mermaid()}\n\n{to_table()}\n")


if __name__ == "__main__":
    main(sys.argv[1:])
