"""Lists the CCF releases that the operator knows, and represents ranges of releases.

CCF has one release line for each major version. Fixes and some features of 7.0 are backported to 6.0.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ccf_operator.ccf.versions.version import CCFVersion


@dataclass(frozen=True)
class Line:
    """The oldest and the newest known release of one major version."""

    oldest: CCFVersion
    newest: CCFVersion


LINES: Final[Mapping[int, Line]] = {
    6: Line(CCFVersion.parse("6.0.0"), CCFVersion.parse("6.0.28")),
    7: Line(CCFVersion.parse("7.0.0-dev5"), CCFVersion.parse("7.0.34")),
}
"""The release line of each known major version. The manual offers no pre-release, but existing networks run them."""


ASSUMED: Final = LINES[7].oldest
"""The version that is assumed for a node of unknown version. Later releases also accept its configuration."""


class Support(StrEnum):
    """Whether the operator supports a version."""

    KNOWN = "Known"
    NEWER = "Newer"
    """Newer than every known release of its major version. The operator treats it as the newest known one."""
    TOO_OLD = "TooOld"
    """Older than every known release. The operator does not run it."""
    UNKNOWN_MAJOR = "UnknownMajor"
    """A later major version. The operator does not run it."""

    @property
    def runs(self) -> bool:
        """Whether the operator runs nodes of such a version."""
        return self in (Support.KNOWN, Support.NEWER)


def support(version: CCFVersion) -> Support:
    """Return whether and how the operator supports a version."""
    line = LINES.get(version.major)
    if line is None:
        return Support.TOO_OLD if version.major < min(LINES) else Support.UNKNOWN_MAJOR
    if version < line.oldest:
        return Support.TOO_OLD
    return Support.KNOWN if version <= line.newest else Support.NEWER


def counterpart(version: CCFVersion) -> CCFVersion:
    """Return the release that a version is treated as: itself, or the newest known one of its line if it is newer.

    Raises KeyError for an unknown major version.
    """
    return min(version, LINES[version.major].newest)


NEWEST: Final = LINES[max(LINES)].newest
"""The newest known release."""


@dataclass(frozen=True)
class Releases:
    """A set of releases, given as one range for each release line."""

    since: tuple[CCFVersion, ...]
    """The first release in the set, at most one for each line. A line without an entry is not in the set."""
    until: tuple[CCFVersion, ...] = ()
    """The first release that is no longer in the set, at most one for each line."""

    def __contains__(self, version: CCFVersion) -> bool:
        began = any(first.major == version.major and first <= version for first in self.since)
        ended = any(end.major == version.major and end <= version for end in self.until)
        return began and not ended

    def first_of(self, major: int) -> CCFVersion | None:
        """Return the first release of a major version in the set, or None."""
        return next((first for first in self.since if first.major == major), None)


def since(*first: str, until: str | None = None) -> Releases:
    """Return the set of releases that starts at the versions in `first`, at most one for each major version.

    `until` is the first release that is no longer in the set. It affects only its own major version.
    """
    ended = (CCFVersion.parse(until),) if until is not None else ()
    return Releases(tuple(CCFVersion.parse(name) for name in first), ended)


ALL: Final = Releases(tuple(line.oldest for line in LINES.values()))
"""Every known release, and all later releases of the same lines."""
