"""Generates endorsements of a utility VM in Microsoft's formats, under a test root."""

import base64
import hashlib
import json
from functools import cache

import cbor2
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, padding
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from cryptography.hazmat.primitives.serialization import Encoding

from support.attestation.generated import MEASUREMENT, NOW, POLICY, key

USAGE, FEED = "1.3.6.1.4.1.311.76.59.1.2", "ContainerPlat-AMD-UVM"
CA = x509.BasicConstraints(ca=True, path_length=None)
EKU = x509.ExtendedKeyUsage([x509.ObjectIdentifier(USAGE)])


@cache
def certificate(subject, issuer, *extensions, signer=None):
    """Return a DER certificate. Like many of Microsoft's signing certificates, it has expired."""
    names = (x509.Name.from_rfc4514_string(f"CN={name}") for name in (issuer, subject))
    builder = x509.CertificateBuilder(*names, key(subject).public_key(), 1, NOW.replace(2020), NOW.replace(2024))
    for extension in extensions:
        builder = builder.add_extension(extension, critical=True)
    return builder.sign(key(signer or issuer), hashes.SHA384()).public_bytes(Encoding.DER)


def chain(signer="UVM signer"):
    return [certificate(signer, "CA", EKU), certificate("CA", "root", CA), certificate("root", "root", CA)]


def did(predicate=f"eku:{USAGE}", root=None):
    fingerprint = base64.urlsafe_b64encode(hashlib.sha256(root or chain()[-1]).digest()).decode().rstrip("=")
    return f"did:x509:0:sha256:{fingerprint}::{predicate}"


def policy(issuer=None):
    """Return a policy that lists no measurement."""
    vm = {"issuer": issuer or did(), "feed": FEED, "minimumVersion": 101}
    return POLICY.replace(f"measurements: [{MEASUREMENT.hex()}]", f"utilityVms: [{json.dumps(vm)}]")


def endorsement(
    version=101, *, cwt=False, issuer=None, feed=FEED, measurement=MEASUREMENT, signer="UVM signer", header=None
):
    private, digest = key(signer), hashes.SHA256() if cwt else hashes.SHA384()
    if cwt:
        fields = {1: -37, 15: {1: issuer or did(), 2: feed, 6: NOW, "svn": version}, 258: -43}
        payload = measurement
    else:
        fields = {1: -38, 3: "application/json", "iss": issuer or did(), "feed": feed, "signingtime": NOW}
        claims = {"x-ms-sevsnpvm-guestsvn": version, "x-ms-sevsnpvm-launchmeasurement": measurement.hex()}
        payload = json.dumps(claims).encode()
    protected = cbor2.dumps(fields | {33: chain(signer)} | (header or {}), datetime_as_timestamp=True)
    signed = cbor2.dumps(["Signature1", protected, b"", payload])
    if isinstance(private, ec.EllipticCurvePrivateKey):
        signature = b"".join(one.to_bytes(48) for one in decode_dss_signature(private.sign(signed, ec.ECDSA(digest))))
    else:
        signature = private.sign(signed, padding.PSS(padding.MGF1(digest), digest.digest_size), digest)
    return cbor2.dumps(cbor2.CBORTag(18, [protected, {}, payload, signature]))
