"""Parses and orders the versions of CCF releases, as nodes and images report them."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from enum import IntEnum
from functools import lru_cache
from typing import Final


class Stage(IntEnum):
    """The maturity of a release. Development builds sort first, then release candidates, then the final release."""

    DEVELOPMENT = 0
    CANDIDATE = 1
    RELEASE = 2


_STAGES: Final = {"dev": Stage.DEVELOPMENT, "rc": Stage.CANDIDATE}
_WORDS: Final = {stage: word for word, stage in _STAGES.items()}

_NUMBER: Final = r"(?:0|[1-9][0-9]{0,8})"
_VERSION: Final = re.compile(
    rf"(?:ccf-)?(?P<major>{_NUMBER})\.(?P<minor>{_NUMBER})\.(?P<patch>{_NUMBER})"
    rf"(?:-(?P<stage>dev|rc)(?P<stage_number>{_NUMBER}))?"
    r"(?P<build>(?:-[0-9]+-g[0-9a-f]+)?(?:-dirty|-unsafe)*(?:\+[0-9A-Za-z.-]+)?)"
)


@dataclass(frozen=True, order=True)
class CCFVersion:
    """A release of CCF, such as `7.0.34`, or a pre-release, such as `7.0.0-rc1`.

    A build from source between two releases counts as the release before it: `build` takes no part in comparisons.
    """

    major: int
    minor: int
    patch: int
    stage: Stage = Stage.RELEASE
    stage_number: int = 0
    """The number of a development build or a release candidate, or 0 for a final release."""

    build: str = field(default="", compare=False)
    """The suffix of a build from source, such as `-12-gabc1234`."""

    @classmethod
    def parse(cls, text: str) -> CCFVersion:
        """Parse a version such as `ccf-7.0.34`, as `/node/version` and Git tags give it.

        The `ccf-` prefix and a build suffix are optional. Raises ValueError for any other text.
        """
        match = _VERSION.fullmatch(text.strip())
        if match is None:
            raise ValueError(f"{text!r} is not a CCF version such as 7.0.34 or ccf-7.0.34")
        stage = match["stage"]
        return cls(
            major=int(match["major"]),
            minor=int(match["minor"]),
            patch=int(match["patch"]),
            stage=_STAGES[stage] if stage is not None else Stage.RELEASE,
            stage_number=int(match["stage_number"] or 0),
            build=match["build"],
        )

    def __str__(self) -> str:
        """Format the version without the `ccf-` prefix."""
        stage = "" if self.stage is Stage.RELEASE else f"-{_WORDS[self.stage]}{self.stage_number}"
        return f"{self.major}.{self.minor}.{self.patch}{stage}{self.build}"


@lru_cache(maxsize=64)  # a reconcile parses the same few versions many times
def version_or_none(text: str | None) -> CCFVersion | None:
    """Parse a version. Return None if the text is missing or invalid."""
    try:
        return CCFVersion.parse(text) if text else None
    except ValueError:
        return None


def version_in(output: str) -> CCFVersion | None:
    """Return the CCF version in the output of a program's `--version`, or None.

    CCF prints `CCF host: ccf-7.0.34`, and an application may print more. A number without `ccf-` is ignored,
    because it may be the application's own version.
    """
    versions = (version_or_none(word.rstrip(",;.")) for word in output.split() if word.startswith("ccf-"))
    return next(filter(None, versions), None)
