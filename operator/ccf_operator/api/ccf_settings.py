"""The part of a CCFNetwork's spec that becomes the configuration of its CCF nodes."""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated, Literal

from pydantic import Field, StringConstraints

from ccf_operator.api.base import ApiModel
from ccf_operator.model.durations import Duration

DATA_SIZE_PATTERN = r"^[1-9][0-9]*(B|KB|MB|GB)$"

DataSize = Annotated[str, StringConstraints(pattern=DATA_SIZE_PATTERN, max_length=16)]
"""A size in CCF's words, such as `5MB`."""

FilePath = Annotated[str, StringConstraints(min_length=1, max_length=4096)]
"""A path in a node's container."""


class LogLevel(StrEnum):
    """How much a CCF node logs, in CCF's words."""

    TRACE = "Trace"
    DEBUG = "Debug"
    INFO = "Info"
    FAIL = "Fail"
    FATAL = "Fatal"


class LogFormat(StrEnum):
    """How a CCF node logs, in CCF's words."""

    TEXT = "Text"
    JSON = "Json"


class HttpConfiguration(ApiModel):
    """Limits of HTTP requests. A client that sends more is cut off."""

    max_body_size: DataSize | None = Field(default=None, description="Size of a request's body; CCF's default is 1MB.")
    max_header_size: DataSize | None = Field(default=None, description="Size of one header; CCF's default is 16KB.")
    max_headers_count: int | None = Field(
        default=None, ge=1, le=100_000, description="Headers of one request; CCF's default is 256."
    )
    max_request_target_size: DataSize | None = Field(
        default=None, description="Size of a request's path and query; CCF's default is 16KB. From CCF 7.0.16 on."
    )


class ClientInterface(ApiModel):
    """The interface that clients and members use."""

    max_open_sessions_soft: int | None = Field(
        default=None, ge=1, le=1_000_000, description="Sessions from which on requests get 503; CCF's default is 1000."
    )
    max_open_sessions_hard: int | None = Field(
        default=None,
        ge=2,
        le=1_000_000,
        description="Sessions from which on new ones are cut off: more than the soft limit; CCF's default is 1010.",
    )
    forwarding_timeout_ms: int | None = Field(
        default=None,
        ge=1,
        le=3_600_000,
        description="Milliseconds that a backup waits for the primary's answer to a request; CCF's default is 3000.",
    )
    http_configuration: HttpConfiguration | None = Field(default=None, description="Limits of HTTP requests.")


class ServiceConfiguration(ApiModel):
    """What the service begins with, and keeps in its ledger."""

    maximum_node_certificate_validity_days: int | None = Field(
        default=None, ge=1, le=3650, description="Longest validity of a node's certificate; CCF's default is 365."
    )
    maximum_service_certificate_validity_days: int | None = Field(
        default=None, ge=1, le=3650, description="Longest validity of the service certificate; CCF's default is 365."
    )
    recent_cose_proposals_window_size: int | None = Field(
        default=None,
        ge=1,
        le=10_000,
        description="How many proposals are remembered, so that none is taken twice; CCF's default is 100.",
    )


class CoseSignatures(ApiModel):
    """Claims (CWT) of the COSE signatures in the ledger."""

    issuer: Annotated[str, StringConstraints(min_length=1, max_length=1024)] = Field(description="Who signs.")
    subject: Annotated[str, StringConstraints(min_length=1, max_length=1024)] = Field(description="What is signed.")


class EndorsementsServer(ApiModel):
    """Where a node gets the endorsements of its hardware."""

    type: Literal["Azure", "AMD", "THIM"] = Field(description="Kind of server.")
    url: Annotated[str, StringConstraints(min_length=1, max_length=1024)] | None = Field(
        default=None, description="Its address; CCF has one for each kind."
    )
    max_retries_count: int | None = Field(default=None, ge=0, le=1000, description="How often it is asked again.")


class Attestation(ApiModel):
    """What a node needs to attest itself on AMD SEV-SNP. Paths are in the container, and may contain variables."""

    snp_security_policy_file: FilePath | None = Field(default=None, description="The container's security policy.")
    snp_uvm_endorsements_file: FilePath | None = Field(
        default=None, description="Endorsements of the utility VM, a COSE Sign1 in base64."
    )
    snp_endorsements_file: FilePath | None = Field(
        default=None, description="Endorsements of the hardware; used before those of the servers."
    )
    snp_endorsements_servers: list[EndorsementsServer] = Field(
        default_factory=list, max_length=16, description="Servers that have endorsements, asked in this order."
    )
    host_data_transparent_statement_path: FilePath | None = Field(
        default=None,
        description="A transparent statement (SCITT) about the host data, by which a node may join. From CCF 7.0.0 on.",
    )


class Enclave(ApiModel):
    """What an image of CCF 6 was built for; one of CCF 7 finds that out by itself."""

    platform: Literal["SNP", "Virtual"] = Field(
        default="Virtual", description="SNP on AMD SEV-SNP. Virtual protects nothing: for tests."
    )


class Memory(ApiModel):
    """Size limits inside a node. CCF 7.0.19 deprecates these keys, but every release of 7.0 accepts them."""

    circuit_size: DataSize | None = Field(
        default=None,
        description="From CCF 7.0.19, the amount of unwritten ledger data at which a node rejects requests. "
        "In older releases, the size of the ring buffer, which must be a power of two. CCF's default is 16MB.",
    )
    max_msg_size: DataSize | None = Field(
        default=None,
        description="Maximum size of one ledger read and of one message between nodes. CCF's default is 64MB.",
    )
    max_fragment_size: DataSize | None = Field(
        default=None,
        description="Maximum size of one fragment of a message. CCF's default is 256KB. Ignored from CCF 7.0.19.",
    )


class IdentityHistoryFetch(ApiModel):
    """How a node that has joined finds the identities of earlier services, without which it has no receipts of them."""

    max_attempts: int | None = Field(default=None, ge=1, le=1_000_000, description="Tries; CCF's default is 100.")
    retry_interval: Duration | None = Field(default=None, description="Time between two; CCF's default is 100ms.")


class Jwt(ApiModel):
    """Issuers of JSON Web Tokens."""

    key_refresh_interval: Duration | None = Field(
        default=None,
        description="How often the keys of issuers with auto-refresh are fetched; CCF's default is 30 minutes.",
    )
    key_refresh_max_response_size: DataSize | None = Field(
        default=None, description="Size of an issuer's answer; CCF's default is 1MB. From CCF 7.0.7 on."
    )


class Consensus(ApiModel):
    """Times of the consensus protocol, the same on every node."""

    message_timeout: Duration = Field(default=Duration("100ms"), description="How often the primary is heard from.")
    election_timeout: Duration = Field(
        default=Duration("5000ms"), description="After how long without the primary a backup stands for election."
    )
    max_uncommitted_tx_count: int | None = Field(
        default=None,
        ge=0,
        le=1_000_000_000,
        description="Uncommitted transactions from which on the primary refuses more, 0 for none; CCF's default is "
        "10000.",
    )


class Ledger(ApiModel):
    """The files of the ledger, the same on every node."""

    chunk_size: DataSize = Field(default="5MB", description="Size after which a new ledger file is begun.")
    max_transaction_size: DataSize | None = Field(
        default=None,
        description="Maximum size of one transaction. It must not exceed `memory.maxMsgSize`, and before CCF 7.0.19 it "
        "must be at least 2KB smaller. CCF's default is 32MB. From CCF 7.0.13 on.",
    )


class Snapshots(ApiModel):
    """Snapshots of the service's state, from which nodes start without reading or copying the ledger before them."""

    tx_count: int = Field(
        default=10_000,
        ge=10,
        le=1_000_000_000,
        description="Most transactions between two snapshots; where entries are large the operator has more made, if "
        "it can. Nodes start from one that spares them at least so many, or half of a ledger of 64 MiB or more.",
    )
    time_interval: Duration | None = Field(
        default=None,
        description="How long what is committed may wait for a snapshot. Before CCF 7.0.0, where the version is not "
        "known, and of nodes that are older than a change of this, the operator has it made; before 7.0.0 that takes "
        "`governance.operatorMember`. The operator waits for 20 transactions since the last. Absent: none is "
        "made by time.",
    )
    keep: int = Field(
        default=3,
        ge=1,
        le=1000,
        description="How many of a node's snapshots stay; older ones go when it is scrubbed, also those that earlier "
        "nodes have left on its volume, unless a recovery may need their ledgers. So all stay with "
        "`storage.scrubInterval: 0s`, and on `ReadWriteOncePod` volumes.",
    )


class LedgerSignatures(ApiModel):
    """When the ledger is signed; nothing commits before a signature."""

    tx_count: int = Field(default=5000, ge=1, le=1_000_000, description="Transactions between two signatures.")
    delay: Duration = Field(
        default=Duration("1000ms"), description="Longest time between a transaction and its signature."
    )
