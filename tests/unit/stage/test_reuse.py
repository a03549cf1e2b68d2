"""The rule for the committed files that a joiner keeps."""

import pytest

from ccf_operator.model.txid import TxID
from ccf_operator.stage.reuse import Match, judge_reuse


@pytest.mark.parametrize(
    ("last", "until", "match", "up_to"),
    [
        pytest.param(TxID(3, 150), None, Match.PROVEN, 100, id="no recovery"),
        pytest.param(TxID(3, 150), TxID(3, 120), Match.PROVEN, 100, id="tail in the same view"),
        pytest.param(TxID(4, 150), TxID(3, 120), Match.PROVEN, 100, id="tail in a later view"),
        pytest.param(TxID(3, 150), TxID(4, 120), Match.UNCONFIRMED, 100, id="a power cut may hide a later view"),
        pytest.param(TxID(4, 150), TxID(4, 120), Match.PROVEN, 100, id="both tails follow an election"),
        pytest.param(None, TxID(3, 120), Match.PROVEN, 100, id="damaged tail"),
        pytest.param(TxID(3, 150), TxID(3, 80), Match.PROVEN, 80, id="approved loss"),
        pytest.param(TxID(3, 150), TxID(2, 120), Match.UNCONFIRMED, 100, id="the winner missed an election"),
        pytest.param(TxID(5, 150), TxID(4, 120), Match.UNCONFIRMED, 100, id="a later view may have committed them"),
        pytest.param(None, TxID(4, 120), Match.UNCONFIRMED, 100, id="damage may hide a later view"),
        pytest.param(TxID(3, 150), TxID(4, 80), Match.UNCONFIRMED, 80, id="a later primary lacked them"),
        pytest.param(TxID(4, 150), TxID(4, 80), Match.UNCONFIRMED, 80, id="the winner ends before them"),
    ],
)
def test_committed_files_are_kept_up_to_the_winners_end(last, until, match, up_to):
    reuse = judge_reuse(service="a", committed=TxID(3, 100), last=last, planned_service="a", until=until)
    assert reuse == (match, up_to)


def test_nothing_of_another_service_is_kept():
    reuse = judge_reuse(service="b", committed=TxID(3, 100), last=TxID(3, 100), planned_service="a", until=None)
    assert reuse == (Match.OTHER_SERVICE, 0)
