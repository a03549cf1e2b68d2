"""Renders CCF's configuration file with the keys that the node's version supports.

`ccf/versions/configuration_keys.py` lists the keys of each version.
"""

import json
import re
from collections.abc import Collection
from functools import cache
from ipaddress import IPv4Address
from typing import Any

from jinja2 import Environment, PackageLoader, StrictUndefined

from ccf_operator.api.base import ApiModel
from ccf_operator.api.ccf_settings import Enclave, ExtraInterface, LogFormat, Redirections
from ccf_operator.api.endpoint_patterns import unusable_patterns
from ccf_operator.api.node_status import Command
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.configuration_keys import known_part
from ccf_operator.ccf.versions.operator_features import OperatorFeature, enabled_features
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.contract import layout
from ccf_operator.domain.governance.recovery_threshold import initial_threshold
from ccf_operator.domain.nodes.join_interface import JOIN, NODE_ROW
from ccf_operator.model import names
from ccf_operator.model.durations import Duration, milliseconds
from ccf_operator.render.attested_pod import attestation_settings
from ccf_operator.render.node_spec import NodeOrder
from ccf_operator.render.overload_limits import overload_limits

JOIN_RETRY_MS = 1000
"""The interval between a joiner's retries.

It must be shorter than the election timeout, so that a newly trusted node starts responding before the primary
considers it unreachable (CCF facts §3).
"""

IDENTITY_RETRY_MS = 1000
"""The default interval between a node's attempts to fetch the identities of earlier services.

A node logs each attempt while it waits for the members. At CCF's default of 100ms, those lines soon rotate a recovery's
log away. A longer interval would delay old receipts further, because reading each earlier identity takes one interval.
It is not a default of the spec, because that would change the revision of a network that sets the same value.
"""

CLEANUP_INTERVAL_MS = 5000
"""The interval at which a node deletes its oldest snapshots. In CCF's default of 30s, a busy node writes several."""

FOR_OTHER_NODES = (OperatorFeature.SNAPSHOT_READ, OperatorFeature.LEDGER_CHUNK_READ)
"""The features of the interface from which other nodes fetch snapshots and ledger chunks."""

FOR_THE_OPERATOR = (OperatorFeature.SNAPSHOT_CREATE,)
"""The features of the operator interface. The operator triggers snapshots by time and to close a chunk for a backup."""

CLOSED_ENDPOINTS = {"operator": [JOIN], "join": [NODE_ROW]}
"""The unauthenticated endpoints that each internal interface refuses, because they belong to the other one.

CCF redirects a joiner only to an interface of the same name, so no join ever moves to the operator interface.
"""

DRILL_ENDPOINTS = (
    "/node/state",
    "/node/consensus",
    "/node/commit",
    "/node/version",
    "/node/ready/app",
    "/node/ready/gov",
    "/node/quotes/self",
    "/node/service/previous_identity",
    "/node/network",
    "/node/network/nodes",
    "/node/network/removable_nodes",
)
"""What the operator reads. A restore drill serves nothing else, so it takes no votes, shares or joining nodes."""

LARGEST_SNAPSHOT = "10GB"
"""The size limit for a snapshot that a backup (non-primary) node fetches from another node.

CCF's default of 200MB is too small for a growing service, so this uses CCF's default limit for joiners instead.
"""

SNAPSHOT_FETCH_ATTEMPTS = 60
"""How often a backup node asks the primary for a new snapshot, with a pause of one second.

It starts to ask before the primary has written the file, which takes about ten seconds for 300 MB. CCF's default is 3.
"""


@cache
def _environment() -> Environment:
    return Environment(
        loader=PackageLoader("ccf_operator.render", "templates"),
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        autoescape=False,
    )


def config_json(order: NodeOrder) -> str:
    """Return a node's configuration file as JSON (CCF facts §3), without the keys that its CCF version lacks."""
    configuration = json.loads(_environment().get_template("config.json.j2").render(_variables(order)))
    share_snapshots(configuration, order.version, order.peer_versions)
    # CCF sleeps on a worker between the attempts. Without another one, the node could neither acknowledge nor vote.
    if "backup_fetch" in configuration["snapshots"] and _has_second_worker(order):
        configuration["snapshots"]["backup_fetch"]["max_attempts"] = SNAPSHOT_FETCH_ATTEMPTS
    interfaces = configuration["network"]["rpc_interfaces"]
    for name in interfaces.keys() & CLOSED_ENDPOINTS.keys():
        interfaces[name] |= _accepted_endpoints(CLOSED_ENDPOINTS[name])
    interfaces |= {one.name: _extra_interface(one, order) for one in order.spec.extra_interfaces}
    if order.spec.restore_drill is not None:
        for interface in interfaces.values():
            interface["accepted_endpoints"] = list(DRILL_ENDPOINTS)
    own = interfaces["operator"]
    for feature in enabled_features(FOR_THE_OPERATOR, order.version, order.peer_versions):
        own.setdefault("enabled_operator_features", []).append(feature)
    return json.dumps(known_part(configuration, order.version), indent=2) + "\n"


def share_snapshots(configuration: dict[str, Any], version: CCFVersion, peers: Collection[CCFVersion]) -> None:
    """Change `configuration` so that nodes can fetch snapshots and ledger files from each other.

    Only the features that this node and all `peers` support are enabled. Backup (non-primary) nodes fetch snapshots
    through an interface that the service endorses, because they verify it with the service certificate (CCF facts
    §14.3).
    """
    for name, interface in configuration["network"]["rpc_interfaces"].items():
        if "enabled_operator_features" not in interface:
            continue
        interface["enabled_operator_features"] = enabled_features(FOR_OTHER_NODES, version, peers)
        if interface["endorsement"]["authority"] == "Service":
            fetch = {"enabled": True, "target_rpc_interface": name, "max_size": LARGEST_SNAPSHOT}
            configuration["snapshots"]["backup_fetch"] = fetch


def _variables(order: NodeOrder) -> dict[str, Any]:
    spec, record = order.spec, order.record
    election = milliseconds(spec.consensus.election_timeout)
    return {
        "command": record.command.value,
        "start": record.command is Command.START,
        "join": record.command is Command.JOIN,
        "recover": record.command is Command.RECOVER,
        "host": order.host,
        "client_port": names.CLIENT_PORT,
        "operator_port": names.OPERATOR_PORT,
        "join_port": record.join_port,
        "node_port": names.NODE_PORT,
        "alternative_names": alternative_names(order),
        "platform": (spec.enclave or Enclave(platform="SNP" if spec.is_confidential else "Virtual")).platform,
        "node_subject_name": spec.certificates.subject_name,
        "node_validity_days": spec.certificates.node_validity_days,
        "curve_id": spec.certificates.curve_id,
        "service_validity_days": spec.certificates.service_validity_days,
        "node_data_file": layout.in_config(layout.NODE_DATA_FILE),
        "service_data_file": layout.in_config(layout.SERVICE_DATA_FILE) if spec.service_data is not None else None,
        "current": layout.CURRENT,
        "read_only_directories": _read_only_directories(order),
        "constitution_files": [
            layout.in_config(layout.constitution_file(index)) for index in range(len(order.inputs.constitution))
        ],
        "members": _members(order),
        "service_configuration": {
            "recovery_threshold": initial_threshold(order.spec),
            **_explicit_settings(spec.service_configuration),
        },
        "join_address": record.join_address,
        "join_retry_ms": min(JOIN_RETRY_MS, max(1, election // 2)),
        "service_certificate_file": layout.in_config(layout.SERVICE_CERTIFICATE_FILE),
        "previous_certificate_file": layout.in_config(layout.PREVIOUS_CERTIFICATE_FILE),
        "message_timeout_ms": milliseconds(spec.consensus.message_timeout),
        "election_timeout_ms": election,
        "chunk_size": spec.ledger.chunk_size,
        "max_transaction_size": spec.ledger.max_transaction_size,
        "snapshot_tx_count": spec.snapshots.tx_count,
        "snapshot_interval_ms": order.record.snapshot_interval_ms,
        "snapshot_limit": order.record.snapshot_limit,
        "cleanup_interval_ms": CLEANUP_INTERVAL_MS,
        "limits": overload_limits(order),
        "signature_delay_ms": milliseconds(spec.ledger_signatures.delay),
        "client_interface": {
            **_explicit_settings(spec.client_interface, "redirections"),
            **_redirections(spec.client_interface.redirections),
            **_accepted_endpoints(record.closed_endpoints),
        },
        "service_subject_name": spec.service_subject_name,
        "cose_signatures": _explicit_settings(spec.cose_signatures),
        "attestation": _explicit_settings(attestation_settings(spec), "host_data_transparent_statement_path"),
        "host_data_transparent_statement_path": spec.attestation.host_data_transparent_statement_path,
        "jwt": _with_milliseconds(spec.jwt, "key_refresh_interval"),
        "log_format": spec.log_format.value if spec.log_format is not LogFormat.TEXT else None,
        "hands_over": order.hands_over if spec.ignore_first_sigterm else None,
        "worker_threads": _worker_threads(order),
        "idle_connection_ms": _milliseconds(spec.idle_connection_timeout),
        "client_connection_ms": _milliseconds(spec.client_connection_timeout),
        "tick_ms": _milliseconds(spec.tick_interval),
        "slow_io_ms": _milliseconds(spec.slow_io_logging_threshold),
        "message_limit": spec.node_to_node_message_limit,
        "identity_history_fetch": _identity_history_fetch(order),
        "memory": _explicit_settings(spec.memory),
        "historical_cache_soft_limit": spec.historical_cache_soft_limit,
    }


def _worker_threads(order: NodeOrder) -> int | None:
    return 0 if order.record.has_one_worker else order.spec.worker_threads


def _has_second_worker(order: NodeOrder) -> bool:
    threads = _worker_threads(order)
    return supports(order.version, Capability.TWO_WORKERS_BY_DEFAULT) if threads is None else threads > 0


def _extra_interface(given: ExtraInterface, order: NodeOrder) -> dict[str, Any]:
    """Return the settings of a user's interface.

    It never serves the endpoints that add or remove nodes, nor any other that is closed on the client port.
    """
    closed = list(dict.fromkeys([JOIN, NODE_ROW, *(order.record.closed_endpoints or ())]))
    patterns = given.accepted_endpoints or [".*"]
    unusable = unusable_patterns(patterns)  # If all are unusable, the empty group matches no path.
    allowed = f"(?:{'|'.join(pattern for index, pattern in enumerate(patterns) if index not in unusable)})"
    return {
        "bind_address": f"0.0.0.0:{given.port}",
        "published_address": f"{order.host}:{given.port}",
        "endorsement": {"authority": "Service"},
        **_explicit_settings(given, "name", "port", "redirections"),
        **_redirections(given.redirections),
        **_accepted_endpoints(closed, allowed),
    }


def _redirections(given: Redirections | None) -> dict[str, Any]:
    """Return the `redirections` setting of an interface.

    It always names both roles. By default, CCF redirects requests for a backup node to the primary, which loops.
    """
    if given is None:
        return {}
    primary, backup = _resolver("primary", given.primary_address), _resolver("backup", given.backup_address)
    return {"redirections": {"to_primary": primary, "to_backup": backup}}


def _resolver(role: str, address: str | None) -> dict[str, Any]:
    if address is None:
        return {"kind": "NodeByRole", "target": {"role": role}}
    return {"kind": "StaticAddress", "target": {"address": address}}


def _redirect_names(given: Redirections | None) -> list[str]:
    """Return the subject alternative names that a client verifies when it follows a redirect to a fixed address."""
    addresses = (given.primary_address, given.backup_address) if given is not None else ()
    return [_alternative_name(address.rpartition(":")[0]) for address in addresses if address is not None]


def _alternative_name(host: str) -> str:
    try:
        return f"iPAddress:{IPv4Address(host)}"
    except ValueError:
        return f"dNSName:{host}"


def _accepted_endpoints(closed: list[str] | None, allowed: str = ".*") -> dict[str, list[str]]:
    """Return the setting that accepts `allowed` except `closed`. CCF takes only an allowlist of ECMAScript regexes."""
    return {"accepted_endpoints": [f"(?!({'|'.join(map(re.escape, closed))})$){allowed}"]} if closed else {}


def _identity_history_fetch(order: NodeOrder) -> dict[str, Any]:
    """Return the `identity_history_fetch` settings, with practically unlimited retries if the node needs a backfill.

    CCF looks for earlier service identities in the old ledger files, which arrive only with the backfill. Since 7.0.4,
    it stops looking after 100 attempts by default. The node can then never prove transactions from before the last
    recovery (CCF #7922).
    """
    settings = _with_milliseconds(order.spec.identity_history_fetch, "retry_interval")
    settings.setdefault("retry_interval", f"{IDENTITY_RETRY_MS}ms")
    history = order.record.history
    if history is not None and history.backfill:
        settings["max_attempts"] = 10**9
    return settings


def _read_only_directories(order: NodeOrder) -> list[str]:
    """Return the directories with the node's earlier ledger files.

    `stage` collects them in one history directory, unless a previous operator release planned the node.
    """
    if order.record.history is not None:
        return [layout.history(order.record.generation)]
    return [layout.ancestor_ledger(number) for number in order.lineage]


def _milliseconds(duration: Duration | None) -> int | None:
    return milliseconds(duration) if duration is not None else None


def _explicit_settings(part: ApiModel | None, *without: str) -> dict[str, Any]:
    """Return the non-default fields of a spec section as CCF settings, omitting the fields named in `without`.

    The field names are used unchanged, because they match CCF's configuration keys.
    """
    if part is None:
        return {}
    return part.model_dump(mode="json", by_alias=False, exclude_defaults=True, exclude=set(without))


def _with_milliseconds(part: ApiModel, interval: str) -> dict[str, Any]:
    """Return the non-default fields of a spec section, with the duration field `interval` in milliseconds."""
    length = _milliseconds(getattr(part, interval))
    return {**({interval: f"{length}ms"} if length is not None else {}), **_explicit_settings(part, interval)}


def alternative_names(order: NodeOrder) -> list[str]:
    """Return the subject alternative names of the node's certificate.

    They are the node's own name for peers and joiners, the names of the Services for clients and for members, and any
    names in the spec. A node that publishes a name under a DNS suffix also keeps its name in cluster DNS.
    """
    network, namespace = order.network.name, order.network.namespace
    services = names.client_service(network), names.governance_service(network), names.primary_service(network)
    domains = "", f".{namespace}", f".{namespace}.svc", f".{namespace}.svc.{order.platform.cluster_domain}"
    in_cluster = names.host(order.record.name, order.network.name, namespace, order.platform.cluster_domain)
    own = [
        f"dNSName:{name}"
        for name in (
            *dict.fromkeys((order.host, in_cluster)),
            *(service + domain for service in services for domain in domains),
        )
    ]
    interfaces = order.spec.client_interface, *order.spec.extra_interfaces
    redirects = (name for interface in interfaces for name in _redirect_names(interface.redirections))
    return list(dict.fromkeys([*own, *order.spec.certificates.subject_alt_names, *redirects]))


def _members(order: NodeOrder) -> list[dict[str, str]]:
    listed = []
    for index, member in enumerate(order.inputs.members):
        files = {"certificate_file": layout.in_config(layout.member_certificate(index))}
        if member.encryption_public_key is not None:
            files["encryption_public_key_file"] = layout.in_config(layout.member_encryption_key(index))
        if member.data is not None:
            files["data_json_file"] = layout.in_config(layout.member_data(index))
        if member.recovery_role is not None:
            files["recovery_role"] = member.recovery_role
        listed.append(files)
    return listed
