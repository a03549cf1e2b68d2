"""Users know releases by version. Only the contributing page maps versions to commits."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from support.docs.pages import ROOT
from support.releases.released import RELEASES

SHORT_HASH_LENGTH = 7
READ_BY_USERS = ["operator", "charts", "README.md", "CHANGELOG.md", "docs", "examples"]


def source_files(place: Path) -> Iterator[Path]:
    """Yield the file, or the files under the directory, except for bytecode and the developers' pages."""
    for file in [place, *place.rglob("*")]:
        if file.is_file() and file.suffix != ".pyc" and not file.is_relative_to(ROOT / "docs/development"):
            yield file


@pytest.mark.parametrize("place", READ_BY_USERS)
def test_no_release_is_named_by_its_commit(place: str) -> None:
    contents = {str(file.relative_to(ROOT)): file.read_bytes() for file in source_files(ROOT / place)}
    assert contents
    found = [
        f"{name}: {commit}"
        for name, content in contents.items()
        for commit in RELEASES
        if commit[:SHORT_HASH_LENGTH].encode() in content
    ]
    assert found == []


def test_contributing_page_lists_the_commit_of_every_release() -> None:
    page = (ROOT / "docs/development/contributing.md").read_text()
    assert RELEASES
    assert [commit for commit in RELEASES if f"| `{commit}` |" not in page] == []
