"""Tracks the state of a service and its nodes by applying the public tables of a ledger, entry by entry."""

from __future__ import annotations

import json
from collections import deque
from collections.abc import Container, Iterable, Mapping
from dataclasses import dataclass
from types import MappingProxyType

from ccf_operator.ccf.ledger.entries import Tables
from ccf_operator.ccf.ledger.service_signatures import ENDORSEMENTS_TABLE, endorsed_key
from ccf_operator.ccf.ledger.signatures import BadSignature
from ccf_operator.ccf.states import NodeStatus, ServiceState
from ccf_operator.model.identity import key_fingerprint

NODES_TABLE = "public:ccf.gov.nodes.info"
CERTIFICATES_TABLE = "public:ccf.gov.nodes.endorsed_certificates"
SERVICE_TABLE = "public:ccf.gov.service.info"
SNAPSHOT_EVIDENCE_TABLE = "public:ccf.internal.snapshot_evidence"
LEDGER_SECRETS_TABLE = "public:ccf.internal.historical_encrypted_ledger_secret"
_ESSENTIAL_TABLES = (SERVICE_TABLE, ENDORSEMENTS_TABLE, LEDGER_SECRETS_TABLE)
PUBLIC_STATE_TABLES = (NODES_TABLE, CERTIFICATES_TABLE, SNAPSHOT_EVIDENCE_TABLE, *_ESSENTIAL_TABLES)
_SINGLE_KEY = bytes(8)
_KEPT_CONFIGURATIONS = 4


class Unreadable(ValueError):
    """A row does not have the format that CCF writes."""


@dataclass(frozen=True)
class ServiceRow:
    """The latest row of the service table. `certificate` is PEM.

    `opened_at` is the seqno at which the service with this key first became Open. `first_key` is the key of the service
    that started the ledger, or None after resuming from a checkpoint that does not record it.
    """

    key: str
    certificate: str
    recovery_count: int
    status: str
    opened_at: int | None
    first_key: str | None = None


@dataclass(frozen=True)
class SnapshotEvidence:
    """The entry at `evidence_seqno` records the digest (SHA-256, hex) of the state after the signature at `seqno`."""

    evidence_seqno: int
    seqno: int
    digest: str


@dataclass(frozen=True)
class Configuration:
    """The Trusted nodes after a change of the nodes table at `seqno`."""

    seqno: int
    nodes: frozenset[str]


class PublicState:
    """The state of the public tables after the entries applied so far.

    `endorser` is the key of the last service that endorsed its predecessor. The first service endorses itself.
    `certificates` holds each node's certificate (PEM) by node ID. CCF 1.x records it in the nodes table, and later
    releases in the table of endorsed certificates.

    `essential` lists the seqnos of the entries with service identities and ledger secrets. CCF reads them to serve
    receipts for other entries. It is None after resuming from a checkpoint that does not record them.
    """

    def __init__(
        self,
        nodes: Mapping[str, str] | None = None,
        configurations: Iterable[Configuration] = (),
        service: ServiceRow | None = None,
        snapshots: Iterable[SnapshotEvidence] = (),
        endorser: str | None = None,
        certificates: Mapping[str, str] | None = None,
        essential: tuple[int, ...] | None = (),
    ) -> None:
        self._status = dict(nodes or {})
        self._configurations = deque(configurations, maxlen=_KEPT_CONFIGURATIONS)
        self.service = service
        self.snapshots = list(snapshots)
        self.endorser = endorser
        self.certificates = dict(certificates or {})
        self.essential = essential

    @property
    def nodes(self) -> Mapping[str, str]:
        """The status of each node, by its id."""
        return MappingProxyType(self._status)

    @property
    def configurations(self) -> tuple[Configuration, ...]:
        """The most recent sets of Trusted nodes, oldest first. At most `_KEPT_CONFIGURATIONS` are kept."""
        return tuple(self._configurations)

    def knows(self, node_id: str) -> bool:
        """Return whether the node is or was Trusted. Only such nodes can sign the ledger."""
        return self._status.get(node_id) in (NodeStatus.TRUSTED, NodeStatus.RETIRED)

    def apply(self, seqno: int, tables: Tables) -> None:
        """Apply the writes of the entry at `seqno`.

        Raises Unreadable, or BadSignature if a service endorses a service that is not its predecessor.
        """
        if self.essential is not None and any(table in tables for table in _ESSENTIAL_TABLES):
            self.essential = (*self.essential, seqno)
        try:
            endorsed = tables.get(CERTIFICATES_TABLE, {})
            if NODES_TABLE in tables:
                self._nodes(seqno, tables[NODES_TABLE], endorsed)
            for node, certificate in endorsed.items():
                if certificate is None:
                    self.certificates.pop(node.decode(), None)
                else:
                    self.certificates[node.decode()] = certificate.decode()
            row = tables.get(SERVICE_TABLE, {}).get(_SINGLE_KEY)
            if row is not None:
                self.service = self._service(seqno, row)
            evidence = tables.get(SNAPSHOT_EVIDENCE_TABLE, {}).get(_SINGLE_KEY)
            if evidence is not None:
                fields = json.loads(evidence)
                self.snapshots.append(SnapshotEvidence(seqno, int(fields["version"]), str(fields["hash"])))
            endorsement = tables.get(ENDORSEMENTS_TABLE, {}).get(_SINGLE_KEY)
            if endorsement is not None:
                self.endorser = self._endorser(endorsement)
        except (ValueError, KeyError, TypeError, OverflowError, RecursionError) as error:
            raise Unreadable(f"a row of the public tables is unreadable: {error!r}") from error

    def _endorser(self, row: bytes) -> str:
        if self.service is None:
            raise BadSignature("an endorsement appears before any service is recorded")
        endorsed = endorsed_key(row, self.service.certificate)
        if endorsed not in (self.service.key, self.endorser):
            raise BadSignature(f"service {self.service.key[:8]} endorses {endorsed[:8]}, which is not its predecessor")
        return self.service.key

    def _nodes(self, seqno: int, writes: Mapping[bytes, bytes | None], endorsed: Container[bytes]) -> None:
        for key, row in writes.items():
            node = key.decode()
            if row is None:
                self._status.pop(node, None)
                self.certificates.pop(node, None)
                continue
            fields = json.loads(row)
            self._status[node] = str(fields["status"])
            if "cert" in fields:
                if key in endorsed:
                    raise ValueError(f"one entry records two certificates for node {node[:8]}")
                self.certificates[node] = str(fields["cert"])
        trusted = frozenset(node for node, status in self._status.items() if status == NodeStatus.TRUSTED)
        if not self._configurations or self._configurations[-1].nodes != trusted:
            self._configurations.append(Configuration(seqno, trusted))

    def _service(self, seqno: int, row: bytes) -> ServiceRow:
        fields = json.loads(row)
        key = key_fingerprint(fields["cert"])
        status = str(fields["status"])
        before = self.service
        opened_at = before.opened_at if before is not None and before.key == key else None
        if opened_at is None and status == ServiceState.OPEN:
            opened_at = seqno
        first_key = key if before is None else before.first_key
        return ServiceRow(key, str(fields["cert"]), int(fields.get("recovery_count", 0)), status, opened_at, first_key)
