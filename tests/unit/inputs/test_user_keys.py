import base64
import contextlib
import json
import textwrap

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
    pkcs7,
    pkcs12,
)
from hypothesis import given
from hypothesis import strategies as st

from ccf_operator.inputs import user_keys
from ccf_operator.inputs.user_text import BadInput
from support.cli.saved_forms import PEM_LAYOUTS, certificate_for, der, private_pem, saved_pem, seeded

KEY, CA_KEY = (ec.derive_private_key(number, ec.SECP384R1()) for number in (7**100, 11**100))
CERTIFICATE, PRIVATE = certificate_for(KEY), private_pem(KEY)
CA, ISSUED = certificate_for(CA_KEY, "ca"), certificate_for(KEY, issuer=("ca", CA_KEY))
RSA = rsa.generate_private_key(65537, 2048).public_key()
PUBLIC, PKCS1 = (
    RSA.public_bytes(Encoding.PEM, form).decode() for form in (PublicFormat.SubjectPublicKeyInfo, PublicFormat.PKCS1)
)
SEC1 = private_pem(KEY, PrivateFormat.TraditionalOpenSSL)
PASSPHRASE = BestAvailableEncryption(b"secret")


def certificates(content):
    return [user_keys.certificate_pem(one) for one in user_keys.read_certificates(content, "file")]


@pytest.mark.parametrize("layout", PEM_LAYOUTS)
def test_every_layout_is_read(layout):
    assert certificates(PEM_LAYOUTS[layout](CERTIFICATE)) == [CERTIFICATE]
    assert user_keys.has_private_key(PEM_LAYOUTS[layout](PRIVATE))


@pytest.mark.parametrize(
    ("damage", "cause"),
    [
        (lambda pem: textwrap.indent(pem, "> "), "greater-than sign"),
        (lambda pem: "".join(f"'{line}',\n" for line in pem.splitlines()), "apostrophe"),
        (lambda pem: pem.replace("-----", "—–").replace(" ", "\xa0"), "em dash"),
        (lambda pem: pem.partition("-----END")[0], "END line"),
    ],
)
def test_damaged_pem_is_refused_with_its_cause_but_still_counts_as_a_private_key(damage, cause):
    with pytest.raises(BadInput, match=f"PEM text .*{cause}"):
        user_keys.read_ca_bundle(CA + damage(CERTIFICATE), "file")
    assert user_keys.has_private_key(damage(PRIVATE))
    assert user_keys.embeds_private_key(damage(PRIVATE))


two_encodings = pytest.mark.parametrize(
    ("first", "second"),
    [
        pytest.param("ascii", "utf-16-le", id=">> in Windows PowerShell"),
        ("ascii", "utf-16"),
        ("utf-8-sig", "utf-16-be"),
        ("utf-16", "ascii"),
        ("utf-16-le", "utf-8-sig"),
        ("utf-16", "utf-16-be"),
        ("utf-16", "utf-32"),
    ],
)


@two_encodings
@pytest.mark.parametrize("start", [CA, "# Company CA\n"], ids=["certificate", "comment"])
@pytest.mark.parametrize("wrap", [bytes, base64.b64encode], ids=["plain", "base64"])
def test_file_in_two_encodings_is_refused_with_its_cause(first, second, start, wrap):
    content = wrap(start.encode(first) + CERTIFICATE.encode(second))
    for read in (user_keys.read_ca_bundle, user_keys.read_certificates, user_keys.read_private_keys):
        with pytest.raises(BadInput, match=r"^file mixes two text encodings"):
            read(content, "file")


@two_encodings
def test_private_key_that_was_appended_in_another_encoding_is_found(first, second):
    assert user_keys.has_private_key(CERTIFICATE.encode(first) + PRIVATE.encode(second))
    assert not user_keys.has_private_key(CERTIFICATE.encode(first) + CA.encode(second))


@pytest.mark.parametrize(("first", "second"), [("utf-16", "utf-16-le"), ("utf-16", "utf-16"), ("ascii", "utf-8-sig")])
def test_files_that_were_joined_in_one_encoding_keep_both_certificates(first, second):
    assert certificates(ISSUED.encode(first) + CA.encode(second)) == [ISSUED, CA]


@pytest.mark.parametrize("layout", ["without BEGIN and END", "base64 again"])
@pytest.mark.parametrize(
    ("damage", "cause"),
    [
        (lambda text: f"{text}%", "percent sign"),
        (lambda text: f"{text[:70]}\u200b{text[70:]}", "zero width space"),
        (lambda text: f"“{text}”", "left double quotation mark"),
        (lambda text: textwrap.indent(text, "> "), "greater-than sign"),
    ],
)
def test_stray_character_in_pasted_base64_is_named(layout, damage, cause):
    with pytest.raises(BadInput, match=rf"certificate whose base64 text has the stray character U\+.* \({cause}\)"):
        certificates(damage(PEM_LAYOUTS[layout](CERTIFICATE)))
    assert user_keys.has_private_key(damage(PEM_LAYOUTS[layout](PRIVATE)))


@seeded
@given(saved_pem(CERTIFICATE), st.one_of(saved_pem(PRIVATE), saved_pem(SEC1)))
def test_member_certificate_and_key_are_normalized_from_any_saved_form(certificate, key):
    assert user_keys.read_member_identity(certificate, "cert", key, "key") == (CERTIFICATE, PRIVATE)
    assert user_keys.read_ca_bundle(certificate, "bundle") == CERTIFICATE
    assert user_keys.has_private_key(key)
    assert not user_keys.has_private_key(certificate)


@seeded
@given(st.one_of(saved_pem(PUBLIC), saved_pem(PKCS1)))
def test_encryption_key_is_normalized_from_any_saved_form(key):
    assert user_keys.public_key_pem(user_keys.read_encryption_public_key(key, "key")) == PUBLIC


def test_bundles_keep_their_order():
    assert certificates(ISSUED + CA) == certificates(der(ISSUED) + der(CA)) == [ISSUED, CA]
    assert certificates((ISSUED + CA).replace("\n", "")) == [ISSUED, CA]
    assert certificates(f"# Autorité\n{ISSUED}{CA}".encode("latin-1")) == [ISSUED, CA]
    assert user_keys.read_ca_bundle(ISSUED + PRIVATE + CA, "bundle") == ISSUED + CA
    for encoding in (Encoding.PEM, Encoding.DER):
        bundle = pkcs7.serialize_certificates(x509.load_pem_x509_certificates((ISSUED + CA).encode()), encoding)
        assert set(certificates(bundle)) == {ISSUED, CA}


def test_one_file_can_hold_the_chain_and_the_key():
    both = CA + PRIVATE + ISSUED
    assert user_keys.read_member_identity(both, "both", both, "both") == (ISSUED, PRIVATE)


def test_only_a_chain_that_starts_with_the_member_is_a_single_identity():
    user_keys.check_single_identity(user_keys.read_certificates(ISSUED + CA, "file"), "file")
    for content in (CA + ISSUED, CERTIFICATE + CA):
        with pytest.raises(BadInput, match="file"):
            user_keys.check_single_identity(user_keys.read_certificates(content, "file"), "file")


@pytest.mark.parametrize(
    "content",
    [
        pytest.param("", id="empty"),
        pytest.param("alice_cert.pem", id="file name"),
        pytest.param(CERTIFICATE[:-100], id="truncated"),
        pytest.param(CERTIFICATE[:100] + CERTIFICATE[164:], id="missing line"),
        pytest.param(PRIVATE, id="private key"),
        pytest.param(PUBLIC, id="public key"),
        pytest.param(pkcs12.serialize_key_and_certificates(b"a", KEY, None, None, NoEncryption()), id="PKCS 12"),
    ],
)
def test_a_file_without_a_certificate_is_refused(content, wording):
    for read in (user_keys.read_certificates, user_keys.read_ca_bundle):
        with pytest.raises(BadInput, match=r"^cert\.pem ") as refused:
            read(content, "cert.pem")
    assert str(refused.value) == wording


def test_an_encrypted_key_is_detected_and_refused():
    pkcs8 = private_pem(KEY, encryption=PASSPHRASE)
    for content in (pkcs8, der(pkcs8), private_pem(KEY, PrivateFormat.TraditionalOpenSSL, PASSPHRASE)):
        assert user_keys.has_private_key(content)
        with pytest.raises(BadInput, match="passphrase"):
            user_keys.read_private_keys(content, "key")


def test_a_private_key_is_found_in_json_but_not_in_code_that_parses_keys():
    assert user_keys.embeds_private_key(json.dumps({"cert": CERTIFICATE + SEC1}))
    assert user_keys.embeds_private_key(json.dumps(json.dumps(PRIVATE)))
    assert not user_keys.embeds_private_key(
        'pem.replace("-----BEGIN PRIVATE KEY-----", "").replace("-----END PRIVATE KEY-----", "")'
    )


@seeded
@given(st.sampled_from([CERTIFICATE, PRIVATE, PUBLIC]).flatmap(saved_pem), st.integers(0, 400), st.binary(max_size=3))
def test_damage_gives_a_result_or_a_refusal_that_does_not_quote_the_file(content, position, replacement):
    damaged = content[:position] + replacement + content[position + 2 :]
    with contextlib.suppress(BadInput):
        user_keys.read_encryption_public_key(damaged, "file")
    try:
        result = user_keys.read_member_identity(damaged, "file", PRIVATE, "key")[0]
    except BadInput as error:
        result = str(error)
    assert not any(line in result for line in PRIVATE.splitlines())
