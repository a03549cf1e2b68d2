"""A table in a runbook selects a procedure. It does not contain one."""

import re
from pathlib import Path

import pytest

from support.docs.pages import ROOT

MOST_WORDS = 35


def long_cells(page: str) -> list[str]:
    """Return the table cells with too many words. A link counts as its text, and a code span as one word."""
    rows = re.findall(r"^ *\|(.*)\|$", page, re.MULTILINE)
    cells = (cell.strip() for row in rows for cell in re.split(r"(?<!\\)\|", row))
    return [cell for cell in cells if len(re.sub(r"`[^`]+`|<a id=\S+</a>", "_", cell).split()) > MOST_WORDS]


@pytest.mark.parametrize("page", sorted((ROOT / "docs/runbooks").glob("*.md")), ids=lambda page: page.name)
def test_no_table_cell_is_long_enough_to_hold_a_procedure(page: Path) -> None:
    assert long_cells(page.read_text()) == [], "Move the steps to a section, and link to it from the cell."


def test_only_a_cell_above_the_limit_is_reported_also_in_an_indented_table() -> None:
    at_limit = "word " * (MOST_WORDS - 1) + "`kubectl ccf status bank`"
    above = f"{at_limit} more"
    assert long_cells(f"{above}\n\n    | {at_limit} | {above} |\n") == [above]
