"""The expected output in the manual matches what the code prints."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from hack.excerpts import lines_with, sections
from hack.runbook_outputs import OutputError, example_modules, examples_of, filled, names_in, pages_with_output

EXAMPLES = examples_of(example_modules())
GREETING = {"greeting": lambda: "Hello  \n\n  world\n"}
SCREEN = "bank  Running\nIt is open.\n\nNext\n  Wait.\n\n  Or do not.\n\nQuorum\n  Healthy\n\nNodes  3/3\n  bank-0"


@pytest.mark.parametrize("page", pages_with_output(), ids=lambda page: page.name)
def test_the_output_on_a_page_is_up_to_date(page: Path) -> None:
    assert filled(page.read_text(), EXAMPLES) == page.read_text(), "run: make docs"


def test_every_example_is_shown_on_a_page() -> None:
    assert {name for page in pages_with_output() for name in names_in(page.read_text())} == set(EXAMPLES)


def test_a_block_in_a_list_item_is_filled_with_its_indentation_and_other_blocks_stay() -> None:
    page = "1. Run it.\n\n    <!-- output: greeting -->\n    ```text\n{}    ```\n\n```text\nother\n```\n"
    expected = page.format("    Hello\n\n      world\n")
    assert filled(page.format(""), GREETING) == expected
    assert filled(page.format("    old\n\n    text\n"), GREETING) == expected


@pytest.mark.parametrize(
    ("page", "error"),
    [
        ("<!-- output: farewell -->\n```text\n```\n", "has the example farewell"),
        ("<!-- output: greeting -->\n```sh\n```\n", "must follow"),
        ("<!-- output: greeting -->\n  ```text\n  ```\n", "must follow"),
        ("<!-- output: greeting -->\n```text\nnot closed\n\n```sh\nls\n```\n", "must follow"),
    ],
)
def test_a_comment_without_an_example_or_a_block_is_refused(page: str, error: str) -> None:
    with pytest.raises(OutputError, match=error):
        filled(page, GREETING)


def test_an_example_without_output_is_refused() -> None:
    with pytest.raises(OutputError, match="has no output"):
        filled("<!-- output: nothing -->\n```text\n```\n", {"nothing": lambda: "\n"})


def test_a_name_in_two_modules_is_refused() -> None:
    modules = [SimpleNamespace(__name__=name, EXAMPLES=GREETING) for name in ("first", "second")]
    with pytest.raises(OutputError, match=r"second repeats .* greeting"):
        examples_of(modules)


def test_an_excerpt_keeps_the_order_of_the_screen_and_marks_gaps() -> None:
    expected = "bank  Running\nIt is open.\n\nNext\n  Wait.\n\n  Or do not.\n\n...\n\nNodes  3/3\n  bank-0"
    assert sections(SCREEN, "Nodes", "bank", "Next") == expected
    assert lines_with(SCREEN, "Healthy", "Running") == "bank  Running\n  Healthy"


@pytest.mark.parametrize("cut", [sections, lines_with])
def test_an_excerpt_of_something_that_the_screen_lacks_fails(cut) -> None:
    with pytest.raises(LookupError, match="Volumes"):
        cut(SCREEN, "Next", "Volumes")
