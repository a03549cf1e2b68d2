"""Versions of CCF are compared in one place."""

import re
from pathlib import Path

import ccf_operator
from ccf_operator.ccf import versions

COMPARING = re.compile(r"CCFVersion\(|CCFVersion\.parse\(f?[\"']|\.(major|minor|patch)\b(?!\()")


def test_only_the_versions_package_compares_ccf_versions() -> None:
    package, own = Path(ccf_operator.__file__).parent, Path(versions.__file__).parent
    elsewhere = [path for path in package.rglob("*.py") if own not in path.parents]

    assert any(COMPARING.search(path.read_text()) for path in own.glob("*.py"))
    assert [str(path) for path in elsewhere if COMPARING.search(path.read_text())] == []
