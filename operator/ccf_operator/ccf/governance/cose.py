"""COSE_Sign1 as CCF's governance takes it: tagged, payload attached, ECDSA (CCF facts §6.1; RFC 9052).

Here is what `cwt` (3.3.0), which signs with a key that is at hand (`signing`), does not do. A key in an HSM needs a
message in two steps, its bytes before the signature and the whole after it. And what is read from a ledger must end
where its message ends: `cwt` takes one for sound after which other bytes follow.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import cbor2
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature, encode_dss_signature

from ccf_operator.ccf.governance.cbor_structure import check_structure

ALGORITHM, KEY_ID = 1, 4
"""Labels of the protected header."""

Value = int | str | bytes

_CURVES: dict[str, tuple[int, hashes.HashAlgorithm]] = {
    "secp256r1": (-7, hashes.SHA256()),
    "secp384r1": (-35, hashes.SHA384()),
    "secp521r1": (-36, hashes.SHA512()),
}
_SIGN1 = 18


@dataclass(frozen=True)
class ToSign:
    """A message before its signature: what goes into it, and the bytes that the key signs."""

    protected: bytes
    payload: bytes

    @property
    def sig_structure(self) -> bytes:
        """What is signed, by ECDSA with the digest of the key's curve (RFC 9052 §4.4)."""
        return cbor2.dumps(["Signature1", self.protected, b"", self.payload])


@dataclass(frozen=True)
class Sign1:
    """A signed message as it was read. `header`: the protected parameters; `payload`: None if it is not in there."""

    protected: bytes
    header: Mapping[Any, Any]
    unprotected: Mapping[Any, Any]
    payload: bytes | None
    signature: bytes


def read_sign1(encoded: bytes) -> Sign1:
    """The tagged COSE_Sign1 that is encoded there, of any kind; its signature is not verified. Raises ValueError."""
    message = decode(encoded)
    if not isinstance(message, cbor2.CBORTag) or message.tag != _SIGN1:
        raise ValueError("it is no COSE_Sign1")
    match message.value:
        case [bytes() as protected, dict() as unprotected, bytes() | None as payload, bytes() as signature]:
            header = decode(protected)
            if isinstance(header, dict):
                return Sign1(protected, header, unprotected, payload, signature)
    raise ValueError("it is no COSE_Sign1")


def decode(encoded: bytes) -> Any:
    """The one value that is encoded there in CBOR, and nothing after it. Raises ValueError."""
    check_structure(encoded)
    try:
        return cbor2.loads(encoded)
    except Exception as error:  # cbor2 passes on whatever the constructor of a tagged value raises
        raise ValueError(f"it is no CBOR: {error!r}") from error


def to_sign(payload: bytes, key: ec.EllipticCurvePublicKey, key_id: bytes, header: Mapping[str, Value]) -> ToSign:
    """The message before its signature by the owner of `key`. `header` holds the text-labelled protected parameters,
    in order.

    Raises ValueError if the key's curve is none that CCF takes (P-256, P-384, P-521)."""
    return ToSign(cbor2.dumps(protected_header(key, key_id, header)), payload)


def protected_header(
    key: ec.EllipticCurvePublicKey, key_id: bytes, header: Mapping[str, Value]
) -> dict[int | str, Value]:
    """Algorithm and key id, then the text-labelled parameters. Raises ValueError as `to_sign` does."""
    protected: dict[int | str, Value] = {ALGORITHM: _curve(key)[0], KEY_ID: key_id}
    protected.update(header)
    return protected


def assemble(message: ToSign, signature: bytes) -> bytes:
    """The signed message. `signature`: r and s side by side, each as long as the curve's order."""
    return cbor2.dumps(cbor2.CBORTag(_SIGN1, [message.protected, {}, message.payload, signature]))


def digest_of(key: ec.EllipticCurvePublicKey) -> hashes.HashAlgorithm:
    """The digest that goes with the key's curve. Raises ValueError as `to_sign` does."""
    return _curve(key)[1]


def side_by_side(signature: bytes, key: ec.EllipticCurvePublicKey) -> bytes:
    """A signature by `key` as COSE wants it, given so or in DER (as OpenSSL writes it). Raises ValueError."""
    size = _half(key)
    if len(signature) == 2 * size:
        return signature
    try:
        r, s = decode_dss_signature(signature)
        return r.to_bytes(size, "big") + s.to_bytes(size, "big")
    except (ValueError, OverflowError) as error:
        raise ValueError(f"a signature of this key is DER, or {2 * size} bytes: r and s side by side") from error


def is_signed_by(key: ec.EllipticCurvePublicKey, message: ToSign, signature: bytes) -> bool:
    """Whether `signature` (side by side) is one of `message` by the owner of `key`."""
    size = _half(key)
    if len(signature) != 2 * size:
        return False
    der = encode_dss_signature(int.from_bytes(signature[:size], "big"), int.from_bytes(signature[size:], "big"))
    try:
        key.verify(der, message.sig_structure, ec.ECDSA(digest_of(key)))
    except InvalidSignature:
        return False
    return True


def _curve(key: ec.EllipticCurvePublicKey) -> tuple[int, hashes.HashAlgorithm]:
    if key.curve.name not in _CURVES:
        raise ValueError(f"CCF takes signatures of P-256, P-384 and P-521, not {key.curve.name}")
    return _CURVES[key.curve.name]


def _half(key: ec.EllipticCurvePublicKey) -> int:
    return (key.curve.key_size + 7) // 8
