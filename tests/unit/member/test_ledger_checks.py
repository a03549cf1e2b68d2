import pytest

from ccf_operator.member.ledger_checks import check_lineage, check_no_rollback, check_transaction
from ccf_operator.model.txid import TxID
from support.consortium.views import CREATED, id_of, view, witnessed


@pytest.mark.parametrize(
    ("previous", "known", "also", "result"),
    [
        ("old", "old", "none", "Passed"),
        ("unopened", "old", "unopened", "Passed"),
        ("old", "old", "unopened", "Passed"),
        ("unopened", "old", "none", "Failed"),
        ("foreign", "old", "unopened", "Failed"),
        (None, "old", "none", "Failed"),
        (None, None, "none", "Failed"),
        ("new", "old", "new", "Failed"),
        ("unopened", "new", "unopened", "Failed"),
        ("old", None, "old", "Unknown"),
    ],
)
def test_service_must_be_recovered_from_the_known_service(previous, known, also, result, wording):
    finding = check_lineage(id_of("new"), previous and id_of(previous), known and id_of(known), [id_of(also)])
    assert finding.result == result
    assert finding.message == wording


@pytest.mark.parametrize(
    ("tx_id", "status", "created", "recoveries", "before", "result"),
    [
        ("2.42", "Committed", "4.43", 1, True, "Passed"),
        ("2.42", "Committed", "4.43", 1, None, "Passed"),
        ("2.42", "Invalid", "4.43", 1, True, "Failed"),
        ("2.42", "Pending", "4.43", 1, True, "Failed"),
        ("2.42", "Unknown", "4.43", 1, True, "Failed"),
        ("2.42", None, "4.43", 1, True, "Failed"),
        ("2.42", "Committed", None, 1, True, "Failed"),
        ("4.1207", "Invalid", "6.100", 1, True, "Failed"),
        ("4.43", "Committed", "4.43", 1, True, "Failed"),
        ("4.50", "Committed", "4.43", 1, None, "Unknown"),
        ("4.50", "Committed", "4.43", 1, False, "Passed"),
        ("2.42", "Committed", "2.1", 0, None, "Passed"),
        ("2.42", "Committed", "2.1", 0, True, "Failed"),
    ],
)
def test_the_ledger_must_contain_the_transaction(tx_id, status, created, recoveries, before, result, wording):
    finding = check_transaction(
        TxID.parse(tx_id),
        status,
        create_tx_id=created and TxID.parse(created),
        recovery_count=recoveries,
        before_recovery=before,
    )
    assert finding.result == result
    assert finding.message == wording


def test_a_reused_txid_counts_only_for_the_service_on_which_it_was_seen():
    recovered = view(transactions={CREATED: "Committed"})
    assert check_no_rollback(recovered, witnessed("old", tx_id=CREATED)).result == "Failed"
    assert check_no_rollback(recovered, witnessed("new", tx_id=CREATED)).result == "Passed"


def test_rollback_check_fails_if_only_another_transaction_is_committed():
    assert check_no_rollback(view(), witnessed(tx_id=TxID(2, 41))).result == "Failed"


def test_a_rollback_is_unknown_without_a_transaction(wording):
    finding = check_no_rollback(view(), witnessed(tx_id=None))
    assert finding.result == "Unknown"
    assert finding.message == wording
