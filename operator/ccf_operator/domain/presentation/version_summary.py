"""Builds the VersionOutdated condition."""

from enum import StrEnum

from ccf_operator.ccf.versions.advisories import OLDEST_RECOMMENDED, advisory_for, end_of_support
from ccf_operator.ccf.versions.releases import NEWEST, support
from ccf_operator.ccf.versions.upgrades import intermediate_releases
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.domain.presentation.message import (
    ConditionState,
    Message,
    Step,
)


class VersionReason(StrEnum):
    """Reasons of the VersionOutdated condition when no advisory applies."""

    SUPPORTED = "Supported"
    UNKNOWN = "VersionUnknown"


def summarize_version(version: CCFVersion | None) -> ConditionState:
    """Return the VersionOutdated condition for the oldest version that a network runs."""
    if version is None or not support(version).runs:
        return ConditionState(None, VersionReason.UNKNOWN)
    advisory = advisory_for(version)
    if advisory is None:
        return ConditionState(False, VersionReason.SUPPORTED)
    if (ended := end_of_support(version)) is not None:
        problem = f"CCF {version} is out of support and has received no fixes since {ended}."
    else:
        problem = f"CCF {version} has known bugs in disaster recovery. CCF {OLDEST_RECOMMENDED} fixes them."
    path = ", then to ".join(f"CCF {release}" for release in (*intermediate_releases(version), NEWEST))
    upgrade = Step(f"This can wait until the service is healthy. Then upgrade spec.image to {path}.")
    message = Message(problem, (upgrade,))
    return ConditionState(True, advisory.value, str(message))
