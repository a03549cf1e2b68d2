"""Releases of CCF that the operator runs but advises against.

An advisory is only a warning. It never stops a node from starting, and it never affects the health of a network.
"""

from collections.abc import Mapping
from datetime import date
from enum import StrEnum
from typing import Final

from ccf_operator.ccf.versions.version import CCFVersion

END_OF_SUPPORT: Final[Mapping[int, date]] = {6: date(2026, 8, 21)}
"""The day on which the CCF project stopped supporting a major version. List only days in the past."""

OLDEST_RECOMMENDED: Final = CCFVersion.parse("7.0.32")
"""The oldest release without a known bug that endangers the ledger or a recovery.

In older releases, a node that joins a recovering service does not authenticate its snapshot, and the operator's nodes
join that way. Before 7.0.31, a primary that steps down can also diverge from the service's ledger. The page of CCF
versions lists the earlier bugs.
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
