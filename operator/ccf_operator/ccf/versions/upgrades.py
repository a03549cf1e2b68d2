"""Which version of CCF may go on with what others have written and run: the steps of an upgrade that are legal.

Any releases of one major version work together, whichever is newer: they run side by side and read each other's ledgers
(CCF's release policy, "Operations compatibility"). So one can go back to the release before, though not by mistake:
that is `refused_downgrade`. The next major version takes over from the last releases of the one before it, through a
snapshot that those have made (the same, and CCF's guide from 6 to 7).
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ccf_operator.ccf.versions.releases import LINES, NEWEST, support
from ccf_operator.ccf.versions.version import CCFVersion, Stage

UPGRADABLE_SINCE: Final = {6: CCFVersion.parse("6.0.21")}
"""By major version, the first release whose ledger and snapshots the next major version goes on with: older ones divide
the ledger into other files than that (changelog of 6.0.21; CCF's guide from 6 to 7)."""


class Refusal(StrEnum):
    """Why a node of an image is not started."""

    UNKNOWN_VERSION = "UnknownVersion"
    """Nobody knows which version the image holds."""
    UNSUPPORTED_VERSION = "UnsupportedVersion"
    """The operator does not run nodes of that version."""
    OLDER_THAN_LEDGER = "OlderThanLedger"
    """A newer major version has written the ledger, or runs beside it; of a development build, any newer version."""
    DOWNGRADE = "Downgrade"
    """A newer release of the same major version has written the ledger, and nobody has asked to go back."""
    SKIPS_MAJOR = "SkipsMajor"
    """A major version lies between."""
    TOO_OLD_TO_UPGRADE = "TooOldToUpgrade"
    """The next major version does not take over from releases as old as these."""
    NEEDS_SNAPSHOT = "NeedsSnapshot"
    """No snapshot is there that the next major version can start from."""


class Action(StrEnum):
    """What makes an upgrade go on."""

    NAME_VERSION = "NameVersion"
    """Write the image's version in `spec.ccfVersion`."""
    USE_VERSION = "UseVersion"
    """Use an image of the step's version, or a later one of the same major version."""
    ALLOW_DOWNGRADE = "AllowDowngrade"
    """The same, or else set `spec.rollout.allowDowngrade`."""
    MAKE_SNAPSHOT = "MakeSnapshot"
    """Have the nodes that run make a snapshot: the governance action `trigger_snapshot`, or wait for the next one."""


@dataclass(frozen=True)
class Step:
    """The next legal step towards an image that is refused."""

    action: Action
    version: CCFVersion | None = None
    """Of `UseVersion` and `AllowDowngrade`."""


@dataclass(frozen=True)
class Refused:
    """An image whose nodes are not started."""

    why: Refusal
    next: Step | None
    """None: the operator knows of no step that leads there."""


def refused_first_node(image: CCFVersion | None) -> Refused | None:
    """Why a node of an image may not make a new service; None if it may."""
    if image is None:
        return Refused(Refusal.UNKNOWN_VERSION, Step(Action.NAME_VERSION))
    return None if support(image).runs else Refused(Refusal.UNSUPPORTED_VERSION, _use(NEWEST))


def refused_candidate(image: CCFVersion | None, ledger: CCFVersion) -> Refused | None:
    """Why nodes of an image may not recover a ledger; None if they may.

    `ledger` is the newest version that has written it. A candidate reads the ledger itself and needs no snapshot.
    """
    return _refused(image, (ledger,))


def refused_joiner(
    image: CCFVersion | None, nodes: Collection[CCFVersion], snapshot: CCFVersion | None
) -> Refused | None:
    """Why nodes of an image may not join a network; None if they may.

    `nodes` are the versions of all that run, at least one; `snapshot` is the oldest that ran when the newest snapshot
    was made, None if there is none. Who copies what an earlier major version has written divides it into other files
    than its peers, and so has to start after it. Once the last of those has left, the primary sees to that itself.
    """
    refused = _refused(image, nodes)
    if refused is not None or image is None or min(nodes).major == image.major:
        return refused
    if snapshot is None or not _is_upgradable(snapshot, image):
        return Refused(Refusal.NEEDS_SNAPSHOT, Step(Action.MAKE_SNAPSHOT))
    return None


def refused_downgrade(image: CCFVersion, newest: CCFVersion, running: CCFVersion) -> Refused | None:
    """Why nodes of an image that CCF would take are not started unless somebody asks for it; None if they are.

    An older release lacks what has been mended since, in recoveries too (CCF facts §12). `newest` has written the
    ledger; `running` is the oldest that runs, or ran last: while that is as old as the image, nothing goes back.
    """
    if image >= newest or (running.major == image.major and running <= image):
        return None
    return Refused(Refusal.DOWNGRADE, Step(Action.ALLOW_DOWNGRADE, newest))


def least_snapshot(image: CCFVersion, oldest: CCFVersion, running: CCFVersion, running_since: int) -> int:
    """The least seqno of a snapshot that joiners of an image may start from; 0: they may copy all of the ledger.

    `oldest` is the oldest version that has written the ledger, `running` the oldest that runs, which it is since the
    seqno `running_since`. Where that is of the image's own major version, the primary says by itself whom it admits.
    """
    if running.major == image.major:
        return 0
    return 1 if _is_upgradable(oldest, image) else running_since + 1


def _refused(image: CCFVersion | None, others: Collection[CCFVersion]) -> Refused | None:
    oldest, newest = min(others), max(others)
    if image is None:
        return Refused(Refusal.UNKNOWN_VERSION, Step(Action.NAME_VERSION))
    if image < newest and (image.major != newest.major or image.stage is not Stage.RELEASE):
        return Refused(Refusal.OLDER_THAN_LEDGER, _use(newest))
    if not support(image).runs:
        return Refused(Refusal.UNSUPPORTED_VERSION, _next_upgrade(oldest))
    if image.major > oldest.major + 1:
        return Refused(Refusal.SKIPS_MAJOR, _next_upgrade(oldest))
    if not _is_upgradable(oldest, image):
        return Refused(Refusal.TOO_OLD_TO_UPGRADE, _next_upgrade(oldest))
    return None


def _is_upgradable(version: CCFVersion, image: CCFVersion) -> bool:
    """Whether nodes of an image can go on with what a version has made."""
    first = UPGRADABLE_SINCE.get(version.major)
    return version.major == image.major or (first is not None and first <= version)


def _next_upgrade(version: CCFVersion) -> Step | None:
    """The farthest that nodes of a version can be upgraded at once, as far as is known."""
    line, following = LINES.get(version.major), LINES.get(version.major + 1)
    if line is None:
        return None
    if following is not None and _is_upgradable(version, following.newest):
        return _use(following.newest)
    return _use(line.newest) if version < line.newest else None


def _use(version: CCFVersion) -> Step | None:
    return Step(Action.USE_VERSION, version) if support(version).runs else None
