"""Tests each reason to delay or refuse the claim of a Failover decision. Times are seconds after the decision."""

from datetime import timedelta
from unittest.mock import Mock

import pytest

from ccf_operator.backup.archive.expiry import hold_claim
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import Result
from ccf_operator.contract.backup_report import Failure
from ccf_operator.contract.site_signals import Challenge, Heartbeat
from model.bucket_model import Bucket, Connection
from support.backups.archive_logs import order_of, ship
from support.backups.copies import NOON

OUTAGE = StoreFailed(Failure.STORE_UNREACHABLE, "Connection refused.")
PROCEEDS = None


def time_at(seconds):
    return NOON + timedelta(seconds=seconds)


class ClaimPod:
    """The pod that claims an archive from the site `east`. The test supplies the clock and the heartbeat."""

    def __init__(self, owner_has_site=True, **order):
        self.log = Connection(Bucket()).open_log()
        ship(self.log, name="east")
        self.log.signals = self.signals = Mock()
        head = self.log.head.model_copy(deep=True)
        if not owner_has_site:
            head.ownership.owner.name = None
        self.log.refresh_head = lambda: head
        self.order = order_of("west", **{"service": None, "fenced_epoch": 0, "fenced_at": NOON, **order})

    def check(self, now, served_at):
        self.signals.now.return_value = time_at(now)
        self.signals.read.return_value = Heartbeat(
            owner=self.log.head.ownership.owner.uid,
            epoch=0,
            tx_id=None,
            location="",
            written_at=time_at(served_at),
            current_at=time_at(served_at),
            served_at=time_at(served_at),
        )
        report = hold_claim(self.order, self.log)
        return report.result if report is not None else PROCEEDS


def test_order_without_a_decision_time_is_not_held():
    assert ClaimPod(fenced_at=None).check(now=40, served_at=40) is PROCEEDS


def test_claim_on_an_empty_archive_is_not_held():
    assert hold_claim(ClaimPod().order, Connection(Bucket()).open_log()) is PROCEEDS


def test_owner_of_another_epoch_is_not_watched():
    assert ClaimPod(fenced_epoch=1).check(now=40, served_at=40) is PROCEEDS


@pytest.mark.parametrize(("served_at", "expected"), [(30, Result.WORKING), (31, Result.EXPIRED)])
def test_first_confirmation_expires_the_decision_only_beyond_the_clock_skew(served_at, expected):
    assert ClaimPod().check(now=35, served_at=served_at) is expected


def test_site_that_has_been_quiet_for_a_whole_watch_by_any_permitted_clock_causes_no_wait():
    pod = ClaimPod()
    assert pod.check(now=0, served_at=-50) is PROCEEDS
    pod.signals.write.assert_not_called()


def test_owner_without_a_site_is_challenged_once_and_gets_a_whole_watch():
    pod = ClaimPod(owner_has_site=False)
    assert [pod.check(now, served_at=-600) for now in (0, 19, 20)] == [Result.WORKING, Result.WORKING, PROCEEDS]
    pod.signals.write.assert_called_once_with(Challenge(written_at=NOON))


def test_owner_without_a_site_that_missed_two_heartbeats_is_not_challenged():
    pod = ClaimPod(owner_has_site=False)
    assert pod.check(now=0, served_at=-1200) is PROCEEDS
    pod.signals.write.assert_not_called()


def test_watch_continues_if_the_challenge_cannot_be_written():
    pod = ClaimPod(owner_has_site=False)
    pod.signals.write.side_effect = OUTAGE
    assert pod.check(now=0, served_at=-600) is Result.WORKING


def test_watch_starts_again_if_the_clock_moves_back():
    pod = ClaimPod()
    assert [pod.check(now, served_at=5000) for now in (100, 0, 20)] == [Result.WORKING, Result.WORKING, PROCEEDS]


def test_failed_read_before_the_watch_stops_the_claim():
    pod = ClaimPod()
    pod.signals.read.side_effect = OUTAGE
    with pytest.raises(StoreFailed):
        pod.check(now=0, served_at=0)


def test_failed_read_does_not_end_the_watch():
    pod = ClaimPod()
    assert pod.check(now=0, served_at=0) is Result.WORKING
    pod.signals.read.side_effect = OUTAGE
    assert pod.check(now=10, served_at=0) is Result.WORKING
