"""Creates certificates without key identifiers or key usage, as older EKS clusters have."""

import ipaddress
import ssl
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec


@dataclass(frozen=True)
class Certificates:
    authority: Path
    certificate: Path
    key: Path

    def server_context(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.certificate, self.key)
        return context


def old_certificates(directory: Path, host: str, *, expired: bool = False) -> Certificates:
    """Write a new CA, and a server certificate for `host`, which is a DNS name or an IPv4 address."""
    authority_key, key = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))

    def issue(subject: str, owner: ec.EllipticCurvePrivateKey, extension: x509.ExtensionType, days: int) -> bytes:
        builder = x509.CertificateBuilder(
            issuer_name=x509.Name.from_rfc4514_string("CN=kubernetes"),
            subject_name=x509.Name.from_rfc4514_string(f"CN={subject}"),
            public_key=owner.public_key(),
            serial_number=x509.random_serial_number(),
            not_valid_before=datetime.now(UTC) - timedelta(days=2),
            not_valid_after=datetime.now(UTC) + timedelta(days=days),
        )
        signed = builder.add_extension(extension, critical=False).sign(authority_key, hashes.SHA256())
        return signed.public_bytes(serialization.Encoding.PEM)

    name = x509.IPAddress(ipaddress.ip_address(host)) if host[0].isdigit() else x509.DNSName(host)
    directory.mkdir(exist_ok=True)
    files = Certificates(directory / "ca.crt", directory / "server.crt", directory / "server.key")
    files.authority.write_bytes(issue("kubernetes", authority_key, x509.BasicConstraints(True, None), 1))
    files.certificate.write_bytes(issue("server", key, x509.SubjectAlternativeName([name]), -1 if expired else 1))
    files.key.write_bytes(
        key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    return files
