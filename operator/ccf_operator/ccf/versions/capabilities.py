"""The table of behaviors that differ between CCF versions and that the operator or the plugin acts on.

Configuration keys are listed in `configuration_keys`. `docs/reference/versions.md` is generated from both tables.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ccf_operator.ccf.versions.releases import Releases, since
from ccf_operator.ccf.versions.version import CCFVersion


class Capability(StrEnum):
    """A behavior that only some CCF versions have."""

    SINGLE_EXECUTABLE = "SingleExecutable"

    OPERATOR_FEATURES = "OperatorFeatures"
    SNAPSHOT_CREATION = "SnapshotCreation"
    LEDGER_CHUNKS = "LedgerChunks"

    TIMED_SNAPSHOTS = "TimedSnapshots"
    SNAPSHOT_CLEANUP = "SnapshotCleanup"
    COSE_SNAPSHOT_RECEIPTS = "COSESnapshotReceipts"
    READS_JSON_SNAPSHOT_RECEIPTS = "ReadsJSONSnapshotReceipts"
    IDENTITY_HISTORY_AFTER_STALE_SNAPSHOT = "IdentityHistoryAfterStaleSnapshot"

    JOIN_USES_PROXY = "JoinUsesProxy"

    ZERO_CONNECTION_TIMEOUT_REFUSED = "ZeroConnectionTimeoutRefused"
    HANDOVER_ON_STOP = "HandoverOnStop"
    FOLLOWERS_KEEP_UNSIGNED_ENTRIES = "FollowersKeepUnsignedEntries"
    REPLIES_BEFORE_WRITES = "RepliesBeforeWrites"
    TWO_WORKERS_BY_DEFAULT = "TwoWorkersByDefault"
    BACKPRESSURE_OF_SLOW_DISKS = "BackpressureOfSlowDisks"
    RESPONDS_WITH_HUNG_DISK = "RespondsWithHungDisk"

    COSE_ONLY_LEDGERS = "COSEOnlyLedgers"
    TRANSACTION_SIZE_LIMIT = "TransactionSizeLimit"
    SEPARATE_SIZE_LIMITS = "SeparateSizeLimits"

    OPENING_SURVIVES_ELECTION = "OpeningSurvivesElection"
    UNSAFE_ACTIONS_REFUSED_WHILE_RECOVERING = "UnsafeActionsRefusedWhileRecovering"
    SUBJECTS_OF_SEVERAL_PARTS = "SubjectsOfSeveralParts"

    CONSTITUTION_CHECK = "ConstitutionCheck"
    PLAIN_USER_DATA = "PlainUserData"


@dataclass(frozen=True)
class Row:
    """The releases that have a capability, and a description of its effect."""

    releases: Releases
    means: str
    source: str
    """A microsoft/CCF pull request number, or the changelog, schema or CCF facts section that documents it."""


CAPABILITIES: Final[Mapping[Capability, Row]] = {
    # The process and its files.
    Capability.SINGLE_EXECUTABLE: Row(
        since("7.0.0-dev2"),
        "The application is the executable and accepts `--log-level`. In earlier releases, `cchost` loads the "
        "application (`--enclave-file`) and accepts `--enclave-log-level`.",
        "#7128, #7104",
    ),
    # Endpoints and interfaces.
    Capability.OPERATOR_FEATURES: Row(
        since("6.0.17", "7.0.0-dev5"),
        "Only interfaces that enable `SnapshotRead` serve snapshots. In earlier releases, all interfaces serve them, "
        "so the operator closes those endpoints on the client port and on `extraInterfaces`.",
        "#7440",
    ),
    Capability.SNAPSHOT_CREATION: Row(
        since("7.0.0-rc0"),
        "On an interface that enables `SnapshotCreate`, `POST /node/snapshot:create` creates a snapshot without a "
        "proposal. The operator uses it to close the open chunk for a backup. It also uses it for other snapshots, "
        "unless an operator member can trigger them without votes.",
        "#7767",
    ),
    Capability.LEDGER_CHUNKS: Row(
        since("7.0.0-dev13"),
        "On an interface that enables `LedgerChunkRead`, `/node/ledger_chunk` serves ledger files.",
        "#7550, #7650",
    ),
    # Snapshots.
    Capability.TIMED_SNAPSHOTS: Row(
        since("7.0.0-dev13"),
        "Nodes can also create snapshots at a time interval. For earlier releases, the operator member proposes them.",
        "#7731",
    ),
    Capability.SNAPSHOT_CLEANUP: Row(
        since("7.0.0-rc0"),
        "Nodes delete their oldest snapshots. For earlier releases, only scrubs delete snapshots.",
        "changelog",
    ),
    Capability.COSE_SNAPSHOT_RECEIPTS: Row(
        since("7.0.0-dev12"), "Snapshots end with a COSE receipt. Earlier releases use a JSON receipt.", "#7711"
    ),
    Capability.READS_JSON_SNAPSHOT_RECEIPTS: Row(
        since("6.0.0", "7.0.0-dev5", until="7.0.25"),
        "Nodes can start from snapshots with JSON receipts. Later releases ignore such a snapshot, so the operator "
        "gives them none.",
        "#8746",
    ),
    Capability.IDENTITY_HISTORY_AFTER_STALE_SNAPSHOT: Row(
        since("7.0.8"),
        "A node that started from a stale snapshot retries the search for the identities of earlier services.",
        "#8042",
    ),
    # Joins.
    Capability.JOIN_USES_PROXY: Row(
        since("7.0.8"),
        "A joiner sends its request to the proxy in `HTTPS_PROXY`, unless the domain of the nodes is exempt.",
        "#8040",
    ),
    # Consensus.
    Capability.ZERO_CONNECTION_TIMEOUT_REFUSED: Row(
        since("7.0.31"),
        "A node does not start if `clientConnectionTimeout` is zero. The operator creates no such node, and reports "
        "the field instead.",
        "`src/host/run.cpp`",
    ),
    Capability.HANDOVER_ON_STOP: Row(
        since("7.0.0-dev6"),
        "With `ignore_first_sigterm`, a primary that receives SIGTERM nominates its successor immediately.",
        "#7514; CCF facts §14.6",
    ),
    Capability.FOLLOWERS_KEEP_UNSIGNED_ENTRIES: Row(
        since("7.0.0-dev10"),
        "A node keeps its unsigned entries when it steps down or learns of a new view. An unsigned reconfiguration "
        "can therefore block the service permanently, and the operator then recovers it.",
        "#7620",
    ),
    Capability.REPLIES_BEFORE_WRITES: Row(
        since("7.0.15"),
        "Replies to clients do not wait for earlier ledger writes. A single node can therefore report a commit that "
        "it has not written, so its recovery after a crash requires approval. Larger networks are not affected.",
        "#8117; *inferred*",
    ),
    Capability.TWO_WORKERS_BY_DEFAULT: Row(
        since("7.0.17"),
        "A node runs two workers by default. A backup node with a second worker waits a minute for the primary to "
        "write a snapshot. With one worker, it waits two seconds, and can miss a large snapshot.",
        "#8404, #8411",
    ),
    Capability.BACKPRESSURE_OF_SLOW_DISKS: Row(
        since("7.0.19"),
        "A primary or backup node whose disk falls behind returns 503. A backup node also ignores the primary during "
        "that time, so slow disks can cause elections.",
        "#8405",
    ),
    Capability.RESPONDS_WITH_HUNG_DISK: Row(
        since("7.0.19"),
        "A node whose disk hangs still answers `/node` requests, but sends nothing to its peers. The operator "
        "therefore suspects the disk of a node that the primary does not hear. A node with only one worker, or "
        "of an earlier release, stops responding.",
        "#8405; `src/host/ledger_subsystem.h`, `src/host/node_connections.h`",
    ),
    # Ledgers.
    Capability.COSE_ONLY_LEDGERS: Row(
        since("7.0.0-rc2"),
        "An application can sign its ledger only with COSE, without `public:ccf.internal.signatures`. Its nodes "
        "reject a joiner that uses both kinds of signature, unless they are built with `CoseAllowDualJoin`.",
        "#7772",
    ),
    Capability.TRANSACTION_SIZE_LIMIT: Row(
        since("7.0.13"),
        "A transaction that is too large returns 413 `TransactionTooLarge`. In earlier releases, it can crash the "
        "node.",
        "#7992",
    ),
    Capability.SEPARATE_SIZE_LIMITS: Row(
        since("7.0.19"),
        "`memory` is deprecated, but still sets the limits that replace it. A transaction may be as large as "
        "`memory.max_msg_size`. From 7.0.13 to 7.0.18, it must be at least 2048 bytes smaller.",
        "`src/host/run.cpp`",
    ),
    # Recoveries.
    Capability.OPENING_SURVIVES_ELECTION: Row(
        since("7.0.18"),
        "If an election rolls back the opening of a recovered service, the next primary opens it. In earlier "
        "releases, the service can never open and must be recovered again.",
        "#8450, #8452",
    ),
    Capability.UNSAFE_ACTIONS_REFUSED_WHILE_RECOVERING: Row(
        since("7.0.7"),
        "Changes to recovery members, shares and ledger secrets fail during a recovery. In earlier releases, they "
        "appear to succeed. A custom constitution must reject them itself.",
        "#7980",
    ),
    Capability.SUBJECTS_OF_SEVERAL_PARTS: Row(
        since("7.0.23"),
        "A service can have a subject name such as `CN=Bank,O=Example`. Earlier releases create such a service, but "
        "can neither renew its certificate nor recover it.",
        "#8627",
    ),
    # Governance.
    Capability.CONSTITUTION_CHECK: Row(
        since("7.0.0-dev3"),
        "A constitution can call `ccf.gov.validateConstitution` to reject a new constitution that cannot run.",
        "#7226",
    ),
    Capability.PLAIN_USER_DATA: Row(
        since("7.0.13"),
        "`userData` in `/gov/service/users` is a user's data. Earlier releases wrap it in an object with the key "
        "`user_data`.",
        "#8147",
    ),
}
"""The row for each capability, in the order of the reference page."""


def supports(version: CCFVersion, capability: Capability) -> bool:
    """Return whether a version has a capability. An unknown major version has none.

    A version that is newer than all known releases of its major version has the capabilities of the newest one.
    """
    return version in CAPABILITIES[capability].releases
