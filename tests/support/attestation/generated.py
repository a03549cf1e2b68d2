"""Generates SEV-SNP reports and certificate chains in AMD's formats, under a test root."""

import hashlib
import ssl
import struct
from datetime import UTC, datetime, timedelta
from functools import cache

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from cryptography.x509.oid import NameOID

from ccf_operator.attestation import endorsements
from ccf_operator.attestation.evidence import Evidence
from ccf_operator.attestation.report import Product

NOW = datetime.now(UTC)
HOST_DATA, MEASUREMENT = b"\x11" * 32, b"\x22" * 48
POLICY = f"""\
hostData: [{HOST_DATA.hex()}]
measurements: [{MEASUREMENT.hex()}]
minimumTcb:
  Milan: {{bootLoader: 4, tee: 2, snp: 24, microcode: 219}}
  Genoa: {{bootLoader: 4, tee: 2, snp: 24, microcode: 219}}
  Turin: {{fmc: 1, bootLoader: 4, tee: 2, snp: 24, microcode: 219}}
"""
_PSS = padding.PSS(padding.MGF1(hashes.SHA384()), 48)
_CPUID = {"Milan": b"\x19\x01", "Genoa": b"\x19\x11", "Turin": b"\x1a\x02"}


@cache
def key(name):
    return ec.generate_private_key(ec.SECP384R1()) if name.startswith("VCEK") else rsa.generate_private_key(65537, 2048)


def digest(public_key):
    return hashlib.sha256(public_key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).hexdigest()


def pin_test_root(monkeypatch):
    monkeypatch.setattr(endorsements, "AMD_ROOTS", dict.fromkeys(Product, digest(key("ARK").public_key())))


def certificate(subject, issuer, *extensions, signer=None, days=(-1, 1)):
    """Return a DER certificate. Like AMD's VCEK certificates, it has the serial number 0."""
    builder = x509.CertificateBuilder(
        x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, issuer)]),
        x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, subject)]),
        key(subject).public_key(),
        1,
        *(NOW + timedelta(days=day) for day in days),
    )
    for extension in extensions:
        builder = builder.add_extension(extension, critical=False)
    signing_key = key(signer or issuer)
    signed = builder.sign(signing_key, hashes.SHA384(), rsa_padding=_PSS)
    body = signed.tbs_certificate_bytes.replace(b"\x02\x01\x02\x02\x01\x01", b"\x02\x01\x02\x02\x01\x00", 1)
    der = signed.public_bytes(Encoding.DER).replace(signed.tbs_certificate_bytes, body)
    return der.replace(signed.signature, signing_key.sign(body, _PSS, hashes.SHA384()))


def authority(subject, issuer="ARK", *, ca=True, **options):
    return certificate(subject, issuer, x509.BasicConstraints(ca=ca, path_length=None), **options)


def vcek(product="Milan", chip=1, *, subject="VCEK", without=None, **options):
    values = {"3.1": b"\2\1\4", "3.2": b"\2\1\2", "3.3": b"\2\1\x18", "3.8": b"\2\2\0\xdb", "4": bytes([chip]) * 64}
    if product == "Turin":
        values |= {"3.9": b"\2\1\1", "4": bytes([chip]) * 8}
    extensions = [
        x509.UnrecognizedExtension(x509.ObjectIdentifier(f"1.3.6.1.4.1.3704.1.{oid}"), value)
        for oid, value in values.items()
        if oid != without
    ]
    return certificate(subject, "ASK", *extensions, **options)


def pem(*certificates):
    return "".join(map(ssl.DER_cert_to_PEM_cert, certificates)).encode()


def report(node_id, product="Milan", chip=1, changes=None):
    """Return a signed report. `changes` maps offsets to the bytes that replace the defaults before signing."""
    turin = product == "Turin"
    raw = bytearray(0x2A0)
    fields = {
        0x00: struct.pack("<IIQ", 3, 0, 0x3001F),
        0x34: b"\1",
        0x50: bytes.fromhex(node_id),
        0x90: MEASUREMENT,
        0xC0: HOST_DATA,
        0x180: bytes([1, 4, 2, 24, 0, 0, 0, 219] if turin else [4, 2, 0, 0, 0, 0, 24, 219]),
        0x188: _CPUID[product],
        0x1A0: bytes([chip]) * (8 if turin else 64),
    }
    for offset, value in (*fields.items(), *(changes or {}).items()):
        raw[offset : offset + len(value)] = value
    r, s = decode_dss_signature(key("VCEK").sign(bytes(raw), ec.ECDSA(hashes.SHA384())))
    return bytes(raw) + (r.to_bytes(72, "little") + s.to_bytes(72, "little")).ljust(512, b"\0")


def evidence(node_id, product="Milan", chip=1, changes=None):
    chain = pem(vcek(product, chip), authority("ASK"), authority("ARK"))
    return Evidence("AMD_SEV_SNP_v1", report(node_id, product, chip, changes), chain)
