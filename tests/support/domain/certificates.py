"""Certificates with chosen validity periods."""

from datetime import datetime, timedelta
from functools import cache

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding
from cryptography.x509.oid import NameOID

from support.domain.given import START


@cache
def certificate(end_at: datetime, begin_at: datetime = START - timedelta(days=400), subject: str = "CCF") -> str:
    """Return a self-signed certificate that expires at `end_at`."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, subject)])
    made = x509.CertificateBuilder(name, name, key.public_key(), 1, begin_at, end_at)
    return made.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM).decode()
