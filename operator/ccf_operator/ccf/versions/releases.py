"""The releases of CCF that the operator knows, and which of them have something.

CCF is released in lines, one for each major version: fixes and some features of 7.0 are in later releases of 6.0, too.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ccf_operator.ccf.versions.version import CCFVersion


@dataclass(frozen=True)
class Line:
    """The releases of one major version that are known, from the oldest to the newest."""

    oldest: CCFVersion
    newest: CCFVersion


LINES: Final[Mapping[int, Line]] = {
    6: Line(CCFVersion.parse("6.0.0"), CCFVersion.parse("6.0.28")),
    7: Line(CCFVersion.parse("7.0.0-dev5"), CCFVersion.parse("7.0.24")),
}
"""By major version."""


ASSUMED: Final = LINES[7].oldest
"""What a node counts as whose version nobody knows: later releases take whatever it is given."""


class Support(StrEnum):
    """What the operator knows of a version."""

    KNOWN = "Known"
    NEWER = "Newer"
    """Newer than all that are known of its major version: it is treated as the newest of them."""
    TOO_OLD = "TooOld"
    """Older than all that are known: nodes of it are not run."""
    UNKNOWN_MAJOR = "UnknownMajor"
    """Of a major version that came later: nodes of it are not run."""

    @property
    def runs(self) -> bool:
        """Whether nodes of such a version are run."""
        return self in (Support.KNOWN, Support.NEWER)


def support(version: CCFVersion) -> Support:
    """What the operator knows of a version."""
    line = LINES.get(version.major)
    if line is None:
        return Support.TOO_OLD if version.major < min(LINES) else Support.UNKNOWN_MAJOR
    if version < line.oldest:
        return Support.TOO_OLD
    return Support.KNOWN if version <= line.newest else Support.NEWER


def counterpart(version: CCFVersion) -> CCFVersion:
    """The known release that a version is treated as: itself, or the newest of its line where it came later.

    Raises KeyError for a major version that is not known.
    """
    return min(version, LINES[version.major].newest)


NEWEST: Final = LINES[max(LINES)].newest
"""The newest release that is known."""


@dataclass(frozen=True)
class Releases:
    """Releases that have something: of each line those from one on, and before another."""

    since: tuple[CCFVersion, ...]
    """At most one of each line. A line without one never had it."""
    until: tuple[CCFVersion, ...] = ()
    """At most one of each line: the first release that has it no more."""

    def __contains__(self, version: CCFVersion) -> bool:
        began = any(first.major == version.major and first <= version for first in self.since)
        ended = any(end.major == version.major and end <= version for end in self.until)
        return began and not ended

    def first_of(self, major: int) -> CCFVersion | None:
        """The first release of a line that has it."""
        return next((first for first in self.since if first.major == major), None)


def since(*first: str, until: str | None = None) -> Releases:
    """The releases from these on, one named for each line; `until` is the first release that has it no more."""
    ended = (CCFVersion.parse(until),) if until is not None else ()
    return Releases(tuple(CCFVersion.parse(name) for name in first), ended)


ALL: Final = Releases(tuple(line.oldest for line in LINES.values()))
"""Every release that is known, and those after them."""
