"""The maturity table and the pages agree on which features are experimental."""

import re
from dataclasses import dataclass
from pathlib import Path

from support.docs.pages import ROOT

DOCS = ROOT / "docs"
TABLE_PAGE = DOCS / "reference/tested-platforms.md"
NOTICE = re.compile(r"\[experimental\]\([./\w]*tested-platforms\.md#maturity\)")


@dataclass(frozen=True)
class Feature:
    """A row of the table. `pages` are the pages that its first cell links to."""

    name: str
    maturity: str
    ccf: str
    pages: frozenset[Path]


def features() -> list[Feature]:
    section = TABLE_PAGE.read_text().partition("\n## Maturity\n")[2].partition("\n## ")[0]
    _header, *rows = (line for line in section.splitlines() if line.startswith("| "))
    return [parse_row(row) for row in rows]


def parse_row(row: str) -> Feature:
    name, maturity, ccf, *_evidence = (cell.strip() for cell in row.strip("|").split("|"))
    paths = re.findall(r"\]\(([^)#]+)", name)
    return Feature(name, maturity, ccf, frozenset((TABLE_PAGE.parent / path).resolve() for path in paths))


def pages_of_experimental_features() -> set[Path]:
    return {page for feature in features() if feature.maturity == "Experimental" for page in feature.pages}


def pages_with_a_notice() -> set[Path]:
    return {page for page in DOCS.rglob("*.md") if NOTICE.search(page.read_text())}


def test_every_feature_is_stable_beta_or_experimental() -> None:
    assert {feature.maturity for feature in features()} == {"Stable", "Beta", "Experimental"}


def test_stable_feature_has_run_with_a_release_of_ccf() -> None:
    stable = [feature for feature in features() if feature.maturity == "Stable"]
    assert [feature.name for feature in stable if not re.fullmatch(r"\d+\.\d+\.\d+", feature.ccf)] == []


def test_page_of_an_experimental_feature_says_so_and_links_to_the_table() -> None:
    assert pages_of_experimental_features() - pages_with_a_notice() == set()


def test_page_that_calls_a_feature_experimental_has_a_row_in_the_table() -> None:
    # These sections only summarize features that other pages describe.
    overviews = {DOCS / "README.md", *(DOCS / "get-started").glob("*.md")}
    assert pages_with_a_notice() - overviews - pages_of_experimental_features() == set()
