"""Writes the reference page of CCF's versions, from the tables.

Run: python -m hack.versions_page docs/reference/versions.md
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from datetime import timedelta

from ccf_operator.ccf.versions.advisories import END_OF_SUPPORT, OLDEST_RECOMMENDED
from ccf_operator.ccf.versions.capabilities import CAPABILITIES, Evidence
from ccf_operator.ccf.versions.configuration_keys import CHANGES
from ccf_operator.ccf.versions.operator_features import PARSED
from ccf_operator.ccf.versions.releases import ASSUMED, LINES, NEWEST, Releases
from ccf_operator.ccf.versions.upgrades import UPGRADABLE_SINCE, Refusal
from ccf_operator.domain.nodes.image_probe import ASKED_AGAIN_WITHIN, MOVED_TAG_INTERVAL
from hack.written_page import write_page


def _minutes(duration: timedelta) -> int:
    return duration // timedelta(minutes=1)


_INTRODUCTION = """\
# Versions of CCF

Generated from the code; `make docs` writes it anew.

| version | nodes of it |
|---|---|
"""

_AFTER_LINES = f"""
Before the operator makes a node of an image that the network has not run, it asks the image for its version: a
short-lived pod runs the node's command with `--version`, and `status.images` has the answer. `spec.ccfVersion` names
the version where the image does not tell it. Nodes of an image that the network has run, and whose version nobody has
heard, are configured as {ASSUMED}, which later releases of 7.0 understand.

`status.ccf.version` is the oldest version that a node runs, or that of the image while no node tells one. Each node's
own is in `status.nodes[].ccfVersion`.

## Tags that move

An answer is kept with the digest that the kubelet reports. When the pod of a node shows another one, and the node has
not told its version, the image is asked again. Further joiners wait for that, {_minutes(ASKED_AGAIN_WITHIN)} minutes
at most, and are then configured, or refused, by the answer. Until a node tells the new version, the image is asked
every {_minutes(MOVED_TAG_INTERVAL)} minutes: the tag may be moved back.

- A move shows only on a node's pod, so the first node after it is configured for the version of before, and may fail.
- Digests also differ by architecture and by runtime. Each is asked for once, and the answer is that of the image which
  the asking pod's machine has under the tag.
- A recovery asks no tag again, and goes by what nodes have told: their machines may well have the image of before.
- Nothing is asked with `spec.ccfVersion`. An image that is named by its digest has none of these doubts.
"""

_UPGRADES = f"""
## Which release

Use CCF {NEWEST}. The operator also runs older releases, but it cannot work around their bugs:

| Release | What it fixes |
|---|---|
| 7.0.12 | A node skips a snapshot that it cannot read |
| 7.0.15 | Replication no longer stalls after elections and lost connections |
| 7.0.19 | A recovered node no longer reuses unfinished ledger files of the previous service |
| {OLDEST_RECOMMENDED} | **The oldest release that recovers correctly.** A recovered primary no longer signs before \
its certificate is recorded, and nodes that join from an older snapshot no longer track the former nodes |
| 7.0.23 | Snapshots larger than 2 GiB load. Subject names with several parts survive renewal and recovery |
| 7.0.24 | Nodes no longer abort while backups fetch snapshots, which the operator enables |

Support for CCF 6.0 ended on {END_OF_SUPPORT[6]}. As far as is known, 6.0 has none of these fixes. CCF promises to load
snapshots from 6.0 only up to 7.0.24.

If a node runs 6.0 or a release older than {OLDEST_RECOMMENDED}, the `VersionOutdated` condition is True and
`kubectl ccf status` shows a warning. The network keeps running, and the warning does not affect `Ready`.

## Upgrades

An image that is older than the ledger is refused. It is compared with the newest version that has written the ledger,
which is that of any node that was ever trusted. But while all nodes that run are of 6.0, one of their release may join,
though one of 7.0 has come and gone.

Within a major version there is a way back, for CCF's release policy ("Operations compatibility") has its releases run
side by side and read each other's ledgers, whichever is newer. An older release is taken:

- while one as old runs still, or ran until the quorum was lost;
- where it is the image with which a rollout began, until that rollout is complete;
- where the tag of the nodes' own image has been moved to it, for there is no other image to replace them by;
- with `spec.rollout.allowDowngrade: true`. The network then has the faults again that were mended since.

There is none to an older major version, nor to an older build before a release, of which CCF promises nothing.

From 6.0 to 7.0 (CCF's own guide):

1. Have all nodes at {UPGRADABLE_SINCE[6]} or later.
2. Have them make a new snapshot: by the governance action `trigger_snapshot`, or by waiting for the next one.
   It counts once the ledger file with its digest is closed, which a second `trigger_snapshot` does.
3. Let nodes of 7.0 join. Each starts from that snapshot, or a later one: if it copied the ledger from its first entry,
   it would divide it into other files than its peers.

A recovery with an image of 7.0 needs no snapshot: no node of 6.0 is left beside its nodes. Backups in a store say which
versions wrote them; of a VolumeSnapshot, or a volume that another hand made, nobody knows, and no image is refused.

What is refused, and what helps:

| refusal | why | next step |
|---|---|---|
"""

_REFUSALS = {
    Refusal.UNKNOWN_VERSION: ("Nobody knows which version the image holds.", "Write it in `spec.ccfVersion`."),
    Refusal.UNSUPPORTED_VERSION: (
        "The operator does not run nodes of that version.",
        "Use an image of a version in the first table.",
    ),
    Refusal.OLDER_THAN_LEDGER: (
        "A newer major version has written the ledger, or runs beside it. CCF reads what older ones have written, not "
        "what newer ones have. Builds before a release (`dev`, `rc`) do not go on after any newer version.",
        "Use an image of that newer version, or of a later one.",
    ),
    Refusal.DOWNGRADE: (
        "A newer release of the same major version has written the ledger.",
        "Use an image of that release, or of a later one; or set `spec.rollout.allowDowngrade`.",
    ),
    Refusal.SKIPS_MAJOR: (
        "A major version lies between: CCF reads snapshots of the one before alone.",
        "Upgrade to the major version between first.",
    ),
    Refusal.TOO_OLD_TO_UPGRADE: (
        "The next major version does not take over from releases as old as these.",
        f"Upgrade to {LINES[6].newest} first.",
    ),
    Refusal.NEEDS_SNAPSHOT: (
        "Nodes of the next major version start from a snapshot, and there is none that they can start from.",
        "Have the nodes that run make one, and a second that closes the file which proves it.",
    ),
}

_CAPABILITIES = """
## Planned stops

A node that goes for an upgrade, a scale down or a drained machine is retired before it is stopped, and a primary names
its successor as it retires (CCF facts §7.2). That takes no signal. `ignore_first_sigterm` helps only where the pod of a
primary is evicted or deleted before that, and is [asked for](../how-to/drain-machines.md) by `spec.ignoreFirstSigterm`.
It is not the default:

- As process 1, CCF then ignores every further SIGTERM, the kubelet's too, and ends at SIGHUP (§10). It takes a shell in
  the image to send that. Without one each node needs its whole grace period to end, and a recovery waits for that.
- A node that has no consensus yet, as a joiner that waits to be trusted, crashes at the first SIGTERM (§14.6).

## What versions do

The first release of each line that has it, and what that means to networks that the operator runs. Sources are pull
requests of [microsoft/CCF](https://github.com/microsoft/CCF) (#), its changelog, and
[what real nodes did](ccf-facts.md). What is *inferred* nobody has seen, running or in source.

| 6.0 | 7.0 | what | source |
|---|---|---|---|
"""

_FAULTS = """
## Faults that no release is known to mend

| fault | source | what the operator does |
|---|---|---|
| A damaged ledger on its volume ends a joiner. | #6612 | `stage` verifies what a node starts from. |
| A joiner takes a snapshot of an earlier service from its volume unchecked, and cannot fetch one. | #8043 | `stage` \
puts it there, and the ledger's signatures must prove it. |
| A snapshot that is made during a rekey may not decrypt. | #3796, which is open though #3797 was to mend it | \
It holds no ledger secret, and cannot tell. A candidate that fails with a snapshot is tried without; a joiner is not. |
| `trigger_snapshot` may fail before the service is open. | #6469 | It proposes that to open services alone. |
| The search for a chunk may be redirected to a node that is gone (*inferred*). | #7550 | It follows no redirect to \
another node, and asks each itself. |
| Nodes do not sync their ledger to the disk (*inferred* for releases). | CCF facts §0 | Nothing: what a machine loses \
with its power, only other volumes have. |
"""

_FEATURES = """
## Features of interfaces

A node whose interfaces offer a feature can join only where all others understand it. Nodes offer it that are
made once the last older one has left; a node that runs keeps what it was made with.

So the nodes of 7.0 that have replaced nodes of 6.0.21 to 6.0.26 lack `SnapshotCreate`. Without a member of its own the
operator then gets no snapshot on request, and backups leave out the open chunk, as they did on 6.0. That ends when
the nodes are replaced once more (`kubectl ccf replace`), and does not happen from 6.0.27 on.

| feature | understood from 6.0 | understood from 7.0 |
|---|---|---|
"""

_KEYS = """
## Keys of the configuration

A node ends at once if its configuration has a key that its version does not know. The operator leaves out such keys of
its own, and makes no node where [a field of the spec](ccf-configuration.md) needs one: `status.obstacles` says which.
Keys that are not listed are known to all.

| 6.0 | 7.0 | keys | source |
|---|---|---|---|
"""


def page() -> str:
    """The page, Markdown."""
    return "".join(
        [
            *(_INTRODUCTION, *_lines(), _AFTER_LINES),
            *(_UPGRADES, *(f"| `{refusal.value}` | {' | '.join(_REFUSALS[refusal])} |\n" for refusal in Refusal)),
            *(_CAPABILITIES, *_capabilities(), _FAULTS),
            *(_FEATURES, *(f"| `{feature.value}` | {_first(it)} |\n" for feature, it in PARSED.items())),
            *(_KEYS, *_keys()),
        ]
    )


def _lines() -> Iterator[str]:
    yield f"| before {LINES[min(LINES)].oldest} | are refused: too old |\n"
    for line in LINES.values():
        yield f"| {line.oldest} to {line.newest} | run |\n"
        yield f"| later {line.newest.major}.x | run, and are treated as {line.newest} |\n"
    yield f"| {max(LINES) + 1}.0 and later | are refused until the operator knows them |\n"


def _capabilities() -> Iterator[str]:
    for row in CAPABILITIES.values():
        yield f"| {_first(row.releases)} | {row.means} | {_source(row.source, row.evidence)} |\n"


def _keys() -> Iterator[str]:
    for change in CHANGES:
        keys = ", ".join(f"`{key}`" for key in change.keys)
        yield f"| {_first(change.releases)} | {keys} | {_source(change.source, change.evidence)} |\n"


def _first(releases: Releases) -> str:
    """The cells for 6.0 and 7.0."""
    return " | ".join(_span(releases, major) for major in LINES)


def _span(releases: Releases, major: int) -> str:
    first = releases.first_of(major)
    if first is None:
        return "–"
    end = next((f", before {end}" for end in releases.until if end.major == major), "")
    return f"{'all' if first <= LINES[major].oldest else first}{end}"


def _source(source: str, evidence: Evidence) -> str:
    return source if evidence is Evidence.SEEN else f"{source}; *inferred*"


def main(files: list[str]) -> None:
    """Write the page to these files, or print it where none is given."""
    write_page(page(), files)


if __name__ == "__main__":
    main(sys.argv[1:])
