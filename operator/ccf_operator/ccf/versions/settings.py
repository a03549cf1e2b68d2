"""Maps each key of a node's configuration to its source, which is a spec field or the operator.

`docs/reference/ccf-configuration.md` is generated from these tables.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import timedelta
from enum import StrEnum
from typing import Any, Final

from ccf_operator.api.owned_keys import HTTP, INTERFACE
from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.ccf.versions.capabilities import Capability, supports
from ccf_operator.ccf.versions.configuration_keys import releases_of
from ccf_operator.ccf.versions.releases import ASSUMED, support
from ccf_operator.ccf.versions.version import CCFVersion

FIELDS: Final[Mapping[str, str]] = {
    f"{INTERFACE}.max_open_sessions_soft": "clientInterface.maxOpenSessionsSoft",
    f"{INTERFACE}.max_open_sessions_hard": "clientInterface.maxOpenSessionsHard",
    f"{INTERFACE}.forwarding_timeout_ms": "clientInterface.forwardingTimeoutMs",
    f"{INTERFACE}.redirections.to_primary.kind": "clientInterface.redirections.primaryAddress",
    f"{INTERFACE}.redirections.to_primary.target": "clientInterface.redirections.primaryAddress",
    f"{INTERFACE}.redirections.to_backup.kind": "clientInterface.redirections.backupAddress",
    f"{INTERFACE}.redirections.to_backup.target": "clientInterface.redirections.backupAddress",
    f"{HTTP}.max_body_size": "clientInterface.httpConfiguration.maxBodySize",
    f"{HTTP}.max_header_size": "clientInterface.httpConfiguration.maxHeaderSize",
    f"{HTTP}.max_headers_count": "clientInterface.httpConfiguration.maxHeadersCount",
    f"{HTTP}.max_request_target_size": "clientInterface.httpConfiguration.maxRequestTargetSize",
    "command.start.members[].certificate_file": "members[].certificate",
    "command.start.members[].encryption_public_key_file": "members[].encryptionPublicKey",
    "command.start.members[].data_json_file": "members[].data",
    "command.start.members[].recovery_role": "members[].recoveryRole",
    "command.start.constitution_files": "constitution",
    "command.start.service_configuration.recovery_threshold": "recoveryThreshold",
    **{
        f"command.start.service_configuration.{key}": f"serviceConfiguration.{field}"
        for key, field in {
            "maximum_node_certificate_validity_days": "maximumNodeCertificateValidityDays",
            "maximum_service_certificate_validity_days": "maximumServiceCertificateValidityDays",
            "recent_cose_proposals_window_size": "recentCoseProposalsWindowSize",
        }.items()
    },
    "command.start.service_subject_name": "serviceSubjectName",
    "command.start.cose_signatures.issuer": "coseSignatures.issuer",
    "command.start.cose_signatures.subject": "coseSignatures.subject",
    "command.start.initial_service_certificate_validity_days": "certificates.serviceValidityDays",
    "command.recover.initial_service_certificate_validity_days": "certificates.serviceValidityDays",
    "command.join.host_data_transparent_statement_path": "attestation.hostDataTransparentStatementPath",
    "node_certificate.subject_name": "certificates.subjectName",
    "node_certificate.subject_alt_names": "certificates.subjectAltNames",
    "node_certificate.curve_id": "certificates.curveId",
    "node_certificate.initial_validity_days": "certificates.nodeValidityDays",
    "attestation.snp_security_policy_file": "attestation.snpSecurityPolicyFile",
    "attestation.snp_uvm_endorsements_file": "attestation.snpUvmEndorsementsFile",
    "attestation.snp_endorsements_file": "attestation.snpEndorsementsFile",
    "attestation.snp_endorsements_servers[].type": "attestation.snpEndorsementsServers[].type",
    "attestation.snp_endorsements_servers[].url": "attestation.snpEndorsementsServers[].url",
    "attestation.snp_endorsements_servers[].max_retries_count": "attestation.snpEndorsementsServers[].maxRetriesCount",
    "service_data_json_file": "serviceData",
    "ledger.chunk_size": "ledger.chunkSize",
    "ledger.max_transaction_size": "ledger.maxTransactionSize",
    "snapshots.tx_count": "snapshots.txCount",
    "snapshots.time_interval": "snapshots.timeInterval",
    "consensus.message_timeout": "consensus.messageTimeout",
    "consensus.election_timeout": "consensus.electionTimeout",
    "consensus.max_uncommitted_tx_count": "consensus.maxUncommittedTxCount",
    "ledger_signatures.tx_count": "ledgerSignatures.txCount",
    "ledger_signatures.delay": "ledgerSignatures.delay",
    "jwt.key_refresh_interval": "jwt.keyRefreshInterval",
    "jwt.key_refresh_max_response_size": "jwt.keyRefreshMaxResponseSize",
    "logging.format": "logFormat",
    "client_connection_timeout": "clientConnectionTimeout",
    "tick_interval": "tickInterval",
    "slow_io_logging_threshold": "slowIoLoggingThreshold",
    "node_to_node_message_limit": "nodeToNodeMessageLimit",
    "identity_history_fetch.max_attempts": "identityHistoryFetch.maxAttempts",
    "identity_history_fetch.retry_interval": "identityHistoryFetch.retryInterval",
    "idle_connection_timeout": "idleConnectionTimeout",
    "ignore_first_sigterm": "ignoreFirstSigterm",
    "worker_threads": "workerThreads",
    "memory.circuit_size": "memory.circuitSize",
    "memory.max_msg_size": "memory.maxMsgSize",
    "memory.max_fragment_size": "memory.maxFragmentSize",
    "historical_cache_soft_limit": "historicalCacheSoftLimit",
    "enclave.platform": "enclave.platform",
}
"""The spec field that sets each configuration key."""


class Objection(StrEnum):
    """The reason why a CCF version cannot apply a spec field."""

    UNKNOWN = "Unknown"
    """The version does not know the key."""
    LARGER_THAN_MESSAGES = "LargerThanMessages"
    """A transaction must fit in a message between CCF's threads. Otherwise, nodes do not start."""
    ZERO = "Zero"
    """Nodes do not start if the duration is zero. The CRDs up to 0.10.0 accepted that value."""


@dataclass(frozen=True)
class UnsupportedSetting:
    """A spec field that a CCF version cannot apply."""

    field: str
    """The path of the field, such as `ledger.maxTransactionSize`."""
    version: CCFVersion
    objection: Objection
    since: CCFVersion | None = None
    """The first release of the same major version that knows the key; None if none does."""

    def __str__(self) -> str:
        """Describe the problem and how to fix it, in complete sentences."""
        if self.objection is Objection.LARGER_THAN_MESSAGES:
            overhead = _read_overhead(self.version)
            rule = f"be at least {overhead} bytes less than" if overhead else "not exceed"
            return f"spec.{self.field} must {rule} spec.memory.maxMsgSize. Lower the first value or raise the second."
        if self.objection is Objection.ZERO:
            return f"CCF {self.version} requires spec.{self.field} to be at least 1ms. Raise or remove the field."
        if self.since is None:
            return f"CCF {self.version} does not support spec.{self.field}. Remove the field."
        known = f"requires CCF {self.since} or later, but the image contains {self.version}"
        return f"spec.{self.field} {known}. Remove the field or use a newer image."


_DONE_BY_OPERATOR: Final = frozenset({"snapshots.timeInterval"})
"""The fields that the operator implements itself if the CCF version lacks the key."""


def unsupported_settings(spec: CCFNetworkSpec, version: CCFVersion) -> tuple[UnsupportedSetting, ...]:
    """Return the spec fields that this version cannot apply, in the order of `FIELDS`.

    A field that is set to its default counts as unset, as it does when the operator computes a revision.
    """
    given = spec.model_dump(mode="json", by_alias=True, exclude_none=True, exclude_defaults=True)
    fields = list(FIELDS.items())
    for index, interface in enumerate(given.get("extraInterfaces", ())):
        place = f"extraInterfaces[{index}]"
        given[place] = interface
        fields += [(key, field.replace("clientInterface", place)) for key, field in FIELDS.items() if INTERFACE in key]
    unknown = (
        UnsupportedSetting(field, version, Objection.UNKNOWN, releases_of(key).first_of(version.major))
        for key, field in fields
        if field not in _DONE_BY_OPERATOR and version not in releases_of(key) and _is_given(given, field)
    )
    return (*unknown, *_too_large(spec, version), *_zero_timeout(spec, version))


def version_problem(spec: CCFNetworkSpec, version: CCFVersion | None) -> str | None:
    """Return why the operator starts no node with this spec and CCF version, or None if it does."""
    if version is not None and not support(version).runs:
        return f"The operator does not support CCF {version}. Use an image with a supported version."
    if unsupported := unsupported_settings(spec, version or ASSUMED):
        assumed = f" The operator assumes that the image has CCF {ASSUMED} until you set spec.ccfVersion."
        return " ".join(map(str, unsupported)) + (assumed if version is None else "")
    return None


def _too_large(spec: CCFNetworkSpec, version: CCFVersion) -> tuple[UnsupportedSetting, ...]:
    transaction, message = spec.ledger.max_transaction_size or "32MB", spec.memory.max_msg_size or "64MB"
    fits = _size(transaction) + _read_overhead(version) <= _size(message)
    if fits or not supports(version, Capability.TRANSACTION_SIZE_LIMIT):
        return ()
    return (UnsupportedSetting("ledger.maxTransactionSize", version, Objection.LARGER_THAN_MESSAGES),)


def _zero_timeout(spec: CCFNetworkSpec, version: CCFVersion) -> tuple[UnsupportedSetting, ...]:
    is_zero = spec.client_connection_timeout == timedelta(0)
    if is_zero and supports(version, Capability.ZERO_CONNECTION_TIMEOUT_REFUSED):
        return (UnsupportedSetting("clientConnectionTimeout", version, Objection.ZERO),)
    return ()


def _read_overhead(version: CCFVersion) -> int:
    """Return the bytes of a message that are not available for the ledger entry in it."""
    return 0 if supports(version, Capability.SEPARATE_SIZE_LIMITS) else 2048


def _is_given(spec: Mapping[str, Any], field: str) -> bool:
    value: Any = spec
    for name in field.split("."):
        if not isinstance(value, Mapping) or name not in value:
            return False
        value = value[name]
    return True


_UNITS: Final = {"B": 1, "KB": 1024, "MB": 1024**2, "GB": 1024**3}


def _size(text: str) -> int:
    """Convert a CCF size string, such as `5MB`, to bytes."""
    number = text.rstrip("BKMG")
    return int(number) * _UNITS[text.removeprefix(number)]
