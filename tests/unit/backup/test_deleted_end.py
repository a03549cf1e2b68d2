"""A restore finds the end of a log whose newest records were deleted."""

from datetime import timedelta
from unittest.mock import Mock

import pytest

from ccf_operator.backup.archive.deleted_end import deleted_numbers, end_of_newest_log, reaches_further
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.records import Head
from ccf_operator.model.txid import TxID
from support.backups.copies import NOON


def head(*services, seqno=1, minute=0):
    fields = {"services": services, "tx_id": TxID(2, seqno), "archived_at": NOON + timedelta(minutes=minute)}
    return Head.model_construct(**fields)


@pytest.mark.parametrize("after", [0, 9, 99, 787, 1000])
def test_exactly_the_higher_numbers_are_listed(after):
    numbers = [1, 9, 10, 99, 100, 786, 787, 788, 790, 800, 1000, 10**11]
    hidden = [Mock(path=record_path(number)) for number in numbers]
    versions = Mock(is_denied=False, starting_with=lambda start: [one for one in hidden if one.path.startswith(start)])
    assert deleted_numbers(versions, after) == [number for number in numbers if number > after]


@pytest.mark.parametrize(("minutes", "end"), [([5], 1), ([5, 5, 6], 3), ([5, 6, 7, 1, 2], 3), ([5, 1, 2], 1)])
def test_the_newest_log_ends_before_the_records_of_an_older_one(minutes, end):
    records = {number: Mock(head=head(minute=minute)) for number, minute in enumerate(minutes, 1)}
    assert end_of_newest_log(Mock(get_if_intact=records.get), list(records)) is records[end]


@pytest.mark.parametrize(
    ("further", "other"),
    [
        pytest.param(head("a", seqno=2), head("a", minute=1), id="higher seqno"),
        pytest.param(head("a", "b"), head("a", seqno=9, minute=1), id="successor"),
        pytest.param(head("a"), head(minute=1), id="any ledger"),
        pytest.param(head("a", "b", minute=1), head("a", "c", seqno=9), id="later fork"),
    ],
)
def test_time_decides_only_between_ledgers_that_do_not_continue_each_other(further, other):
    assert reaches_further(further, other)
    assert not reaches_further(other, further)
