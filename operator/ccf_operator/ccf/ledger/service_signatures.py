"""The signatures that a CCF service puts into the ledger: COSE_Sign1 over the Merkle root before the entry.

Ledgers since 6.0 have them beside those of the nodes (`signatures`), and an application may choose them alone (from
7.0.0 on): then no node signs. The key is the service's, whose certificate is in the ledger too. A service that opens
endorses the key of the one before it, so that a client who trusts the last can trust all.
"""

from __future__ import annotations

import base64
import json
from dataclasses import dataclass
from hashlib import sha256

from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.ccf.governance.cose import KEY_ID, Sign1, ToSign, is_signed_by, read_sign1
from ccf_operator.ccf.ledger.signatures import BadSignature, signing_key
from ccf_operator.model.txid import TxID

SERVICE_SIGNATURES_TABLE = "public:ccf.internal.cose_signatures"
ENDORSEMENTS_TABLE = "public:ccf.internal.previous_service_identity_endorsement"

_CCF, _TX_ID = "ccf.v1", "txid"
"""Labels of the protected header: CCF's own parameters, and of those the entry that holds the signature."""
_UNREADABLE = (ValueError, KeyError, TypeError, OverflowError, RecursionError)


@dataclass(frozen=True)
class ServiceSignature:
    """A row of the table of services' signatures; `tx_id` is the entry that it says it is in."""

    tx_id: TxID
    message: Sign1


def parse_service_signature(row: bytes) -> ServiceSignature:
    """Raises BadSignature."""
    try:
        message = read_sign1(base64.b64decode(json.loads(row), validate=True))
        return ServiceSignature(TxID.parse(message.header[_CCF][_TX_ID]), message)
    except _UNREADABLE as error:
        raise BadSignature(f"unreadable signature of the service: {error!r}") from error


def verify_service_signature(signature: ServiceSignature, root: bytes, certificate: str) -> None:
    """Check that the service with this certificate (PEM) has signed this root. Raises BadSignature."""
    _verify(signature.message, root, certificate)


def endorsed_key(row: bytes, certificate: str) -> str:
    """The fingerprint of the key that a row of the endorsements endorses: the service's before, or its own if it is the
    first. Raises BadSignature if the service with this certificate (PEM) has not signed it."""
    try:
        message = read_sign1(base64.b64decode(json.loads(row)["endorsement"], validate=True))
    except _UNREADABLE as error:
        raise BadSignature(f"unreadable endorsement of a service: {error!r}") from error
    if message.payload is None:
        raise BadSignature("an endorsement of no service")
    _verify(message, message.payload, certificate)
    return sha256(message.payload).hexdigest()


def _verify(message: Sign1, payload: bytes, certificate: str) -> None:
    fingerprint, key = signing_key(certificate)
    if message.header.get(KEY_ID, fingerprint.encode()) != fingerprint.encode():
        raise BadSignature(f"another service than {fingerprint[:8]} has signed this")
    if not isinstance(key, ec.EllipticCurvePublicKey):
        raise BadSignature("not an elliptic curve key")
    if not is_signed_by(key, ToSign(message.protected, payload), message.signature):
        raise BadSignature(f"service {fingerprint[:8]} has not signed this")
