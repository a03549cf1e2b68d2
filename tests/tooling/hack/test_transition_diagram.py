from pathlib import Path

import pytest

from ccf_operator.domain.recovery.transitions import TRANSITIONS
from hack import transition_diagram

PAGE = Path(__file__).resolve().parents[3] / "docs" / "runbooks" / "recovery-in-progress.md"


def test_transition_diagram_in_the_runbook_is_up_to_date() -> None:
    text = PAGE.read_text()
    assert transition_diagram.refresh(text) == text, "run: make docs"


def test_every_step_has_its_arrow_and_its_row() -> None:
    diagram, table = transition_diagram.to_mermaid().splitlines(), transition_diagram.to_table().splitlines()
    for step in TRANSITIONS:
        source = step.source.value if step.source else "[*]"
        assert f"    {source} --> {step.target.value}" in diagram
        cells = f"| {step.source.value if step.source else '–'} | {step.target.value} | {step.when} |"
        assert any(row.startswith(cells) for row in table)


def test_transition_texts_contain_no_mermaid_or_table_delimiters() -> None:
    # In Mermaid, a colon ends an arrow's target and a semicolon ends a statement. In Markdown, a bar ends a cell.
    for step in TRANSITIONS:
        assert not set("|\n;:") & set(step.when + step.person)


def test_refresh_replaces_only_the_text_between_the_markers() -> None:
    page = f"before\n{transition_diagram.BEGIN}\nstale lines\n{transition_diagram.END}\nafter\n"
    fresh = transition_diagram.refresh(page)
    assert fresh.startswith("before\n")
    assert fresh.endswith("\nafter\n")
    assert "stale lines" not in fresh


def test_page_without_markers_is_refused() -> None:
    with pytest.raises(ValueError, match="two lines"):
        transition_diagram.refresh("nothing here")


def test_the_command_writes_the_page(tmp_path: Path) -> None:
    page = tmp_path / "page.md"
    page.write_text(f"{transition_diagram.BEGIN}\n{transition_diagram.END}\n")
    transition_diagram.main([str(page)])
    assert "stateDiagram-v2" in page.read_text()
