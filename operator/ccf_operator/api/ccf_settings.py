"""These models define the fields of a CCFNetwork's spec that become the configuration of its CCF nodes."""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated, Literal

from pydantic import Field, StringConstraints

from ccf_operator.api.base import ApiModel
from ccf_operator.api.pod_additions import Port, PortName
from ccf_operator.model.durations import Duration

DATA_SIZE_PATTERN = r"^[1-9][0-9]*(B|KB|MB|GB)$"

DataSize = Annotated[str, StringConstraints(pattern=DATA_SIZE_PATTERN, max_length=16)]
"""A size in CCF's format, such as `5MB`."""

FilePath = Annotated[str, StringConstraints(min_length=1, max_length=4096)]
"""A path in a node's container."""

_LABEL = "[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?"
_PORT = "([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])"
ADDRESS_PATTERN = f"^({_LABEL}[.])*{_LABEL}:{_PORT}$"
Address = Annotated[str, StringConstraints(pattern=ADDRESS_PATTERN, max_length=259)]
"""A DNS name or an IPv4 address, with a port."""


class LogLevel(StrEnum):
    """The log levels of a CCF node."""

    TRACE = "Trace"
    DEBUG = "Debug"
    INFO = "Info"
    FAIL = "Fail"
    FATAL = "Fatal"


class LogFormat(StrEnum):
    """The log formats of a CCF node."""

    TEXT = "Text"
    JSON = "Json"


class HttpConfiguration(ApiModel):
    """Size limits for HTTP requests. CCF disconnects a client that exceeds them."""

    max_body_size: DataSize | None = Field(
        default=None, description="Maximum size of a request body. CCF's default is 1MB."
    )
    max_header_size: DataSize | None = Field(
        default=None, description="Maximum size of one request header. CCF's default is 16KB."
    )
    max_headers_count: int | None = Field(
        default=None, ge=1, le=100_000, description="Maximum number of headers in one request. CCF's default is 256."
    )
    max_request_target_size: DataSize | None = Field(
        default=None,
        description="Maximum size of a request's path and query. CCF's default is 16KB. Requires CCF 7.0.16 or later.",
    )


class Redirections(ApiModel):
    """The addresses to which a node redirects the requests that it cannot handle in its role."""

    primary_address: Address | None = Field(
        default=None,
        description="`HOST:PORT` that leads only to the primary. If absent, redirects use the primary's own DNS name.",
    )
    backup_address: Address | None = Field(
        default=None,
        description="`HOST:PORT` for endpoints that require a backup node. If absent, redirects use the DNS name of a "
        "random backup node.",
    )


class ClientInterface(ApiModel):
    """Settings of the interface that clients and members use."""

    max_open_sessions_soft: int | None = Field(
        default=None,
        ge=1,
        le=1_000_000,
        description="Number of open sessions at which a node responds to new sessions with HTTP 503. CCF's default is "
        "1000.",
    )
    max_open_sessions_hard: int | None = Field(
        default=None,
        ge=2,
        le=1_000_000,
        description="Number of open sessions at which a node closes new connections. It must be greater than "
        "maxOpenSessionsSoft. CCF's default is 1010.",
    )
    forwarding_timeout_ms: int | None = Field(
        default=None,
        ge=1,
        le=3_600_000,
        description="Time in milliseconds that a backup node waits for the primary to respond to a forwarded request. "
        "CCF's default is 3000.",
    )
    redirections: Redirections | None = Field(
        default=None,
        description="If set, even to `{}`, a backup node responds to writes with HTTP 307 instead of forwarding them "
        "to the primary.",
    )
    http_configuration: HttpConfiguration | None = Field(
        default=None, description="Size limits for HTTP requests. CCF disconnects a client that exceeds them."
    )


class Endorsement(ApiModel):
    """The issuer of an interface's TLS certificate."""

    authority: Literal["Service", "Node"] = Field(description="Service, or Node for a self-signed certificate.")


class ExtraInterface(ClientInterface):
    """An additional RPC interface."""

    name: PortName = Field(description="Name of the interface and of its port.")
    port: Port = Field(description="Port of the pods and of the Services.")
    endorsement: Endorsement | None = Field(
        default=None, description="Issuer of the TLS certificate. Defaults to the service."
    )
    accepted_endpoints: list[Annotated[str, StringConstraints(max_length=256)]] | None = Field(
        default=None,
        min_length=1,
        max_length=16,
        description="Regular expressions for the paths to serve, such as `/node/.*`. Defaults to all paths.",
    )


class ServiceConfiguration(ApiModel):
    """Limits that the service starts with and stores in its ledger."""

    maximum_node_certificate_validity_days: int | None = Field(
        default=None,
        ge=1,
        le=3650,
        description="Maximum validity period of a node certificate, in days. CCF's default is 365.",
    )
    maximum_service_certificate_validity_days: int | None = Field(
        default=None,
        ge=1,
        le=3650,
        description="Maximum validity period of the service certificate, in days. CCF's default is 365.",
    )
    recent_cose_proposals_window_size: int | None = Field(
        default=None,
        ge=1,
        le=10_000,
        description="Number of recent proposals that CCF remembers in order to reject replays. CCF's default is 100.",
    )


class CoseSignatures(ApiModel):
    """The CWT claims in the ledger's COSE signatures."""

    issuer: Annotated[str, StringConstraints(min_length=1, max_length=1024)] = Field(
        description="Issuer claim (`iss`), which identifies the signer."
    )
    subject: Annotated[str, StringConstraints(min_length=1, max_length=1024)] = Field(
        description="Subject claim (`sub`), which identifies what is signed."
    )


class EndorsementsServer(ApiModel):
    """A server from which a node fetches the endorsements of its hardware."""

    type: Literal["Azure", "AMD", "THIM"] = Field(description="Type of the endorsements server.")
    url: Annotated[str, StringConstraints(min_length=1, max_length=1024)] | None = Field(
        default=None, description="URL of the server. CCF has a default for each type."
    )
    max_retries_count: int | None = Field(
        default=None, ge=0, le=1000, description="Maximum number of times that a node retries a request to this server."
    )


class Attestation(ApiModel):
    """Settings for attestation on AMD SEV-SNP. Paths are in the container and can contain environment variables."""

    snp_security_policy_file: FilePath | None = Field(
        default=None, description="Path of the file that holds the container's security policy."
    )
    snp_uvm_endorsements_file: FilePath | None = Field(
        default=None,
        description="Path of the file that holds the endorsements of the utility VM, as a base64-encoded COSE Sign1 "
        "message.",
    )
    snp_endorsements_file: FilePath | None = Field(
        default=None,
        description="Path of the file that holds the hardware endorsements. CCF tries this file before "
        "snpEndorsementsServers.",
    )
    snp_endorsements_servers: list[EndorsementsServer] = Field(
        default_factory=list,
        max_length=16,
        description="Servers from which a node fetches the hardware endorsements. They are tried in order.",
    )
    host_data_transparent_statement_path: FilePath | None = Field(
        default=None,
        description="Path of a transparent statement (SCITT) about the host data, which a node presents when it "
        "joins. Requires CCF 7.0.0 or later.",
    )


class Enclave(ApiModel):
    """The platform that a CCF 6 image was built for. CCF 7 detects the platform automatically."""

    platform: Literal["SNP", "Virtual"] = Field(
        default="Virtual",
        description="Platform that the image was built for. Use SNP on AMD SEV-SNP. Virtual provides no "
        "confidentiality, so use it only for tests.",
    )


class Memory(ApiModel):
    """Size limits inside a node. CCF 7.0.19 deprecates these keys, but every release of 7.0 accepts them."""

    circuit_size: DataSize | None = Field(
        default=None,
        description="From CCF 7.0.19, the amount of unwritten ledger data at which a node rejects requests and "
        "entries. The default is an eighth of the node's memory limit, between 16MB and 256MB. It is 128MB without a "
        "limit, and 16MB while `nodes` is 1. In older releases, the size of the ring buffer, which must be a power of "
        "two, and defaults to 16MB.",
    )
    max_msg_size: DataSize | None = Field(
        default=None,
        description="Maximum size of one ledger read and of one message between nodes. The default is 64MB, but from "
        "CCF 7.0.19 it is 4GB for messages. A lower value can keep a node from catching up across large values.",
    )
    max_fragment_size: DataSize | None = Field(
        default=None,
        description="Maximum size of one fragment of a message. CCF's default is 256KB. Ignored from CCF 7.0.19.",
    )


class IdentityHistoryFetch(ApiModel):
    """How a node fetches the identities of previous services after it joins. It needs them for their receipts."""

    max_attempts: int | None = Field(
        default=None, ge=1, le=1_000_000, description="Maximum number of attempts. CCF's default is 100."
    )
    retry_interval: Duration | None = Field(
        default=None,
        description="Time between attempts. A node logs each attempt while it waits for the members, so the operator "
        "uses 1s instead of CCF's default of 100ms.",
    )


class Jwt(ApiModel):
    """Settings for issuers of JSON Web Tokens."""

    key_refresh_interval: Duration | None = Field(
        default=None,
        description="How often CCF fetches the keys of issuers that have auto-refresh enabled. CCF's default is 30 "
        "minutes.",
    )
    key_refresh_max_response_size: DataSize | None = Field(
        default=None,
        description="Maximum size of an issuer's response. CCF's default is 1MB. Requires CCF 7.0.7 or later.",
    )


class Consensus(ApiModel):
    """Settings of the consensus protocol. All nodes use the same values."""

    message_timeout: Duration = Field(
        default=Duration("100ms"), description="Maximum interval between messages from the primary to each backup node."
    )
    election_timeout: Duration = Field(
        default=Duration("5000ms"),
        description="How long a backup node waits without a message from the primary before it starts an election. It "
        "must be longer than messageTimeout.",
    )
    max_uncommitted_tx_count: int | None = Field(
        default=None,
        ge=0,
        le=1_000_000_000,
        description="Number of uncommitted transactions at which a node rejects requests. 0 means no limit. "
        "The default is 10000, or 400 for a `Synchronous` node of CCF 7.0.19 or later.",
    )


class Ledger(ApiModel):
    """Settings of the ledger files. All nodes use the same values."""

    chunk_size: DataSize = Field(default="5MB", description="Size at which CCF starts a new ledger file.")
    max_transaction_size: DataSize | None = Field(
        default=None,
        description="Maximum size of one transaction. It must not exceed `memory.maxMsgSize`, and before CCF 7.0.19 "
        "it must be at least 2KB smaller. CCF's default is 32MB. Requires CCF 7.0.13 or later.",
    )


class Snapshots(ApiModel):
    """Settings of CCF snapshots. A node that starts from a snapshot does not replay or copy the ledger before it."""

    tx_count: int = Field(
        default=10_000,
        ge=10,
        le=1_000_000_000,
        description="Maximum number of transactions between two snapshots. If transactions are large, the operator "
        "requests additional snapshots when it can. A node starts from a snapshot only if that skips at least this "
        "many transactions, or half of a ledger of 64 MiB or more.",
    )
    time_interval: Duration | None = Field(
        default=None,
        description="Maximum time that a committed transaction waits for a snapshot. If absent, time does not trigger "
        "snapshots. CCF normally creates these snapshots. The operator requests them instead if CCF is older than "
        "7.0.0, if its version is unknown, or if the nodes were created before this field changed. It does so only "
        "after 20 transactions since the last snapshot. Before CCF 7.0.0, this requires `governance.operatorMember`.",
    )
    keep: int = Field(
        default=3,
        ge=1,
        le=1000,
        description="Number of snapshots to keep for each node, in addition to the newest verified one. Scrubbing "
        "deletes older snapshots, and those that previous nodes left on the volume, unless a recovery may need their "
        "ledgers. A node of CCF 7 also deletes its oldest snapshots, but keeps at least three. It uses the value with "
        "which it was created, so a higher value applies only to new nodes.",
    )


class LedgerSignatures(ApiModel):
    """How often the primary signs the ledger. A transaction commits only after a signature follows it."""

    tx_count: int = Field(
        default=5000,
        ge=1,
        le=1_000_000,
        description="Maximum number of transactions between two signatures. A node also signs at least four times "
        "within `consensus.maxUncommittedTxCount`, if you or the operator set that limit.",
    )
    delay: Duration = Field(
        default=Duration("1000ms"), description="Maximum time between a transaction and the next signature."
    )
