from dataclasses import replace
from itertools import count

import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.ccf.governance.cose import (
    Value,
    assemble,
    digest_of,
    is_signed_by,
    read_sign1,
    to_raw_signature,
    to_sign,
)
from ccf_operator.ccf.governance.gov_api import sign1
from support.consortium.signed_messages import read_message

HEADER: dict[str, Value] = {"text": "väl", "bytes": b"\x00", "small": 3, "negative": -70000, "big": 1_800_000_000}


@pytest.mark.parametrize(
    ("curve", "algorithm"),
    [(ec.SECP256R1(), -7), (ec.SECP384R1(), -35), (ec.SECP521R1(), -36)],
    ids=["ES256", "ES384", "ES512"],
)
@pytest.mark.parametrize("size", [0, 23, 24, 255, 256, 70_000])
def test_independent_reader_verifies_and_decodes_a_signed_message(
    curve: ec.EllipticCurve, algorithm: int, size: int
) -> None:
    key = ec.generate_private_key(curve)
    message = read_message(sign1(b"x" * size, key, b"key id", HEADER))
    assert message.is_signed_by(key.public_key())
    assert message.payload == b"x" * size
    assert message.header == {1: algorithm, 4: b"key id", **HEADER}
    assert message.unprotected == {}
    assert not replace(message, payload=b"y" * (size + 1)).is_signed_by(key.public_key())


@pytest.mark.parametrize("curve", [ec.SECP256R1(), ec.SECP384R1(), ec.SECP521R1()], ids=lambda curve: curve.name)
def test_key_with_leading_zeros_produces_a_valid_signature(curve: ec.EllipticCurve) -> None:
    keys = (ec.derive_private_key(number, curve) for number in count(1))
    key = next(it for it in keys if it.public_key().public_numbers().x.bit_length() <= curve.key_size - 8)
    signed = read_sign1(sign1(b"payload", key, b"key id", HEADER))
    assert is_signed_by(key.public_key(), to_sign(b"payload", key.public_key(), b"key id", HEADER), signed.signature)


def test_signing_with_an_unsupported_curve_is_refused() -> None:
    with pytest.raises(ValueError, match="secp256k1"):
        sign1(b"", ec.generate_private_key(ec.SECP256K1()), b"", {})


@pytest.mark.parametrize("curve", [ec.SECP256R1(), ec.SECP384R1(), ec.SECP521R1()], ids=lambda curve: curve.name)
def test_external_signature_is_assembled_into_the_same_message_format(curve: ec.EllipticCurve) -> None:
    key = ec.generate_private_key(curve)
    message = to_sign(b"payload", key.public_key(), b"key id", HEADER)
    der = key.sign(message.sig_structure, ec.ECDSA(digest_of(key.public_key())))
    signature = to_raw_signature(der, key.public_key())
    assert is_signed_by(key.public_key(), message, signature)
    assert to_raw_signature(signature, key.public_key()) == signature
    decoded = read_message(assemble(message, signature))
    assert (decoded.payload, decoded.signature) == (b"payload", signature)
    signed_locally = sign1(b"payload", key, b"key id", HEADER)
    assert assemble(message, signed_locally[-len(signature) :]) == signed_locally


def test_signature_with_the_wrong_key_message_or_length_is_rejected() -> None:
    key, other = ec.generate_private_key(ec.SECP384R1()), ec.generate_private_key(ec.SECP384R1())
    message = to_sign(b"payload", key.public_key(), b"key id", HEADER)
    der = other.sign(message.sig_structure, ec.ECDSA(digest_of(key.public_key())))
    theirs = to_raw_signature(der, key.public_key())
    assert not is_signed_by(key.public_key(), message, theirs)
    assert not is_signed_by(other.public_key(), to_sign(b"else", key.public_key(), b"key id", HEADER), theirs)
    assert not is_signed_by(other.public_key(), message, theirs[:-1])
    with pytest.raises(ValueError, match="96"):
        to_raw_signature(b"no signature", key.public_key())
