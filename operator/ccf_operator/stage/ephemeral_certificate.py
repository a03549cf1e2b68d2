"""Creates a self-signed certificate for a single ledger transfer over TLS."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

_VALID = timedelta(days=1)
"""The validity before and after the current time, to allow for clock skew. Peers identify the server by its key."""


@dataclass(frozen=True)
class EphemeralCertificate:
    """A temporary TLS certificate. `der` is the certificate alone. `pem` also includes its private key."""

    der: bytes
    pem: bytes


def ephemeral_certificate() -> EphemeralCertificate:
    """Generate a key and a self-signed certificate for it."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "stage")])
    now = datetime.now(UTC)
    made = (
        x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number(), now - _VALID, now + _VALID)
    ).sign(key, hashes.SHA256())
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    return EphemeralCertificate(made.public_bytes(Encoding.DER), made.public_bytes(Encoding.PEM) + private)
