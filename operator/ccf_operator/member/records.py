"""Immutable data that a member reads from a service, and the part of it that the member keeps."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from ccf_operator.attestation.evidence import Evidence
from ccf_operator.ccf.governance.state import MemberState, ProposalState
from ccf_operator.ccf.states import MemberStatus, ServiceState
from ccf_operator.model.txid import TxID

AWAITING_MEMBERS = (ServiceState.RECOVERING, ServiceState.WAITING_FOR_RECOVERY_SHARES)
"""The statuses of a recovered service that is not open yet."""


@dataclass(frozen=True)
class Identity:
    """A service's certificate (PEM) and the fingerprint of its key. A renewal changes only the certificate."""

    certificate: str
    key: str


@dataclass(frozen=True)
class Governance:
    """The rules of a service.

    `constitution` is the hex SHA-256 of its text. `members` is sorted by ID. `recovery_threshold` is the effective
    number of shares. `join_policy` holds one `kind:value` item for each value with which a node can join.
    """

    constitution: str
    members: tuple[MemberState, ...]
    recovery_threshold: int
    join_policy: frozenset[str]

    @property
    def share_holders(self) -> list[str]:
        """Return the IDs of the members that have a recovery share."""
        active = (one for one in self.members if one.status == MemberStatus.ACTIVE)
        return [one.member_id for one in active if one.recovers and one.recovery_role != "NonParticipant"]


@dataclass(frozen=True)
class Witnessed:
    """What a member last saw of the open service. A field is None if the member does not know it.

    `tx_id` is the last committed signature. `receipt` is CCF's receipt (JSON, or base64 for COSE) for `receipt_tx_id`,
    the last other transaction before it, and was verified against `identity`. Both are None if the node could not
    produce a receipt. `open_proposals` holds the IDs of the proposals that were open. `encrypted_shares` holds the
    hex SHA-256 of each member's encrypted recovery share.
    """

    identity: Identity
    tx_id: TxID | None = None
    receipt: str | None = None
    governance: Governance | None = None
    open_proposals: frozenset[str] = frozenset()
    receipt_tx_id: TxID | None = None
    encrypted_shares: frozenset[str] = frozenset()
    governance_read_after: TxID | None = field(default=None, compare=False, repr=False)
    """The value of `tx_id` at the last read of the governance. It is not stored, so a restart causes a new read."""

    @property
    def is_governance_current(self) -> bool:
        """Whether the governance was read after the last commit. An overloaded service can prevent that."""
        return self.governance is not None and self.governance_read_after == self.tx_id


@dataclass(frozen=True)
class Summary:
    """Which service responds at an address. The node `node_id` proved its key, and `identity` endorses that key.

    `status` is a `ServiceStatus` value or a word that this version does not know.
    """

    identity: Identity
    node_id: str
    status: str
    recovery_count: int
    create_tx_id: TxID | None


@dataclass(frozen=True)
class ServiceView:
    """Everything that the checks need, as the node `summary.node_id` reported it.

    `previous` is the identity from which the service was recovered. `nodes` maps the ID of every node that may hold
    the ledger secrets to its attestation evidence, or to None if the service has none. `transactions` maps each TxID
    that the member asked about to a `TransactionStatus` value. `proposals` holds the open proposals.
    """

    summary: Summary
    previous: Identity | None
    nodes: Mapping[str, Evidence | None]
    governance: Governance
    proposals: tuple[ProposalState, ...]
    transactions: Mapping[TxID, str]
    retired_nodes: frozenset[str] = frozenset()
    """The IDs of the retired nodes, which a proposal cannot make trusted."""
    encrypted_share: bytes | None = None
    """The share of the member that asked for it. It is read only while the service waits for shares."""
