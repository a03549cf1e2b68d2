"""The differences between the CCF versions that the simulator can imitate.

This is the only module in which the simulator compares versions. It shares no code with the operator's table, so that
one mistake cannot affect both. Each row cites its source: a pull request or issue in microsoft/CCF (#), the changelog,
the schema, or a section of the CCF facts. A name ends in `_INFERRED` if the behaviour was not seen in a running node or
in the source.

An image's version is fixed at build time. The Dockerfile writes it to `build.json` next to this package.
"""

import enum
import json
import re
from dataclasses import dataclass
from pathlib import Path

PRE_RELEASE = "7.0.0-dev5"
"""The only simulated pre-release. The scenarios that upgrade old releases of the operator run it."""

_FORM = re.compile(r"(\d+)\.(\d+)\.(\d+)")


@dataclass(frozen=True, order=True)
class Version:
    """A release, or the pre-release, which comes before 7.0.0."""

    release: tuple[int, int, int]
    is_final: bool = True

    @classmethod
    def parse(cls, text: str) -> Version:
        """Parse a CCF version, with or without the `ccf-` prefix. Raises ValueError."""
        number = text.removeprefix("ccf-")
        if number == PRE_RELEASE:
            return cls((7, 0, 0), is_final=False)
        found = _FORM.fullmatch(number)
        if found is None:
            raise ValueError(f"{text!r} is no version of CCF that the simulator imitates")
        major, minor, patch = found.groups()
        return cls((int(major), int(minor), int(patch)))

    def __str__(self) -> str:
        return ".".join(map(str, self.release)) if self.is_final else PRE_RELEASE

    @property
    def is_lts(self) -> bool:
        """Whether this version is on the 6.0 branch, which is released in parallel with 7."""
        return self.release < (7, 0, 0)

    def has(self, change: Change | Behaviour) -> bool:
        row = change.value if isinstance(change, Behaviour) else change
        if self.is_lts:
            return row.lts is not None and self >= row.lts
        return (row.since is None or self >= row.since) and (row.until is None or self < row.until)


@dataclass(frozen=True)
class Change:
    """The versions that have `what`: in CCF 7, from `since` up to but excluding `until`, and in 6.0, from `lts`."""

    what: str
    source: str
    since: Version | None = None
    until: Version | None = None
    lts: Version | None = None


LTS = "6.0.0"


def _row(
    what: str, source: str, *, since: str | None = None, until: str | None = None, lts: str | None = None
) -> Change:
    versions = (None if one is None else Version.parse(one) for one in (since, until, lts))
    return Change(what, source, *versions)


@enum.verify(enum.UNIQUE)
class Behaviour(enum.Enum):
    """A behaviour that only some CCF versions have."""

    # The process.
    HOST_AND_ENCLAVE = _row(
        "`cchost` loads an application: other arguments, and the section `enclave` in the configuration",
        "CCF facts §12",
        until=PRE_RELEASE,
        lts=LTS,
    )
    START_REFUSES_READ_ONLY_LEDGERS = _row(
        "`Start` ends if a read-only ledger directory holds anything", "#7355", since="7.0.0"
    )
    OWNER_ONLY_FILES = _row("ledger, snapshots, PID and certificates have mode 0600", "#7916", since="7.0.5")
    COMMITTED_CHUNKS_ARE_SYNCED = _row(
        "a ledger file is synced before it gets the suffix `.committed`",
        "src/host/ledger.h of 7.0.17; earlier releases were not read",
        since="7.0.17",
    )
    TRANSACTIONS_FIT_MESSAGES = _row(
        "`ledger.max_transaction_size` must be at least 2048 bytes below `memory.max_msg_size`",
        "#7992; src/host/run.cpp",
        since="7.0.13",
    )
    TRANSACTIONS_FIT_READS = _row(
        "`ledger.max_transaction_size` may equal `ledger.max_read_size`, which defaults to `memory.max_msg_size`",
        "src/host/run.cpp",
        since="7.0.19",
    )
    VERSION_NEEDS_CONFIG = _row(
        "`--version` exits with code 106 unless `--config` is there too, and does not open that file",
        "CLI11 2.6 checks required options first; src/host/run.cpp",
        since="7.0.0",
    )
    UNREADABLE_INPUTS_ARE_NAMED = _row(
        "a node that cannot read a certificate names it and exits with code 1; before, 255 or an abort",
        "src/node/startup_inputs.h",
        since="7.0.18",
    )
    ERRORS_ARE_CAUGHT = _row(
        "a node that fails to start, or a joiner that is refused, shuts down and exits with code 1; before, it aborts",
        "src/host/run.cpp",
        since="7.0.19",
    )
    FATAL_ERRORS_ARE_SUMMARISED = _row(
        "the reason for an exit is only in the log, and standard error has one short line after `Fatal error:`",
        "src/ds/internal_logger.h",
        since="7.0.24",
    )
    ENDPOINT_PATTERNS_ARE_CHECKED = _row(
        "a node does not start if one of its `accepted_endpoints` is no regular expression", "#8900", since="7.0.29"
    )
    CONNECTION_TIMEOUT_IS_CHECKED = _row(
        "`client_connection_timeout` must be at least 1 ms", "src/host/run.cpp", since="7.0.31"
    )
    SECOND_SIGTERM_STOPS = _row(
        "with `ignore_first_sigterm`, the second SIGTERM shuts the node down; before, it has the default action",
        "src/host/signal.h",
        since="7.0.31",
    )
    ATTESTATION_IS_LOGGED = _row("a node logs its quote as it starts", "#7256", since=PRE_RELEASE)

    # Consensus.
    PRE_VOTE = _row(
        "who misses a primary asks first whether others would vote; an isolated node's view does not grow",
        "#7462; CCF facts §14.6",
        since="7.0.0",
    )
    FOLLOWERS_KEEP_UNSIGNED_ENTRIES = _row(
        "a node that becomes a follower keeps its unsigned entries; before, it discards them",
        "#7620; src/consensus/aft/cft.h",
        since="7.0.0",
    )
    COMMITS_BEFORE_RECONFIGURATION = _row(
        "a signature commits without a majority of the configurations that come after it",
        "#8728; src/consensus/aft/cft.h",
        since="7.0.25",
    )
    DELETED_NODES_ARE_FORGOTTEN = _row(
        "a node whose row is deleted leaves the `acks`; before, only one that has retired",
        "src/consensus/aft/cft.h",
        since="7.0.21",
    )
    STOP_NOTICE_HANDS_OVER = _row(
        "the first SIGTERM with `ignore_first_sigterm` makes a primary name its successor at once",
        "#7514; CCF facts §14.6",
        since="7.0.0",
    )

    # Joining.
    FETCH_WHEN_REFUSED = _row(
        "a joiner fetches a snapshot when it hears that its own is too old; before, whenever it starts",
        "#7630",
        since="7.0.0",
    )
    FETCH_ONLY_NEWER = _row(
        "what a joiner has is kept unless its target has a newer one", "#7589", until=PRE_RELEASE, lts="6.0.19"
    )
    EMPTY_JOINERS_FETCH = _row(
        "a joiner that may fetch a snapshot and has none is refused if it starts before the newest one on the "
        "primary's disk",
        "#7844; source of 7.0.13 (`join_fetch_count`)",
        since="7.0.3",
    )
    JOIN_CHECKS_HOST_NAME = _row("a joiner ends unless its target is certified for its name", "#8040", since="7.0.8")
    JOINS_USE_LIBCURL = _row(
        "a join request follows libcurl's proxy variables, as a snapshot fetch does in every version",
        "#8040; src/node/node_state.h",
        since="7.0.8",
    )
    JOINERS_AUTHENTICATE_SNAPSHOTS = _row(
        "a joiner checks its snapshot against the services that its target names. An open service answers 503 to a "
        "joiner with an earlier service's snapshot until it has read its identity history",
        "src/node/rpc/node_frontend.h, src/node/node_state.h",
        since="7.0.32",
    )
    PENDING_NODES_EXPIRE = _row(
        "unless `pending_node_timeout` is 0, each join retry rewrites the node's row, and rows without retries expire",
        "#8173; src/node/rpc/node_frontend.h",
        since="7.0.16",
    )

    # Snapshots.
    SNAPSHOT_SINCE_ITSELF = _row(
        "/node/snapshot?since=N finds one at N; before, later ones alone", "#7742", since="7.0.0"
    )
    COSE_SNAPSHOT_RECEIPTS = _row("the receipt in a snapshot is one of COSE", "#7711", since="7.0.0")
    ONLY_COSE_SNAPSHOT_RECEIPTS = _row("a snapshot with a JSON receipt does not verify", "#8746", since="7.0.25")
    SKIPS_UNPROVEN_SNAPSHOTS = _row(
        "a local snapshot that does not verify is passed over; before, it ends the node", "#7630", since="7.0.0"
    )
    SKIPS_BROKEN_SNAPSHOTS = _row("so is one that cannot be taken apart", "#8124", since="7.0.12")
    FOLLOWS_SERVICES_TO_SNAPSHOT = _row(
        "`Recover` takes a snapshot of an earlier service if the ledger after it tells of all recoveries since",
        "#8092",
        since="7.0.11",
    )
    LEDGER_RESUMES_AT_SNAPSHOT = _row(
        "with a snapshot beyond the ledger's end, the ledger goes on after the snapshot",
        "#7901",
        since="7.0.4",
        lts="6.0.28",
    )

    # HTTP endpoints.
    STORE_MUST_BE_READY = _row(
        "a joiner that is not trusted yet, and a node that replays the public ledger, answer 503 on most endpoints",
        "#8060; src/node/rpc/frontend.h",
        since="7.0.11",
    )
    LISTENS_ONLY_WITH_CERTIFICATE = _row(
        "an interface refuses connections until it has a certificate; before, it closes them in the handshake",
        "src/tls/openssl_server.h",
        since="7.0.17",
    )
    MEMORY_ENDPOINT = _row("GET /node/memory", "changelog", until="7.0.0", lts=LTS)
    COSE_RECEIPT_ENDPOINT = _row("GET /node/receipt/cose", "#7772", since="7.0.0")
    OPERATOR_FEATURES = _row(
        "only an interface that enables SnapshotRead serves snapshots; before, every interface does",
        "#7440",
        lts="6.0.17",
    )
    SNAPSHOT_CREATE = _row("POST /node/snapshot:create", "#7767", since="7.0.0")
    LEDGER_CHUNKS = _row("chunks of the ledger are served", "#7550", since="7.0.0")
    STANDARD_RANGES = _row(
        "206 only to who asks for a range, which is told with its last byte; before, always, and the byte after it",
        "#7650",
        since="7.0.0",
    )
    FEATURE_OFF_IS_EXPLAINED = _row(
        "the 404 of an interface without the feature has an error as its body", "#8481", since="7.0.18"
    )
    FORWARDING_TIMEOUT_IS_NAMED = _row(
        "a backup that hears nothing of the primary says `ForwardingTimeout`; before, `InternalError`",
        "#8518",
        since="7.0.19",
    )
    GOVERNANCE_WITHOUT_VERSION = _row(
        "`/gov` without `api-version`, or with `latest`, means the newest", "#8147", since="7.0.13"
    )
    BACKUPS_PUSH_BACK = _row(
        "503 TooManyPendingTransactions also from backups, and to who reads", "#8405", since="7.0.19"
    )
    LARGE_TRANSACTIONS_ARE_REFUSED = _row(
        "413 TransactionTooLarge above `ledger.max_transaction_size`", "#7992", since="7.0.13"
    )
    PLAIN_USER_DATA = _row("`userData` is a user's data; before, it is the row that holds it", "#8147", since="7.0.13")
    NO_DIGEST_UNTIL_UPDATE = _row("a member has no state digest before it asks for one", "#8407", since="7.0.17")
    BALLOT_SUBMITTERS = _row("a proposal lists the members who have voted", "#7840", since="7.0.2")
    CBOR_ERRORS_ARE_NAMED = _row(
        "the answer to a message that is not CBOR has the words of another parser",
        "src/endpoints/authentication/cose_auth.cpp",
        since="7.0.0",
    )
    LONG_TARGETS_ARE_COUNTED = _row("/node/metrics counts requests whose URL is too long", "#8333", since="7.0.16")
    REPLAYS_IGNORE_THE_SIGNATURE = _row(
        "a proposal with the same header and actions as a recent one is a replay, even if it is signed again",
        "src/node/gov/proposal_replay.h",
        since="7.0.34",
    )

    # Recovery.
    NO_NEW_SHARES_WHILE_RECOVERING = _row(
        "a refresh of the shares fails; before, it seems to work", "#7980", since="7.0.7"
    )
    RECOVERY_DELETES_OLD_NODES = _row("the rows of the nodes before; until then, they retire", "#8177", since="7.0.13")
    NEXT_PRIMARY_OPENS = _row("an opening that an election rolls back is done again", "#8450", since="7.0.18")

    IDENTITY_HISTORY_FETCH_STOPS_INFERRED = _row(
        "a node that has not found the identities of earlier services after `identity_history_fetch` answers 500 for "
        "their receipts from then on; before, it looks for ever",
        "#7922, which says 'an error'",
        since="7.0.4",
    )

    # Full disks.
    FAILED_WRITES_NAME_THE_ERROR_INFERRED = _row(
        "every failed write of a whole file aborts and names the error; before, a short file fails unnoticed",
        "src/ds/files.h, which does not say in which version",
        since="7.0.5",
    )
    LEDGER_WRITTEN_BY_TASK = _row(
        "a task writes the ledger: a failed write has a stack trace, and a hung one stops only the messages to peers",
        "#8405; src/host/ledger_subsystem.h, src/host/node_connections.h",
        since="7.0.19",
    )
    LEDGER_BACKLOG_PUSHES_BACK = _row(
        "with `ledger.max_pending_append_bytes` unwritten, a node answers 503 and drops the primary's entries",
        "#8405; src/host/ledger_subsystem.h, src/consensus/aft/cft.h",
        since="7.0.19",
    )

    # The application.
    COSE_ONLY = _row("an application may choose to sign with COSE alone", "#7772", since="7.0.0")


_INTERFACE = "network.rpc_interfaces.*"
CONFIGURATION = {
    change.what: change
    for change in (
        _row("enclave", "CCF facts §12", until=PRE_RELEASE, lts=LTS),
        _row("network.acme", "CCF facts §12", until=PRE_RELEASE, lts=LTS),
        _row("network.node_to_node_tls_interface", "#8617", since="7.0.22"),
        _row(f"{_INTERFACE}.endorsement.acme_configuration", "CCF facts §12", until=PRE_RELEASE, lts=LTS),
        _row(f"{_INTERFACE}.enabled_operator_features", "#7440", lts="6.0.17"),
        _row(f"{_INTERFACE}.enabled_operator_features=LedgerChunkRead", "#7550", since="7.0.0", lts="6.0.18"),
        _row(f"{_INTERFACE}.enabled_operator_features=SnapshotCreate", "#7767", since="7.0.0", lts="6.0.27"),
        _row(f"{_INTERFACE}.http_configuration.max_request_target_size", "#8333", since="7.0.16"),
        _row("command.join.fetch_snapshot_max_attempts", "CCF facts §12", lts="6.0.15"),
        _row("command.join.fetch_snapshot_retry_interval", "CCF facts §12", lts="6.0.15"),
        _row("command.join.fetch_snapshot_max_size", "CCF facts §12"),
        _row("command.join.host_data_transparent_statement_path", "#7681", since="7.0.0"),
        _row("command.recover.previous_sealed_ledger_secret_location", "#7679", until="7.0.0", lts="6.0.2"),
        _row("output_files.sealed_ledger_secret_location", "#7679", until="7.0.0", lts="6.0.2"),
        _row("sealing_recovery", "#7679", since="7.0.0"),
        _row("ledger.max_transaction_size", "#7992", since="7.0.13"),
        _row("ledger.max_read_size", "host_config.json", since="7.0.19"),
        _row("ledger.max_pending_append_bytes", "host_config.json", since="7.0.19"),
        _row("node_to_node", "host_config.json", since="7.0.19"),
        _row("observability", "host_config.json", since="7.0.21"),
        _row("snapshots.backup_fetch", "#7630", since="7.0.0"),
        _row("snapshots.min_tx_count", "#7731", since="7.0.0"),
        _row("snapshots.time_interval", "#7731", since="7.0.0"),
        _row("files_cleanup", "changelog", since="7.0.0"),
        _row("identity_history_fetch", "#7922", since="7.0.4"),
        _row("jwt.key_refresh_max_response_size", "#7989", since="7.0.7"),
        _row("pending_node_timeout", "#8173", since="7.0.16"),
    )
}
"""The configuration keys, and values after `=`, that only some versions know. All versions know the rest."""

QUICKJS = (
    (Version.parse(LTS), "2024-01-13"),
    (Version.parse("7.0.3"), "2025-09-13"),
    (Version.parse("7.0.15"), "2026-06-04"),
    (Version.parse("7.0.28"), "2026-06-04-e585640ffa2c"),
)
"""The JavaScript engine version that nodes report from each release onward (#7849, changelog of 7.0.15, #8834)."""


class LedgerSignMode(enum.StrEnum):
    """The ledger signing mode, which an application chooses at link time."""

    DUAL = "Dual"
    COSE_ALLOW_DUAL_JOIN = "CoseAllowDualJoin"
    COSE_ONLY = "CoseOnly"


DEFAULT = Version.parse("7.0.34")


@dataclass(frozen=True)
class Build:
    """The CCF version and signing mode that a node's executable was built with."""

    version: Version = DEFAULT
    sign_mode: LedgerSignMode = LedgerSignMode.DUAL

    def __post_init__(self) -> None:
        if self.sign_mode is not LedgerSignMode.DUAL and not self.has(Behaviour.COSE_ONLY):
            raise ValueError(f"CCF {self.version} signs with both, always")

    def has(self, behaviour: Behaviour) -> bool:
        return self.version.has(behaviour)

    @classmethod
    def of(cls, version: str, sign_mode: str = LedgerSignMode.DUAL) -> Build:
        """Raise ValueError if the version is invalid or does not support the signing mode."""
        return cls(Version.parse(version), LedgerSignMode(sign_mode))

    @classmethod
    def installed(cls) -> Build:
        """Return the build in this installation's `build.json`, or the default if there is no such file."""
        try:
            text = (Path(__file__).parents[1] / "build.json").read_text()
        except FileNotFoundError:
            return cls()
        said = json.loads(text)
        return cls.of(said["version"], said.get("sign_mode", LedgerSignMode.DUAL))

    @property
    def answer(self) -> dict[str, str | bool]:
        """The response body of `GET /node/version`."""
        quickjs = [name for since, name in QUICKJS if self.version >= since]
        return {
            "ccf_version": f"ccf-{self.version}",
            "quickjs_version": quickjs[-1],
            "unsafe": False,
        }
