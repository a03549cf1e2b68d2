"""Decodes and verifies the COSE_Sign1 messages that members send (CCF facts §6.1)."""

from collections.abc import Mapping
from dataclasses import dataclass

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import encode_dss_signature

from simulator import cbor

ALG, KID = 1, 4
MSG_TYPE, CREATED_AT, PROPOSAL_ID = "ccf.gov.msg.type", "ccf.gov.msg.created_at", "ccf.gov.msg.proposal_id"
_SIGN1_TAG = 18
HASHES: Mapping[int, hashes.HashAlgorithm] = {-7: hashes.SHA256(), -35: hashes.SHA384(), -36: hashes.SHA512()}


class Malformed(ValueError):
    """The bytes are not a valid COSE_Sign1 governance message. The error text matches CCF's."""


class NotCbor(Malformed):
    """The bytes are not even CBOR."""


@dataclass(frozen=True)
class Message:
    protected: bytes
    """The protected header exactly as sent, which the signature covers."""
    algorithm: int
    kid: str
    type: str | None
    created_at: int
    proposal_id: str | None
    payload: bytes
    signature: bytes
    envelope: bytes
    """The whole message as sent."""

    @property
    def signed_bytes(self) -> bytes:
        return _to_be_signed(self.protected, self.payload)


def decode(raw: bytes) -> Message:
    """Decode a tagged COSE_Sign1 with its payload attached. Raises Malformed."""
    try:
        outer = cbor.decode(raw)
    except cbor.Malformed as error:
        raise NotCbor("Failed to parse COSE_Sign1 outer array") from error
    tag, content = outer if isinstance(outer, cbor.Tagged) else (None, outer)
    if not isinstance(content, list) or len(content) != 4:
        raise Malformed("Failed to parse COSE_Sign1 outer array")
    if tag != _SIGN1_TAG:
        raise Malformed("COSE_Sign1 is not tagged")
    protected, _, payload, signature = content
    if not isinstance(protected, bytes) or not isinstance(payload, bytes) or not isinstance(signature, bytes):
        raise Malformed("Failed to parse COSE_Sign1 outer array")
    try:
        header = cbor.decode(protected)
    except cbor.Malformed as error:
        raise Malformed("Failed to decode protected header") from error
    if not isinstance(header, dict):
        raise Malformed("Failed to decode protected header")
    algorithm, kid = header.get(ALG), header.get(KID)
    if not isinstance(algorithm, int):
        raise Malformed("Missing algorithm in protected header")
    if algorithm not in HASHES:
        raise Malformed("Unsupported algorithm in protected header")
    if not isinstance(kid, bytes):
        raise Malformed("Missing kid in protected header")
    message_type, created_at, proposal = header.get(MSG_TYPE), header.get(CREATED_AT), header.get(PROPOSAL_ID)
    if message_type is not None and not isinstance(message_type, str):
        raise Malformed("Failed to decode protected header")
    if created_at is None:
        raise Malformed("Missing created_at in protected header")
    if not isinstance(created_at, int):
        raise Malformed("Failed to decode protected header")
    if created_at < 0:
        raise Malformed("Header parameter created_at is negative")
    return Message(
        protected=protected,
        algorithm=algorithm,
        kid=kid.decode("latin-1"),
        type=message_type,
        created_at=created_at,
        proposal_id=proposal if isinstance(proposal, str) else None,
        payload=payload,
        signature=signature,
        envelope=raw,
    )


def verified(message: Message, certificate: str) -> bool:
    """Return whether the certificate's key signed the message. The certificate's validity period is ignored."""
    key = x509.load_pem_x509_certificate(certificate.encode()).public_key()
    if not isinstance(key, ec.EllipticCurvePublicKey):
        return False
    return is_signed(message.protected, message.payload, message.signature, key, HASHES[message.algorithm])


def is_signed(
    protected: bytes, payload: bytes, signature: bytes, key: ec.EllipticCurvePublicKey, digest: hashes.HashAlgorithm
) -> bool:
    """Return whether `key` signed the protected header, exactly as sent, together with the payload."""
    half = (key.curve.key_size + 7) // 8
    if len(signature) != 2 * half:
        return False
    r, s = (int.from_bytes(part, "big") for part in (signature[:half], signature[half:]))
    try:
        key.verify(encode_dss_signature(r, s), _to_be_signed(protected, payload), ec.ECDSA(digest))
    except InvalidSignature:
        return False
    return True


def _to_be_signed(protected: bytes, payload: bytes) -> bytes:
    return cbor.encode(["Signature1", protected, b"", payload])
