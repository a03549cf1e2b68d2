import base64
import json
import stat
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from ccf_operator.ccf.governance import cose, messages
from ccf_operator.cli.errors import Exit, Failure
from ccf_operator.cli.governance.identity import parse_certificate
from ccf_operator.cli.governance.offline_signing import UnsignedMessage, load, read_signature
from ccf_operator.cli.governance.signing import Then
from support.consortium.members import GeneratedMember, generate_operator_member
from support.consortium.signed_messages import read_message

ALICE = generate_operator_member("alice")
CERTIFICATE = parse_certificate(ALICE.certificate_pem, "alice")
REQUEST = messages.ballot(ALICE.member_id, "ab12", messages.YES, 1_800_000_000)


def unsigned() -> UnsignedMessage:
    return UnsignedMessage("bank", None, CERTIFICATE, "You would sign", REQUEST, Then.NOTHING)


def signature(of: bytes, member: GeneratedMember = ALICE) -> bytes:
    """Return a DER signature, as an HSM or OpenSSL creates it."""
    key = load_pem_private_key(member.key_pem.encode(), None)
    assert isinstance(key, ec.EllipticCurvePrivateKey)
    return key.sign(of, ec.ECDSA(hashes.SHA384()))


def test_a_prepared_message_round_trips_and_is_private(tmp_path: Path, wording) -> None:
    file = tmp_path / "vote"
    to_be_signed = unsigned().save(file)
    assert load(file) == unsigned()
    assert {stat.S_IMODE(one.stat().st_mode) for one in (file, to_be_signed)} == {0o600}
    with pytest.raises(Failure) as refused:
        unsigned().save(file)
    assert str(refused.value).replace(str(tmp_path), "") == wording


def test_external_and_local_signing_produce_the_same_message(tmp_path: Path) -> None:
    to_be_signed = unsigned().save(tmp_path / "vote").read_bytes()
    signed = read_message(load(tmp_path / "vote").sign(signature(to_be_signed)).body)
    direct = read_message(ALICE.sign(REQUEST).body)
    assert (signed.header, signed.payload) == (direct.header, direct.payload)
    assert signed.is_signed_by(CERTIFICATE.key)


@pytest.mark.parametrize("form", ["DER", "r and s", "base64", "base64url", "JSON value", "JSON signature", "folded"])
def test_all_signature_encodings_are_accepted(tmp_path: Path, form: str) -> None:
    der = signature(unsigned().message.sig_structure)
    flat = cose.to_raw_signature(der, CERTIFICATE.key)
    urlsafe = base64.urlsafe_b64encode(flat).decode().rstrip("=")
    written = {
        "DER": der,
        "r and s": flat,
        "base64": base64.b64encode(der) + b"\n",
        "base64url": urlsafe.encode(),
        "JSON value": json.dumps({"kid": "x", "value": urlsafe}).encode(),
        "JSON signature": json.dumps({"signature": base64.b64encode(flat).decode()}).encode(),
        "folded": base64.encodebytes(der),
    }[form]
    file = tmp_path / "signature"
    file.write_bytes(written)
    assert unsigned().sign(read_signature(file)).body == cose.assemble(unsigned().message, flat)


def test_signatures_of_another_key_or_of_other_bytes_are_refused() -> None:
    mallory = generate_operator_member("mallory")
    for wrong in (signature(unsigned().message.sig_structure, mallory), signature(b"something else")):
        with pytest.raises(Failure) as refused:
            unsigned().sign(wrong)
        assert refused.value.code is Exit.USAGE


@pytest.mark.parametrize("content", [b"", b"not base64!", b"{", b'{"other": 1}', b"\xff\x00"])
def test_malformed_signatures_are_refused(tmp_path: Path, content: bytes) -> None:
    file = tmp_path / "signature"
    file.write_bytes(content)
    with pytest.raises(Failure):
        unsigned().sign(read_signature(file))


def test_files_that_prepare_has_not_written_are_refused(tmp_path: Path) -> None:
    file = tmp_path / "other"
    with pytest.raises(Failure) as missing:
        load(file)
    assert missing.value.code is Exit.NOT_FOUND
    file.write_text('{"version": 1}')
    with pytest.raises(Failure) as other:
        load(file)
    assert other.value.code is Exit.USAGE
