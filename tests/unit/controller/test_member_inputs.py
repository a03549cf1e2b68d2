"""The first node gets clean files however they were saved, and members that cannot work are refused."""

import base64
from dataclasses import replace

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from hypothesis import given

from ccf_operator.ccf.governance.messages import member_id
from ccf_operator.domain.governance.members import names_of
from ccf_operator.domain.observation import MemberFiles, SpecReferences
from ccf_operator.domain.spec_digests import first_node_digest
from ccf_operator.domain.spec_references import config_map_data, resolve
from support.cli.saved_forms import certificate_for, der, private_pem, saved_pem, saved_text, seeded
from support.specs.effective import effective_spec

KEY, RSA = ec.generate_private_key(ec.SECP384R1()), rsa.generate_private_key(65537, 2048)
CERTIFICATE, PRIVATE = certificate_for(KEY), private_pem(KEY)
PUBLIC = RSA.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()
CODE = "// Zoë\nexport function apply() {}\n"
FILES = {"a.js": "// first\n", "b.js": CODE, "cert": CERTIFICATE, "key": PUBLIC}
ALICE = {
    "name": "alice",
    "certificate": {"configMapKeyRef": {"name": "files", "key": "cert"}},
    "encryptionPublicKey": {"configMapKeyRef": {"name": "files", "key": "key"}},
}
CLEAN = SpecReferences(
    (("a.js", "// first\n"), ("b.js", CODE)), (MemberFiles("alice", CERTIFICATE, PUBLIC, None, None),)
)


def spec(members=(ALICE,), **fields):
    constitution = {"configMapRef": {"name": "files"}}
    return effective_spec({"image": "app", "constitution": constitution, "members": members, **fields})


def resolved(files, **fields):
    """Store the files as `kubectl create configmap --from-file` does, and resolve the spec."""
    config_map = {"data": {}, "binaryData": {}}
    for key, content in (FILES | files).items():
        try:
            config_map["data"][key] = content if isinstance(content, str) else content.decode()
        except UnicodeDecodeError:
            config_map["binaryData"][key] = base64.b64encode(content).decode()
    return resolve(spec(**fields), {"files": config_map_data(config_map)})


@seeded
@given(saved_text(CODE), saved_pem(CERTIFICATE), saved_pem(PUBLIC))
def test_any_saved_form_gives_the_clean_inputs(code, certificate, key):
    assert resolved({"b.js": code, "cert": certificate, "key": key}) == CLEAN


def test_an_inline_value_is_serialized_again():
    alice = {**ALICE, "certificate": {"value": "subject=CN = alice " + CERTIFICATE.replace("\n", " ")}}
    assert resolved({}, members=[alice]) == CLEAN


def test_the_digest_is_the_one_that_released_operators_recorded():
    code, certificate, key = (text.replace("\n", "\r\n") for text in (CODE, f"Comment\n{CERTIFICATE}", PUBLIC))
    released = replace(
        CLEAN,
        constitution=(CLEAN.constitution[0], ("b.js", code)),
        members=(MemberFiles("alice", certificate, key, None, None),),
    )
    inputs = resolved({"b.js": code, "cert": certificate, "key": key})
    assert first_node_digest(spec(), inputs) == first_node_digest(spec(), released) != first_node_digest(spec(), CLEAN)


REFUSED = {
    "Latin-1 constitution": ({"b.js": CODE.encode("latin-1")}, {}, "b.js"),
    "private key in the constitution": ({"b.js": f"const key = `{PRIVATE}`"}, {}, "b.js"),
    "private key after the certificate": ({"cert": CERTIFICATE + PRIVATE}, {}, "key cert"),
    "private key after a DER certificate": ({"cert": der(CERTIFICATE) + der(PRIVATE)}, {}, "key cert"),
    "private key in member data": ({}, {"members": [{**ALICE, "data": {"key": PRIVATE}}]}, "alice"),
    "private key in service data": ({}, {"serviceData": {"key": PRIVATE}}, "serviceData"),
    "empty certificate": ({"cert": ""}, {}, "key cert"),
    "empty encryption key": ({"key": ""}, {}, "key key"),
    "RSA certificate": ({"cert": certificate_for(RSA)}, {}, "RSA"),
    "Ed25519 certificate": ({"cert": certificate_for(ed25519.Ed25519PrivateKey.generate())}, {}, "Ed25519"),
    "secp256k1 certificate": ({"cert": certificate_for(ec.generate_private_key(ec.SECP256K1()))}, {}, "secp256k1"),
    "two certificates in one file": ({"cert": CERTIFICATE + certificate_for(KEY, "bob")}, {}, "key cert"),
    "one certificate for two members": (
        {},
        {"members": [ALICE, {"name": "bob", "certificate": {"value": CERTIFICATE.replace("\n", "\r\n")}}]},
        "alice and bob",
    ),
    "NonParticipant with a key": ({}, {"members": [{**ALICE, "recoveryRole": "NonParticipant"}]}, "alice"),
}


@pytest.mark.parametrize(("files", "fields", "named"), REFUSED.values(), ids=REFUSED.keys())
def test_unusable_inputs_are_refused(files, fields, named, wording):
    [problem] = resolved(files, **fields).problems
    assert named.casefold() in problem.casefold()
    assert PRIVATE.splitlines()[1] not in problem
    assert problem == wording


def test_a_refused_certificate_still_names_the_member_of_an_existing_network():
    inputs = resolved({"cert": CERTIFICATE + PRIVATE})
    assert names_of(inputs.members) == {member_id(CERTIFICATE + PRIVATE): "alice"}
    assert PRIVATE.splitlines()[1] not in repr(inputs)
