"""What the listings of an archive cost in a versioned bucket, and under a policy for one prefix."""

from datetime import timedelta

import pytest

from ccf_operator.backup.archive import listing_hint
from ccf_operator.backup.archive.claiming import claim
from ccf_operator.backup.archive.log import DELETION_DELAY, LISTING_LIFETIME
from ccf_operator.backup.store_errors import StoreFailed
from ccf_operator.contract.archive import Result
from ccf_operator.contract.backup_report import Failure
from model.bucket_model import Bucket, Connection
from support.backups.archive_logs import close_chunk, failover, ship


class Versioned(Connection):
    """A listing passes over the markers of deleted objects, and the read of a missing object is denied."""

    def __init__(self):
        super().__init__(Bucket())
        self.markers = set()
        self.passed = 0
        self.may_read = True

    def delete(self, path):
        super().delete(path)
        self.markers.add(path)

    def pages(self, directory, after=None):
        self.passed += sum(path > (after or "") for path in self.markers)
        return super().pages(directory, after)

    def get(self, path, what, version=None):
        if path not in self.bucket.objects or not self.may_read:
            raise StoreFailed(Failure.ACCESS_DENIED, "AccessDenied", 403)
        return super().get(path, what, version)


class CreateOnly(Versioned):
    def put(self, path, content, exclusive=False):
        if path in self.bucket.objects and not exclusive:
            raise StoreFailed(Failure.REQUEST_REJECTED, "PreconditionFailed", 412)
        super().put(path, content, exclusive)


def archive_chunk(connection, segments, **fields):
    """Run a new archiver until it has compacted one chunk."""
    log = connection.open_log()
    log.refresh_head()
    ship(log, segments, **fields)
    close_chunk(log, log.head.seqno, **fields)
    for _ in range(segments):
        connection.bucket.now += timedelta(seconds=DELETION_DELAY)
        log.compact()
    return log


@pytest.mark.parametrize("site", ["east", None])
@pytest.mark.parametrize("storage", [Versioned, CreateOnly])
def test_restart_compaction_and_claim_skip_the_deleted_records(storage, site):
    connection = storage()
    for _ in range(2):
        archive_chunk(connection, 150, name=site)
    connection.passed = 0
    archive_chunk(connection, 5, name=site)
    assert claim(failover(), connection.open_log()).result is Result.DONE
    assert connection.passed < 100


@pytest.mark.parametrize(
    "hint", [b'{"version":1,"before":5}', b'{"version":1,"before":5000}', b'{"version":2,"before":5}', b"\xff"]
)
def test_wrong_hint_hides_no_record_from_a_reader_or_from_compaction(hint):
    connection = Versioned()
    connection.bucket.objects[listing_hint.PATH] = hint
    ship(connection.open_log(), 3)
    assert connection.open_log().refresh_head().number == 3
    assert archive_chunk(connection, 7).stored_numbers(1) == {10, 11}


def test_idle_follower_lists_rarely_but_sees_a_new_record_immediately():
    connection = Versioned()
    ship(writer := Connection(connection.bucket).open_log())
    log = connection.open_log()
    for _ in range(50):
        connection.bucket.now += timedelta(seconds=1)
        log.refresh_head()
    ship(writer)
    assert (log.refresh_head(), connection.requests["LIST"]) == (writer.head, 4)

    ship(writer)
    connection.may_read = False
    connection.bucket.now += timedelta(seconds=LISTING_LIFETIME)
    with pytest.raises(StoreFailed):
        log.refresh_head()
