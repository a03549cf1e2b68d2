"""Heartbeats and acknowledgements in a bucket, and the expiry of a claim."""

from collections import Counter
from datetime import timedelta
from unittest.mock import Mock

import pytest

from ccf_operator.backup.archive import rules
from ccf_operator.backup.archive.claiming import claim
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.serving import quorum_age
from ccf_operator.backup.archive.signalling import ArchiverSignals, FollowerSignals
from ccf_operator.backup.store_errors import Archived, StoreFailed
from ccf_operator.ccf.node_responses import Ack, ConsensusConfig, ConsensusDetails
from ccf_operator.contract.archive import Result
from ccf_operator.contract.backup_order import Location
from ccf_operator.contract.backup_report import Failure
from ccf_operator.contract.site_signals import Heartbeat, Standbys
from model.bucket_model import Bucket, Connection
from support.backups.archive_logs import order_of, ship

HEARTBEAT = "archive/-heartbeat"


class Immutable(Connection):
    def put(self, path, content, exclusive=False):
        if path in self.bucket.objects and not exclusive:
            raise StoreFailed(Failure.REQUEST_REJECTED, "409 BlobImmutableDueToPolicy", 409)
        super().put(path, content, exclusive)


class East:
    """An active site that has just written a record and a heartbeat. Its clock is `skew` seconds ahead."""

    def __init__(self, connect=Connection, skew=0, name="east"):
        self.bucket = Bucket()
        self.name = name
        self.has_quorum = True
        self.log = connect(self.bucket).open_log()
        self.log.signals.now = lambda: self.bucket.now + timedelta(seconds=skew)
        ship(self.log, name=name)
        self.restart()
        self.beat(after=0)

    def restart(self):
        self.signals = ArchiverSignals(order_of(self.name), lambda: timedelta(0) if self.has_quorum else None)

    def wait(self, seconds):
        self.bucket.now += timedelta(seconds=seconds)

    def beat(self, after=10, **report):
        self.wait(after)
        self.signals.step(self.log.signals, self.log, rules.describe(self.log.head).model_copy(update=report))

    def follow(self, lag=0, test_claim=lambda: None, **order):
        """Return the report of a new follower."""
        log = Connection(self.bucket).open_log()
        report = rules.describe(log.refresh_head()).model_copy(update={"lag_seconds": lag})
        signals = FollowerSignals(order_of("west", **order), test_claim)
        signals.step(log.signals, report)
        return signals.complete(report)

    def decide_failover(self):
        """Return a function that does one round of the claim pod."""
        order = order_of("west", service=None, fenced_epoch=0, fenced_at=self.bucket.now)
        log = Connection(self.bucket).open_log()
        return lambda: claim(order, log)


@pytest.mark.parametrize(
    ("seconds", "has_quorum", "cause"),
    [(3601, False, "an hour old"), (-60, False, "in the future"), (40, True, "not fenced")],
)
def test_expired_decision_writes_nothing(seconds, has_quorum, cause):
    east = East()
    try_claim = east.decide_failover()
    east.has_quorum = has_quorum
    east.beat(after=seconds)
    objects = dict(east.bucket.objects)
    report = try_claim()
    assert (report.result, report.ownership.active_site) == (Result.EXPIRED, "east")
    assert cause in report.problem
    assert east.bucket.objects == objects


def test_written_claim_does_not_expire():
    east = East()
    try_claim = east.decide_failover()
    east.wait(50)
    assert try_claim().result is Result.DONE
    east.wait(7200)
    assert try_claim().result is Result.DONE


PERMITTED_SKEWS = range(-30, 31)


def watch(east, try_claim, each_second=lambda second: None):
    """Repeat a claim every second, and return its result and how many seconds it has waited."""
    for second in range(120):
        if (result := try_claim().result) is not Result.WORKING:
            return result, second
        east.wait(1)
        each_second(second + 1)
    raise AssertionError("the watch does not end")


def failover_while_serving(skew, age, name):
    """The decision comes `age` seconds after a heartbeat. The archiver steps every second."""
    east = East(skew=skew, name=name)
    east.wait(age)
    return watch(east, east.decide_failover(), lambda _: east.beat(after=0))[0]


@pytest.mark.parametrize("name", ["east", None])
@pytest.mark.parametrize("age", [0, 9])
def test_decision_expires_while_the_site_serves_for_every_permitted_clock_difference(age, name):
    results = {skew: failover_while_serving(skew, age, name) for skew in PERMITTED_SKEWS}
    assert [skew for skew, result in results.items() if result is not Result.EXPIRED] == []


def test_decision_expires_while_a_site_serves_whose_clock_is_far_ahead():
    assert failover_while_serving(600, 0, "east") is Result.EXPIRED


def failover_with_late_heartbeat(skew, delay):
    east = East(skew=skew)
    east.beat()
    path, _ = east.bucket.uploaded[-1]
    east.bucket.delayed.append((path, east.bucket.objects.pop(path), False))
    return watch(east, east.decide_failover(), lambda second: second == delay and east.bucket.deliver())[0]


@pytest.mark.parametrize("delay", [1, 9, 19])
def test_late_upload_of_a_heartbeat_expires_nothing_for_any_permitted_clock_difference(delay):
    results = {skew: failover_with_late_heartbeat(skew, delay) for skew in PERMITTED_SKEWS}
    assert [skew for skew, result in results.items() if result is not Result.DONE] == []


@pytest.mark.parametrize(("silence", "waited"), [(0, 20), (30, 20), (40, 10), (50, 0)])
def test_silence_shortens_the_watch_only_beyond_the_permitted_clock_difference(silence, waited):
    east = East()
    east.wait(silence)
    assert watch(east, east.decide_failover()) == (Result.DONE, waited)


@pytest.mark.parametrize("skew", [-30, 0, 30, 600])
def test_heartbeats_and_records_without_a_quorum_expire_nothing(skew):
    east = East(skew=skew)
    east.has_quorum = False
    ship(east.log)
    assert watch(east, east.decide_failover(), lambda _: east.beat(after=0))[0] is Result.DONE


@pytest.mark.parametrize(("old", "new"), [(b"{", b"\xff"), (b'"version":1', b'"version":2'), (b"of-east", b"of-north")])
def test_unreadable_or_foreign_heartbeat_is_ignored(old, new):
    east = East()
    east.bucket.objects[HEARTBEAT] = east.bucket.objects[HEARTBEAT].replace(old, new)
    assert east.follow().is_copy is None
    assert east.decide_failover()().result is Result.DONE


def test_restarted_archiver_that_cannot_archive_renews_neither_time():
    east = East()
    stopped_at = east.bucket.now
    east.has_quorum = False
    east.restart()
    east.beat(after=121, lag_seconds=5)
    report = east.follow()
    assert (east.log.signals.read(Heartbeat).served_at, report.silent_since) == (stopped_at, stopped_at)


def test_idle_archiver_that_reports_an_old_damaged_file_is_not_silent():
    east = East()
    east.beat(after=121, result=Result.DAMAGED, lag_seconds=0)
    assert east.follow().silent_since is None


def test_signals_in_an_archive_tier_do_not_stop_the_heartbeat(monkeypatch):
    east = East()
    east.restart()
    monkeypatch.setattr(east.log.signals.client, "get", Mock(side_effect=Archived(Failure.OBJECT_ARCHIVED, "Cold.")))
    east.beat()
    monkeypatch.undo()
    assert east.log.signals.read(Heartbeat).served_at == east.bucket.now


def test_heartbeat_keeps_the_end_of_lost_records_for_the_warning_of_a_restore():
    east = East()
    ship(east.log)
    east.beat()
    del east.bucket.objects[record_path(2)]
    east.log = Connection(east.bucket).open_log()
    east.log.refresh_head()
    east.restart()
    east.beat()
    assert east.log.signals.read(Heartbeat).tx_id.seqno == 2


def test_no_object_collects_the_versions_of_more_than_an_hour():
    east = East()
    for _ in range(800):
        east.beat()
        assert east.log.signals.read(Heartbeat).served_at == east.bucket.now
    assert max(Counter(path for path, _ in east.bucket.uploaded).values()) <= 360
    assert sum(path.startswith(HEARTBEAT) for path in east.bucket.objects) == 2


def test_reader_at_the_end_of_an_hour_does_not_get_its_first_heartbeat():
    east = East()
    east.beat(after=3590)
    reader = Connection(east.bucket)
    get = reader.get

    def get_before_a_heartbeat(*arguments):
        stored = get(*arguments)
        reader.get = get
        east.beat()
        return stored

    reader.get = get_before_a_heartbeat
    assert reader.open_log().signals.read(Heartbeat).served_at == east.bucket.now


def test_site_that_archives_without_heartbeats_is_not_silent():
    east = East()
    east.wait(60)
    ship(east.log)
    east.wait(3600)
    report = east.follow()
    assert (report.is_copy, report.silent_since) == (None, None)


def test_heartbeat_that_immutable_storage_keeps_is_not_silence():
    east = East(Immutable)
    east.beat()
    with pytest.raises(StoreFailed):
        east.beat()
    east.wait(3600)
    assert east.follow().silent_since is None


@pytest.mark.parametrize(
    ("location", "is_copy"), [(Location("bank", endpoint="http://b"), False), (Location("b"), True)]
)
def test_follower_recognizes_a_copy_of_the_archive(location, is_copy):
    assert East().follow(location=location).is_copy is is_copy


def test_archiver_without_a_site_rarely_writes_and_is_not_silent():
    east = East(name=None)
    objects = dict(east.bucket.objects)
    east.beat(after=500)
    assert east.bucket.objects == objects
    assert east.follow().silent_since is None


@pytest.mark.parametrize(("seconds", "state"), [(30, "Ready"), (40, "Behind")])
def test_slow_follower_acknowledges_only_if_no_other_has_caught_up(seconds, state):
    east = East()
    east.follow()
    east.wait(seconds)
    east.follow(lag=100)
    assert east.log.signals.read(Standbys).sites["west"].state == state


def test_standby_that_may_not_write_a_claim_does_not_acknowledge():
    east = East()
    denied = Connection(east.bucket)
    denied.is_read_only = True
    with pytest.raises(StoreFailed):
        east.follow(test_claim=denied.open_log().require_conditional_writes)
    assert east.log.signals.read(Standbys).sites == {}


@pytest.mark.parametrize(
    ("role", "configs", "acks", "seconds"),
    [
        ("Leader", ["a"], {}, 0),
        ("Leader", ["abc"], {"b": Ack(5, 1000), "c": Ack(5, 9000)}, 1),
        ("Leader", ["abc", "ac"], {"b": Ack(5, 1000), "c": Ack(5, 3000)}, 3),
        ("Leader", ["abc"], {"b": Ack(0, 0), "c": Ack(0, 0)}, None),
        ("Follower", ["abc"], {"b": Ack(5, 0), "c": Ack(5, 0)}, None),
    ],
)
def test_quorum_is_as_old_as_the_last_response_that_a_primary_needs(role, configs, acks, seconds):
    active = tuple(ConsensusConfig(1, 1, frozenset(nodes)) for nodes in configs)
    age = quorum_age(ConsensusDetails(active, acks, "Active", role, "a", 2))
    assert age == (None if seconds is None else timedelta(seconds=seconds))
