"""Tests the support level of each CCF version, and the ranges of releases that have a feature."""

import pytest

from ccf_operator.ccf.versions.releases import ALL, LINES, Support, since, support
from ccf_operator.ccf.versions.version import CCFVersion

parse = CCFVersion.parse


@pytest.mark.parametrize(
    ("version", "known"),
    [
        ("5.0.9", Support.TOO_OLD),
        ("6.0.0-rc3", Support.TOO_OLD),
        ("6.0.0", Support.KNOWN),
        ("6.0.28", Support.KNOWN),
        ("6.0.29", Support.NEWER),
        ("7.0.0-dev4", Support.TOO_OLD),
        ("7.0.0-dev5", Support.KNOWN),
        ("7.0.34", Support.KNOWN),
        ("7.0.35", Support.NEWER),
        ("7.1.0", Support.NEWER),
        ("8.0.0-dev0", Support.UNKNOWN_MAJOR),
    ],
)
def test_version_is_classified_by_support_level(version: str, known: Support) -> None:
    assert support(parse(version)) is known
    assert known.runs is (parse(version) in ALL)


def test_backported_feature_starts_at_its_own_release_in_each_line() -> None:
    backported = since("6.0.17", "7.0.0-dev5")

    held = {name: parse(name) in backported for name in ("6.0.16", "6.0.17", "7.0.0-dev4", "7.0.0-dev5", "7.0.3")}
    assert held == {"6.0.16": False, "6.0.17": True, "7.0.0-dev4": False, "7.0.0-dev5": True, "7.0.3": True}


def test_feature_removed_from_one_release_line_remains_in_the_other() -> None:
    removed = since("6.0.2", "7.0.0-dev5", until="7.0.0-dev12")

    assert parse("7.0.0-dev11") in removed
    assert parse("7.0.0-dev12") not in removed
    assert parse("7.0.0") not in removed
    assert parse("6.0.28") in removed


def test_unknown_major_version_has_no_features() -> None:
    assert parse("8.0.0") not in since("7.0.3")
    assert max(LINES) == 7
