import re

import pytest

from ccf_operator.model.txid import TxID, recovered_tx_id


def test_txids_are_ordered_by_view_before_seqno() -> None:
    assert max(TxID.parse("2.99"), TxID.parse("4.60")) == TxID(4, 60)


def test_seqno_is_compared_as_a_number() -> None:
    assert TxID.parse("2.100") > TxID.parse("2.99")


@pytest.mark.parametrize("text", ["", "2", "2.", ".3", "2.3.4", "-1.2", "2.-3", "a.b", "２.3", " 2.3"])
def test_invalid_txid_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match=re.escape(repr(text))):
        TxID.parse(text)


# Values from real nodes (CCF facts §8.3): the service's create TxID, and the last recovered signature.
@pytest.mark.parametrize(("create", "recovered"), [("4.184", "2.183"), ("6.61", "4.60"), ("4.43", "2.42")])
def test_recovered_txid_is_derived_from_the_create_txid(create: str, recovered: str) -> None:
    assert str(recovered_tx_id(TxID.parse(create))) == recovered


@pytest.mark.parametrize("create", ["2.1", "2.50", "4.1"])
def test_create_txid_that_cannot_follow_a_recovery_is_refused(create: str, wording) -> None:
    with pytest.raises(ValueError) as refused:  # noqa: PT011
        recovered_tx_id(TxID.parse(create))
    assert str(refused.value) == wording
