"""The handshake in which two nodes of a service authenticate each other before they exchange messages.

    caller -> callee   hello
    callee -> caller   hello, proof over both hellos
    caller -> callee   proof over both hellos

A hello contains the node's certificate, its published address and a fresh nonce. The node ID is the fingerprint of the
certificate's key. The service must have endorsed the certificate. A proof is a signature with the certificate's key.
Expired certificates are accepted (CCF facts §7.4).
"""

import hashlib
import json
import secrets
from dataclasses import dataclass
from typing import Literal

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import load_der_public_key

from simulator.identity import KeyPair, certificate_key, key_id

Side = Literal["caller", "callee"]


class NotProven(Exception):
    """The peer is not in this service or is not the node that it claims to be, or this node has no credentials yet."""


@dataclass
class Credentials:
    """The credentials with which a node authenticates itself and others. They can change while channels are open."""

    key: KeyPair  # the node's id is its fingerprint
    certificate: str | None = None  # PEM, endorsed by the service; no channel opens before the node has it
    service_key: bytes | None = None  # DER of the service's public key (identity.certificate_key)


@dataclass(frozen=True)
class Peer:
    """The node that a hello describes. It is authenticated only after its proof is checked."""

    node_id: str
    address: str  # published "host:port"
    key: ec.EllipticCurvePublicKey


def hello(credentials: Credentials, published: str) -> bytes:
    """Build a hello. Raise NotProven if the node has no endorsed certificate yet."""
    if credentials.certificate is None:
        raise NotProven("no endorsed certificate yet")
    fields = {"certificate": credentials.certificate, "address": published, "nonce": secrets.token_hex(32)}
    return json.dumps(fields).encode()


def read_hello(raw: bytes, credentials: Credentials) -> Peer:
    """Parse a hello. Raise NotProven if this node's service did not endorse its certificate."""
    if credentials.service_key is None:
        raise NotProven("the service is not known yet")
    try:
        fields = json.loads(raw)
        pem, address = str(fields["certificate"]), str(fields["address"])
        certificate = x509.load_pem_x509_certificate(pem.encode())
        key = certificate.public_key()
        issuer = load_der_public_key(credentials.service_key)
        algorithm = certificate.signature_hash_algorithm
    except (ValueError, KeyError, TypeError, UnsupportedAlgorithm) as error:
        raise NotProven(f"unreadable hello: {error}") from error
    if not (isinstance(key, ec.EllipticCurvePublicKey) and isinstance(issuer, ec.EllipticCurvePublicKey) and algorithm):
        raise NotProven("not an elliptic-curve certificate")
    try:
        issuer.verify(certificate.signature, certificate.tbs_certificate_bytes, ec.ECDSA(algorithm))
    except InvalidSignature as error:
        raise NotProven("the certificate is not endorsed by this service") from error
    return Peer(key_id(certificate_key(pem)), address, key)


def prove(key: KeyPair, side: Side, caller_hello: bytes, callee_hello: bytes) -> bytes:
    return key.private.sign(_transcript(side, caller_hello, callee_hello), ec.ECDSA(hashes.SHA256()))


def check_proof(peer: Peer, side: Side, caller_hello: bytes, callee_hello: bytes, proof: bytes) -> None:
    """Raise NotProven unless the peer's key signed both hellos."""
    try:
        peer.key.verify(proof, _transcript(side, caller_hello, callee_hello), ec.ECDSA(hashes.SHA256()))
    except InvalidSignature as error:
        raise NotProven(f"{peer.node_id} has not the key of its certificate") from error


def _transcript(side: Side, caller_hello: bytes, callee_hello: bytes) -> bytes:
    digests = (hashlib.sha256(part).digest() for part in (caller_hello, callee_hello))
    return b"\0".join((b"node-to-node", side.encode(), *digests))
