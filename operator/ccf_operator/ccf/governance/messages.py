"""Builds members' messages for CCF's `/gov` API (CCF facts §6).

A `Request` holds everything that the signature covers. Signing it, locally or in an HSM, produces a `Message`.
"""

from __future__ import annotations

import base64
import hashlib
import json
from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding
from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

from ccf_operator.ccf.governance.cose import Value
from ccf_operator.ccf.versions import GOVERNANCE_API
from ccf_operator.model.identity import load_certificate

Action = dict[str, Any]
"""{"name": ..., "args": {...}}, as the constitution's `apply` takes it."""

YES = "export function vote (proposal, proposerId) { return true }"
NO = "export function vote (proposal, proposerId) { return false }"


class MessageType(StrEnum):
    """CCF's values for the `ccf.gov.msg.type` header."""

    PROPOSAL = "proposal"
    BALLOT = "ballot"
    WITHDRAWAL = "withdrawal"
    STATE_DIGEST = "state_digest"
    ACK = "ack"
    RECOVERY_SHARE = "recovery_share"


@dataclass(frozen=True)
class Request:
    """An unsigned message.

    `created_at` is a Unix time. CCF rejects a proposal that is older than the median of its recent proposals.
    """

    path: str
    type: MessageType
    payload: bytes
    created_at: int
    proposal_id: str | None = None
    nonce: str | None = None
    """Distinguishes a proposal from one with equal actions and an equal time. CCF ignores its value."""

    @property
    def header(self) -> dict[str, Value]:
        """The protected parameters other than the algorithm and the key ID."""
        header: dict[str, Value] = {"ccf.gov.msg.type": self.type.value, "ccf.gov.msg.created_at": self.created_at}
        if self.proposal_id is not None:
            header["ccf.gov.msg.proposal_id"] = self.proposal_id
        if self.nonce is not None:
            header["dev.ccf.nonce"] = self.nonce
        return header


@dataclass(frozen=True)
class Message:
    """A signed message, ready to be sent: POST `body` as application/cose to `path` (query included)."""

    path: str
    body: bytes


def member_id(certificate_pem: str) -> str:
    """Return the lower-case hex SHA-256 of a member certificate's DER. Raises ValueError if it is invalid."""
    return hashlib.sha256(load_certificate(certificate_pem).public_bytes(Encoding.DER)).hexdigest()


def proposal(actions: Sequence[Action], created_at: int) -> Request:
    """Build the request that proposes `actions`, which CCF applies together."""
    payload = json.dumps({"actions": list(actions)}).encode()
    return Request(_path("/members/proposals:create"), MessageType.PROPOSAL, payload, created_at)


def ballot(member: str, proposal_id: str, source: str, created_at: int) -> Request:
    """Build the request that casts a ballot for the member whose ID is `member`.

    `source` is a JavaScript module that exports `vote(proposal, proposerId)`.
    """
    path = _path(f"/members/proposals/{proposal_id}/ballots/{member}:submit")
    payload = json.dumps({"ballot": source}).encode()
    return Request(path, MessageType.BALLOT, payload, created_at, proposal_id)


def withdrawal(proposal_id: str, created_at: int) -> Request:
    """Build the request that withdraws an open proposal. The member who submitted the proposal must sign it."""
    path = _path(f"/members/proposals/{proposal_id}:withdraw")
    return Request(path, MessageType.WITHDRAWAL, b"", created_at, proposal_id)


def state_digest_update(member: str, created_at: int) -> Request:
    """Build the request for the digest of the service's state, which is the first step of activating a member.

    Pass the `stateDigest` from CCF's reply to `acknowledgement`.
    """
    return Request(_path(f"/members/state-digests/{member}:update"), MessageType.STATE_DIGEST, b"{}", created_at)


def acknowledgement(member: str, state_digest: str, created_at: int) -> Request:
    """Build the request that acknowledges the service's state digest, which makes an Accepted member Active."""
    payload = json.dumps({"stateDigest": state_digest}).encode()
    return Request(_path(f"/members/state-digests/{member}:ack"), MessageType.ACK, payload, created_at)


def recovery_share(member: str, share: bytes, created_at: int) -> Request:
    """Build the request that submits the member's decrypted recovery share."""
    payload = json.dumps({"share": base64.b64encode(share).decode()}).encode()
    return Request(_path(f"/recovery/members/{member}:recover"), MessageType.RECOVERY_SHARE, payload, created_at)


def decrypt_share(encryption_key_pem: str, encrypted_share: str) -> bytes:
    """Decrypt a member's share, given in base64 as `/gov/recovery/encrypted-shares` returns it.

    Raises ValueError if the key is not RSA, or if the share was encrypted for another key.
    """
    key = load_pem_private_key(encryption_key_pem.encode(), None)
    if not isinstance(key, RSAPrivateKey):
        raise ValueError("the encryption key is not RSA")
    return decrypt_share_with(key, base64.b64decode(encrypted_share))


def decrypt_share_with(key: RSAPrivateKey, encrypted_share: bytes) -> bytes:
    """Decrypt a share with a key that is already loaded. Raises ValueError if it was encrypted for another key."""
    sha256 = hashes.SHA256()
    return key.decrypt(encrypted_share, padding.OAEP(padding.MGF1(sha256), sha256, None))


def _path(path: str) -> str:
    return f"/gov{path}?api-version={GOVERNANCE_API}"
