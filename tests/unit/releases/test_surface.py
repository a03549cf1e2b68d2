"""No name that a release made public disappears. To rename one, add the new name and deprecate the old one."""

from __future__ import annotations

from functools import cache
from pathlib import Path

import pytest

from support.releases.release_surface import surface, untyped_fields
from support.releases.released import FIXTURES, RELEASES, read

ROOT = Path(__file__).parents[3]

REMOVED = {"CCFNetwork categories all"}
"""The only exception: with this category, `kubectl delete all --all` destroyed networks."""


@cache
def today(release: str) -> dict[str, list[str]]:
    return surface(ROOT, FIXTURES / release / "status")


@pytest.mark.parametrize(
    ("release", "kind"), [(release, kind) for release in RELEASES for kind in read(release, "surface.json")]
)
def test_nothing_that_was_released_has_disappeared(release, kind) -> None:
    missing = set(read(release, "surface.json")[kind]) - set(today(release)[kind]) - REMOVED
    preserved = tuple(field + below for field in untyped_fields(ROOT) for below in (".", "[]"))
    assert sorted(name for name in missing if not name.startswith(preserved)) == []


def test_the_extraction_finds_names_of_every_kind() -> None:
    """An empty list would make the next release's comparison pass whatever is removed."""
    assert [kind for kind, names in today(RELEASES[0]).items() if not names] == []
