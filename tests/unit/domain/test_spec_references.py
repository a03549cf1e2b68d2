"""The references in a spec are resolved, or reported with a message that explains the fix."""

import datetime
import re
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import NameOID

from ccf_operator.api.spec import CCFNetworkSpec
from ccf_operator.domain.spec_references import SIZE_LIMIT, needed_config_maps, resolve


def _certificate() -> str:
    key = ec.generate_private_key(ec.SECP384R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "alice")])
    start = datetime.datetime(2026, 1, 1, tzinfo=datetime.UTC)
    built = x509.CertificateBuilder().subject_name(name).issuer_name(name).public_key(key.public_key())
    signed = (
        built.serial_number(1)
        .not_valid_before(start)
        .not_valid_after(start + datetime.timedelta(days=1))
        .sign(key, hashes.SHA384())
    )
    return signed.public_bytes(serialization.Encoding.PEM).decode()


def _public(key: rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey) -> str:
    return (
        key.public_key()
        .public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
        .decode()
    )


CERTIFICATE = _certificate()
RSA = rsa.generate_private_key(65537, 2048)
PRIVATE = RSA.private_bytes(
    serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
).decode()
MEMBERS = {"cert.pem": CERTIFICATE, "key.pem": _public(RSA)}
CONSTITUTION = {"b.js": "b", "a.js": "a", "README": "no code"}


def spec(*, files: list[str] | None = None, member: dict[str, Any] | None = None) -> CCFNetworkSpec:
    return CCFNetworkSpec.model_validate(
        {
            "image": "app",
            "constitution": {"configMapRef": {"name": "code"}, "files": files or []},
            "members": [
                {
                    "name": "alice",
                    "certificate": {"configMapKeyRef": {"name": "people", "key": "cert.pem"}},
                    "encryptionPublicKey": {"configMapKeyRef": {"name": "people", "key": "key.pem"}},
                    **(member or {}),
                }
            ],
        }
    )


def problems(wanted: CCFNetworkSpec, **config_maps: dict[str, str] | None) -> str:
    return "; ".join(resolve(wanted, {"code": CONSTITUTION, "people": MEMBERS, **config_maps}).problems)


def test_valid_references_resolve_without_problems() -> None:
    found = resolve(spec(member={"data": {"office": 3}}), {"code": CONSTITUTION, "people": MEMBERS})

    assert found.problems == ()
    assert [name for name, _ in found.constitution] == ["a.js", "b.js"]
    assert found.members[0].certificate == CERTIFICATE
    assert found.members[0].data == {"office": 3}


def test_constitution_files_keep_the_specified_order() -> None:
    found = resolve(spec(files=["b.js", "README"]), {"code": CONSTITUTION, "people": MEMBERS})

    assert [name for name, _ in found.constitution] == ["b.js", "README"]


def test_only_referenced_config_maps_are_needed() -> None:
    inline = spec(member={"certificate": {"value": CERTIFICATE}, "encryptionPublicKey": {"value": _public(RSA)}})

    assert needed_config_maps(spec()) == {"code", "people"}
    assert needed_config_maps(inline) == {"code"}
    assert problems(inline, people=None) == ""


def test_missing_config_map_or_key_is_named_in_the_problem(wording) -> None:
    for found, names in (
        (problems(spec(), code=None), ["code"]),
        (problems(spec(), people=None), ["people", "alice"]),
        (problems(spec(), people={"cert.pem": CERTIFICATE}), ["key.pem"]),
        (problems(spec(files=["a.js", "c.js"])), ["c.js"]),
        (problems(spec(), code={"README": "x"}), [".js"]),
        (problems(spec(), code={"a.js": " \n"}), ["code", "a.js"]),
    ):
        assert all(name in found for name in names)
        assert found == wording


def test_invalid_certificate_or_key_is_reported_without_an_exception(wording) -> None:
    elliptic = _public(ec.generate_private_key(ec.SECP256R1()))
    for key, value in (("cert.pem", "nonsense"), ("key.pem", "nonsense"), ("key.pem", elliptic)):
        found = problems(spec(), people={**MEMBERS, key: value})
        assert "alice" in found
        assert found == wording


def test_private_key_is_rejected_and_not_included_in_the_message(wording) -> None:
    reported = problems(spec(), people={**MEMBERS, "key.pem": PRIVATE})

    assert "alice" in reported
    assert reported == wording
    assert PRIVATE.splitlines()[1] not in reported


@pytest.mark.parametrize(
    ("data", "named"),
    [
        ({"text": "x" * 900_001}, "alice"),
        ({"quotes": '"' * 460_000}, "alice"),
        ({"text": "ж" * 160_000}, "alice"),
        (None, "a.js"),
    ],
    ids=["text", "what JSON escapes", "what is not ASCII", "the constitution"],
)
def test_inputs_above_the_config_map_size_limit_are_rejected(data: dict[str, str] | None, named: str, wording) -> None:
    code = {"a.js": "x" * (SIZE_LIMIT + 1 if data is None else 1)}
    found = problems(spec(member={"data": data}), code=code)
    assert str(SIZE_LIMIT) in found
    assert named in found
    assert re.sub(r"\d+", "<n>", found) == wording  # the size of the certificate varies


def test_inputs_within_the_size_limit_are_accepted() -> None:
    assert not problems(spec(member={"data": {"text": "x" * 400_000}}), code={"a.js": "x" * 400_000})
