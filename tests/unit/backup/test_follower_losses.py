"""Tests a follower whose volume has entries that the bucket has lost, and the work that a promotion waits for."""

import itertools
import os
import shutil
import threading
from contextlib import suppress
from unittest.mock import Mock

import pytest

from ccf_operator.backup.archive.claiming import claim
from ccf_operator.backup.archive.following import RECHECK_SECONDS
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.manifest import StoredFile, digest_end
from ccf_operator.backup.parallel import map_ahead
from ccf_operator.ccf.ledger.unfinished import clean_copy
from ccf_operator.contract.archive import Result
from ccf_operator.model.txid import TxID
from ccf_operator.stage.checkpoint_file import read_verified
from ccf_operator.stage.scan import scan_volume
from support.backups.copies import chunk, written_on
from support.backups.followed_archive import EAST, WEST, FollowedArchive, entries_of, recover_from_first_chunk, write
from support.ledgers.volumes import fingerprints, flip_bit, names, with_snapshots

END = TxID(2, 19)


@pytest.fixture
def archive(tmp_path):
    return FollowedArchive(tmp_path)


@pytest.fixture
def service(archive):
    """Record 1 lists the chunks 1-4 and 5-10. The records 2 to 4 are segments that end at 13, 16 and 19."""
    with written_on(archive.source) as written:
        write(written)
        chunk(written, 2)
        archive.index()
        add_segments(archive, written, 3)
        yield written


@pytest.fixture
def follower(archive, service):
    follower = archive.follower()
    assert follower.step().tx_id == END
    return follower


def add_segments(archive, service, count):
    for _ in range(count):
        write(service)
        archive.segment()


def empty(archive):
    shutil.rmtree(archive.bucket / "archive")
    archive.log = LogWriter(archive.store, lambda: archive.now)
    archive.now += 60


def corrupt_file(path):
    """Corrupt a file as a disk does, without a new modification time."""
    before = path.stat()
    flip_bit(path, 200)
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def index_with_another_boundary(archive):
    """Publish the chunk 11-13, which the follower has not closed."""
    path = archive.source / "ledger_11-13.committed"
    size = path.write_bytes(b"".join(clean_copy(archive.source / "gen-0/ledger/ledger_11", 3, closed=True)))
    file = StoredFile(name=path.name, size=size, digest=archive.store.ensure_file(path, size, ()), end=digest_end(path))
    index = archive.log.manifest(archive.log.head)
    archive.log.append_index(EAST, index.model_copy(update={"chunks": (*index.chunks, file), "tx_id": TxID(2, 13)}))


@pytest.mark.parametrize("lost", [1, 2, 3], ids=["index", "segment", "record before the newest"])
@pytest.mark.parametrize("restarts", [True, False], ids=["restart", "daily comparison"])
def test_standby_takes_over_without_a_record_that_it_has_applied(archive, follower, lost, restarts):
    (archive.bucket / record_path(lost)).unlink()
    archive.now += RECHECK_SECONDS
    follower = archive.follower() if restarts else follower
    assert follower.step().error is None
    assert claim(WEST.model_copy(update={"fenced_epoch": 0}), LogWriter(archive.store)).error is None
    assert follower.step().annotation.high_water_mark == END
    assert entries_of(archive.standby) == entries_of(archive.source)


def test_restarted_follower_needs_only_the_segments_after_its_end(archive, service, follower):
    add_segments(archive, service, 3)
    for number in range(1, 5):
        (archive.bucket / record_path(number)).unlink()
    assert archive.follower().step().error is None
    assert entries_of(archive.standby) == entries_of(archive.source)


def test_torn_write_costs_no_earlier_entry(archive, service, follower):
    add_segments(archive, service, 1)
    follower.step()
    (archive.bucket / record_path(2)).unlink()
    path = archive.standby / "gen-0/ledger/ledger_11"
    path.write_bytes(path.read_bytes()[:-700] + bytes(4096))
    assert archive.follower().step().error is None
    assert fingerprints(path.parent) == fingerprints(archive.source / "gen-0/ledger")


def test_crash_during_a_new_index_loses_no_entry_after_it(archive, follower, tmp_path, monkeypatch):
    index_with_another_boundary(archive)
    (archive.bucket / record_path(3)).unlink()
    shutil.copytree(archive.standby, tmp_path / "before")

    def crashing(function, countdown):
        def call(*arguments, **more):
            if next(countdown) == 0:
                raise KeyboardInterrupt
            return function(*arguments, **more)

        return call

    for number in itertools.count():
        shutil.rmtree(archive.standby)
        shutil.copytree(tmp_path / "before", archive.standby)
        countdown = itertools.count(number, -1)
        with suppress(KeyboardInterrupt), monkeypatch.context() as patch:
            for name in ("open", "write", "unlink", "replace", "truncate"):
                patch.setattr(os, name, crashing(getattr(os, name), countdown))
            archive.follower().step()
        assert archive.follower().step().error is None
        assert entries_of(archive.standby) == entries_of(archive.source)
        assert {"ledger_11", "ledger_14"} & names(archive.standby / "gen-0/ledger") == {"ledger_14"}
        if next(countdown) >= 0:
            break
    assert number > 10


def test_follower_keeps_its_entries_while_a_location_is_filled_again(archive, service, follower):
    empty(archive)
    archive.index()
    assert follower.step().result is Result.DAMAGED
    assert len(entries_of(archive.standby)) == END.seqno
    add_segments(archive, service, 1)
    assert follower.step().error is None
    assert entries_of(archive.standby) == entries_of(archive.source)


@pytest.mark.parametrize("records", [4, 5, 7])
def test_follower_continues_with_a_new_log_that_reuses_its_numbers(archive, service, follower, records):
    empty(archive)
    archive.index()
    add_segments(archive, service, records - 1)
    assert follower.step().error is None
    assert entries_of(archive.standby) == entries_of(archive.source)


def test_scan_for_an_adoption_finds_the_entries_that_only_the_follower_has(archive, service, follower):
    (archive.bucket / record_path(4)).unlink()
    assert archive.follower().step().result is Result.DAMAGED
    found = scan_volume(archive.standby).annotation
    assert (found.service_key, found.lineage, found.network_uid) == (service.service_key, [0], WEST.site.uid)
    assert entries_of(archive.standby) == entries_of(archive.source)


def test_follower_does_not_rewind_entries_that_no_branch_of_the_archive_has(archive, service, follower):
    before = entries_of(archive.standby)
    empty(archive)
    recover_from_first_chunk(archive, service)
    assert "only copy" in archive.follower().step().error
    assert entries_of(archive.standby) == before


@pytest.mark.parametrize("restarts", [True, False], ids=["restart", "daily comparison"])
def test_promotion_interrupts_a_comparison(archive, service, restarts):
    compared = []

    def read_slowly(event, **fields):
        if event in ("compared", "comparing"):
            compared.append(fields["file"])
            archive.now += 5

    archive.say = read_slowly
    (follower := archive.follower()).step()
    read_at = read_verified(archive.standby).read_at
    archive.now += RECHECK_SECONDS
    follower = archive.follower() if restarts else follower
    follower.step()
    archive.fail_over()
    assert follower.step().result is Result.DONE
    assert compared == ["ledger_1-4.committed"]
    assert read_verified(archive.standby).read_at == read_at


@pytest.mark.parametrize("restarts", [True, False], ids=["restart", "daily comparison"])
@pytest.mark.parametrize("pattern", ["ledger/ledger_1-*", "snapshots/*"])
def test_comparison_repairs_silent_corruption_and_renews_the_checkpoint(archive, pattern, restarts, monkeypatch):
    monkeypatch.setattr("ccf_operator.backup.manifest._END", 100)  # The end of a real snapshot is a small part of it.
    with_snapshots(archive.source)
    archive.index()
    (follower := archive.follower()).step()
    (path,) = (archive.standby / "gen-0").glob(pattern)
    intact = path.read_bytes()
    read_at = read_verified(archive.standby).read_at
    corrupt_file(path)
    archive.now += RECHECK_SECONDS
    assert (archive.follower() if restarts else follower).step().problem is None
    assert path.read_bytes() == intact
    assert read_verified(archive.standby).read_at > read_at


def test_open_chunk_that_is_corrupted_before_it_closes_is_written_again(archive, service, follower):
    corrupt_file(archive.standby / "gen-0/ledger/ledger_11")
    chunk(service, 2)
    archive.segment()
    assert "corrupted" in follower.step().error
    assert follower.step().error is None
    assert entries_of(archive.standby) == entries_of(archive.source)


def test_idle_follower_does_not_download_a_large_record_again(archive, service, follower, monkeypatch):
    chunk(service, 300)
    archive.segment()
    follower.step()
    monkeypatch.setattr(archive.store.client, "get", get := Mock(wraps=archive.store.client.get))
    archive.now += 60
    assert follower.step().error is None
    get.assert_not_called()


def test_segments_are_requested_concurrently(archive, service, monkeypatch):
    get = archive.store.client.get
    together = threading.Barrier(3, timeout=30)
    arrivals = []

    def get_together(path, *more):
        if path.startswith("archive/") and threading.current_thread() is not threading.main_thread():
            arrivals.append(together.wait())
        return get(path, *more)

    monkeypatch.setattr(archive.store.client, "get", get_together)
    assert archive.follower().step().tx_id == END
    assert len(arrivals) == 3


def test_reading_ahead_stops_at_the_window():
    numbers = iter(range(100))
    assert next(map_ahead(str, numbers, 8)) == "0"
    assert next(numbers) == 8
