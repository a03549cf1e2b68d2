"""Lists the keys that a node's configuration file can contain in each CCF version.

A node aborts with SIGABRT if it finds an unknown key. In a key path, `*` stands for any name and `[]` for the items of
a list. The keys come from `doc/host_config_schema` in CCF's source.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Final

from ccf_operator.api.owned_keys import INTERFACE
from ccf_operator.ccf.versions.releases import ALL, Releases, since
from ccf_operator.ccf.versions.version import CCFVersion


@dataclass(frozen=True)
class Change:
    """A group of keys that only some releases accept."""

    keys: tuple[str, ...]
    releases: Releases
    source: str
    """The reference that documents the change, as in `capabilities.Row`."""


def _keys(parent: str, names: str) -> tuple[str, ...]:
    return tuple(f"{parent}.{name}".lstrip(".") for name in names.split())


COMMON: Final[tuple[str, ...]] = (
    *_keys("network.node_to_node_interface", "bind_address published_address"),
    *_keys(INTERFACE, "bind_address published_address protocol app_protocol endorsement.authority accepted_endpoints"),
    *_keys(INTERFACE, "max_open_sessions_soft max_open_sessions_hard forwarding_timeout_ms"),
    *_keys(f"{INTERFACE}.http_configuration", "max_body_size max_header_size max_headers_count"),
    *_keys(f"{INTERFACE}.http_configuration", "max_concurrent_streams_count initial_window_size max_frame_size"),
    *_keys(f"{INTERFACE}.redirections.to_primary", "kind target"),
    *_keys(f"{INTERFACE}.redirections.to_backup", "kind target"),
    *_keys("command", "type service_certificate_file"),
    *_keys("command.start", "constitution_files initial_service_certificate_validity_days service_subject_name"),
    *_keys("command.start.cose_signatures", "issuer subject"),
    *_keys("command.start.members[]", "certificate_file encryption_public_key_file data_json_file recovery_role"),
    *_keys("command.start.service_configuration", "recovery_threshold recent_cose_proposals_window_size"),
    *_keys("command.start.service_configuration", "maximum_node_certificate_validity_days"),
    *_keys("command.start.service_configuration", "maximum_service_certificate_validity_days"),
    *_keys("command.join", "target_rpc_address retry_timeout follow_redirect fetch_recent_snapshot"),
    *_keys("command.recover", "previous_service_identity_file initial_service_certificate_validity_days"),
    *_keys("node_certificate", "subject_name subject_alt_names curve_id initial_validity_days"),
    *_keys("", "node_data_json_file service_data_json_file"),
    *_keys("attestation", "snp_security_policy_file snp_uvm_endorsements_file snp_endorsements_file"),
    *_keys("attestation.snp_endorsements_servers[]", "type url max_retries_count"),
    *_keys("ledger", "directory read_only_directories chunk_size"),
    *_keys("snapshots", "directory read_only_directory tx_count"),
    *_keys("logging", "format host_level"),
    *_keys("consensus", "message_timeout election_timeout max_uncommitted_tx_count"),
    *_keys("ledger_signatures", "tx_count delay"),
    *_keys("jwt", "key_refresh_interval"),
    *_keys("output_files", "node_certificate_file pid_file node_to_node_address_file rpc_addresses_file"),
    *_keys("", "tick_interval slow_io_logging_threshold node_client_interface client_connection_timeout"),
    *_keys("", "idle_connection_timeout worker_threads ignore_first_sigterm node_to_node_message_limit"),
    *_keys("", "historical_cache_soft_limit"),
    *_keys("memory", "circuit_size max_msg_size max_fragment_size"),
)
"""The keys that every version accepts."""

CHANGES: Final[tuple[Change, ...]] = (
    Change(_keys("enclave", "file platform type"), since("6.0.0"), "CCF facts §12"),
    Change(
        (
            "network.acme.configurations.*",
            f"{INTERFACE}.endorsement.acme_configuration",
        ),
        since("6.0.0"),
        "#7414",
    ),
    Change(
        ("command.recover.previous_sealed_ledger_secret_location", "output_files.sealed_ledger_secret_location"),
        since("6.0.2", "7.0.0-dev5", until="7.0.0-dev12"),
        "#6966, #7679",
    ),
    Change(
        _keys("command.join", "fetch_snapshot_max_attempts fetch_snapshot_retry_interval"),
        since("6.0.15", "7.0.0-dev3"),
        "#7317",
    ),
    Change(("command.join.fetch_snapshot_max_size",), since("7.0.0-dev5"), "#7373"),
    Change((f"{INTERFACE}.enabled_operator_features",), since("6.0.17", "7.0.0-dev5"), "#7440"),
    Change(
        (
            *_keys("command.recover.self_healing_open", "identity.intrinsic_id identity.published_address"),
            *_keys("command.recover.self_healing_open.cluster_identities[]", "intrinsic_id published_address"),
            *_keys("command.recover.self_healing_open", "retry_timeout failover_timeout"),
        ),
        since("7.0.0-dev7", until="7.0.0-dev12"),
        "#7189, #7679",
    ),
    Change(("command.join.host_data_transparent_statement_path",), since("7.0.0-dev12"), "#7681"),
    Change(
        _keys("snapshots.backup_fetch", "enabled max_attempts retry_interval target_rpc_interface max_size"),
        since("7.0.0-dev12"),
        "#7630",
    ),
    Change(
        (
            *_keys("sealing_recovery.location", "name address"),
            *_keys("sealing_recovery.recovery_decision_protocol.expected_locations[]", "name address"),
            *_keys("sealing_recovery.recovery_decision_protocol", "message_retry_timeout failover_timeout"),
        ),
        since("7.0.0-dev12"),
        "#7679",
    ),
    Change(_keys("snapshots", "min_tx_count time_interval"), since("7.0.0-dev13"), "#7731"),
    Change(
        _keys("files_cleanup", "max_snapshots max_committed_ledger_chunks interval"),
        since("7.0.0-rc0"),
        "changelog",
    ),
    Change(_keys("identity_history_fetch", "max_attempts retry_interval"), since("7.0.4"), "#7922"),
    Change(("jwt.key_refresh_max_response_size",), since("7.0.7"), "#7989"),
    Change(("ledger.max_transaction_size",), since("7.0.13"), "#7992"),
    Change(("pending_node_timeout",), since("7.0.16"), "#8173"),
    Change((f"{INTERFACE}.http_configuration.max_request_target_size",), since("7.0.16"), "#8333"),
    Change(
        (*_keys("ledger", "max_read_size max_pending_append_bytes"), "node_to_node.max_message_size"),
        since("7.0.19"),
        "`host_config.json`; they replace `memory`, which 7.0 still accepts",
    ),
    Change(("observability.fluentd",), since("7.0.21"), "`host_config.json`"),
    Change(_keys("network.node_to_node_tls_interface", "bind_address published_address"), since("7.0.22"), "#8617"),
)
"""The keys that only some versions accept."""


def releases_of(key: str) -> Releases:
    """Return the releases that accept a key. Raises KeyError if none does."""
    if key in COMMON:
        return ALL
    for change in CHANGES:
        if key in change.keys:
            return change.releases
    raise KeyError(key)


@cache
def keys_of(version: CCFVersion) -> frozenset[str]:
    """Return every leaf key that a version accepts."""
    return frozenset(COMMON).union(*(change.keys for change in CHANGES if version in change.releases))


def known_part(configuration: Mapping[str, Any], version: CCFVersion) -> dict[str, Any]:
    """Remove the keys that a version does not accept, and any objects that become empty as a result."""
    known: dict[str, Any] = _known(configuration, "", keys_of(version))
    return known


def _known(value: Any, path: str, keys: frozenset[str]) -> Any:
    match value:
        case dict() if path not in OPAQUE:
            inner = {name: _known(one, path_of(path, name), keys) for name, one in value.items()}
            return {name: one for name, one in inner.items() if one is not _UNKNOWN} or _UNKNOWN
        case [dict(), *_]:
            items = (_known(item, f"{path}[]", keys) for item in value)
            return [item for item in items if item is not _UNKNOWN] or _UNKNOWN
        case _:
            return value if path in keys else _UNKNOWN


def path_of(path: str, name: str) -> str:
    """Return the path of the key `name` in the object at `path`."""
    return f"{path}.{'*' if path in _NAMED else name}".lstrip(".")


_UNKNOWN: Final = object()
_NAMED: Final = frozenset({"network.rpc_interfaces", "network.acme.configurations"})
"""The objects whose keys are arbitrary names."""
OPAQUE: Final = frozenset(
    {
        "network.acme.configurations.*",
        f"{INTERFACE}.redirections.to_primary.target",
        f"{INTERFACE}.redirections.to_backup.target",
    }
)
"""The objects that the table treats as a single value."""
