"""Every command in a procedure is run by a test or says why not, and every link and page can be reached."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from ccf_operator.api.spec import CCFNetworkSpec
from support.docs.pages import ROOT, Block, Reading, blocks, commands

DOCS = ROOT / "docs"
PROCEDURES = [
    str(page.relative_to(DOCS))
    for section in ("get-started", "operate", "runbooks")
    for page in sorted((DOCS / section).glob("*.md"))
]
ALL_PAGES = [*DOCS.rglob("*.md"), *ROOT.glob("*.md"), ROOT / "e2e/README.md", ROOT / "e2e/cluster/README.md"]
COMMAND_BLOCKS = [block for page in PROCEDURES for block in commands(page)]
SKIPPED = {f"{block} {block.why_not}": block for block in COMMAND_BLOCKS if block.why_not}


@pytest.mark.parametrize("block", COMMAND_BLOCKS, ids=str)
def test_every_command_block_is_run_by_a_test_or_marked_as_skipped(block: Block) -> None:
    if block.why_not:
        return
    assert block.runner, f"{block} is run by nothing: mark it, as tests/support/docs/pages.py says"
    assert f'Reading("{block.page}", __file__)' in (ROOT / block.runner).read_text()


@pytest.mark.parametrize("skipped", SKIPPED)
def test_skipped_command_block_has_a_reason(skipped: str) -> None:
    assert len(str(SKIPPED[skipped].why_not).split()) >= 3


@pytest.mark.parametrize("page", ALL_PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_relative_links_and_anchors_resolve(page: Path) -> None:
    for target in re.findall(r'(?:\]\(|<img src=")([^)"\s]+)[)"]', page.read_text()):
        if "://" in target:
            continue
        path, _, anchor = target.partition("#")
        file = (page.parent / path).resolve() if path else page
        assert file.exists(), f"{page.name}: {target}"
        if page.is_relative_to(DOCS):
            assert file.is_relative_to(DOCS), f"{page.name}: {target} is not part of the site"
        if anchor:
            assert anchor in set(anchors(file)), f"{page.name}: {target}"


def test_every_page_is_two_clicks_from_the_readme() -> None:
    assert "](docs/README.md)" in (ROOT / "README.md").read_text()
    index = (DOCS / "README.md").read_text()
    pages = {str(page.relative_to(DOCS)) for page in DOCS.rglob("*.md")} - {"README.md"}
    assert {page for page in pages if f"]({page})" not in index} == set()


def test_spec_changes_page_lists_every_top_level_field() -> None:
    table = (DOCS / "reference/spec-changes.md").read_text().partition("| field of `spec` |")[2]
    first_column = " ".join(line.split("|")[1] for line in table.splitlines() if line.startswith("| `"))
    fields = [field.alias for field in CCFNetworkSpec.model_fields.values()]
    assert sorted(re.findall(r"`(\w+)`", first_column)) == sorted(filter(None, fields))


def anchors(page: Path) -> Iterator[str]:
    """Yield the anchors that GitHub generates for the page's headings."""
    for heading in re.findall(r"^#+ (.*)$", page.read_text(), re.MULTILINE):
        yield re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def test_blocks_are_parsed_with_their_markers_and_must_run_in_order(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("support.docs.pages.ROOT", tmp_path)
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/page.md").write_text(PAGE)
    found = [(b.line, b.section, b.language, b.text, b.runner, b.why_not) for b in blocks("page.md")]
    assert found == [
        (3, "Title", "", "first\n", None, None),
        (11, "Begin", "sh", "second \\\n  third\n\nfourth\n", "tests/a.py", None),
        (18, "Begin", "text", "shown\n", None, "needs a moon"),
        (22, "Begin", "sh", "fifth\n", None, "needs a moon"),
        (26, "End", "", "sixth\n", "tests/a.py", None),
    ]
    reading = Reading("page.md", str(tmp_path / "tests/a.py"))
    assert [block.line for block in reading.section("Begin")] == [11]
    with pytest.raises(AssertionError, match=r"not run: page\.md:26"):
        reading.finish()
    with pytest.raises(AssertionError, match=r"page\.md:26 comes first"):
        next(reading.section("Begin"))
    assert [block.line for block in reading.section("End")] == [26]
    reading.finish()


PAGE = """\
# Title

```
first
```
## Begin

<!-- run by tests/a.py -->

1. Indented.
   ```sh
   second \\
     third

   fourth
   ```
<!-- not run: needs a moon -->
```text
shown
```

```sh
fifth
```
# End
```
sixth
```
"""
