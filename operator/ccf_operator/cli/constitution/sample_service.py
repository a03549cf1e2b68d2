"""Defines the sample service for constitution tests.

It has three recovery members, an operator member and two nodes.
"""

from __future__ import annotations

import base64
import json
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_public_key

from ccf_operator.ccf.governance.messages import member_id
from ccf_operator.ccf.states import MemberStatus, NodeStatus, ServiceState, VotingState
from ccf_operator.cli.arguments.key_files import self_signed_certificate
from ccf_operator.constitution.engine import SINGLE_KEY, Tables
from ccf_operator.constitution.opening import OPERATOR_FLAGS

PROPOSAL = "5a" * 32
"""This is the ID of the proposal under test."""
NODE, JOINER = "a1" * 32, "b2" * 32
"""These are the IDs of the trusted node and the pending node."""


class Situation(StrEnum):
    """Lists the states of the service in which an action is tested. The values appear in the JSON output."""

    NEW = "new service"
    OPEN = "open service"
    RECOVERED = "recovered service"
    AWAITING_SHARES = "recovered service that awaits shares"
    COSE_ONLY = "service that signs with COSE only"

    @property
    def recovering(self) -> bool:
        """Return whether the service was recovered and is not open yet."""
        return self in (Situation.RECOVERED, Situation.AWAITING_SHARES)


_STATUS = {
    Situation.NEW: ServiceState.OPENING,
    Situation.RECOVERED: ServiceState.RECOVERING,
    Situation.AWAITING_SHARES: ServiceState.WAITING_FOR_RECOVERY_SHARES,
}


@dataclass(frozen=True)
class SampleService:
    """Holds the certificates (PEM) and the encryption key from which the tables are built."""

    service: str
    previous: str
    members: tuple[str, ...]
    operator: str
    newcomer: str
    encryption_key: str
    operator_data: Mapping[str, Any]

    @property
    def ids(self) -> dict[str, str]:
        """Map each certificate to the ID that CCF derives from it."""
        certificates = (self.service, self.previous, *self.members, self.operator, self.newcomer)
        return {pem: member_id(pem) for pem in certificates}

    @property
    def rsa_keys(self) -> dict[str, dict[str, str]]:
        """The JSON Web Key (RFC 7518, section 6.3.1) of the encryption key, by PEM."""
        key = load_pem_public_key(self.encryption_key.encode())
        assert isinstance(key, rsa.RSAPublicKey)
        numbers = key.public_numbers()
        return {self.encryption_key: {"kty": "RSA", "n": _base64url(numbers.n), "e": _base64url(numbers.e)}}

    def tables(self, situation: Situation) -> Tables:
        """Return the CCF tables that a constitution can read, in their current format (CCF facts §6)."""
        recovers = {member_id(pem): pem for pem in self.members}
        everybody = {**recovers, member_id(self.operator): self.operator}
        data = {member_id(self.operator): self.operator_data}
        own = {"status": MemberStatus.ACTIVE}
        info = {
            "cert": self.service,
            "status": _STATUS.get(situation, ServiceState.OPEN),
            "recovery_count": int(situation.recovering),
            "current_service_create_txid": "2.1",
        }
        limits = {f"maximum_{it}_certificate_validity_days": 365 for it in ("node", "service")}
        proposal = {"proposer_id": next(iter(recovers)), "state": VotingState.OPEN, "ballots": {}}
        # A constitution may refuse to remove the last trusted node, so there is a second one.
        nodes = {NODE: NodeStatus.TRUSTED, "d4" * 32: NodeStatus.TRUSTED, JOINER: NodeStatus.PENDING}
        tables: dict[str, dict[str, bytes]] = {
            "gov.members.info": {one: _json({**own, "member_data": data.get(one)}) for one in everybody},
            "gov.members.certs": {one: pem.encode() for one, pem in everybody.items()},
            "gov.members.encryption_public_keys": {one: self.encryption_key.encode() for one in recovers},
            "gov.members.acks": {one: _json({"state_digest": "00" * 32}) for one in everybody},
            "gov.nodes.info": {node: _json(_node(status)) for node, status in nodes.items()},
            "gov.nodes.endorsed_certificates": {NODE: self.service.encode()},
            "gov.service.info": {SINGLE_KEY: _json(info)},
            "gov.service.config": {SINGLE_KEY: _json({"recovery_threshold": 1, **limits})},
            "gov.service.previous_service_identity": {SINGLE_KEY: _json(self.previous)},
            "gov.proposals_info": {PROPOSAL: _json(proposal)},
            "internal.signatures": {SINGLE_KEY: _json({"root": "00" * 32, "view": 2, "seqno": 9})},
        }
        if not situation.recovering:
            del tables["gov.service.previous_service_identity"]
        if situation is Situation.COSE_ONLY:
            del tables["internal.signatures"]
        return {f"public:ccf.{name}": rows for name, rows in tables.items()}


def make_sample(operator_data: Mapping[str, Any] | None = None) -> SampleService:
    """Create a sample service with new keys. By default, its operator member has every well-known flag."""
    encryption = rsa.generate_private_key(65537, 2048).public_key()
    return SampleService(
        service=_certificate("CCF Service"),
        previous=_certificate("CCF Service"),
        members=tuple(_certificate(f"member {number}") for number in range(3)),
        operator=_certificate("operator"),
        newcomer=_certificate("newcomer"),
        encryption_key=encryption.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode(),
        operator_data=dict.fromkeys(OPERATOR_FLAGS, True) if operator_data is None else operator_data,
    )


def _certificate(name: str) -> str:
    return self_signed_certificate(ec.generate_private_key(ec.SECP384R1()), name)


def _node(status: NodeStatus) -> dict[str, Any]:
    return {
        "status": status,
        "certificate_signing_request": "-----BEGIN CERTIFICATE REQUEST-----",
        "node_to_node_interface": {"bind_address": "0.0.0.0:8081", "published_address": "node:8081"},
        "rpc_interfaces": {},
        "quote_info": {"format": "Insecure_Virtual", "quote": "", "endorsements": ""},
        **({"ledger_secret_seqno": 1} if status is NodeStatus.TRUSTED else {}),
    }


def _json(value: object) -> bytes:
    return json.dumps(value).encode()


def _base64url(number: int) -> str:
    return base64.urlsafe_b64encode(number.to_bytes((number.bit_length() + 7) // 8)).rstrip(b"=").decode()
