"""Reads COSE_Sign1 messages with the simulator's code, which shares no CBOR or COSE library with the product."""

from dataclasses import dataclass
from typing import Any

from cryptography.hazmat.primitives.asymmetric import ec

from simulator import cbor, cose


@dataclass(frozen=True)
class SignedMessage:
    protected: bytes
    unprotected: dict[Any, Any]
    payload: bytes
    signature: bytes

    @property
    def header(self) -> dict[int | str, Any]:
        return cbor.decode(self.protected)

    def is_signed_by(self, key: ec.EllipticCurvePublicKey) -> bool:
        """Verify the signature with the algorithm that the header names."""
        return cose.is_signed(self.protected, self.payload, self.signature, key, cose.HASHES[self.header[cose.ALG]])


def read_message(raw: bytes) -> SignedMessage:
    tagged = cbor.decode(raw)
    assert isinstance(tagged, cbor.Tagged)
    tag, parts = tagged
    assert tag == 18
    return SignedMessage(*parts)
