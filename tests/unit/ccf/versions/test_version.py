"""Parses and orders CCF versions as they appear in node responses, tags and images."""

import re
from itertools import pairwise

import pytest

from ccf_operator.ccf.versions.version import CCFVersion, Stage


@pytest.mark.parametrize(
    ("text", "version"),
    [
        ("ccf-7.0.0-dev7", CCFVersion(7, 0, 0, Stage.DEVELOPMENT, 7)),
        ("7.0.22", CCFVersion(7, 0, 22)),
        ("ccf-6.0.28", CCFVersion(6, 0, 28)),
        ("7.0.0-rc1", CCFVersion(7, 0, 0, Stage.CANDIDATE, 1)),
        ("ccf-7.0.22\n", CCFVersion(7, 0, 22)),
    ],
)
def test_release_name_is_parsed_and_formatted(text: str, version: CCFVersion) -> None:
    assert CCFVersion.parse(text) == version
    assert str(version) == text.strip().removeprefix("ccf-")


def test_releases_are_ordered() -> None:
    names = [
        "6.0.9",
        "6.0.28",
        "7.0.0-dev7",
        "7.0.0-dev12",
        "7.0.0-rc0",
        "7.0.0-rc2",
        "7.0.0",
        "7.0.4",
        "7.0.22",
        "7.1.0",
    ]
    assert all(CCFVersion.parse(earlier) < CCFVersion.parse(later) for earlier, later in pairwise(names))


@pytest.mark.parametrize("suffix", ["-12-gabc1234", "-12-gabc1234-dirty", "-unsafe", "+site.3"])
def test_a_build_from_source_counts_as_the_release_before_it(suffix: str) -> None:
    for release in ("ccf-7.0.0-dev7", "7.0.22"):
        built = CCFVersion.parse(release + suffix)
        assert built == CCFVersion.parse(release)
        assert str(built).endswith(suffix)


@pytest.mark.parametrize(
    "text",
    [
        "",
        "latest",
        "7",
        "7.0",
        "v7.0.0",
        "7.0.0-beta1",
        "7.0.0-dev",
        "7.0.0.1",
        "7.00.1",
        "7.0.0-12",
        "ccf-7.0.0 dev7",
        "٧.0.0",
    ],
)
def test_invalid_version_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match=re.escape(repr(text))):
        CCFVersion.parse(text)
