"""What differs by the version of CCF, as far as an operator of networks notices it: one table.

Keys of the configuration file are in `configuration_keys`, beside this. `docs/reference/versions.md` is made from both.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ccf_operator.ccf.versions.releases import Releases, since
from ccf_operator.ccf.versions.version import CCFVersion


class Evidence(StrEnum):
    """How it is known that a release has something."""

    SEEN = "seen"
    """In CCF's source, its schema, its changelog, or on a node that ran."""
    INFERRED = "inferred"
    """From what other releases do, or from what the changelog leaves out."""


class Capability(StrEnum):
    """What some versions of CCF do, and others do not."""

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
    PENDING_NODES_EXPIRE = "PendingNodesExpire"

    CHECK_QUORUM_EVERYWHERE = "CheckQuorumEverywhere"
    PRE_VOTE = "PreVote"
    HANDOVER_ON_STOP = "HandoverOnStop"
    ABANDONED_FORKS_STAY_UNCOMMITTED = "AbandonedForksStayUncommitted"
    PEERS_RECONNECT = "PeersReconnect"
    REPLICATION_RESUMES = "ReplicationResumes"
    BACKPRESSURE_OF_SLOW_DISKS = "BackpressureOfSlowDisks"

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
    SEALING_RECOVERY = "SealingRecovery"
    UVM_MINIMUM_KEPT = "UVMMinimumKept"
    TCB_MINIMUM_KEPT = "TCBMinimumKept"

    GOVERNANCE_WITHOUT_API_VERSION = "GovernanceWithoutAPIVersion"
    CONSTITUTION_CHECK = "ConstitutionCheck"
    BALLOT_SUBMITTERS = "BallotSubmitters"
    STRICT_MEMBER_KEYS = "StrictMemberKeys"
    BALLOTS_BOUNDED = "BallotsBounded"
    STATE_DIGEST_ON_UPDATE = "StateDigestOnUpdate"
    DETACHED_PROPOSALS_IN_HISTORY = "DetachedProposalsInHistory"
    FULLY_SPECIFIED_ALGORITHMS = "FullySpecifiedAlgorithms"


@dataclass(frozen=True)
class Row:
    """Which releases have a capability, and what that means to the operator."""

    releases: Releases
    means: str
    source: str
    """A pull request of microsoft/CCF (#), or the changelog, schema or section of the CCF facts that says it."""
    evidence: Evidence = Evidence.SEEN


CAPABILITIES: Final[Mapping[Capability, Row]] = {
    # The process and its files.
    Capability.SINGLE_EXECUTABLE: Row(
        since("7.0.0-dev2"),
        "The application is the executable, and takes `--log-level`. Before, `cchost` loads it (`--enclave-file`), and "
        "takes `--enclave-log-level`.",
        "#7128, #7104",
    ),
    Capability.OWNER_ONLY_FILES: Row(
        since("7.0.5"),
        "Ledger, snapshots and certificates can be read by the node's user alone (mode 0600): whatever reads a volume "
        "runs as that user.",
        "#7916",
    ),
    Capability.IPV6: Row(
        since("7.0.6"),
        "Nodes can reach each other by IPv6; experimental. The operator's listen on IPv4 alone.",
        "#7671",
    ),
    Capability.MISSING_FILES_NAMED: Row(
        since("7.0.18"), "A node that lacks a file its configuration names says which when it ends.", "#8309"
    ),
    Capability.EXTRA_WORKER_THREAD: Row(
        since("7.0.17"),
        "A node runs one worker thread more than `workerThreads` says, two in all by default: it may use more CPU.",
        "#8404, #8411",
    ),
    Capability.MORE_ENDORSEMENT_RETRIES: Row(
        since("7.0.7"),
        "A server of endorsements is asked again ten times unless `maxRetriesCount` is given. Before, three times. It "
        "may have come with an earlier release.",
        "schema of 7.0.7",
        Evidence.INFERRED,
    ),
    Capability.ATTESTATION_LOGGED: Row(
        since("7.0.0-dev3"),
        "A node logs what it attests as it starts. So members are told the values to allow for one that is refused.",
        "#7256",
    ),
    # What interfaces serve.
    Capability.OPERATOR_FEATURES: Row(
        since("6.0.17", "7.0.0-dev5"),
        "Snapshots are served only by interfaces that enable `SnapshotRead`. Before, by all.",
        "#7440",
    ),
    Capability.SNAPSHOT_CREATION: Row(
        since("7.0.0-rc0"),
        "`POST /node/snapshot:create` makes a snapshot without a proposal, where `SnapshotCreate` is enabled. An "
        "operator without a member closes the open chunk for a backup so, and keeps `spec.snapshots.timeInterval`.",
        "#7767",
    ),
    Capability.LEDGER_CHUNKS: Row(
        since("7.0.0-dev13"),
        "`/node/ledger_chunk` serves files of the ledger, where `LedgerChunkRead` is enabled. From 7.0.0-dev10 on it "
        "was called `/node/ledger-chunk`.",
        "#7550, #7650; changelog of 7.0.0-dev13",
    ),
    Capability.COMMITTED_PREFIXES: Row(
        since("7.0.20"),
        "On request, the committed part of the open chunk is served as a `.committed_prefix` file. Nothing may be "
        "recovered from one: the operator asks for none, and takes none for a file of the ledger.",
        "#8214; PyPI `ccf` 7.0.22",
        Evidence.INFERRED,
    ),
    Capability.INCLUSIVE_SNAPSHOT_SEARCH: Row(
        since("7.0.0-rc0"),
        "`/node/snapshot?since=N` also finds a snapshot at N. Before, only later ones.",
        "#7742",
    ),
    Capability.STANDARD_RANGES: Row(
        since("7.0.0-dev10"),
        "`Content-Range` of a snapshot ends with its last byte. Before, with the one after it.",
        "#7650",
        Evidence.INFERRED,
    ),
    Capability.SUFFIX_RANGES_CLAMPED: Row(
        since("7.0.14"),
        "A range of the last bytes may be longer than the file, and an empty one is answered with 400. The operator "
        "asks for neither.",
        "#8299",
    ),
    Capability.FEATURE_OFF_EXPLAINED: Row(
        since("7.0.18"),
        "404 says `ResourceNotFound` where an interface lacks the feature. Before, it says nothing.",
        "#8481",
    ),
    Capability.MEMORY_USAGE: Row(
        since("6.0.0", "7.0.0-dev5", until="7.0.0-rc2"),
        "`/node/memory` says what a node uses. The operator does not ask.",
        "changelog of 7.0.0-rc2",
    ),
    Capability.FORWARDING_TIMEOUT_ANSWER: Row(
        since("7.0.19"),
        "A backup answers 504 `ForwardingTimeout` when the primary does not answer it. Such a request may have been "
        "done.",
        "#8518",
    ),
    Capability.COSE_RECEIPTS: Row(
        since("7.0.0-rc2"),
        "`/node/receipt/cose` proves a transaction by COSE. The operator does not ask.",
        "#7772",
    ),
    Capability.HYBRID_KEY_EXCHANGE: Row(
        since("7.0.11"),
        "TLS prefers key exchanges with ML-KEM. Clients without it still get the curves of before.",
        "#8107",
    ),
    Capability.UNSECURED_SESSION_LIMIT: Row(
        since("7.0.15"),
        "A node survives too many sessions at an interface without TLS. The operator's nodes have no such interface.",
        "#8331",
    ),
    # Snapshots.
    Capability.BACKUP_SNAPSHOT_FETCH: Row(
        since("7.0.0-dev12"),
        "Backups fetch each snapshot from the primary, so that every volume has one. Before, only who made it.",
        "#7630; changelog of 7.0.0-dev12",
    ),
    Capability.TIMED_SNAPSHOTS: Row(
        since("7.0.0-dev13"),
        "Nodes make snapshots by time, too. Before, the operator's member proposes them.",
        "#7731",
    ),
    Capability.FILES_CLEANUP: Row(
        since("7.0.0-rc0"),
        "Nodes can remove old snapshots and files of the ledger. The operator leaves that off, and removes what no "
        "recovery needs.",
        "changelog of 7.0.0-rc0",
    ),
    Capability.COSE_SNAPSHOT_RECEIPTS: Row(
        since("7.0.0-dev12"), "Snapshots end with a COSE receipt. Before, with one in JSON.", "#7711"
    ),
    Capability.READS_COSE_SNAPSHOT_RECEIPTS: Row(
        since("6.0.25", "7.0.0-dev12"), "Nodes can start from snapshots with COSE receipts.", "#7711, #7712"
    ),
    Capability.SKIPS_UNVERIFIED_SNAPSHOTS: Row(
        since("7.0.0-dev11"),
        "A snapshot on the volume that does not verify is passed over. Before, it ends the node. So a node that was "
        "to recover would do so once more if it were restarted: the operator's pods never are.",
        "#7630",
    ),
    Capability.SKIPS_BROKEN_SNAPSHOTS: Row(
        since("7.0.12"), "A snapshot that cannot be read at all is passed over, too, for an older one.", "#8124"
    ),
    Capability.SNAPSHOTS_OF_EARLIER_SERVICES: Row(
        since("7.0.11"),
        "A recovery can begin at a snapshot that was made before the last recovery. Before, it reads the whole ledger.",
        "#8092",
    ),
    Capability.SNAPSHOTS_BEYOND_LEDGER: Row(
        since("6.0.28", "7.0.4"),
        "A node whose snapshot is newer than its ledger goes on after the snapshot. Before, commits can freeze. The "
        "gap stays.",
        "#7901",
    ),
    Capability.IDENTITY_HISTORY_GIVEN_UP: Row(
        since("7.0.4"),
        "A node stops looking for the identities of earlier services after `identity_history_fetch`, and then gives "
        "no receipts of theirs. One that is backfilled is told to look on.",
        "#7922",
    ),
    Capability.IDENTITY_HISTORY_AFTER_STALE_SNAPSHOT: Row(
        since("7.0.8"),
        "A node that has started from a stale snapshot tries again to find those identities.",
        "#8042",
    ),
    # Joins.
    Capability.FETCHES_SNAPSHOT_WHEN_REFUSED: Row(
        since("7.0.0-dev11"),
        "With `fetch_recent_snapshot`, a joiner fetches a snapshot only when it is refused with `StartupSeqnoIsOld`, "
        "and asks again. Before, whenever it starts, and that answer ends it. The operator's joiners do not fetch, so "
        "it ends them in every version: they are given a snapshot that the primary admits.",
        "#7630",
    ),
    Capability.DEMANDS_NEWEST_SNAPSHOT: Row(
        since("7.0.3"),
        "A primary first refuses a joiner that starts before its newest snapshot, and admits it when it asks again. A "
        "joiner without `fetch_recent_snapshot`, as the operator's are, is admitted at once.",
        "#7844; source of 7.0.13 (`join_fetch_count`)",
    ),
    Capability.JOIN_NAMES_SERVER: Row(
        since("6.0.20", "7.0.0-dev9"), "Joiners send the name of the server they ask (SNI).", "#7622"
    ),
    Capability.JOIN_CHECKS_HOST_NAME: Row(
        since("7.0.8"),
        "The certificate of the node that a joiner asks must be good for the name it is asked by, or the joiner ends.",
        "#8040",
    ),
    Capability.PENDING_NODES_EXPIRE: Row(
        since("7.0.16"),
        "CCF can expire the rows of Pending nodes, by rewriting a row at each join retry. The operator turns this off.",
        "#8173",
    ),
    # Consensus.
    Capability.CHECK_QUORUM_EVERYWHERE: Row(
        since("6.0.17", "7.0.0-dev5"),
        "A primary steps down that misses the majority of any active configuration. Before, of some.",
        "#7375",
    ),
    Capability.PRE_VOTE: Row(
        since("7.0.0-dev6"),
        "The view of an isolated node does not grow, and its return forces no election.",
        "#7462; CCF facts §14.6",
    ),
    Capability.HANDOVER_ON_STOP: Row(
        since("7.0.0-dev6"),
        "With `ignore_first_sigterm`, a primary that is asked to end names its successor at once.",
        "#7514; CCF facts §14.6",
    ),
    Capability.ABANDONED_FORKS_STAY_UNCOMMITTED: Row(
        since("7.0.13"),
        "A follower never commits a fork that the primary has abandoned. Before, it could, and was then unavailable.",
        "#8172",
    ),
    Capability.PEERS_RECONNECT: Row(
        since("7.0.14"),
        "Two nodes that call each other at the same moment hear each other. Before, they could stay silent until one "
        "was replaced.",
        "#8233",
    ),
    Capability.REPLICATION_RESUMES: Row(
        since("7.0.15"),
        "After elections and lost connections a primary goes on sending its ledger. Before, what it had written last "
        "could hold that up.",
        "#8242, #8293, #8336",
    ),
    Capability.BACKPRESSURE_OF_SLOW_DISKS: Row(
        since("7.0.19"),
        "A node whose disk lags answers 503, backups too, and ignores the primary meanwhile: slow disks cause "
        "elections.",
        "#8405",
    ),
    # Ledgers.
    Capability.COSE_ONLY_LEDGERS: Row(
        since("7.0.0-rc2"),
        "An application may sign its ledger with COSE alone: there is no `public:ccf.internal.signatures`. Its "
        "nodes refuse a joiner that signs both ways, unless they are built with `CoseAllowDualJoin`.",
        "#7772",
    ),
    Capability.EQUAL_CHUNKS: Row(
        since("7.0.14"),
        "Nodes divide the ledger into the same files, also after elections. Before, they can differ.",
        "#8243 to #8246",
    ),
    Capability.CHUNKS_CLOSED_BEFORE_RENAMING: Row(
        since("7.0.10"),
        "A file of a recovery is closed before it loses `.recovery`, which volumes on SMB need. Files are named as "
        "before.",
        "#8072",
    ),
    Capability.TRANSACTION_SIZE_LIMIT: Row(
        since("7.0.13"),
        "Too large a transaction is answered with 413 `TransactionTooLarge`. Before, it can end the node.",
        "#7992",
    ),
    Capability.SEPARATE_SIZE_LIMITS: Row(
        since("7.0.19"),
        "`memory` is deprecated, but still sets the limits that replace it. A transaction may be as large as "
        "`memory.max_msg_size`. From 7.0.13 to 7.0.18, it must be at least 2048 bytes smaller.",
        "`src/host/run.cpp`",
    ),
    Capability.START_CHECKS_READ_ONLY_LEDGERS: Row(
        since("7.0.0-dev6"), "A first node refuses to start if a read-only directory holds a ledger.", "#7355"
    ),
    # Recoveries.
    Capability.FORMER_NODES_DELETED: Row(
        since("7.0.13"),
        "A recovery deletes the rows of the former nodes. Before, they stay as Retired.",
        "#8177",
    ),
    Capability.OPENING_SURVIVES_ELECTION: Row(
        since("7.0.18"),
        "The next primary opens a recovered service whose opening an election has rolled back. Before, it can never "
        "open, and is recovered again.",
        "#8450, #8452",
    ),
    Capability.UNFINISHED_CHUNKS_NOT_REUSED: Row(
        since("7.0.19"),
        "A recovered node does not go on in unfinished files of the former service. Before, transactions could be "
        "misplaced.",
        "#8522",
    ),
    Capability.UNSAFE_ACTIONS_REFUSED_WHILE_RECOVERING: Row(
        since("7.0.7"),
        "Changes of recovery members, shares and ledger secrets fail while the service recovers. Before, they seem to "
        "succeed. A constitution of your own must refuse them.",
        "#7980",
    ),
    Capability.SEALING_RECOVERY: Row(
        since("7.0.0-dev12"),
        "On AMD SEV-SNP, nodes can seal ledger secrets, and choose by themselves what to recover. The operator leaves "
        "that off: it chooses by the ledgers.",
        "#7679",
    ),
    Capability.UVM_MINIMUM_KEPT: Row(
        since("6.0.24", "7.0.0-dev12"),
        "On AMD SEV-SNP, a recovery keeps the lower of two security versions of the utility VM: the former service's, "
        "and its own node's.",
        "#7716",
    ),
    Capability.TCB_MINIMUM_KEPT: Row(
        since("7.0.18"),
        "On AMD SEV-SNP, a recovery keeps the least firmware version that nodes must have, if its own node has it.",
        "#8468",
    ),
    # Governance.
    Capability.GOVERNANCE_WITHOUT_API_VERSION: Row(
        since("7.0.13"),
        "`/gov` without `api-version` answers in the newest form, which may change. The operator always sends it.",
        "#8147",
    ),
    Capability.CONSTITUTION_CHECK: Row(
        since("7.0.0-dev3"),
        "`ccf.gov.validateConstitution` lets a constitution refuse another one that could not run.",
        "#7226",
    ),
    Capability.BALLOT_SUBMITTERS: Row(since("7.0.2"), "Proposals say who has voted.", "#7840"),
    Capability.STRICT_MEMBER_KEYS: Row(
        since("7.0.5"),
        "The sample constitutions refuse a member whose encryption key is no RSA key.",
        "#7924",
    ),
    Capability.BALLOTS_BOUNDED: Row(
        since("7.0.15"),
        "Ballots and the constitution are stopped at the limits of `set_js_runtime_options`. Before, only "
        "applications.",
        "#8341",
    ),
    Capability.STATE_DIGEST_ON_UPDATE: Row(
        since("7.0.17"),
        "A member has a state digest to acknowledge only once it has asked for one (`:update`).",
        "#8407",
    ),
    Capability.DETACHED_PROPOSALS_IN_HISTORY: Row(
        since("7.0.17"),
        "`cose_history` holds proposals without their payload. The operator does not read that table.",
        "#8424",
    ),
    Capability.FULLY_SPECIFIED_ALGORITHMS: Row(
        since("7.0.14"),
        "Members may also sign with ESP256, ESP384 and ESP512. The operator and `kubectl ccf` keep to what every "
        "version takes.",
        "#8267",
    ),
}
"""By capability, in the order of the reference page."""


def supports(version: CCFVersion, capability: Capability) -> bool:
    """Whether nodes of this version have a capability; those of an unknown major version have none.

    What `releases.support` calls newer than all that are known has what the newest of them has.
    """
    return version in CAPABILITIES[capability].releases
