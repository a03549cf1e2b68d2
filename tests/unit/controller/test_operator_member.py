import base64
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    KeySerializationEncryption,
    NoEncryption,
    PrivateFormat,
)
from cryptography.x509.oid import NameOID

from ccf_operator.api.reasons import MemberReason
from ccf_operator.ccf.governance.messages import member_id
from ccf_operator.controller.operator_member import NotSigned, OperatorMember, Recipient
from ccf_operator.domain.effects import AcknowledgeState
from ccf_operator.kube.errors import Conflict, Forbidden, KubeError, Unavailable
from ccf_operator.kube.gateway import Raw
from support.consortium.members import generate_operator_member

MEMBER = generate_operator_member("operator")


def member_reading(answer: Raw | KubeError | None) -> OperatorMember:
    """Return an operator member whose read of the Secret returns or raises `answer`."""

    async def read(namespace: str, name: str) -> Raw | None:
        if isinstance(answer, KubeError):
            raise answer
        return answer

    return OperatorMember(read)


def secret(**texts: str) -> Raw:
    return {"data": {key.replace("_", "."): base64.b64encode(text.encode()).decode() for key, text in texts.items()}}


def key_pem(
    key: ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey | ed25519.Ed25519PrivateKey,
    protection: KeySerializationEncryption | None = None,
) -> str:
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, protection or NoEncryption()).decode()


def certificate(key: ec.EllipticCurvePrivateKey) -> str:
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "operator")])
    made = x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number())
    now = datetime.now(UTC)
    made = made.not_valid_before(now).not_valid_after(now + timedelta(days=1))
    return made.sign(key, SHA256()).public_bytes(Encoding.PEM).decode()


VALID_SECRET = secret(tls_crt=MEMBER.certificate_pem, tls_key=MEMBER.key_pem)
P384, K1 = ec.generate_private_key(ec.SECP384R1()), ec.generate_private_key(ec.SECP256K1())


async def read_member(raw: Raw | None) -> Any:
    return await member_reading(raw).see("ns", "bank-operator")


async def test_valid_secret_exposes_the_member_id_but_not_the_key() -> None:
    view = await read_member(VALID_SECRET)
    assert (view.member_id, view.problem) == (member_id(MEMBER.certificate_pem), None)
    assert MEMBER.key_pem.splitlines()[1] not in repr(view)


async def test_traditional_openssl_key_and_certificate_chain_are_accepted() -> None:
    older = P384.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption()).decode()
    chain = certificate(P384) + MEMBER.certificate_pem
    assert (await read_member(secret(tls_crt=chain, tls_key=older))).member_id == member_id(certificate_of(chain))


def certificate_of(chain: str) -> str:
    end = "-----END CERTIFICATE-----\n"
    return chain.partition(end)[0] + end


@pytest.mark.parametrize(
    ("raw", "reason", "fact"),
    [
        pytest.param(None, MemberReason.SECRET_MISSING, "bank-operator does not exist", id="missing"),
        pytest.param({}, MemberReason.SECRET_UNUSABLE, "tls.crt", id="no certificate"),
        pytest.param(secret(tls_crt=MEMBER.certificate_pem), MemberReason.SECRET_UNUSABLE, "tls.key", id="no key"),
        pytest.param({"data": {"tls.crt": "?", "tls.key": "?"}}, MemberReason.SECRET_UNUSABLE, "", id="not base64"),
        pytest.param(
            secret(tls_crt="x", tls_key=MEMBER.key_pem), MemberReason.SECRET_UNUSABLE, "", id="bad certificate"
        ),
        pytest.param(
            secret(tls_crt=MEMBER.certificate_pem, tls_key="x"), MemberReason.SECRET_UNUSABLE, "", id="bad key"
        ),
        pytest.param(
            secret(tls_crt=MEMBER.certificate_pem, tls_key=key_pem(P384, BestAvailableEncryption(b"secret"))),
            MemberReason.SECRET_UNUSABLE,
            "",
            id="encrypted key",
        ),
        pytest.param(
            secret(tls_crt=MEMBER.certificate_pem, tls_key=key_pem(rsa.generate_private_key(65537, 2048))),
            MemberReason.SECRET_UNUSABLE,
            "",
            id="RSA",
        ),
        pytest.param(
            secret(tls_crt=MEMBER.certificate_pem, tls_key=key_pem(ed25519.Ed25519PrivateKey.generate())),
            MemberReason.SECRET_UNUSABLE,
            "",
            id="Ed25519",
        ),
        pytest.param(
            secret(tls_crt=certificate(K1), tls_key=key_pem(K1)),
            MemberReason.SECRET_UNUSABLE,
            "secp256k1",
            id="secp256k1",
        ),
        pytest.param(
            secret(tls_crt=MEMBER.certificate_pem, tls_key=key_pem(P384)),
            MemberReason.SECRET_UNUSABLE,
            "",
            id="key mismatch",
        ),
    ],
)
async def test_unusable_secret_is_reported_without_revealing_the_key(
    raw: Raw | None, reason: MemberReason, fact: str, wording
) -> None:
    view = await read_member(raw)
    assert (view.problem, view.member_id) == (reason, None)
    assert fact in view.detail
    assert view.detail == wording
    assert "PRIVATE KEY" not in view.detail


async def test_api_error_reading_the_secret_is_reported_as_a_problem() -> None:
    refused = await member_reading(Forbidden("no")).see("ns", "bank-operator")
    assert refused.problem is MemberReason.SECRET_FORBIDDEN
    assert "RoleBinding" in refused.detail
    away = await member_reading(Unavailable("no answer")).see("ns", "bank-operator")
    assert away.problem is MemberReason.SECRET_UNUSABLE


async def still_current() -> None:
    """Confirm that the network has not changed since the decision."""


UNREACHABLE_NODE = Recipient("127.0.0.1", "00" * 32, MEMBER.certificate_pem)


async def test_nothing_is_signed_when_the_key_has_changed_since_the_decision(wording) -> None:
    asks = AcknowledgeState("bank-0", "ff" * 32, "token")
    with pytest.raises(NotSigned) as refused:
        await member_reading(VALID_SECRET).sign(asks, "ns", "bank-operator", UNREACHABLE_NODE, still_current)
    assert str(refused.value) == wording


async def test_nothing_is_signed_without_a_usable_key(wording) -> None:
    asks = AcknowledgeState("bank-0", "ff" * 32, "token")
    with pytest.raises(NotSigned) as refused:
        await member_reading(None).sign(asks, "ns", "bank-operator", UNREACHABLE_NODE, still_current)
    assert str(refused.value) == wording


async def test_unreachable_node_is_not_recorded_as_a_refusal() -> None:
    asks = AcknowledgeState("bank-0", member_id(MEMBER.certificate_pem), "token")
    signing = member_reading(VALID_SECRET)
    with pytest.raises(NotSigned):
        await signing.sign(asks, "ns", "bank-operator", UNREACHABLE_NODE, still_current)
    assert (await signing.see("ns", "bank-operator")).refused == {}


async def test_request_is_not_sent_when_the_network_has_changed() -> None:
    async def outdated() -> None:
        raise Conflict("the network has changed meanwhile")

    asks = AcknowledgeState("bank-0", member_id(MEMBER.certificate_pem), "token")
    with pytest.raises(Conflict):
        await member_reading(VALID_SECRET).sign(asks, "ns", "bank-operator", UNREACHABLE_NODE, outdated)
