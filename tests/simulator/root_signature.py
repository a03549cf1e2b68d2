"""The service's COSE signatures over the ledger's root, and the receipts built from them (CCF facts §4.5, §14.2)."""

import time
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from hashlib import sha256
from typing import Any

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from simulator import cbor, cose

_SIGN1 = 18
_ALGORITHMS = {"secp256r1": -7, "secp384r1": -35}
"""ES256 and ES384. CCF uses the one that matches the curve of the service key (`cose_sign.cpp`)."""
_ALGORITHM, _KID, _CWT_CLAIMS, _TREE = 1, 4, 15, 395
_ISSUER, _SUBJECT, _ISSUED_AT = 1, 2, 6
_CCF_LEDGER = 2
_PROOFS, _INCLUSION = 396, -1
_LEAF, _PATH = 1, 2


@dataclass(frozen=True)
class Signed:
    """A parsed signature. It does not contain the root, which is a detached payload."""

    protected: bytes
    """The protected header exactly as sent. The signature covers it and the root."""
    header: Mapping[Any, Any]
    signature: bytes
    proof: Mapping[Any, Any] | None = None
    """In a receipt, the inclusion proof from an entry to the root."""

    @property
    def txid(self) -> str:
        """The TxID of the entry that holds the signature."""
        return str(self.header["ccf.v1"]["txid"])

    def matches_service(self, key: ec.EllipticCurvePublicKey) -> bool:
        """Return whether the header's key ID is that of `key`."""
        return bool(self.header.get(_KID) == _kid(key))

    def verifies(self, root: bytes, key: ec.EllipticCurvePublicKey) -> bool:
        return cose.is_signed(self.protected, root, self.signature, key, cose.HASHES[_ALGORITHMS[key.curve.name]])

    def receipt(self, leaf: tuple[bytes, str, bytes], path: Iterable[tuple[bool, bytes]]) -> bytes:
        """Build a receipt from this signature and the proof of an entry.

        `leaf` is the write set digest, the commit evidence and the claims digest. Each step of `path` says whether the
        sibling is on the left, and gives its digest.
        """
        proof = cbor.encode({_LEAF: list(leaf), _PATH: [list(step) for step in path]})
        return _message([self.protected, {_PROOFS: {_INCLUSION: [proof]}}, None, self.signature])

    def proven(self) -> tuple[bytes, bytes]:
        """Return the claims of a receipt's entry, and the root that its proof leads to. Raises ValueError."""
        if self.proof is None:
            raise ValueError("the receipt has no proof")
        write_set, evidence, claims = self.proof[_LEAF]
        root = sha256(write_set + sha256(evidence.encode()).digest() + claims).digest()
        for on_left, beside in self.proof[_PATH]:
            root = sha256(beside + root if on_left else root + beside).digest()
        return claims, root


def sign(key: ec.EllipticCurvePrivateKey, root: bytes, txid: str, issuer: str, subject: str) -> bytes:
    """Return a detached COSE_Sign1 over `root`, for the signature entry `txid`."""
    algorithm, half = _ALGORITHMS[key.curve.name], key.curve.key_size // 8
    protected = cbor.encode(
        {
            _ALGORITHM: algorithm,
            _KID: _kid(key.public_key()),
            _TREE: _CCF_LEDGER,
            _CWT_CLAIMS: {_ISSUED_AT: int(time.time()), _ISSUER: issuer, _SUBJECT: subject},
            "ccf.v1": {"txid": txid},
        }
    )
    signed = cbor.encode(["Signature1", protected, b"", root])
    r, s = decode_dss_signature(key.sign(signed, ec.ECDSA(cose.HASHES[algorithm])))
    return _message([protected, {}, None, r.to_bytes(half, "big") + s.to_bytes(half, "big")])


def read(message: bytes) -> Signed:
    """Parse a signature or a receipt. Raises ValueError, KeyError or TypeError."""
    tag, (protected, unprotected, _, signature) = cbor.decode(message)
    if tag != _SIGN1:
        raise ValueError(f"tag {tag} is not that of a COSE_Sign1")
    proofs = unprotected.get(_PROOFS, {}).get(_INCLUSION, ())
    return Signed(protected, cbor.decode(protected), signature, cbor.decode(proofs[0]) if proofs else None)


def _message(parts: list[object]) -> bytes:
    return cbor.encode(cbor.Tagged((_SIGN1, parts)))


def _kid(key: ec.EllipticCurvePublicKey) -> bytes:
    public = key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    return sha256(public).hexdigest().encode()
