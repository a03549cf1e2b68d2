"""The service side of joining: `POST /node/join` (CCF facts §7.1)."""

import base64
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from simulator import identity, nodes_table, snapshots
from simulator.config import Config
from simulator.gov_tables import NODES, PREVIOUS_SERVICE_IDENTITY, SERVICE_INFO, read_json, write_json
from simulator.identity_history import IdentityHistory, service_at
from simulator.kv import Tx, TxID
from simulator.ledger import LedgerDirectory
from simulator.nodes_table import NodeInfo
from simulator.service_lineage import services_before
from simulator.versions import Behaviour, Build, LedgerSignMode


class JoinRefused(Exception):
    """A refused join request. The joiner exits on a 4xx `status`, and retries on a 5xx."""

    def __init__(self, status: int, code: str, message: str) -> None:
        super().__init__(message)
        self.status, self.code, self.message = status, code, message


class NotPrimary(Exception):
    """The joiner must send its request to the primary."""


class Host(Protocol):
    """What the join endpoint needs from the node that receives the request."""

    state: str

    config: Config
    identity_history: IdentityHistory

    @property
    def ledger(self) -> LedgerDirectory: ...

    @property
    def startup_seqno(self) -> int: ...

    def can_write(self) -> bool: ...

    def record_join_request(self, node_id: str) -> None:
        """Record a join request from a node that is Pending or is about to become Pending."""
        ...

    def secrets_for_joiner(self) -> Mapping[int, bytes]:
        """Ledger secrets by version."""
        ...

    def service_private_key(self) -> bytes:
        """Return the key in PEM."""
        ...

    def endorse(self, csr: str, validity: identity.Validity) -> str: ...


@dataclass(frozen=True)
class Outcome:
    body: Mapping[str, Any]
    changed: bool  # the transaction has writes to apply


def accept(tx: Tx, host: Host, asked: Mapping[str, Any]) -> Outcome:
    """Handle a first or repeated join request.

    Raises JoinRefused or NotPrimary. A malformed request raises ValueError or KeyError.
    """
    if host.state not in ("PartOfNetwork", "PartOfPublicNetwork", "ReadingPrivateLedger"):
        raise JoinRefused(500, "InternalError", "Target node should be part of network to accept new nodes.")
    applicant = _node_info(asked)
    asks_later = host.config.build.has(Behaviour.EMPTY_JOINERS_FETCH)
    if not asks_later:
        _check_start(host, asked)
    info = read_json(tx, SERVICE_INFO)
    if info is None:
        raise JoinRefused(500, "InternalError", "No service is available to accept new node.")
    row = nodes_table.row(tx, applicant.node_id)
    if row is not None:
        return _answer_known_node(tx, host, applicant.node_id, row, info, asked["startup_seqno"])
    if not host.can_write():
        raise NotPrimary
    if asks_later:
        _check_start(host, asked)
    _check_new(tx, applicant)
    _check_sign_mode(host, asked)
    if info["status"] in ("Opening", "Recovering"):
        version = max(host.secrets_for_joiner(), default=0)
        nodes_table.admit(tx, applicant, "Trusted", ledger_secret_seqno=version)
        endorsed = host.endorse(applicant.csr, identity.Validity.of(applicant.certificate))
        nodes_table.set_endorsed_certificate(tx, applicant.node_id, endorsed)
        return Outcome(_trusted(tx, host, applicant.node_id, info, asked["startup_seqno"]), True)
    nodes_table.admit(tx, applicant, "Pending")
    host.record_join_request(applicant.node_id)
    return Outcome({"node_id": applicant.node_id, "node_status": "Pending"}, True)


def _check_start(host: Host, asked: Mapping[str, Any]) -> None:
    """Refuse a joiner whose startup seqno is too old.

    This node cannot replicate entries from before its own startup seqno. In newer versions, a joiner that can still
    fetch a snapshot must also start from the newest one.
    """
    wanted, config = host.startup_seqno, host.config
    if config.build.has(Behaviour.EMPTY_JOINERS_FETCH) and asked.get("join_fetch_count") == 0:
        wanted = max([wanted, *(seqno for seqno, _ in snapshots.committed(config.snapshots_directory))])
    if wanted > asked["startup_seqno"]:
        raise JoinRefused(
            400,
            "StartupSeqnoIsOld",
            f"Node requested to join from seqno {asked['startup_seqno']} which is older than this node startup seqno "
            f"{wanted}. A snapshot at least as recent as {wanted} must be used instead.",
        )


def _answer_known_node(
    tx: Tx, host: Host, node_id: str, row: Mapping[str, Any], info: Mapping[str, Any], startup_seqno: int
) -> Outcome:
    if row["status"] == "Trusted":
        return Outcome(_trusted(tx, host, node_id, info, startup_seqno), False)
    if row["status"] == "Pending":
        if host.config.build.has(Behaviour.PENDING_NODES_EXPIRE) and not host.can_write():
            raise NotPrimary  # only the primary records retries
        host.record_join_request(node_id)
        rewrites_row = host.config.pending_node_timeout > 0
        if rewrites_row:
            write_json(tx, NODES, {**row, "pending_last_seen": int(time.time() * 1000)}, node_id.encode())
        return Outcome({"node_id": node_id, "node_status": "Pending"}, rewrites_row)
    raise JoinRefused(
        400, "InvalidNodeState", f"Joining node is not in expected state (state {row['status'].upper()})."
    )


def _check_new(tx: Tx, applicant: NodeInfo) -> None:
    address = applicant.n2n["published_address"]
    for other, row in nodes_table.rows(tx).items():
        taken = row["node_to_node_interface"]["published_address"] == address
        if taken and row["status"] in ("Trusted", "Pending"):
            raise JoinRefused(
                400,
                "NodeAlreadyExists",
                f"A node with the same published node address {address} already exists (node id: {other}).",
            )
    reason = nodes_table.refused_quote(tx, applicant)
    if reason is not None:
        raise JoinRefused(401, "InvalidQuote", reason)


def _check_sign_mode(host: Host, asked: Mapping[str, Any]) -> None:
    """Refuse a Dual-mode joiner on a COSE-only network. An older joiner reports no mode, and may join."""
    if host.config.build.sign_mode is LedgerSignMode.COSE_ONLY and asked.get("ledger_sign_mode") == LedgerSignMode.DUAL:
        reason = "This network does not accept nodes running in Dual signing mode."
        raise JoinRefused(400, "InvalidInput", reason)


def _trusted(tx: Tx, host: Host, node_id: str, info: Mapping[str, Any], startup_seqno: int) -> dict[str, Any]:
    secrets = {str(version): base64.b64encode(key).decode() for version, key in host.secrets_for_joiner().items()}
    recovered = TxID.parse(info["current_service_create_txid"]).seqno - 1
    public_only = host.state != "PartOfNetwork"
    return {
        "network_info": {
            "endorsed_certificate": nodes_table.endorsed_certificate(tx, node_id),
            "identity": {"cert": info["cert"], "priv_key": host.service_private_key().decode()},
            "last_recovered_signed_idx": recovered if public_only else 0,
            "ledger_secrets": secrets,
            "public_only": public_only,
            "service_status": info["status"],
            "snapshot_signers": _snapshot_signers(tx, host, info, startup_seqno),
        },
        "node_id": node_id,
        "node_status": "Trusted",
    }


def _snapshot_signers(tx: Tx, host: Host, info: Mapping[str, Any], startup_seqno: int) -> Sequence[str] | None:
    """Return the certificates of the services that may have signed a joiner's snapshot, or None if they are unknown.

    CCF sends a chain of endorsements instead. Raises JoinRefused while the node still looks for earlier services.
    """
    if startup_seqno == 0 or not host.config.build.has(Behaviour.JOINERS_AUTHENTICATE_SNAPSHOTS):
        return None
    if host.state != "PartOfNetwork":
        previous = read_json(tx, PREVIOUS_SERVICE_IDENTITY)
        return [previous, *services_before(host.ledger, previous, after=host.startup_seqno)]
    if startup_seqno >= TxID.parse(info["current_service_create_txid"]).seqno:
        return [info["cert"]]
    if host.identity_history.given_up:
        return None
    if not host.identity_history.is_complete:
        reason = f"Snapshot endorsement chain is still loading for seqno {startup_seqno}"
        raise JoinRefused(503, "NodeCannotHandleRequest", reason)
    return [service_at(host.ledger, info, startup_seqno)["cert"]]


def request_body(applicant: NodeInfo, startup_seqno: int, build: Build, snapshots_had: int) -> dict[str, Any]:
    """Build the body of a join request.

    `snapshots_had` counts the snapshots that the joiner has found or fetched. It is at least 1 if fetching is disabled.
    """
    newer: dict[str, Any] = {}
    if build.has(Behaviour.EMPTY_JOINERS_FETCH):
        newer["join_fetch_count"] = snapshots_had
    if build.has(Behaviour.COSE_ONLY):
        newer["ledger_sign_mode"] = build.sign_mode
    return {
        **newer,
        "certificate": applicant.certificate,
        "certificate_signing_request": applicant.csr,
        "node_data": applicant.node_data,
        "node_info_network": {
            "node_to_node_interface": dict(applicant.n2n),
            "rpc_interfaces": dict(applicant.interfaces),
        },
        "public_encryption_key": applicant.encryption_key,
        "quote_info": dict(applicant.quote_info),
        "startup_seqno": startup_seqno,
    }


def _node_info(asked: Mapping[str, Any]) -> NodeInfo:
    csr, certificate = asked["certificate_signing_request"], asked["certificate"]
    key = identity.certificate_key(certificate)
    if identity.public_key_of_csr(csr) != key:
        raise JoinRefused(400, "CSRPublicKeyInvalid", "Public key in CSR does not match TLS session public key.")
    return NodeInfo(
        node_id=identity.key_id(key),
        csr=csr,
        public_key=identity.key_pem(key),
        encryption_key=asked["public_encryption_key"],
        certificate=certificate,
        n2n=asked["node_info_network"]["node_to_node_interface"],
        interfaces=asked["node_info_network"]["rpc_interfaces"],
        quote_info=asked["quote_info"],
        node_data=asked.get("node_data"),
    )
