from hack import limits_page
from support.docs.pages import ROOT


def test_the_page_lists_the_current_limits() -> None:
    assert (ROOT / "docs/reference/limits.md").read_text() == limits_page.page(), "run: make docs"
