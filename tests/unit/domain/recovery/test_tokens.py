from ccf_operator.domain.recovery.data_loss.findings import (
    BelowHighWaterMark,
    ConfigurationName,
    ConfigurationOrigin,
    DiskDoubt,
    LossAssessment,
    TooFewLedgers,
)
from ccf_operator.domain.recovery.tokens import choice_token
from ccf_operator.model.txid import TxID
from support.domain.given import UID, attempt, recovered

TOO_FEW_LEDGERS = TooFewLedgers(
    ConfigurationName(ConfigurationOrigin.COMMITTED), 3, 2, 1, ((DiskDoubt.OUT_OF_SERVICE, 1),)
)
BELOW_MARK = BelowHighWaterMark(TxID(2, 30), TxID(2, 20))


def test_approval_token_is_stable_across_releases() -> None:
    """The operator may be upgraded during an approval, so the same loss must always produce the same token."""
    assert (
        choice_token(UID, attempt(recovered("a", "2.20")), LossAssessment((TOO_FEW_LEDGERS, BELOW_MARK)))
        == "1-cc221d13-50a59ca5"
    )


def test_approval_token_differs_for_each_ledger_and_loss() -> None:
    given = [
        (recovered("a", "2.20"), LossAssessment()),
        (recovered("a", "2.21"), LossAssessment()),
        (recovered("b", "2.20"), LossAssessment()),
        (recovered("a", "2.20"), LossAssessment((TOO_FEW_LEDGERS,))),
        (recovered("a", "2.20"), LossAssessment((BELOW_MARK,))),
        (recovered("a", "2.20"), LossAssessment((BelowHighWaterMark(TxID(2, 31), TxID(2, 20)),))),
    ]
    assert len({choice_token(UID, attempt(best), assessment) for best, assessment in given}) == len(given)
