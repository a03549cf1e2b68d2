"""Defines which CCF versions can join a network or recover a ledger, and therefore which upgrades are allowed.

All releases of one major version can run together and read each other's ledgers (CCF's release policy, "Operations
compatibility"). A downgrade is therefore possible, but `refused_downgrade` prevents an accidental one. The next major
version can take over only from late releases of the previous one, through a snapshot that they created (see the same
policy, and CCF's migration guide from 6 to 7).

Recent releases also ignore snapshots with JSON receipts. A running network that creates those must pass through a
release that reads both kinds. A recovery need not, because a candidate can replay the whole ledger.
"""

from __future__ import annotations

from collections.abc import Collection, Set
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ccf_operator.api.service_status import LedgerVersions
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.releases import LINES, NEWEST, support
from ccf_operator.ccf.versions.version import CCFVersion, Stage, version_or_none
from ccf_operator.model.txid import TxID

UPGRADABLE_SINCE: Final = {6: CCFVersion.parse("6.0.21")}
"""For each major version, the oldest release that can upgrade to the next major version. Older releases split the
ledger into files differently (changelog of 6.0.21; CCF's migration guide from 6 to 7).
"""

BRIDGE: Final = CCFVersion.parse("7.0.24")
"""The newest release that reads snapshots with JSON receipts. Its own snapshots have COSE receipts."""


class Refusal(StrEnum):
    """The reason why the operator does not start nodes from an image."""

    UNKNOWN_VERSION = "UnknownVersion"
    """The CCF version in the image is unknown."""
    UNSUPPORTED_VERSION = "UnsupportedVersion"
    """The operator does not run nodes of that version."""
    OLDER_THAN_LEDGER = "OlderThanLedger"
    """A newer major version wrote the ledger or is running. For a prerelease image, any newer version counts."""
    DOWNGRADE = "Downgrade"
    """A newer release of the same major version wrote the ledger, and downgrades are not allowed."""
    SKIPS_MAJOR = "SkipsMajor"
    """The upgrade skips a major version."""
    TOO_OLD_TO_UPGRADE = "TooOldToUpgrade"
    """The current release is too old to upgrade to the next major version."""
    SKIPS_RELEASE = "SkipsRelease"
    """The image ignores the snapshots that the running nodes create, so the upgrade must pass through `BRIDGE`."""
    NEEDS_SNAPSHOT = "NeedsSnapshot"
    """There is no snapshot that the image can start from."""


class Action(StrEnum):
    """The action that unblocks an upgrade."""

    NAME_VERSION = "NameVersion"
    """Write the image's version in `spec.ccfVersion`."""
    USE_VERSION = "UseVersion"
    """Use an image of the step's version."""
    ALLOW_DOWNGRADE = "AllowDowngrade"
    """Use an image as for `UseVersion`, or set `spec.rollout.allowDowngrade`."""
    MAKE_SNAPSHOT = "MakeSnapshot"
    """Create a snapshot with the governance action `trigger_snapshot`, or wait for the next one."""


@dataclass(frozen=True)
class Step:
    """The next allowed step towards running an image that was refused."""

    action: Action
    version: CCFVersion | None = None
    """The version to use, for `UseVersion` and `AllowDowngrade`."""


@dataclass(frozen=True)
class Refused:
    """The reason why an image was refused, and the next step."""

    why: Refusal
    next: Step | None
    """None if the operator knows no upgrade path to the image."""


def refused_first_node(image: CCFVersion | None) -> Refused | None:
    """Return why an image cannot start a new service, or None if it can."""
    if image is None:
        return Refused(Refusal.UNKNOWN_VERSION, Step(Action.NAME_VERSION))
    return None if support(image).runs else Refused(Refusal.UNSUPPORTED_VERSION, _use(NEWEST))


def refused_candidate(image: CCFVersion | None, ledger: CCFVersion) -> Refused | None:
    """Return why an image cannot recover a ledger, or None if it can.

    `ledger` is the newest version that wrote the ledger. A candidate reads the ledger directly and needs no snapshot.
    """
    return _refused(image, (ledger,))


def refused_joiner(
    image: CCFVersion | None,
    nodes: Collection[CCFVersion],
    snapshot: CCFVersion | None,
    oldest: CCFVersion | None = None,
) -> Refused | None:
    """Return why nodes of an image cannot join a network, or None if they can.

    `nodes` holds the versions of all running nodes, and must not be empty. `snapshot` is the oldest version that was
    running when the newest snapshot was created, or None if there is no snapshot. `oldest` is the oldest version that
    wrote the ledger, if that is known.
    """
    refused, running = _refused(image, nodes), min(nodes)
    if refused is not None or image is None:
        return refused
    if _ignores_snapshots(image, running):
        return Refused(Refusal.SKIPS_RELEASE, _use(BRIDGE))
    if not _needs_snapshot(image, oldest or running, running):
        return None
    if snapshot is None or not _can_start_from(image, snapshot):
        return Refused(Refusal.NEEDS_SNAPSHOT, Step(Action.MAKE_SNAPSHOT))
    return None


def refused_downgrade(image: CCFVersion, newest: CCFVersion, running: CCFVersion) -> Refused | None:
    """Return a refusal if an image is a downgrade that needs explicit permission, or None otherwise.

    Permission is needed because an older release lacks later fixes, including fixes for recovery (CCF facts §12).
    `newest` is the newest version that wrote the ledger. `running` is the oldest version that is running, or that ran
    last.

    An image that is older than `newest` is a downgrade, with one exception: `running` has the image's major version and
    is not newer than the image. An unfinished upgrade can therefore be rolled back without permission.
    """
    if image >= newest or (running.major == image.major and running <= image):
        return None
    return Refused(Refusal.DOWNGRADE, Step(Action.ALLOW_DOWNGRADE, newest))


def least_snapshot(image: CCFVersion, oldest: CCFVersion, running: CCFVersion, running_since: int) -> int:
    """Return the minimum seqno of the snapshot that joiners of an image must start from, or 0 if they need none.

    `oldest` is the oldest version that wrote the ledger. `running` has been the oldest running version since the seqno
    `running_since`.

    If the upgrade needs no snapshot, the primary decides which joiners to accept. Otherwise, any snapshot is usable if
    the image can start from those of `oldest`. If it cannot, the snapshot must be newer than `running_since`.
    """
    if not _needs_snapshot(image, oldest, running):
        return 0
    return 1 if _can_start_from(image, oldest) else running_since + 1


def needs_cose_snapshots(image: CCFVersion) -> bool:
    """Return whether nodes of an image ignore a snapshot with a JSON receipt."""
    return not supports(image, Capability.READS_JSON_SNAPSHOT_RECEIPTS)


def intermediate_releases(version: CCFVersion) -> list[CCFVersion]:
    """Return the releases that a network must run, in order, before it can roll out the newest one."""
    step = _next_upgrade(version)
    if step is None or step.version is None or step.version == NEWEST:
        return []
    return [step.version, *intermediate_releases(step.version)]


def mistakes_earlier_service(image: CCFVersion) -> bool:
    """Return whether a joiner is known to take a service that it replays for the current one (CCF facts §14.7)."""
    return image.major >= 7 and not supports(image, Capability.IDENTITY_HISTORY_AFTER_STALE_SNAPSHOT)


def updated_versions(
    known: LedgerVersions | None, trusted: Set[CCFVersion], commit: TxID | None
) -> LedgerVersions | None:
    """Return the record `known`, updated with `trusted`, the CCF versions of the currently trusted nodes.

    The record holds the oldest and the newest version that ever wrote the ledger, and the oldest version that is
    running now. When the oldest running version changes, `running_since` becomes the seqno of `commit`, the last TxID
    that is known to be committed.
    """
    if not trusted:
        return known
    texts = (known.oldest, known.newest) if known is not None else ()
    before = [found for text in texts if (found := version_or_none(text)) is not None]
    running = str(min(trusted))
    since = known.running_since if known is not None else 0
    if known is not None and known.running != running:
        since = commit.seqno if commit is not None else since
    return LedgerVersions(
        oldest=str(min((*before, *trusted))),
        newest=str(max((*before, *trusted))),
        running=running,
        running_since=since,
    )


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


def _needs_snapshot(image: CCFVersion, oldest: CCFVersion, running: CCFVersion) -> bool:
    """Return whether an upgrade from `running` to `image` must wait for a snapshot that the image can start from.

    A joiner that copies entries from an earlier major version splits them into different files than its peers, so it
    must start from a snapshot. After the last node of the earlier version leaves, the primary enforces this.

    A running node may also have started from a snapshot of `oldest` that the image ignores. As the primary, it refuses
    every joiner that has no later snapshot.
    """
    if running.major != image.major:
        return True
    return _ignores_snapshots(image, oldest) and not _ignores_snapshots(running, oldest)


def _can_start_from(image: CCFVersion, writer: CCFVersion) -> bool:
    """Return whether joiners of `image` can start from a snapshot that `writer` created."""
    return _is_upgradable(writer, image) and not _ignores_snapshots(image, writer)


def _ignores_snapshots(image: CCFVersion, writer: CCFVersion) -> bool:
    return needs_cose_snapshots(image) and not supports(writer, Capability.COSE_SNAPSHOT_RECEIPTS)


def _is_upgradable(version: CCFVersion, image: CCFVersion) -> bool:
    """Return whether nodes of `image` can use the ledger that `version` wrote."""
    first = UPGRADABLE_SINCE.get(version.major)
    return version.major == image.major or (first is not None and first <= version)


def _next_upgrade(version: CCFVersion) -> Step | None:
    """Return the step to the newest known release that a version can upgrade to directly."""
    line, following = LINES.get(version.major), LINES.get(version.major + 1)
    if line is None:
        return None
    if following is not None and _is_upgradable(version, following.newest):
        line = following
    newest = BRIDGE if _ignores_snapshots(line.newest, version) else line.newest
    return _use(newest) if version < newest else None


def _use(version: CCFVersion) -> Step | None:
    return Step(Action.USE_VERSION, version) if support(version).runs else None
