"""This script generates the reference page of CCF versions from the tables in the code.

Run: python -m hack.versions_page docs/reference/versions.md
"""

import sys
from collections.abc import Iterator
from datetime import timedelta

from ccf_operator.ccf.versions.advisories import END_OF_SUPPORT, OLDEST_RECOMMENDED
from ccf_operator.ccf.versions.capabilities import CAPABILITIES
from ccf_operator.ccf.versions.configuration_keys import CHANGES
from ccf_operator.ccf.versions.operator_features import PARSED
from ccf_operator.ccf.versions.releases import LINES, NEWEST, Releases
from ccf_operator.ccf.versions.upgrades import BRIDGE, Refusal
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.domain.nodes.image_probe import ASKED_AGAIN_WITHIN, MOVED_TAG_INTERVAL
from hack.written_page import write_page

_NONE = "–"


def _minutes(duration: timedelta) -> int:
    return duration // timedelta(minutes=1)


_INTRODUCTION = """\
# CCF versions

This page is generated from the code by `make docs`.

| Version | Support |
|---|---|
"""

_AFTER_LINES = f"""
## Version detection

Before the operator creates a node from a new image, it probes the image for its CCF version. A short-lived pod runs the
node's command with `--version --config FILE`. CCF requires the second option, but does not open the file. The operator
records the result in `status.images`. If an image does not report its version, set `spec.ccfVersion`. If the network
has already run an image whose version is unknown, the operator gives its nodes a configuration that every 7.0 release
accepts.

`status.ccf.version` is the oldest version that any node runs. If no node reports a version, it is the version of the
image. The version of each node is in `status.nodes[].ccfVersion`.

## Mutable image tags

The operator records each probe result with the image digest that the kubelet reports. If a node's pod has a different
digest and the node has not reported its version, the operator probes the image again. New joining nodes wait up to
{_minutes(ASKED_AGAIN_WITHIN)} minutes for the result, which determines whether and how they are configured. Until a
node reports the new version, the operator repeats the probe every {_minutes(MOVED_TAG_INTERVAL)} minutes, in case the
tag is moved back.

- The operator detects a moved tag only from a node's pod. The first node after the move is therefore configured for the
  previous version, and may fail.
- Digests also differ between architectures and container runtimes. The operator probes once for each digest. The result
  describes the image that the tag refers to on the probe pod's Kubernetes node.
- During a recovery, the operator does not probe a tag again. It uses the versions that the nodes reported, because
  their Kubernetes nodes probably still have the previous image.
- If you set `spec.ccfVersion`, only a standby probes the image, to check that it starts. To avoid all these problems,
  refer to the image by digest.
"""

_UPGRADES = f"""
## Which release

Use CCF {NEWEST}. The operator also runs older releases, but it cannot work around their bugs:

| Release | What it fixes |
|---|---|
| 7.0.12 | A node skips a snapshot that it cannot read |
| 7.0.13 | A follower no longer commits a fork that the primary abandoned |
| 7.0.14 | Two nodes that connect to each other at the same time no longer stay disconnected |
| 7.0.15 | Replication no longer stalls after elections and lost connections |
| 7.0.19 | A recovered node no longer reuses unfinished ledger files of the previous service |
| 7.0.21 | A recovered primary no longer signs before its certificate is recorded, and nodes that join from an older \
snapshot no longer track the former nodes |
| 7.0.23 | Snapshots larger than 2 GiB load. Subject names with several parts survive renewal and recovery |
| 7.0.24 | Nodes no longer abort while backups fetch snapshots, which the operator enables |
| 7.0.29 | A C++ application that reads the node's configuration in its constructor no longer disables \
`accepted_endpoints`, which limits the endpoints of each interface |
| 7.0.31 | A primary that steps down no longer diverges from the service's ledger |
| {OLDEST_RECOMMENDED} | **The oldest recommended release.** A node that joins a recovering service authenticates its \
snapshot |

Support for CCF 6.0 ended on {END_OF_SUPPORT[6]}. As far as is known, 6.0 has none of these fixes.

If a node runs 6.0 or a release older than {OLDEST_RECOMMENDED}, the `VersionOutdated` condition is True and
`kubectl ccf status` shows a warning. The network keeps running, and the warning does not affect `Ready`. During an
outage, the warning shrinks to one line. Restore the service first, and upgrade afterwards.

## Upgrades

The operator refuses an image that is older than the ledger. It compares the image with the newest version that has
written to the ledger, which includes every node that was ever trusted. There is one exception: while all running nodes
use 6.0, a node with the same release can join, even if a 7.0 node joined and left earlier.

You can downgrade within a major version. CCF's release policy ("Operations compatibility") states that such releases
can run together and read each other's ledgers. The operator accepts an older release in these cases:

- A node with an equally old release is still running, or was running until the quorum was lost.
- A rollout started from that image and is not complete yet.
- The tag of the nodes' current image was moved to that release, so no other image is available for replacement nodes.
- You set `spec.rollout.allowDowngrade: true`. The network is then exposed again to the bugs that later releases fixed.

You cannot downgrade to an older major version.

An [upgrade from 6.0](../operate/upgrade-ccf.md#upgrade-from-ccf-6-to-ccf-7) takes two rollouts.
A recovery with any 7.0 image needs no snapshot and no intermediate release, because no 6.0 nodes remain. This includes
a restore and the promotion of a standby. The operator gives no node a snapshot that the node would ignore. If there is
no other snapshot, the candidates replay the whole ledger and the joining nodes copy it, which takes longer.

A file-based backup records which versions wrote its ledger. For a VolumeSnapshot, or a volume that the operator did not
create, the versions are unknown, and the operator cannot refuse an image for being too old.

The operator refuses an image for the following reasons:

| Refusal | Cause | Next step |
|---|---|---|
"""

_REFUSALS = {
    Refusal.UNKNOWN_VERSION: ("The CCF version of the image is unknown.", "Set `spec.ccfVersion`."),
    Refusal.UNSUPPORTED_VERSION: (
        "The operator does not support this CCF version.",
        "Use a supported version from the first table.",
    ),
    Refusal.OLDER_THAN_LEDGER: (
        "A newer major version has written to the ledger or is still running. CCF can read the ledgers of older "
        "versions, but not those of newer ones. A pre-release cannot follow any newer version.",
        "Use that newer version or a later one.",
    ),
    Refusal.DOWNGRADE: (
        "A newer release of the same major version has written to the ledger.",
        "Use that release or a later one, or set `spec.rollout.allowDowngrade`.",
    ),
    Refusal.SKIPS_MAJOR: (
        "The upgrade skips a major version. CCF can load snapshots only from the previous major version.",
        "Upgrade to the intermediate major version first.",
    ),
    Refusal.TOO_OLD_TO_UPGRADE: (
        "The running release is too old for an upgrade to the next major version.",
        f"Upgrade to {LINES[6].newest} first.",
    ),
    Refusal.SKIPS_RELEASE: (
        "The running nodes create snapshots that this release ignores.",
        f"Upgrade to {BRIDGE} first.",
    ),
    Refusal.NEEDS_SNAPSHOT: (
        "The new nodes must start from a snapshot, and no suitable snapshot exists.",
        "Trigger two snapshots. The second one closes the ledger file that verifies the first.",
    ),
}

_CAPABILITIES = """
## Planned stops

During an upgrade, a scale-down or a drain, the operator stops a node only after the node is retired. A retiring primary
hands over to a successor (CCF facts §7.2), so no signal is needed. CCF's `ignore_first_sigterm` helps only if the
primary's pod is evicted or deleted before the node is retired. You can [enable it](../operate/drain-nodes.md) with
`spec.ignoreFirstSigterm`, as `init --unattended` does. It is disabled by default for two reasons:

- The first SIGTERM then does not stop a node, and the kubelet sends only one. The pod's `preStop` hook sends further
  signals, so the image needs a shell. Without a shell, each node takes its entire grace period to exit, which delays
  a recovery. A [drill](../operate/run-a-drill.md) detects this. From 7.0.31, a second SIGTERM stops a node. Earlier
  releases ignore every later SIGTERM when they run as process 1, and exit on SIGHUP (§10).
- A node that has not started consensus yet crashes on the first SIGTERM (§14.6). An example is a joining node that is
  waiting to be trusted.

## Behavior by version

The operator and the plugin adapt to the following behaviors. The table lists the first 6.0 and 7.0 release with each.
The sources are pull requests of [microsoft/CCF](https://github.com/microsoft/CCF) (#), its changelog, and
[CCF facts](../development/ccf-facts.md) (§). An entry marked *inferred* has not been confirmed on a running node or in
CCF's source.

| 6.0 | 7.0 | Behavior | Source |
|---|---|---|---|
"""

_FAULTS = """
These differences can affect your own settings:

- From 7.0.5, only the node's user can read its files (mode 0600). Every pod that reads a volume must run as that user.
- From 7.0.17, a node runs one more worker thread than `workerThreads` specifies, or two by default. It can use more
  CPU. A new node of a one-node network runs one, unless you set `workerThreads`.

## CCF bugs with no known fix

| Bug | Source | What the operator does |
|---|---|---|
| A joining node exits if its volume holds a damaged ledger. | #6612 | `stage` verifies the files that a node starts \
from. |
| A joining node loads a previous service's snapshot from its volume without checking it, and cannot fetch such a \
snapshot. | #8043 | `stage` provides the snapshot and verifies it against the ledger's signatures. |
| A snapshot that is created during a rekey may be impossible to decrypt. | #3796, which is still open although #3797 \
was meant to fix it | The operator has no ledger secret, so it cannot detect this. It retries a failed candidate \
without a snapshot. It does not do so for a joining node. |
| A rekey while clients write can produce an entry that nothing decrypts. | CCF facts §14.10 | The operator \
[stops the primary](../runbooks/clients-failing.md#the-message-names-a-rekey), and gives the node of a one-node \
network one worker. |
| `trigger_snapshot` may fail before the service is open. | #6469 | The operator proposes it only to open services. |
| A request for a ledger file may be redirected to a node that no longer exists (*inferred*). | #7550 | The operator \
does not follow redirects to other nodes. It queries each node directly. |
| Nodes do not sync the ledger file that they append to. | #5093, CCF facts §0 | The operator \
[syncs it, or makes the writes synchronous](../concepts/durability.md). |
"""

_FEATURES = """
## Interface features

A node that enables an interface feature can join only if all other nodes support that feature. The operator therefore
enables a feature only on nodes that it creates after the last older node has left. A running node keeps its original
features. This affects [backups after an upgrade from 6.0](../operate/upgrade-ccf.md#snapshots-and-backups-on-ccf-60).

| Feature | First 6.0 release | First 7.0 release |
|---|---|---|
"""

_KEYS = """
## Configuration keys

A node exits immediately if its configuration has a key that its version does not support. The operator omits such keys
from the settings that it controls. If [a field of the spec](ccf-configuration.md) requires an unsupported key, the
operator does not create the node, and `status.obstacles` names the field. All versions support the keys that are not
listed here.

| 6.0 | 7.0 | Keys | Source |
|---|---|---|---|
"""


def page() -> str:
    """Return the page as Markdown."""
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
    yield f"| before {LINES[min(LINES)].oldest} | Not supported: too old |\n"
    for line in LINES.values():
        yield f"| {_released(line.oldest)} to {line.newest} | Supported |\n"
        yield f"| later {line.newest.major}.x | Supported, and treated as {line.newest} |\n"
    yield f"| {max(LINES) + 1}.0 and later | Not supported by this operator release |\n"


def _capabilities() -> Iterator[str]:
    for row in CAPABILITIES.values():
        yield f"| {_first(row.releases)} | {row.means} | {row.source} |\n"


def _keys() -> Iterator[str]:
    for change in CHANGES:
        if any(_span(change.releases, major) != _NONE for major in LINES):
            keys = ", ".join(f"`{key}`" for key in change.keys)
            yield f"| {_first(change.releases)} | {keys} | {change.source} |\n"


def _first(releases: Releases) -> str:
    """Return the table cells for CCF 6.0 and 7.0."""
    return " | ".join(_span(releases, major) for major in LINES)


def _span(releases: Releases, major: int) -> str:
    first = releases.first_of(major)
    end = next((_released(end) for end in releases.until if end.major == major), None)
    if first is None or _released(first) == end:
        return _NONE
    start = "all" if _released(first) == _released(LINES[major].oldest) else _released(first)
    return f"{start}, before {end}" if end else start


def _released(version: CCFVersion) -> str:
    """Return the number of a release. A pre-release counts as the release that followed it."""
    return f"{version.major}.{version.minor}.{version.patch}"


def main(files: list[str]) -> None:
    """Write the page to the given files, or print it if there are none."""
    write_page(page(), files)


if __name__ == "__main__":
    main(sys.argv[1:])
