"""Parses a node's configuration file, and rejects what CCF rejects (CCF facts §3)."""

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Literal

from simulator import files
from simulator.schema import SchemaError, check, schema_of
from simulator.units import seconds, size
from simulator.versions import Behaviour, Build


class ConfigError(Exception):
    """An error that CCF does not catch, so it aborts with exit code 134."""


class InvalidSetting(ConfigError):
    """A value that matches the schema, but that CCF refuses. It exits with code 105."""


class BadThreshold(Exception):
    """The initial members cannot meet `recovery_threshold`. CCF exits with code 105."""


@dataclass(frozen=True)
class Address:
    host: str
    port: int

    def __str__(self) -> str:
        return f"{self.host}:{self.port}"

    @classmethod
    def parse(cls, text: str) -> Address:
        host, separator, port = text.rpartition(":")
        if not separator or not port.isdigit() or int(port) > 65535:
            raise ConfigError(f"{text!r} is not host:port")
        return cls(host.strip("[]"), int(port))


@dataclass(frozen=True)
class Interface:
    """One entry of `network.rpc_interfaces`."""

    name: str
    bind: Address
    published: str
    authority: Literal["Node", "Service", "Unsecured"]
    raw: Mapping[str, Any]  # The entry as written in the file. The node publishes it to other nodes.
    accepted_endpoints: tuple[str, ...] | None
    redirections: Mapping[str, Any] | None
    max_body: int
    max_sessions_soft: int
    max_sessions_hard: int
    forwarding_timeout: float


@dataclass(frozen=True)
class MemberFiles:
    certificate: Path
    encryption_public_key: Path | None
    data: Path | None
    recovery_role: str | None


@dataclass(frozen=True)
class StartCommand:
    constitution_files: tuple[Path, ...]
    members: tuple[MemberFiles, ...]
    service_configuration: Mapping[str, Any]
    service_validity_days: int
    service_subject: str


@dataclass(frozen=True)
class SnapshotFetch:
    """Settings for fetching a snapshot from another node."""

    attempts: int
    interval: float
    max_size: int


@dataclass(frozen=True)
class IdentityHistoryFetch:
    max_attempts: int = 100
    retry_interval: float = 0.1


@dataclass(frozen=True)
class BackupFetch(SnapshotFetch):
    """Settings with which a backup node fetches each new snapshot from the primary's `interface`."""

    interface: str


@dataclass(frozen=True)
class JoinCommand:
    target: Address
    retry_timeout: float
    follow_redirect: bool
    fetch_recent_snapshot: bool
    fetch: SnapshotFetch
    transparent_statement: Path | None


@dataclass(frozen=True)
class RecoverCommand:
    previous_service_identity: Path
    service_validity_days: int


@dataclass(frozen=True)
class NodeCertificate:
    subject: str = "CN=CCF Node"
    alt_names: tuple[str, ...] = ()
    curve: str = "Secp384R1"
    validity_days: int = 1


@dataclass(frozen=True)
class Config:
    n2n_bind: Address
    n2n_published: str
    interfaces: Mapping[str, Interface]
    command: StartCommand | JoinCommand | RecoverCommand
    service_certificate_file: Path
    build: Build = field(default_factory=Build)
    """The build of the executable that reads the file."""
    node_certificate: NodeCertificate = field(default_factory=NodeCertificate)
    ledger_directory: Path = Path("ledger")
    read_only_ledgers: tuple[Path, ...] = ()
    chunk_size: int = 5 * 1024**2
    snapshots_directory: Path = Path("snapshots")
    snapshot_tx_count: int = 10_000
    snapshot_min_tx_count: int = 2
    snapshot_interval: float = 0.0
    """The interval in seconds. 0 disables time-based snapshots."""
    backup_fetch: BackupFetch | None = None
    read_only_snapshots: Path | None = None
    max_snapshots: int | None = None
    cleanup_interval: float = 30.0
    message_timeout: float = 0.1
    election_timeout: float = 5.0
    signature_tx_count: int = 5000
    signature_delay: float = 1.0
    max_uncommitted: int = 10000
    max_pending_append_bytes: int = 0
    """0 disables the limit."""
    max_transaction_size: int = 32 << 20
    tick: float = 0.01
    node_certificate_file: Path = Path("nodecert.pem")
    pid_file: Path = Path("node.pid")
    n2n_address_file: Path | None = None
    rpc_addresses_file: Path | None = None
    node_data: Path | None = None
    service_data: Path | None = None
    ignore_first_sigterm: bool = False
    identity_history_fetch: IdentityHistoryFetch = IdentityHistoryFetch()
    pending_node_timeout: float = 0.0
    """The timeout in seconds. 0 disables it."""
    idle_connection_timeout: float | None = 60.0
    client_connection_timeout: float = 2.0
    log_format: Literal["Text", "Json"] = "Text"

    @property
    def file_mode(self) -> int:
        """The permission bits of the files that the node creates."""
        return files.OWNER_ONLY_MODE if self.build.has(Behaviour.OWNER_ONLY_FILES) else files.DEFAULT_MODE


def parse(text: str, base: Path = Path(), build: Build | None = None, name: str = "config.json") -> Config:
    """Parse a configuration file as `build` would, resolving relative paths against `base`. Raises ConfigError."""
    build = build or Build()
    try:
        raw = json.loads(text)
    except json.JSONDecodeError as error:
        raise ConfigError(f"Error parsing configuration file {name}: {error}") from error
    try:
        check(raw, schema_of(build.version))
        config = _config(raw, base, build)
    except (SchemaError, ValueError) as error:
        raise ConfigError(f"Error validating JSON schema for configuration file {name}: {error}") from error
    _check_settings(config)
    return config


def _config(raw: Mapping[str, Any], base: Path, build: Build) -> Config:
    command = raw["command"]
    ledger = raw.get("ledger", {})
    snapshots = raw.get("snapshots", {})
    consensus = raw.get("consensus", {})
    signatures = raw.get("ledger_signatures", {})
    outputs = raw.get("output_files", {})
    n2n = raw["network"]["node_to_node_interface"]
    certificate = raw.get("node_certificate", {})
    idle = raw.get("idle_connection_timeout", "60s")
    if build.has(Behaviour.TRANSACTIONS_FIT_MESSAGES):
        _check_sizes(ledger, raw.get("memory", {}), 0 if build.has(Behaviour.TRANSACTIONS_FIT_READS) else 2048)
    pending_bytes = ledger.get("max_pending_append_bytes", raw.get("memory", {}).get("circuit_size", "16MB"))
    expire = "1h" if build.has(Behaviour.PENDING_NODES_EXPIRE) else "0s"

    def path(value: str | None) -> Path | None:
        return None if value is None else base / value

    return Config(
        n2n_bind=Address.parse(n2n["bind_address"]),
        n2n_published=n2n.get("published_address", n2n["bind_address"]),
        interfaces={name: _interface(name, one) for name, one in raw["network"]["rpc_interfaces"].items()},
        command=_command(command, base),
        service_certificate_file=base / command.get("service_certificate_file", "service_cert.pem"),
        build=build,
        node_certificate=NodeCertificate(
            certificate.get("subject_name", "CN=CCF Node"),
            tuple(certificate.get("subject_alt_names", ())),
            certificate.get("curve_id", "Secp384R1"),
            certificate.get("initial_validity_days", 1),
        ),
        ledger_directory=base / ledger.get("directory", "ledger"),
        read_only_ledgers=tuple(base / one for one in ledger.get("read_only_directories", ())),
        chunk_size=size(ledger.get("chunk_size", "5MB")),
        max_transaction_size=size(ledger.get("max_transaction_size", "32MB")),
        max_pending_append_bytes=size(pending_bytes) if build.has(Behaviour.LEDGER_BACKLOG_PUSHES_BACK) else 0,
        snapshots_directory=base / snapshots.get("directory", "snapshots"),
        snapshot_tx_count=snapshots.get("tx_count", 10_000),
        snapshot_min_tx_count=snapshots.get("min_tx_count", 2),
        snapshot_interval=seconds(snapshots.get("time_interval", "0s")),
        backup_fetch=_backup_fetch(snapshots.get("backup_fetch", {})),
        read_only_snapshots=path(snapshots.get("read_only_directory")),
        max_snapshots=raw.get("files_cleanup", {}).get("max_snapshots"),
        cleanup_interval=seconds(raw.get("files_cleanup", {}).get("interval", "30s")),
        message_timeout=seconds(consensus.get("message_timeout", "100ms")),
        election_timeout=seconds(consensus.get("election_timeout", "5000ms")),
        max_uncommitted=consensus.get("max_uncommitted_tx_count", 10000),
        signature_tx_count=signatures.get("tx_count", 5000),
        signature_delay=seconds(signatures.get("delay", "1000ms")),
        tick=seconds(raw.get("tick_interval", "10ms")),
        node_certificate_file=base / outputs.get("node_certificate_file", "nodecert.pem"),
        pid_file=base / outputs.get("pid_file", "my_node.pid"),
        n2n_address_file=path(outputs.get("node_to_node_address_file") or None),
        rpc_addresses_file=path(outputs.get("rpc_addresses_file") or None),
        node_data=path(raw.get("node_data_json_file")),
        service_data=path(raw.get("service_data_json_file")),
        ignore_first_sigterm=raw.get("ignore_first_sigterm", False),
        identity_history_fetch=_identity_history_fetch(raw.get("identity_history_fetch", {})),
        pending_node_timeout=seconds(raw.get("pending_node_timeout", expire)),
        idle_connection_timeout=None if idle is None else seconds(idle),
        client_connection_timeout=seconds(raw.get("client_connection_timeout", "2000ms")),
        log_format=raw.get("logging", {}).get("format", "Text"),
    )


def _interface(name: str, raw: Mapping[str, Any]) -> Interface:
    authority = raw.get("endorsement", {}).get("authority", "Service")
    if authority == "ACME":
        raise ConfigError("Endorsement authority ACME is no longer supported")
    endpoints = raw.get("accepted_endpoints")
    if authority == "Unsecured" and endpoints is None:
        raise ConfigError(f"Interface {name} is unsecured and has no accepted_endpoints")
    http = raw.get("http_configuration", {})
    published = raw.get("published_address", raw["bind_address"])
    return Interface(
        name=name,
        bind=Address.parse(raw["bind_address"]),
        published=published,
        authority=authority,
        raw=raw,
        accepted_endpoints=None if endpoints is None else tuple(endpoints),
        redirections=raw.get("redirections"),
        max_body=size(http.get("max_body_size", "1MB")),
        max_sessions_soft=raw.get("max_open_sessions_soft", 1000),
        max_sessions_hard=raw.get("max_open_sessions_hard", 1010),
        forwarding_timeout=raw.get("forwarding_timeout_ms", 3000) / 1000,
    )


def _command(raw: Mapping[str, Any], base: Path) -> StartCommand | JoinCommand | RecoverCommand:
    match raw["type"]:
        case "Start":
            start = raw["start"]
            return StartCommand(
                tuple(base / one for one in start["constitution_files"]),
                tuple(_member(one, base) for one in start["members"]),
                start.get("service_configuration", {}),
                start.get("initial_service_certificate_validity_days", 1),
                start.get("service_subject_name", "CN=CCF Service"),
            )
        case "Join":
            join = raw["join"]
            statement = join.get("host_data_transparent_statement_path")
            return JoinCommand(
                Address.parse(join["target_rpc_address"]),
                seconds(join.get("retry_timeout", "1000ms")),
                join.get("follow_redirect", True),
                join.get("fetch_recent_snapshot", True),
                SnapshotFetch(
                    join.get("fetch_snapshot_max_attempts", 3),
                    seconds(join.get("fetch_snapshot_retry_interval", "1000ms")),
                    size(join.get("fetch_snapshot_max_size", "10GB")),
                ),
                None if statement is None else base / statement,
            )
        case _:
            recover = raw["recover"]
            return RecoverCommand(
                base / recover["previous_service_identity_file"],
                recover.get("initial_service_certificate_validity_days", 1),
            )


def _identity_history_fetch(raw: Mapping[str, Any]) -> IdentityHistoryFetch:
    return IdentityHistoryFetch(raw.get("max_attempts", 100), seconds(raw.get("retry_interval", "100ms")))


def _backup_fetch(raw: Mapping[str, Any]) -> BackupFetch | None:
    if not raw.get("enabled", False):
        return None
    return BackupFetch(
        raw.get("max_attempts", 3),
        seconds(raw.get("retry_interval", "1000ms")),
        size(raw.get("max_size", "200MB")),
        raw.get("target_rpc_interface", "primary_rpc_interface"),
    )


def _check_sizes(ledger: Mapping[str, Any], memory: Mapping[str, Any], overhead: int) -> None:
    largest = ledger.get("max_transaction_size", "32MB")
    limit = ledger.get("max_read_size", memory.get("max_msg_size", "64MB"))
    if size(largest) + overhead > size(limit):
        raise InvalidSetting(
            f"ledger.max_read_size ({size(limit)}) must be nonzero and at least ledger.max_transaction_size "
            f"({size(largest)}) so a single ledger entry fits in a ledger range read"
        )


def _check_settings(config: Config) -> None:
    if config.build.has(Behaviour.CONNECTION_TIMEOUT_IS_CHECKED) and config.client_connection_timeout < 0.001:
        raise InvalidSetting("client_connection_timeout must be at least 1ms")
    if config.build.has(Behaviour.ENDPOINT_PATTERNS_ARE_CHECKED):
        for interface in config.interfaces.values():
            for pattern in interface.accepted_endpoints or ():
                _check_pattern(interface, pattern)


def _check_pattern(interface: Interface, pattern: str) -> None:
    try:
        re.compile(pattern)
    except re.PatternError as error:
        where = f"RPC interface '{interface.name}'"
        raise InvalidSetting(f"Invalid accepted_endpoints pattern '{pattern}' for {where}: {error}") from error


def _member(raw: Mapping[str, Any], base: Path) -> MemberFiles:
    key, data = raw.get("encryption_public_key_file"), raw.get("data_json_file")
    return MemberFiles(
        base / raw["certificate_file"],
        None if key is None else base / key,
        None if data is None else base / data,
        raw.get("recovery_role"),
    )
