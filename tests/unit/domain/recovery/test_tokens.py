from __future__ import annotations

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
from unit.domain.given import UID, attempt, recovered

FEW = TooFewLedgers(ConfigurationName(ConfigurationOrigin.COMMITTED), 3, 2, 1, ((DiskDoubt.OUT_OF_SERVICE, 1),))
LESS = BelowHighWaterMark(TxID(2, 30), TxID(2, 20))


def test_an_upgrade_voids_no_approval() -> None:
    """People approve by this token while the operator may be replaced: the same loss has the same one for ever."""
    assert choice_token(UID, attempt(recovered("a", "2.20")), LossAssessment((FEW, LESS))) == "1-cc221d13-50a59ca5"


def test_an_approval_is_of_one_ledger_and_one_loss() -> None:
    given = [
        (recovered("a", "2.20"), LossAssessment()),
        (recovered("a", "2.21"), LossAssessment()),
        (recovered("b", "2.20"), LossAssessment()),
        (recovered("a", "2.20"), LossAssessment((FEW,))),
        (recovered("a", "2.20"), LossAssessment((LESS,))),
        (recovered("a", "2.20"), LossAssessment((BelowHighWaterMark(TxID(2, 31), TxID(2, 20)),))),
    ]
    assert len({choice_token(UID, attempt(best), assessment) for best, assessment in given}) == len(given)
