"""Tests the delay before an obsolete record is deleted, and the failures of a deletion."""

from unittest.mock import Mock

import pytest

from ccf_operator.backup.archive.compaction import Compactor
from ccf_operator.backup.archive.log import DELETION_DELAY
from ccf_operator.backup.archive.record_listing import list_numbers, record_path
from ccf_operator.backup.archive.records import Head
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import Ownership, Site
from ccf_operator.contract.backup_report import Failure
from support.backups.copies import store_in


class Log:
    """The records 1 to 6, and their compactor."""

    def __init__(self, root):
        self.client, self.now = store_in(root).client, 0.0
        self.compactor = Compactor(self.client, lambda: self.now)
        for number in range(1, 7):
            self.client.put(record_path(number), b"record")

    def compact(self, now, start):
        """Run one step for a log whose readers begin at the record `start`. Return the first remaining record."""
        self.now = now
        self.compactor.step(Head(number=6, start=start, ownership=Ownership(epoch=0, owner=Site(uid="east"))))
        return min(list_numbers(self.client, 1))


def test_each_record_stays_for_the_delay_after_it_becomes_obsolete(tmp_path):
    log = Log(tmp_path)
    assert log.compact(now=0, start=3) == 1
    assert log.compact(now=DELETION_DELAY - 1, start=6) == 1
    assert log.compact(now=DELETION_DELAY, start=6) == 2
    assert log.compact(now=2 * DELETION_DELAY, start=6) == 5


def test_outage_during_a_deletion_is_raised_and_the_next_step_continues(tmp_path, monkeypatch):
    log = Log(tmp_path)
    log.compact(now=0, start=3)
    with monkeypatch.context() as outage:
        outage.setattr(log.client, "delete", Mock(side_effect=StoreFailed(Failure.STORE_FAILING, "503")))
        with pytest.raises(StoreFailed):
            log.compact(now=DELETION_DELAY, start=3)
    assert log.compact(now=DELETION_DELAY, start=3) == 2
