"""The table of behaviors that differ between CCF versions and that matter when you operate a network.

Configuration keys are listed in `configuration_keys`. `docs/reference/versions.md` is generated from both tables.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ccf_operator.ccf.versions.releases import Releases, since
from ccf_operator.ccf.versions.version import CCFVersion


class Evidence(StrEnum):
    """The kind of evidence that a release has a capability or a configuration key."""

    SEEN = "seen"
    """Confirmed in CCF's source, schema or changelog, or on a running node."""
    INFERRED = "inferred"
    """Inferred from other releases, or from the absence of a changelog entry."""


class Capability(StrEnum):
    """A behavior that only some CCF versions have."""

    SINGLE_EXECUTABLE = "SingleExecutable"
    OWNER_ONLY_FILES = "OwnerOnlyFiles"
    IPV6 = "IPv6"
    MISSING_FILES_NAMED = "MissingFilesNamed"
    EXTRA_WORKER_THREAD = "ExtraWorkerThread"
    MORE_ENDORSEMENT_RETRIES = "MoreEndorsementRetries"
    ATTESTATION_LOGGED = "AttestationLogged"

    OPERATOR_FEATURES = "OperatorFeatures"
    SNAPSHOT_CREATION = "SnapshotCreation"
    LEDGER_CHUNKS = "LedgerChunks"
    COMMITTED_PREFIXES = "CommittedPrefixes"
    INCLUSIVE_SNAPSHOT_SEARCH = "InclusiveSnapshotSearch"
    STANDARD_RANGES = "StandardRanges"
    SUFFIX_RANGES_CLAMPED = "SuffixRangesClamped"
    FEATURE_OFF_EXPLAINED = "FeatureOffExplained"
    MEMORY_USAGE = "MemoryUsage"
    FORWARDING_TIMEOUT_ANSWER = "ForwardingTimeoutAnswer"
    COSE_RECEIPTS = "COSEReceipts"
    HYBRID_KEY_EXCHANGE = "HybridKeyExchange"
    UNSECURED_SESSION_LIMIT = "UnsecuredSessionLimit"

    BACKUP_SNAPSHOT_FETCH = "BackupSnapshotFetch"
    TIMED_SNAPSHOTS = "TimedSnapshots"
    FILES_CLEANUP = "FilesCleanup"
    COSE_SNAPSHOT_RECEIPTS = "COSESnapshotReceipts"
    READS_COSE_SNAPSHOT_RECEIPTS = "ReadsCOSESnapshotReceipts"
    READS_JSON_SNAPSHOT_RECEIPTS = "ReadsJSONSnapshotReceipts"
    SKIPS_UNVERIFIED_SNAPSHOTS = "SkipsUnverifiedSnapshots"
    SKIPS_BROKEN_SNAPSHOTS = "SkipsBrokenSnapshots"
    SNAPSHOTS_OF_EARLIER_SERVICES = "SnapshotsOfEarlierServices"
    SNAPSHOTS_BEYOND_LEDGER = "SnapshotsBeyondLedger"
    IDENTITY_HISTORY_GIVEN_UP = "IdentityHistoryGivenUp"
    IDENTITY_HISTORY_AFTER_STALE_SNAPSHOT = "IdentityHistoryAfterStaleSnapshot"

    FETCHES_SNAPSHOT_WHEN_REFUSED = "FetchesSnapshotWhenRefused"
    DEMANDS_NEWEST_SNAPSHOT = "DemandsNewestSnapshot"
    JOIN_NAMES_SERVER = "JoinNamesServer"
    JOIN_CHECKS_HOST_NAME = "JoinChecksHostName"
    JOIN_USES_PROXY = "JoinUsesProxy"
    PENDING_NODES_EXPIRE = "PendingNodesExpire"

    ZERO_CONNECTION_TIMEOUT_REFUSED = "ZeroConnectionTimeoutRefused"
    CHECK_QUORUM_EVERYWHERE = "CheckQuorumEverywhere"
    PRE_VOTE = "PreVote"
    HANDOVER_ON_STOP = "HandoverOnStop"
    FOLLOWERS_KEEP_UNSIGNED_ENTRIES = "FollowersKeepUnsignedEntries"
    ABANDONED_FORKS_STAY_UNCOMMITTED = "AbandonedForksStayUncommitted"
    PEERS_RECONNECT = "PeersReconnect"
    REPLICATION_RESUMES = "ReplicationResumes"
    REPLIES_BEFORE_WRITES = "RepliesBeforeWrites"
    BACKPRESSURE_OF_SLOW_DISKS = "BackpressureOfSlowDisks"
    RESPONDS_WITH_HUNG_DISK = "RespondsWithHungDisk"

    COSE_ONLY_LEDGERS = "COSEOnlyLedgers"
    EQUAL_CHUNKS = "EqualChunks"
    CHUNKS_CLOSED_BEFORE_RENAMING = "ChunksClosedBeforeRenaming"
    TRANSACTION_SIZE_LIMIT = "TransactionSizeLimit"
    SEPARATE_SIZE_LIMITS = "SeparateSizeLimits"
    START_CHECKS_READ_ONLY_LEDGERS = "StartChecksReadOnlyLedgers"

    FORMER_NODES_DELETED = "FormerNodesDeleted"
    OPENING_SURVIVES_ELECTION = "OpeningSurvivesElection"
    UNFINISHED_CHUNKS_NOT_REUSED = "UnfinishedChunksNotReused"
    UNSAFE_ACTIONS_REFUSED_WHILE_RECOVERING = "UnsafeActionsRefusedWhileRecovering"
    SUBJECTS_OF_SEVERAL_PARTS = "SubjectsOfSeveralParts"
    SEALING_RECOVERY = "SealingRecovery"
    UVM_MINIMUM_KEPT = "UVMMinimumKept"
    TCB_MINIMUM_KEPT = "TCBMinimumKept"

    GOVERNANCE_WITHOUT_API_VERSION = "GovernanceWithoutAPIVersion"
    CONSTITUTION_CHECK = "ConstitutionCheck"
    BALLOT_SUBMITTERS = "BallotSubmitters"
    PLAIN_USER_DATA = "PlainUserData"
    STRICT_MEMBER_KEYS = "StrictMemberKeys"
    BALLOTS_BOUNDED = "BallotsBounded"
    STATE_DIGEST_ON_UPDATE = "StateDigestOnUpdate"
    DETACHED_PROPOSALS_IN_HISTORY = "DetachedProposalsInHistory"
    FULLY_SPECIFIED_ALGORITHMS = "FullySpecifiedAlgorithms"


@dataclass(frozen=True)
class Row:
    """The releases that have a capability, and a description of its effect."""

    releases: Releases
    means: str
    source: str
    """A microsoft/CCF pull request number, or the changelog, schema or CCF facts section that documents it."""
    evidence: Evidence = Evidence.SEEN


CAPABILITIES: Final[Mapping[Capability, Row]] = {
    # The process and its files.
    Capability.SINGLE_EXECUTABLE: Row(
        since("7.0.0-dev2"),
        "The application is the executable and accepts `--log-level`. In earlier releases, `cchost` loads the "
        "application (`--enclave-file`) and accepts `--enclave-log-level`.",
        "#7128, #7104",
    ),
    Capability.OWNER_ONLY_FILES: Row(
        since("7.0.5"),
        "Only the node's user can read the ledger, snapshots and certificates (mode 0600). Every pod that reads a "
        "volume must run as that user.",
        "#7916",
    ),
    Capability.IPV6: Row(
        since("7.0.6"),
        "Nodes have experimental support for connecting to each other over IPv6. The operator's nodes listen only on "
        "IPv4.",
        "#7671",
    ),
    Capability.MISSING_FILES_NAMED: Row(
        since("7.0.18"), "If a file in the configuration is missing, the node reports its name when it exits.", "#8309"
    ),
    Capability.EXTRA_WORKER_THREAD: Row(
        since("7.0.17"),
        "A node runs one more worker thread than `workerThreads` specifies, or two by default. It can use more CPU.",
        "#8404, #8411",
    ),
    Capability.MORE_ENDORSEMENT_RETRIES: Row(
        since("7.0.7"),
        "A node retries an endorsement server ten times unless you set `maxRetriesCount`. Earlier releases retry "
        "three times. This change may be older than the listed release.",
        "schema of 7.0.7",
        Evidence.INFERRED,
    ),
    Capability.ATTESTATION_LOGGED: Row(
        since("7.0.0-dev3"),
        "A node logs its attestation at startup. If the service rejects the node, the operator uses this log to show "
        "members which values to allow.",
        "#7256",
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
        "On an interface that enables `LedgerChunkRead`, `/node/ledger_chunk` serves ledger files. From 7.0.0-dev10 "
        "until this release, the endpoint was named `/node/ledger-chunk`.",
        "#7550, #7650; changelog of 7.0.0-dev13",
    ),
    Capability.COMMITTED_PREFIXES: Row(
        since("7.0.20"),
        "On request, a node serves the committed part of the open chunk as a `.committed_prefix` file. Such a file "
        "must not be used for recovery. The operator never requests one or treats one as a ledger file.",
        "#8214; PyPI `ccf` 7.0.22",
        Evidence.INFERRED,
    ),
    Capability.INCLUSIVE_SNAPSHOT_SEARCH: Row(
        since("7.0.0-rc0"),
        "`/node/snapshot?since=N` also finds a snapshot at N. Earlier releases find only later snapshots.",
        "#7742",
    ),
    Capability.STANDARD_RANGES: Row(
        since("7.0.0-dev10"),
        "The `Content-Range` of a snapshot ends at its last byte. In earlier releases, it ends one byte later.",
        "#7650",
        Evidence.INFERRED,
    ),
    Capability.SUFFIX_RANGES_CLAMPED: Row(
        since("7.0.14"),
        "A request for the last bytes of a file can exceed the file size, and an empty range returns 400. The "
        "operator sends neither kind of request.",
        "#8299",
    ),
    Capability.FEATURE_OFF_EXPLAINED: Row(
        since("7.0.18"),
        "If an interface lacks an operator feature, the 404 response has the code `ResourceNotFound`. Earlier "
        "releases give no reason.",
        "#8481",
    ),
    Capability.MEMORY_USAGE: Row(
        since("6.0.0", "7.0.0-dev5", until="7.0.0-rc2"),
        "`/node/memory` reports a node's memory usage. The operator does not use it.",
        "changelog of 7.0.0-rc2",
    ),
    Capability.FORWARDING_TIMEOUT_ANSWER: Row(
        since("7.0.19"),
        "A backup node returns 504 `ForwardingTimeout` if the primary does not respond to a forwarded request. The "
        "request may still have been applied.",
        "#8518",
    ),
    Capability.COSE_RECEIPTS: Row(
        since("7.0.0-rc2"),
        "`/node/receipt/cose` returns a COSE receipt for a transaction. The operator does not use it.",
        "#7772",
    ),
    Capability.HYBRID_KEY_EXCHANGE: Row(
        since("7.0.11"),
        "TLS prefers key exchanges with ML-KEM. Clients without ML-KEM can still use the same curves as before.",
        "#8107",
    ),
    Capability.UNSECURED_SESSION_LIMIT: Row(
        since("7.0.15"),
        "Too many sessions on an interface without TLS do not crash the node. The operator's nodes have no such "
        "interface.",
        "#8331",
    ),
    # Snapshots.
    Capability.BACKUP_SNAPSHOT_FETCH: Row(
        since("7.0.0-dev12"),
        "Backup nodes fetch each snapshot from the primary, so every volume has a copy. In earlier releases, only "
        "the node that created a snapshot has it.",
        "#7630; changelog of 7.0.0-dev12",
    ),
    Capability.TIMED_SNAPSHOTS: Row(
        since("7.0.0-dev13"),
        "Nodes can also create snapshots at a time interval. For earlier releases, the operator member proposes them.",
        "#7731",
    ),
    Capability.FILES_CLEANUP: Row(
        since("7.0.0-rc0"),
        "Nodes can delete old snapshots and ledger files. The operator leaves this disabled, and deletes the files "
        "that no recovery needs.",
        "changelog of 7.0.0-rc0",
    ),
    Capability.COSE_SNAPSHOT_RECEIPTS: Row(
        since("7.0.0-dev12"), "Snapshots end with a COSE receipt. Earlier releases use a JSON receipt.", "#7711"
    ),
    Capability.READS_COSE_SNAPSHOT_RECEIPTS: Row(
        since("6.0.25", "7.0.0-dev12"), "Nodes can start from snapshots with COSE receipts.", "#7711, #7712"
    ),
    Capability.READS_JSON_SNAPSHOT_RECEIPTS: Row(
        since("6.0.0", "7.0.0-dev5", until="7.0.25"),
        "Nodes can start from snapshots with JSON receipts. Later releases ignore such a snapshot, so the operator "
        "gives them none.",
        "#8746",
    ),
    Capability.SKIPS_UNVERIFIED_SNAPSHOTS: Row(
        since("7.0.0-dev11"),
        "A node skips a snapshot on its volume that fails verification. In earlier releases, the node exits. As a "
        "result, a restarted Recover node would start another recovery, but the operator never restarts its pods.",
        "#7630",
    ),
    Capability.SKIPS_BROKEN_SNAPSHOTS: Row(
        since("7.0.12"), "A node also skips an unreadable snapshot, and uses an older one.", "#8124"
    ),
    Capability.SNAPSHOTS_OF_EARLIER_SERVICES: Row(
        since("7.0.11"),
        "A recovery can start from a snapshot that is older than the previous recovery. Earlier releases read the "
        "whole ledger in that case.",
        "#8092",
    ),
    Capability.SNAPSHOTS_BEYOND_LEDGER: Row(
        since("6.0.28", "7.0.4"),
        "If a node's snapshot is newer than its ledger, the node continues after the snapshot, and the gap in the "
        "ledger remains. In earlier releases, commits can stall.",
        "#7901",
    ),
    Capability.IDENTITY_HISTORY_GIVEN_UP: Row(
        since("7.0.4"),
        "A node stops looking for the identities of earlier services at the limit in `identity_history_fetch`, and "
        "then returns no receipts for those services. The operator configures a node that needs a backfill to keep "
        "looking.",
        "#7922",
    ),
    Capability.IDENTITY_HISTORY_AFTER_STALE_SNAPSHOT: Row(
        since("7.0.8"),
        "A node that started from a stale snapshot retries the search for the identities of earlier services.",
        "#8042",
    ),
    # Joins.
    Capability.FETCHES_SNAPSHOT_WHEN_REFUSED: Row(
        since("7.0.0-dev11"),
        "With `fetch_recent_snapshot`, a joiner fetches a snapshot only after it is rejected with "
        "`StartupSeqnoIsOld`, and then retries. In earlier releases, it fetches one at every start and exits on that "
        "error. The operator's joiners do not use this option, so they exit on that error in every version. The "
        "operator gives them a snapshot that the primary accepts.",
        "#7630",
    ),
    Capability.DEMANDS_NEWEST_SNAPSHOT: Row(
        since("7.0.3"),
        "If a joiner starts from a point before the primary's newest snapshot, the primary rejects its first request "
        "and accepts the retry. A joiner without `fetch_recent_snapshot` is accepted immediately, which includes the "
        "operator's joiners.",
        "#7844; source of 7.0.13 (`join_fetch_count`)",
    ),
    Capability.JOIN_NAMES_SERVER: Row(
        since("6.0.20", "7.0.0-dev9"), "Joiners send the name of the target server in the TLS handshake (SNI).", "#7622"
    ),
    Capability.JOIN_CHECKS_HOST_NAME: Row(
        since("7.0.8"),
        "A joiner exits unless the certificate of its target node is valid for the host name that it connects to.",
        "#8040",
    ),
    Capability.JOIN_USES_PROXY: Row(
        since("7.0.8"),
        "A joiner sends its request to the proxy in `HTTPS_PROXY`, unless the domain of the nodes is exempt.",
        "#8040",
    ),
    Capability.PENDING_NODES_EXPIRE: Row(
        since("7.0.16"),
        "CCF can expire the rows of Pending nodes, by rewriting a row at each join retry. The operator turns this off.",
        "#8173",
    ),
    # Consensus.
    Capability.ZERO_CONNECTION_TIMEOUT_REFUSED: Row(
        since("7.0.31"),
        "A node does not start if `clientConnectionTimeout` is zero. The operator creates no such node, and reports "
        "the field instead.",
        "`src/host/run.cpp`",
    ),
    Capability.CHECK_QUORUM_EVERYWHERE: Row(
        since("6.0.17", "7.0.0-dev5"),
        "A primary steps down if it cannot reach a majority in any one of the active configurations. Earlier "
        "releases require a majority in only one of them.",
        "#7375",
    ),
    Capability.PRE_VOTE: Row(
        since("7.0.0-dev6"),
        "An isolated node does not increase its view, so it does not force an election when it reconnects.",
        "#7462; CCF facts §14.6",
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
    Capability.ABANDONED_FORKS_STAY_UNCOMMITTED: Row(
        since("7.0.13"),
        "A follower never commits a fork that the primary abandoned. In earlier releases, it can do so and then "
        "becomes unavailable.",
        "#8172",
    ),
    Capability.PEERS_RECONNECT: Row(
        since("7.0.14"),
        "Two nodes that connect to each other at the same time can communicate. In earlier releases, they can stay "
        "disconnected until one is replaced.",
        "#8233",
    ),
    Capability.REPLICATION_RESUMES: Row(
        since("7.0.15"),
        "A primary resumes replication after elections and lost connections. In earlier releases, its most recent "
        "writes can block replication.",
        "#8242, #8293, #8336",
    ),
    Capability.REPLIES_BEFORE_WRITES: Row(
        since("7.0.15"),
        "Replies to clients do not wait for earlier ledger writes. A single node can therefore report a commit that "
        "it has not written, so its recovery after a crash requires approval. Larger networks are not affected.",
        "#8117",
        Evidence.INFERRED,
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
        "therefore suspects the disk of a node that the primary does not hear. Earlier releases stop responding.",
        "#8405; `src/host/ledger_subsystem.h`, `src/host/node_connections.h`",
    ),
    # Ledgers.
    Capability.COSE_ONLY_LEDGERS: Row(
        since("7.0.0-rc2"),
        "An application can sign its ledger only with COSE, without `public:ccf.internal.signatures`. Its nodes "
        "reject a joiner that uses both kinds of signature, unless they are built with `CoseAllowDualJoin`.",
        "#7772",
    ),
    Capability.EQUAL_CHUNKS: Row(
        since("7.0.14"),
        "All nodes split the ledger into the same files, even after elections. In earlier releases, the files can "
        "differ.",
        "#8243 to #8246",
    ),
    Capability.CHUNKS_CLOSED_BEFORE_RENAMING: Row(
        since("7.0.10"),
        "A node closes a recovery file before it removes the `.recovery` suffix, which SMB volumes require. File "
        "names are unchanged.",
        "#8072",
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
    Capability.START_CHECKS_READ_ONLY_LEDGERS: Row(
        since("7.0.0-dev6"), "A Start node does not start if a read-only ledger directory contains a ledger.", "#7355"
    ),
    # Recoveries.
    Capability.FORMER_NODES_DELETED: Row(
        since("7.0.13"),
        "A recovery deletes the rows of the previous nodes. In earlier releases, they remain as Retired.",
        "#8177",
    ),
    Capability.OPENING_SURVIVES_ELECTION: Row(
        since("7.0.18"),
        "If an election rolls back the opening of a recovered service, the next primary opens it. In earlier "
        "releases, the service can never open and must be recovered again.",
        "#8450, #8452",
    ),
    Capability.UNFINISHED_CHUNKS_NOT_REUSED: Row(
        since("7.0.19"),
        "A recovered node does not append to incomplete files from the previous service. In earlier releases, "
        "transactions can be written to the wrong position.",
        "#8522",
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
    Capability.SEALING_RECOVERY: Row(
        since("7.0.0-dev12"),
        "On AMD SEV-SNP, nodes can seal ledger secrets and choose the ledger to recover automatically. The operator "
        "leaves this disabled, and chooses by comparing the ledgers.",
        "#7679",
    ),
    Capability.UVM_MINIMUM_KEPT: Row(
        since("6.0.24", "7.0.0-dev12"),
        "On AMD SEV-SNP, a recovery keeps the lower of two utility VM security versions: that of the previous "
        "service, and that of the recovering node.",
        "#7716",
    ),
    Capability.TCB_MINIMUM_KEPT: Row(
        since("7.0.18"),
        "On AMD SEV-SNP, a recovery keeps the minimum required firmware version if the recovering node meets it.",
        "#8468",
    ),
    # Governance.
    Capability.GOVERNANCE_WITHOUT_API_VERSION: Row(
        since("7.0.13"),
        "A `/gov` request without `api-version` uses the newest API version, which can change. The operator always "
        "sends `api-version`.",
        "#8147",
    ),
    Capability.CONSTITUTION_CHECK: Row(
        since("7.0.0-dev3"),
        "A constitution can call `ccf.gov.validateConstitution` to reject a new constitution that cannot run.",
        "#7226",
    ),
    Capability.BALLOT_SUBMITTERS: Row(since("7.0.2"), "Proposals list the members who voted.", "#7840"),
    Capability.PLAIN_USER_DATA: Row(
        since("7.0.13"),
        "`userData` in `/gov/service/users` is a user's data. Earlier releases wrap it in an object with the key "
        "`user_data`.",
        "#8147",
    ),
    Capability.STRICT_MEMBER_KEYS: Row(
        since("7.0.5"),
        "The sample constitutions reject a member whose encryption key is not an RSA key.",
        "#7924",
    ),
    Capability.BALLOTS_BOUNDED: Row(
        since("7.0.15"),
        "The limits of `set_js_runtime_options` apply to ballots and the constitution. In earlier releases, they "
        "apply only to applications.",
        "#8341",
    ),
    Capability.STATE_DIGEST_ON_UPDATE: Row(
        since("7.0.17"),
        "A member must request a state digest (`:update`) before it can acknowledge one.",
        "#8407",
    ),
    Capability.DETACHED_PROPOSALS_IN_HISTORY: Row(
        since("7.0.17"),
        "`cose_history` holds proposals without their payload. The operator does not read that table.",
        "#8424",
    ),
    Capability.FULLY_SPECIFIED_ALGORITHMS: Row(
        since("7.0.14"),
        "Members can also sign with ESP256, ESP384 and ESP512. The operator and `kubectl ccf` use only the "
        "algorithms that every version accepts.",
        "#8267",
    ),
}
"""The row for each capability, in the order of the reference page."""


def supports(version: CCFVersion, capability: Capability) -> bool:
    """Return whether a version has a capability. An unknown major version has none.

    A version that is newer than all known releases of its major version has the capabilities of the newest one.
    """
    return version in CAPABILITIES[capability].releases
