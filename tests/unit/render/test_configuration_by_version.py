"""Each CCF version gets a valid configuration, with every setting from the spec that it supports."""

import json
from collections.abc import Iterator
from copy import deepcopy
from functools import reduce
from operator import getitem
from typing import Any

import pytest

from ccf_operator.api import crd
from ccf_operator.api.node_status import Command
from ccf_operator.api.owned_keys import why_owned
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.configuration_keys import CHANGES, COMMON, keys_of
from ccf_operator.ccf.versions.releases import ASSUMED, LINES
from ccf_operator.ccf.versions.settings import FIELDS, unsupported_settings
from ccf_operator.ccf.versions.version import CCFVersion
from ccf_operator.render.ccf_config import config_json, share_snapshots
from ccf_operator.render.node_objects import config_map
from ccf_operator.render.pod import ccf_container
from simulator.schema import ListOf, MapOf, Null, Open, check, schema_of
from simulator.versions import PRE_RELEASE, Version
from support.specs.configuration_keys import keys_in, unknown_keys
from support.specs.orders import order_of, spec

SPEC: dict[str, Any] = {
    "clientInterface": {
        "maxOpenSessionsSoft": 2000,
        "maxOpenSessionsHard": 2010,
        "forwardingTimeoutMs": 500,
        "redirections": {"primaryAddress": "bank.example:443", "backupAddress": "192.0.2.7:8080"},
        "httpConfiguration": {
            "maxBodySize": "2MB",
            "maxHeaderSize": "32KB",
            "maxHeadersCount": 500,
            "maxRequestTargetSize": "32KB",
        },
    },
    "serviceSubjectName": "CN=Bank",
    "serviceData": {"office": 3},
    "coseSignatures": {"issuer": "bank.example", "subject": "scitt.ccf.signature.v1"},
    "serviceConfiguration": {
        "maximumNodeCertificateValidityDays": 400,
        "maximumServiceCertificateValidityDays": 500,
        "recentCoseProposalsWindowSize": 50,
    },
    "clientConnectionTimeout": "5s",
    "tickInterval": "20ms",
    "slowIoLoggingThreshold": "1s",
    "nodeToNodeMessageLimit": 30_000_000,
    "identityHistoryFetch": {"maxAttempts": 200, "retryInterval": "1s"},
    "certificates": {
        "curveId": "Secp256R1",
        "subjectName": "CN=Node",
        "subjectAltNames": ["dNSName:bank.example", "iPAddress:192.0.2.7"],
    },
    "attestation": {
        "snpSecurityPolicyFile": "$UVM_SECURITY_CONTEXT_DIR/security-policy-base64",
        "snpUvmEndorsementsFile": "$UVM_SECURITY_CONTEXT_DIR/reference-info-base64",
        "snpEndorsementsFile": "$UVM_SECURITY_CONTEXT_DIR/host-amd-cert-base64",
        "snpEndorsementsServers": [{"type": "AMD", "url": "kdsintf.amd.com", "maxRetriesCount": 5}],
        "hostDataTransparentStatementPath": "/app/statement.cose",
    },
    "enclave": {"platform": "SNP"},
    "consensus": {"maxUncommittedTxCount": 0},
    "ledger": {"maxTransactionSize": "16MB"},
    "snapshots": {"timeInterval": "1h"},
    "jwt": {"keyRefreshInterval": "10m", "keyRefreshMaxResponseSize": "2MB"},
    "idleConnectionTimeout": "5m",
    "workerThreads": 0,
    "ignoreFirstSigterm": True,
    "memory": {"circuitSize": "32MB", "maxMsgSize": "128MB", "maxFragmentSize": "512KB"},
    "historicalCacheSoftLimit": "1GB",
    "logFormat": "Json",
}
"""Every spec field that sets a configuration key, except for keys that are always rendered."""

RELEASES = [
    *(f"6.0.{patch}" for patch in range(LINES[6].newest.patch + 1)),
    PRE_RELEASE,
    *(f"7.0.{patch}" for patch in range(LINES[7].newest.patch + 1)),
]


def rendered(command: Command, version: str | None = None, /, **fields: Any) -> dict[str, Any]:
    loaded: dict[str, Any] = json.loads(config_json(order_of(command, **fields, ccfVersion=version)))
    return loaded


def all_fields(version: str) -> dict[str, Any]:
    """Return the fields of SPEC that this CCF version supports."""
    fields = deepcopy(SPEC)
    for unsupported in unsupported_settings(spec(**SPEC), CCFVersion.parse(version)):
        *parents, name = unsupported.field.split(".")
        del reduce(getitem, parents, fields)[name]
    return {name: value for name, value in fields.items() if value != {}}


@pytest.mark.parametrize("release", RELEASES)
def test_configuration_has_no_key_unknown_to_its_ccf_version(release: str) -> None:
    version = CCFVersion.parse(release)
    for command in Command:
        for fields in ({}, all_fields(release)):
            assert unknown_keys(rendered(command, release, **fields), version) == set()


@pytest.mark.parametrize("release", RELEASES)
def test_simulator_accepts_the_configuration_for_every_release(release: str) -> None:
    # The simulator has its own schema. Only recordings of real nodes reveal a mistake that both sides share.
    accepted = schema_of(Version.parse(release))
    for command in Command:
        for fields in ({}, all_fields(release)):
            check(rendered(command, release, **fields), accepted)


@pytest.mark.parametrize("release", ["6.0.28", "7.0.0-dev5", "7.0.0", "7.0.22"])
def test_spec_field_is_rendered_for_every_version_that_supports_it(release: str) -> None:
    given = {key for command in Command for key in keys_in(rendered(command, release, **all_fields(release)))}
    known = keys_of(CCFVersion.parse(release))

    assert {key for key in FIELDS if key in known} - given == set()


@pytest.mark.parametrize(("release", "timeout"), [("7.0.15", None), ("7.0.16", "0s"), ("7.0.24", "0s")])
def test_join_retries_do_not_rewrite_pending_rows(release, timeout):
    assert {rendered(command, release).get("pending_node_timeout") for command in Command} == {timeout}


def test_a_node_of_an_unknown_version_is_configured_as_the_oldest_of_7() -> None:
    fields = all_fields(str(ASSUMED))
    for command in Command:
        assert rendered(command, None, **fields) == rendered(command, str(ASSUMED), **fields)


def test_every_key_has_an_origin_and_every_field_is_in_the_crd() -> None:
    for key in (*COMMON, *(key for change in CHANGES for key in change.keys)):
        assert key in FIELDS or why_owned(key)
    fields = set(_fields(crd.definition()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]))
    assert set(FIELDS.values()) - fields == set()


_SCITT_NODE = (
    "network.node_to_node_interface.bind_address",
    "network.rpc_interfaces.*.bind_address",
    "network.rpc_interfaces.*.http_configuration.max_body_size",
    "node_certificate.subject_alt_names",
    "command.type",
    "command.service_certificate_file",
    "command.start.constitution_files",
    "command.start.members[].certificate_file",
    "command.start.members[].encryption_public_key_file",
    "command.start.cose_signatures.issuer",
    "command.start.cose_signatures.subject",
)
_SCITT_ATTESTATION = (
    "attestation.snp_endorsements_servers[].type",
    "attestation.snp_endorsements_servers[].url",
    "attestation.snp_security_policy_file",
    "attestation.snp_uvm_endorsements_file",
)
SCITT = {
    "docker/dev-config.tmpl.json": (
        *_SCITT_NODE,
        "network.rpc_interfaces.*.published_address",
        "worker_threads",
        "ledger_signatures.tx_count",
        "ledger_signatures.delay",
    ),
    "test/infra/cchost.py": (
        *_SCITT_NODE,
        "logging.format",
        "logging.host_level",
        "output_files.rpc_addresses_file",
        "command.recover.initial_service_certificate_validity_days",
        "command.recover.previous_service_identity_file",
    ),
    "DEVELOPMENT.md": _SCITT_ATTESTATION,
    "demo/azure-confidential-containers/README.md": (*_SCITT_ATTESTATION, "attestation.snp_endorsements_file"),
    "docs/configuration.md": (
        "historical_cache_soft_limit",
        "command.start.cose_signatures.issuer",
        "command.start.cose_signatures.subject",
    ),
}
"""The keys that microsoft/scitt-ccf-ledger sets on CCF 7.0.10, for each of its files that contains node configuration.

The source is commit 44a1ec35faee8e1665c76a65ca92f20ba4e11bc4.
"""

WITHOUT_FIELD = {
    "network.node_to_node_interface.bind_address",
    "network.rpc_interfaces.*.bind_address",
    "network.rpc_interfaces.*.published_address",
    "logging.host_level",
    "output_files.rpc_addresses_file",
    "command.type",
    "command.service_certificate_file",
    "command.recover.previous_service_identity_file",
}


def test_spec_can_express_the_configuration_of_scitt_ccf_ledger() -> None:
    keys = {key for of_file in SCITT.values() for key in of_file}
    assert keys <= keys_of(CCFVersion.parse("7.0.10"))
    assert keys - FIELDS.keys() == WITHOUT_FIELD
    assert all(why_owned(key) for key in WITHOUT_FIELD)

    # SCITT uses these kinds of values: a host with a port, variables that CCF expands, and the address 0.0.0.0.
    server = {"type": "THIM", "url": "$Fabric_NodeIPOrFQDN:2377"}
    fields = all_fields("7.0.10") | {
        "attestation": {**SPEC["attestation"], "snpEndorsementsServers": [server]},
        "certificates": {"subjectAltNames": ["iPAddress:0.0.0.0", "dNSName:localhost"], "serviceValidityDays": 1},
        "coseSignatures": {"issuer": "127.0.0.1:8000", "subject": "scitt.ccf.signature.v1"},
        "ledgerSignatures": {"txCount": 5000, "delay": "100ms"},
    }
    start, recover = (rendered(command, "7.0.10", **fields) for command in (Command.START, Command.RECOVER))
    assert keys - WITHOUT_FIELD <= {*keys_in(start), *keys_in(recover)}
    assert start["attestation"]["snp_endorsements_servers"] == [server]


@pytest.mark.parametrize("release", RELEASES)
def test_configuration_does_not_rely_on_version_dependent_defaults(release: str) -> None:
    configurations = {command: rendered(command, release) for command in Command}
    # A primary requires its newest snapshot only from a joiner that can fetch snapshots (#7844). Only such a joiner
    # retries after `StartupSeqnoIsOld` (#7630). The operator's joiners therefore never retry that error.
    assert configurations[Command.JOIN]["command"]["join"]["fetch_recent_snapshot"] is False
    for configuration in configurations.values():
        assert configuration["output_files"]["pid_file"].endswith("/node.pid")
        assert "read_only_directory" not in configuration["snapshots"]
        interfaces = configuration["network"]["rpc_interfaces"].values()
        assert {it["endorsement"]["authority"] for it in interfaces} == {"Service", "Node"}


@pytest.mark.parametrize("release", RELEASES)
def test_key_table_matches_the_schema_of_the_simulator(release: str) -> None:
    assert sorted(_schema_keys(schema_of(Version.parse(release)))) == sorted(keys_of(CCFVersion.parse(release)))


def test_backup_nodes_fetch_snapshots_from_the_join_interface() -> None:
    def shared(version: str, *peers: str) -> dict[str, Any]:
        configuration: dict[str, Any] = {
            "network": {
                "rpc_interfaces": {
                    "client": {"endorsement": {"authority": "Service"}},
                    "join": {"endorsement": {"authority": "Service"}, "enabled_operator_features": ["SnapshotRead"]},
                }
            },
            "snapshots": {},
        }
        share_snapshots(configuration, CCFVersion.parse(version), [CCFVersion.parse(peer) for peer in peers])
        return configuration

    newest = shared("7.0.22", "7.0.22")
    assert newest["snapshots"]["backup_fetch"]["target_rpc_interface"] == "join"
    assert newest["network"]["rpc_interfaces"]["join"]["enabled_operator_features"] == [
        "SnapshotRead",
        "LedgerChunkRead",
    ]
    assert "enabled_operator_features" not in newest["network"]["rpc_interfaces"]["client"]

    beside_older = shared("7.0.22", "6.0.17")
    assert beside_older["network"]["rpc_interfaces"]["join"]["enabled_operator_features"] == ["SnapshotRead"]


def test_service_data_is_rendered_only_for_start_and_recover() -> None:
    for command in (Command.START, Command.RECOVER):
        file = rendered(command, serviceData={"office": 3})["service_data_json_file"].rpartition("/")[2]
        assert json.loads(config_map(order_of(command, serviceData={"office": 3}))["data"][file]) == {"office": 3}
    assert "service_data_json_file" not in rendered(Command.JOIN, serviceData={"office": 3})


@pytest.mark.parametrize(("release", "option"), [("6.0.28", "--enclave-log-level"), ("7.0.0", "--log-level")])
def test_log_level_option_matches_the_ccf_version(release: str, option: str) -> None:
    assert option in ccf_container(order_of(Command.START, ccfVersion=release))["args"]
    assert supports(CCFVersion.parse(release), Capability.SINGLE_EXECUTABLE) is (option == "--log-level")


def test_spec_values_are_rendered_in_ccf_format() -> None:
    config = rendered(Command.START, "7.0.22", **all_fields("7.0.22"))
    client = config["network"]["rpc_interfaces"]["client"]
    assert client["http_configuration"] == {
        "max_body_size": "2MB",
        "max_header_size": "32KB",
        "max_headers_count": 500,
        "max_request_target_size": "32KB",
    }
    assert config["command"]["start"]["cose_signatures"] == {
        "issuer": "bank.example",
        "subject": "scitt.ccf.signature.v1",
    }
    assert {"dNSName:bank.example", "iPAddress:192.0.2.7"} < set(config["node_certificate"]["subject_alt_names"])
    assert (config["idle_connection_timeout"], config["worker_threads"]) == ("300000ms", 0)
    assert (config["client_connection_timeout"], config["slow_io_logging_threshold"]) == ("5000ms", "1000ms")
    assert config["command"]["start"]["service_configuration"] == {
        "recovery_threshold": 1,
        "maximum_node_certificate_validity_days": 400,
        "maximum_service_certificate_validity_days": 500,
        "recent_cose_proposals_window_size": 50,
    }
    assert config["identity_history_fetch"] == {"max_attempts": 200, "retry_interval": "1000ms"}
    assert config["jwt"] == {"key_refresh_interval": "600000ms", "key_refresh_max_response_size": "2MB"}
    assert config["snapshots"]["time_interval"] == "3600000ms"
    assert "enclave" not in config
    older = rendered(Command.START, "6.0.28", **all_fields("6.0.28"))
    assert older["enclave"] == {"platform": "SNP", "type": "Release"}
    assert "time_interval" not in older["snapshots"]


def _fields(schema: dict[str, Any], path: str = "") -> Iterator[str]:
    """The paths of all fields of a CRD's schema."""
    for name, inner in schema.get("properties", {}).items():
        field = f"{path}.{name}".lstrip(".")
        yield field
        yield from _fields(inner, field)
        yield from _fields(inner.get("items", {}), f"{field}[]")


def _schema_keys(schema: Any, path: str = "") -> Iterator[str]:
    """Yield the leaf keys of the simulator's schema."""
    match schema:
        case Null(inner) | Open(inner):
            yield from _schema_keys(inner, path)
        case MapOf(value):
            yield from _schema_keys(value, f"{path}.*")
        case ListOf(dict(item) | Open(item)):
            yield from _schema_keys(item, f"{path}[]")
        case dict() if schema:
            for key, inner in schema.items():
                yield from _schema_keys(inner, f"{path}.{key.rstrip('!')}".lstrip("."))
        case _:
            yield path


@pytest.mark.parametrize("command", Command)
@pytest.mark.parametrize(
    ("release", "given", "expected"),
    [
        (None, {}, None),
        ("7.0.3", {}, None),
        ("7.0.4", {}, {"retry_interval": "1000ms"}),
        ("7.0.24", {"maxAttempts": 5}, {"retry_interval": "1000ms", "max_attempts": 5}),
        ("7.0.24", {"retryInterval": "100ms"}, {"retry_interval": "100ms"}),
    ],
)
def test_waiting_node_retries_once_a_second_unless_the_spec_sets_an_interval(command, release, given, expected):
    assert rendered(command, release, identityHistoryFetch=given).get("identity_history_fetch") == expected
