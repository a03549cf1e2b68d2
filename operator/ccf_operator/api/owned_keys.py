"""The keys of CCF's configuration that the operator owns, why, and the fields by which a spec is told so.

An API server says no more than "unknown field" of what its definition lacks, or drops it. So the definition has a field
wherever somebody would write such a key, and a rule that refuses it. No model has them: they never reach the operator.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from pydantic.alias_generators import to_camel

INTERFACE: Final = "network.rpc_interfaces.*"
HTTP: Final = f"{INTERFACE}.http_configuration"
"""Places in CCF's configuration: any of a node's interfaces, and its limits of HTTP."""

OWNED: Final[Mapping[str, str]] = {
    "network": "nodes find each other by names and ports that the operator makes; limits of the clients' interface are "
    "in `clientInterface`",
    "network.node_to_node_tls_interface": "no release of CCF uses it yet",
    "network.acme": "CCF 7 has left it out: have an ingress get such certificates",
    f"{INTERFACE}.endorsement.acme_configuration": "CCF 7 has left it out: have an ingress get such certificates",
    HTTP: "it is of HTTP/2, and the interfaces speak HTTP/1.1",
    INTERFACE: "clients, members, joiners and the operator all rely on them",
    f"{INTERFACE}.redirections": "whoever asks any node gets an answer: backups pass on what only the primary can do",
    "command.type": "what a node is for changes over its network's life",
    "command.service_certificate_file": "it is on the volume, or names the service that is joined",
    "command.join": "what a joiner starts from is laid out for it, with all that came before, so that each volume can "
    "be recovered alone",
    "command.recover": "the operator chooses what is recovered",
    "sealing_recovery": "the operator chooses what is recovered: nodes that choose by themselves can choose a ledger "
    "that lacks what others have committed",
    "enclave": "the application is an argument of `command`: `--enclave-file`",
    "enclave.type": "it is always Release",
    "node_certificate": "its keys are in `certificates`, beside those of the service's",
    "node_data_json_file": "it names the pod",
    "node_client_interface": "a pod has one network interface",
    "pending_node_timeout": "it is always 0s, because otherwise each join retry grows the ledger",
    "ledger": "each node writes a generation of its own",
    "ledger.max_read_size": "`memory.maxMsgSize` sets it in every supported release",
    "ledger.max_pending_append_bytes": "`memory.circuitSize` sets it in every supported release",
    "node_to_node": "`memory.maxMsgSize` sets it in every supported release",
    "observability": "the export of traces is experimental, and it is neither encrypted nor authenticated",
    "snapshots": "each node writes a generation of its own, and backups fetch the primary's snapshots",
    "snapshots.min_tx_count": "when snapshots are made is said by `snapshots.txCount` and `snapshots.timeInterval`",
    "files_cleanup": "what no recovery needs is removed once the ledger is verified: `storage.retention`, "
    "`snapshots.keep`",
    "output_files": "they are on the volume, or not needed",
    "logging": "the level is an argument, `logLevel`; the format is `logFormat`",
}
"""Keys, or objects with all that is in them and in no field, that the operator sets, or leaves out, by itself."""

REFUSED: Final[Mapping[str, str]] = {
    "network": "object",
    f"{INTERFACE}.bind_address": "string",
    f"{INTERFACE}.published_address": "string",
    f"{INTERFACE}.protocol": "string",
    f"{INTERFACE}.app_protocol": "string",
    f"{INTERFACE}.endorsement": "object",
    f"{INTERFACE}.accepted_endpoints": "array",
    f"{INTERFACE}.enabled_operator_features": "array",
    f"{INTERFACE}.redirections": "object",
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
"""Keys, or objects with all that is in them, that are refused in a spec, with their types in JSON.

CCF's `command` is not among them: `spec.command` is the container's, a list, and no rule sees a value of another type.
"""


def field_of(key: str) -> str:
    """Where a key would stand in a spec, such as `ledger.readOnlyDirectories`."""
    return ".".join(to_camel(name) for name in key.replace(INTERFACE, "client_interface").split("."))


def why_owned(key: str) -> str:
    """Why the operator sets a key by itself, or leaves it out. Raises KeyError."""
    for place in _places(key):
        if place in OWNED:
            return OWNED[place]
    raise KeyError(key)


def _places(key: str) -> list[str]:
    """The key, and each object that it is in, from the inside out."""
    parts = key.split(".")
    return [".".join(parts[:length]) for length in range(len(parts), 0, -1)]
