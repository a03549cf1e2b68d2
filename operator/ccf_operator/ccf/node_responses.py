"""What a CCF node says of itself and its service: frozen data, None or empty where nothing was obtained.

Shapes and meanings: CCF facts §1.1 and §1.2. Public keys are the lower-case hex SHA-256 of the DER
SubjectPublicKeyInfo of a certificate, as node ids are.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime

from ccf_operator.api.node_status import Command, SilenceCause
from ccf_operator.ccf.states import StartupState
from ccf_operator.ccf.unusable_answer import UnusableAnswer
from ccf_operator.model.txid import TxID


@dataclass(frozen=True)
class NodeState:
    """`/node/state`. `last_signed_seqno` is the newest signature present, committed or not."""

    node_id: str
    state: str
    last_signed_seqno: int
    startup_seqno: int
    stop_notice: bool
    recovery_target_seqno: int | None = None
    last_recovered_seqno: int | None = None


@dataclass(frozen=True)
class NetworkInfo:
    """`/node/network`. A node in `ReadingPublicLedger` gives the old service's values (CCF facts §0.4)."""

    service_status: str
    service_certificate: str
    service_key: str
    current_view: int | None
    primary_id: str | None
    recovery_count: int
    create_tx_id: TxID | None


@dataclass(frozen=True)
class NodeRow:
    """A row of `/node/network/nodes`; `published` maps interface name to `host:port`."""

    node_id: str
    status: str
    primary: bool
    published: Mapping[str, str] = field(default_factory=dict)

    @property
    def node_name(self) -> str:
        """The first label of the published host name. For the operator's nodes, this is the name of the pod."""
        return next((address.partition(".")[0] for address in self.published.values()), "")


@dataclass(frozen=True)
class ConsensusConfig:
    """A configuration that is active: committed, or set and not committed yet."""

    seqno: int
    reconfiguration_id: int
    nodes: frozenset[str]


@dataclass(frozen=True)
class Ack:
    """What the primary last heard from a peer; 0 on backups."""

    seqno: int
    last_received_ms: int


@dataclass(frozen=True)
class ConsensusDetails:
    """`/node/consensus`. More than one config: a reconfiguration has not committed yet."""

    configs: tuple[ConsensusConfig, ...]
    acks: Mapping[str, Ack]
    membership: str
    leadership: str
    primary_id: str | None
    view: int
    retirement_phase: str | None = None


@dataclass(frozen=True)
class ConnectionFailure:
    """Why nothing was heard of a node; `words` are for people."""

    cause: SilenceCause
    words: str


_STATE_BEFORE_SERVICE = {
    Command.START: StartupState.INITIALIZED,
    Command.JOIN: StartupState.PENDING,
    Command.RECOVER: StartupState.READING_PUBLIC_LEDGER,
}
"""What a node does until it is part of a service, by the command that it was started with."""


@dataclass(frozen=True)
class NodeAnswers:
    """One poll of one node.

    `reached`: a peer answered over TLS that proved `node_id`. `impostor`: a peer proved another node id than the one
    expected; nothing was asked of it. `awaited`: it has been asked for what is missing, and has not had its full time
    for that since it was last heard, or first asked. `certificate_expires_at`: when the certificate it showed runs out.
    `problem` says why something is missing, empty if nothing is. `silence`: why nothing at all was heard; None where
    something was, or where it is not known yet.
    """

    reached: bool = False
    problem: str = ""
    node_id: str | None = None
    impostor: bool = False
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
    silence: ConnectionFailure | None = None
    awaited: bool = False
    store_not_ready: bool = False
    """Whether the node answered `/node/state` with 503 FrontendNotOpen. From CCF 7.0.12, a joiner does so until it is
    trusted and has installed its snapshot, and a Recover node until it has replayed the public ledger."""
    has_no_consensus: bool = False
    """Whether the node answered `/node/consensus` with 404. A missing answer leaves this false."""
    unusable: tuple[UnusableAnswer, ...] = ()
    """Every error response and unreadable body of this poll, including those that are normal for a starting node."""

    def startup_state(self, command: Command | None) -> str | None:
        """Return the node's startup state on any CCF release, or None if the answers do not show it.

        `command` is the command that the node was started with, or None if that is unknown. Use this method instead of
        `state.state` for a node that may not be in a service yet.

        An unready store alone does not show the state. A joiner sets up consensus as soon as it is trusted, and its
        store becomes ready only after it has installed its snapshot. That joiner no longer waits.
        """
        if self.state is not None:
            return self.state.state
        if command is not None and self.store_not_ready and self.has_no_consensus and self.network is None:
            return _STATE_BEFORE_SERVICE[command]
        return None

    @property
    def may_yet_testify(self) -> bool:
        """Whether what it says of its quorum is on its way, as far as can be known: nothing is destroyed before."""
        return self.awaited and self.consensus is None
