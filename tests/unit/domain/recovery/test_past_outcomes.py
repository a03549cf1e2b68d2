"""Rules read a finished attempt's results as values. Earlier releases stored them only as text."""

import pytest

from ccf_operator.api.attempt_status import AttemptSummary, CandidateOutcome, CandidateResult
from ccf_operator.model.txid import TxID


def past(**fields):
    stored = {"number": 1, "result": "Succeeded", "endedAt": "2026-01-01T00:00:00Z"}
    return AttemptSummary.model_validate(stored | fields)


@pytest.mark.parametrize(
    ("text", "result", "tx_id"),
    [
        ("Recovered 2.30", CandidateResult.RECOVERED, TxID(2, 30)),
        ("Excluded 2.9", CandidateResult.EXCLUDED, TxID(2, 9)),
        ("Surpassed", CandidateResult.SURPASSED, None),
        ("Damaged: The ledger ends at 2.5", CandidateResult.DAMAGED, None),
        ("no result", None, None),
    ],
)
def test_text_of_an_earlier_release_is_read(text, result, tx_id):
    assert past(candidates={"bank-0": text}).outcome("bank-0") == CandidateOutcome(result=result, tx_id=tx_id)


def test_stored_values_do_not_depend_on_the_wording():
    summary = past(candidates={"bank-0": "Up to 2.30"}, outcomes={"bank-0": {"result": "Recovered", "txID": "2.30"}})
    assert summary.outcome("bank-0") == CandidateOutcome(result=CandidateResult.RECOVERED, tx_id=TxID(2, 30))


def test_volume_without_a_candidate_has_no_outcome():
    assert past(candidates={"bank-0": "Recovered 2.30"}).outcome("bank-1") is None
