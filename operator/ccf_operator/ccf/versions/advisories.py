"""Releases of CCF that the operator runs but advises against.

An advisory is only a warning. It never stops a node from starting, and it never affects the health of a network.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import date
from enum import StrEnum
from typing import Final

from ccf_operator.ccf.versions.releases import NEWEST
from ccf_operator.ccf.versions.upgrades import refused_candidate
from ccf_operator.ccf.versions.version import CCFVersion

END_OF_SUPPORT: Final[Mapping[int, date]] = {6: date(2026, 8, 21)}
"""The day on which the CCF project stopped supporting a major version. List only days in the past."""

OLDEST_RECOMMENDED: Final = CCFVersion.parse("7.0.21")
"""The oldest release that recovers correctly.

In older releases, a recovered primary can sign before its certificate is recorded (CCF #8597), and a node that joins
from a snapshot older than the recovery keeps tracking the former nodes (CCF #8596). The operator's nodes join that way.
"""


class Advisory(StrEnum):
    """Why you should upgrade from a release. The values are reasons of the VersionOutdated condition."""

    OUT_OF_SUPPORT = "OutOfSupport"
    KNOWN_RECOVERY_BUGS = "KnownRecoveryBugs"


def end_of_support(version: CCFVersion) -> date | None:
    """Return the day on which support for a version ended, or None if it is still supported."""
    return END_OF_SUPPORT.get(version.major)


def advisory_for(version: CCFVersion) -> Advisory | None:
    """Return the advisory that applies to a version, if any."""
    if end_of_support(version) is not None:
        return Advisory.OUT_OF_SUPPORT
    return Advisory.KNOWN_RECOVERY_BUGS if version < OLDEST_RECOMMENDED else None


def intermediate_release(version: CCFVersion) -> CCFVersion | None:
    """Return the release that a network must run before it can upgrade to the newest one, if any."""
    refused = refused_candidate(NEWEST, version)
    return refused.next.version if refused is not None and refused.next is not None else None
