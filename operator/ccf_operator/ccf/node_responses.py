"""Immutable data that a CCF node reports about itself and its service.

A field is None or empty if it could not be read. CCF facts §1.1 and §1.2 describe the fields. Like a node ID, a public
key is the lower-case hex SHA-256 of a certificate's DER SubjectPublicKeyInfo. The annotations tell
`response_parsing.parse` how to fill these classes from a JSON response.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Annotated

from pydantic import Field, StrictInt, ValidateAs

from ccf_operator.api.node_status import Command, NodePlatform, UnresponsiveCause
from ccf_operator.ccf.answer_fields import (
    Count,
    Flag,
    IntOrZero,
    OrEmpty,
    OrNone,
    PublicKey,
    TransactionID,
    Word,
    key,
    text_or,
)
from ccf_operator.ccf.states import StartupState
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from ccf_operator.model.txid import TxID


@dataclass(frozen=True)
class NodeState:
    """The response of `/node/state`. `last_signed_seqno` is the newest signature, committed or not."""

    node_id: str
    state: Word
    last_signed_seqno: Count
    startup_seqno: StrictInt
    stop_notice: Flag
    recovery_target_seqno: StrictInt | None = None
    last_recovered_seqno: StrictInt | None = None


@dataclass(frozen=True)
class NetworkInfo:
    """The response of `/node/network`. In `ReadingPublicLedger`, it describes the old service (CCF facts §0.4)."""

    service_status: Word
    service_certificate: str
    service_key: Annotated[PublicKey, key("service_certificate")]
    current_view: OrNone[StrictInt]
    primary_id: OrNone[str]
    recovery_count: Count
    create_tx_id: Annotated[OrNone[TransactionID], key("current_service_create_txid")]


@dataclass(frozen=True)
class _Interface:
    published_address: str


_PublishedAddress = Annotated[str, ValidateAs(_Interface, lambda interface: interface.published_address)]


@dataclass(frozen=True)
class NodeRow:
    """A row of `/node/network/nodes`; `published` maps interface name to `host:port`."""

    node_id: str
    status: str
    primary: Flag
    published: Annotated[OrEmpty[_PublishedAddress], key("rpc_interfaces")] = field(default_factory=dict)

    @property
    def host(self) -> str:
        """The published host name or IP address, without the port."""
        return next((address.rpartition(":")[0] for address in self.published.values()), "")

    @property
    def node_name(self) -> str:
        """The first label of the published host name. For the operator's nodes, this is the name of the pod."""
        return next((address.partition(".")[0] for address in self.published.values()), "")


@dataclass(frozen=True)
class ConsensusConfig:
    """An active consensus configuration, which may not be committed yet."""

    seqno: Annotated[Count, key("idx")]
    reconfiguration_id: Annotated[IntOrZero, key("rid")]
    """CCF's ID for this configuration change. It appears in `kubectl ccf report`, and no decision depends on it."""
    nodes: Annotated[frozenset[str], ValidateAs(dict, frozenset)]


@dataclass(frozen=True)
class Ack:
    """The last acknowledgement that the primary received from a peer. Backups report 0."""

    seqno: StrictInt
    last_received_ms: StrictInt


@dataclass(frozen=True)
class ConsensusDetails:
    """The response of `/node/consensus`. More than one config means that a reconfiguration is not committed yet."""

    configs: tuple[ConsensusConfig, ...]
    acks: OrEmpty[Ack]
    membership: Annotated[str, key("membership_state")]
    leadership: Annotated[str, key("leadership_state"), Field(default="None"), text_or("None")]
    primary_id: OrNone[str]
    view: Annotated[StrictInt, key("current_view")]
    retirement_phase: str | None = None


@dataclass(frozen=True)
class Sessions:
    """The open connections of one interface, from `/node/metrics`."""

    active: Count
    soft_cap: Count

    @property
    def is_full(self) -> bool:
        """Whether a new connection is refused. The hard limit is higher, and changes only how (CCF facts §1)."""
        return self.active >= self.soft_cap


@dataclass(frozen=True)
class ConnectionFailure:
    """The reason why a node did not respond. `words` is a short phrase for users."""

    cause: UnresponsiveCause
    words: str


_STATE_BEFORE_SERVICE = {
    Command.START: StartupState.INITIALIZED,
    Command.JOIN: StartupState.PENDING,
    Command.RECOVER: StartupState.READING_PUBLIC_LEDGER,
}
"""The state of a node until it is part of a service, by the command that started it."""


@dataclass(frozen=True)
class NodeAnswers:
    """The result of one poll of one node.

    `reached` is true if a peer proved `node_id` over TLS. `impostor` is true if a peer proved an unexpected node ID, in
    which case no request was sent. The two `certificate_` fields describe the certificate that the peer presented.

    `awaited` is true if the missing data may still arrive: it was requested, and the node's timeout has not expired.
    The timeout runs from the node's last response, or from the first request if there has been no response.

    `problem` explains why data is missing, and is empty if the poll is complete. `silence` explains why there was no
    response at all. It is None if the node responded or the cause is not known yet.
    """

    reached: bool = False
    problem: str = ""
    node_id: str | None = None
    impostor: bool = False
    certificate_valid_from: datetime | None = None
    certificate_expires_at: datetime | None = None
    state: NodeState | None = None
    network: NetworkInfo | None = None
    nodes: tuple[NodeRow, ...] = ()
    consensus: ConsensusDetails | None = None
    commit: TxID | None = None
    ready_app: bool | None = None
    ready_gov: bool | None = None
    previous_identity: str | None = None
    previous_identity_key: str | None = None
    removable: frozenset[str] = frozenset()
    version: str | None = None
    platform: NodePlatform | None = None
    """The platform in the node's attestation report. A poll reads it only on request."""
    sessions: Mapping[str, Sessions] = field(default_factory=dict)
    """The connections by interface name. It is empty if the application is not ready or the metrics are missing."""
    silence: ConnectionFailure | None = None
    awaited: bool = False
    store_not_ready: bool = False
    """Whether the node answered `/node/state` with 503 FrontendNotOpen. From CCF 7.0.11, a joiner does so until it is
    trusted and has installed its snapshot, and a Recover node until it has replayed the public ledger."""
    has_no_consensus: bool = False
    """Whether the node answered `/node/consensus` with 404. A missing answer leaves this false."""
    unusable: tuple[UnusableAnswer, ...] = ()
    """Every error response and unreadable body of this poll, including those that are normal for a starting node."""

    def startup_state(self, command: Command | None) -> str | None:
        """Return the node's startup state on any CCF release, or None if the answers do not show it.

        `command` is the command that the node was started with, or None if that is unknown. Use this method instead of
        `state.state` for a node that may not be in a service yet.

        From CCF 7.0.11, a starting node does not report its state (see `store_not_ready`), so the state is inferred
        from `command`. This also requires `has_no_consensus`. A joiner that is already trusted has consensus while it
        installs its snapshot. Its store is not ready, but it is no longer Pending.
        """
        if self.state is not None:
            return self.state.state
        if command is not None and self.store_not_ready and self.has_no_consensus and self.network is None:
            return _STATE_BEFORE_SERVICE[command]
        return None

    @property
    def node_table(self) -> Mapping[str, str] | None:
        """The status of each row by node ID, or None if the table was not read. A service's table is never empty."""
        return {row.node_id: row.status for row in self.nodes} or None

    @property
    def may_still_answer(self) -> bool:
        """Whether the node's consensus state may still arrive. The operator takes no destructive action until then."""
        return self.awaited and self.consensus is None
