"""Verifies COSE receipts in the format of CCF 7.0.0-dev12 and later, and cross-checks with CCF's own library."""

import ccf.receipt
import pytest
from cryptography.hazmat.primitives.asymmetric import ec

from ccf_operator.ccf.ledger.receipts import BadReceipt, verify_receipt
from support.ledgers.written_service import certificate
from unit.ccf.ledger.cose_receipt import CLAIMS, KEY, SERVICE, Change, receipt


def test_valid_receipt_is_accepted_by_the_operator_and_the_ccf_library() -> None:
    ccf.receipt.verify_cose(receipt(), KEY.public_key(), CLAIMS)
    verify_receipt(receipt(), CLAIMS, SERVICE)
    verify_receipt(receipt(), CLAIMS, None)


@pytest.mark.parametrize(
    "change",
    [
        lambda parts: parts.update(tag=17),
        lambda parts: parts.update(protected=b""),
        lambda parts: parts.update(payload=b"x"),
        lambda parts: parts.update(after=b"\0"),
        lambda parts: parts["leaf"].__setitem__(0, b"short"),
        lambda parts: parts["leaf"].__setitem__(1, "no evidence"),
        lambda parts: parts["leaf"].__setitem__(2, bytes(32)),
        lambda parts: parts.update(path=[[True, b"short"]]),
        lambda parts: parts.update(path=None),
    ],
    ids=["tag", "header", "payload", "more", "write set", "evidence", "claims", "path", "no path"],
)
def test_malformed_receipt_is_refused_even_without_a_signature_check(change: Change) -> None:
    with pytest.raises(BadReceipt):
        verify_receipt(receipt(change), CLAIMS, None)


@pytest.mark.parametrize(
    "change",
    [
        lambda parts: parts.update(signature=bytes(96)),
        lambda parts: parts.update(signature=b""),
        lambda parts: parts["path"].pop(),
        lambda parts: parts["leaf"].__setitem__(0, b"\3" * 32),
    ],
    ids=["signature", "no signature", "path", "write set"],
)
def test_receipt_with_an_invalid_signature_is_refused(change: Change) -> None:
    with pytest.raises(BadReceipt):
        verify_receipt(receipt(change), CLAIMS, SERVICE)


def test_receipt_from_another_service_is_refused(wording) -> None:
    with pytest.raises(BadReceipt) as refused:
        verify_receipt(receipt(), CLAIMS, certificate(ec.generate_private_key(ec.SECP384R1())))
    assert str(refused.value) == wording


@pytest.mark.parametrize("garbage", [b"", b"{", b"{}", b"[]", b"\xd2", b"\xd2\x84", bytes(100), b"\xff" * 100])
def test_garbage_is_refused(garbage: bytes) -> None:
    with pytest.raises(BadReceipt):
        verify_receipt(garbage, CLAIMS, None)


def test_truncated_receipt_is_refused() -> None:
    whole = receipt()
    for size in range(len(whole)):
        with pytest.raises(BadReceipt):
            verify_receipt(whole[:size], CLAIMS, None)
