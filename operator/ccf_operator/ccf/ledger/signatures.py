"""The signatures that CCF's nodes put into the ledger: a node's signature over the Merkle root before the entry.

A node is identified by its key (its id is the key's SHA-256), so the certificate a signature carries proves its signer
without any other table.
"""

from __future__ import annotations

import base64
import json
from dataclasses import dataclass
from functools import lru_cache

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric import ec, utils
from cryptography.hazmat.primitives.asymmetric.types import CertificatePublicKeyTypes
from cryptography.hazmat.primitives.hashes import SHA256

from ccf_operator.model.identity import BadCertificate, key_fingerprint, load_certificate
from ccf_operator.model.txid import TxID

SIGNATURES_TABLE = "public:ccf.internal.signatures"


class BadSignature(Exception):
    """An entry of the signatures table that proves nothing."""


@dataclass(frozen=True)
class Signature:
    """A row of the signatures table. `signer` is a node id, `certificate` the signer's (PEM)."""

    tx_id: TxID
    signer: str
    root: bytes
    value: bytes
    certificate: str


def parse_signature(row: bytes) -> Signature:
    """Raises BadSignature."""
    try:
        fields = json.loads(row)
        return Signature(
            tx_id=TxID(int(fields["view"]), int(fields["seqno"])),
            signer=str(fields["node"]),
            root=bytes.fromhex(fields["root"]),
            value=base64.b64decode(fields["sig"], validate=True),
            certificate=str(fields["cert"]),
        )
    except (ValueError, KeyError, TypeError, OverflowError, RecursionError) as error:
        raise BadSignature(f"unreadable signature: {error!r}") from error


@lru_cache(maxsize=4)
def signing_key(certificate: str) -> tuple[str, CertificatePublicKeyTypes]:
    """The fingerprint of the key of a certificate (PEM), and the key. Raises BadCertificate.

    The last ones are remembered: the same node and service sign again and again, and to read a certificate takes half
    as long as to verify a signature.
    """
    return key_fingerprint(certificate), load_certificate(certificate).public_key()


def verify_signature(signature: Signature) -> None:
    """Check that the node it names has signed the root it gives. Raises BadSignature."""
    try:
        fingerprint, key = signing_key(signature.certificate)
        if fingerprint != signature.signer:
            raise BadSignature(f"the certificate is not of node {signature.signer[:8]}")
        if not isinstance(key, ec.EllipticCurvePublicKey):
            raise BadSignature("not an elliptic curve key")
        key.verify(signature.value, signature.root, ec.ECDSA(utils.Prehashed(SHA256())))
    except (BadCertificate, ValueError, InvalidSignature) as error:
        raise BadSignature(f"node {signature.signer[:8]} has not signed this: {error!r}") from error
