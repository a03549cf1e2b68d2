"""This module lists the CCF configuration keys that the operator controls, and explains why users cannot set them.

The API server either drops an undefined field or reports only "unknown field". To give a useful message, the CRD
defines a field wherever a user might write such a key, with a rule that rejects it. The models do not have these
fields, because they never reach the operator.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from pydantic.alias_generators import to_camel

INTERFACE: Final = "network.rpc_interfaces.*"
HTTP: Final = f"{INTERFACE}.http_configuration"
"""Paths in CCF's configuration: INTERFACE matches any RPC interface of a node, and HTTP matches its HTTP limits."""

OWNED: Final[Mapping[str, str]] = {
    "network": "The operator assigns the names and ports that nodes use. Use `clientInterface` and `extraInterfaces`.",
    "network.node_to_node_tls_interface": "TLS between nodes is optional from CCF 7.0.31, and the operator leaves it "
    "disabled. It never falls back to the other transport, and it needs another port.",
    "network.acme": "CCF 7 removed ACME. Use an ingress instead.",
    f"{INTERFACE}.endorsement.acme_configuration": "CCF 7 removed ACME. Use an ingress instead.",
    HTTP: "This is an HTTP/2 setting, and the interfaces use HTTP/1.1.",
    INTERFACE: "Clients, members, joining nodes and the operator depend on fixed interface settings.",
    "command.type": "The operator decides whether each node starts, joins or recovers the service.",
    "command.service_certificate_file": "The operator stores this file on the volume, or provides the certificate of "
    "the service to join.",
    "command.join": "The operator gives each joining node its snapshot and the earlier ledger, so that any one "
    "volume is enough for a recovery.",
    "command.recover": "The operator chooses the ledger to recover.",
    "sealing_recovery": "The operator chooses the ledger to recover. If the nodes chose, they could choose a ledger "
    "that lacks committed transactions.",
    "enclave": "Pass the application with the `--enclave-file` argument in `command`.",
    "enclave.type": "The enclave type is always Release.",
    "node_certificate": "Configure node and service certificates in `certificates`.",
    "node_data_json_file": "The operator uses the node data to record the name of the pod. Add keys in `nodeData`.",
    "node_client_interface": "A pod has only one network interface.",
    "pending_node_timeout": "The value is always 0s, because otherwise each join retry grows the ledger.",
    "ledger": "The operator gives each node its own ledger directory.",
    "ledger.max_read_size": "Use `memory.maxMsgSize`, which sets this in every supported release.",
    "ledger.max_pending_append_bytes": "Use `memory.circuitSize`, which sets this in every supported release.",
    "node_to_node": "Use `memory.maxMsgSize`, which sets this in every supported release.",
    "observability": "CCF's trace export is experimental, and it is neither encrypted nor authenticated.",
    "snapshots": "The operator gives each node its own snapshot directory, and backup nodes always fetch the "
    "primary's snapshots.",
    "snapshots.min_tx_count": "Use `snapshots.txCount` and `snapshots.timeInterval` to control when snapshots are "
    "created.",
    "files_cleanup": "The operator limits each node's snapshots, and deletes other files after it verifies the ledger. "
    "Use `storage.retention` and `snapshots.keep`.",
    "output_files": "The operator writes these files to the volume if they are needed.",
    "logging": "Use `logLevel` and `logFormat`.",
}
"""The keys that the operator sets or omits, with an explanation in complete sentences.

An entry for an object covers every key in it that has no spec field.
"""

REFUSED: Final[Mapping[str, str]] = {
    "network": "object",
    f"{INTERFACE}.bind_address": "string",
    f"{INTERFACE}.published_address": "string",
    f"{INTERFACE}.protocol": "string",
    f"{INTERFACE}.app_protocol": "string",
    f"{INTERFACE}.endorsement": "object",
    f"{INTERFACE}.accepted_endpoints": "array",
    f"{INTERFACE}.enabled_operator_features": "array",
    f"{HTTP}.max_concurrent_streams_count": "integer",
    f"{HTTP}.initial_window_size": "string",
    f"{HTTP}.max_frame_size": "string",
    "sealing_recovery": "object",
    "enclave.file": "string",
    "enclave.type": "string",
    "node_certificate": "object",
    "node_data_json_file": "string",
    "node_client_interface": "string",
    "pending_node_timeout": "string",
    "ledger.directory": "string",
    "ledger.read_only_directories": "array",
    "ledger.max_read_size": "string",
    "ledger.max_pending_append_bytes": "string",
    "node_to_node": "object",
    "observability": "object",
    "snapshots.directory": "string",
    "snapshots.read_only_directory": "string",
    "snapshots.min_tx_count": "integer",
    "snapshots.backup_fetch": "object",
    "files_cleanup": "object",
    "output_files": "object",
    "logging": "object",
}
"""The keys and objects that the API server rejects in a spec, with their JSON types.

CCF's `command` object is not listed. `spec.command` is the container's command, which is a list, and a CEL rule never
sees a value of another type.
"""


def field_of(key: str) -> str:
    """Return the spec field that would correspond to a key, such as `ledger.readOnlyDirectories`."""
    return ".".join(to_camel(name) for name in key.replace(INTERFACE, "client_interface").split("."))


def why_owned(key: str) -> str:
    """Return complete sentences that explain why users cannot set a key. Raises KeyError if the key is not owned."""
    for place in _enclosing_paths(key):
        if place in OWNED:
            return OWNED[place]
    raise KeyError(key)


def _enclosing_paths(key: str) -> list[str]:
    """Return the key and the path of each object that contains it, innermost first."""
    parts = key.split(".")
    return [".".join(parts[:length]) for length in range(len(parts), 0, -1)]
