"""The bucket loses or damages an object while the active site still has the whole ledger."""

import os
import shutil
from dataclasses import replace
from unittest.mock import Mock, call

import pytest

from ccf_operator.backup.archive import auditing, live_ledger, rules
from ccf_operator.backup.archive.archiving import OWNER_CHECK_INTERVAL
from ccf_operator.backup.archive.auditing import AUDIT_INTERVAL
from ccf_operator.backup.archive.claiming import claim
from ccf_operator.backup.archive.indexing import Indexer
from ccf_operator.backup.archive.log_writer import LogWriter
from ccf_operator.backup.archive.record_listing import record_path
from ccf_operator.backup.archive.records import ArchiveDamaged
from ccf_operator.backup.archive.restoring import restore_archive
from ccf_operator.backup.store_errors import Archived, StoreFailed
from ccf_operator.ccf.ledger.survey import survey
from ccf_operator.contract.archive import Result
from ccf_operator.contract.backup_report import Failure
from support.backups.copies import chunk, wanted, written_on
from support.ledgers.volumes import flip_bit, names, silent, with_snapshots
from unit.backup.archiver_rig import WEST, Rig

RECORDS = {"predecessor": 2, "index": 3, "segment": 4, "second newest": 5, "newest": 6}


@pytest.fixture
def rig(tmp_path):
    """An archive with the `RECORDS`, and a follower that has applied them."""
    with written_on(tmp_path / "volume") as service:
        rig = Rig(tmp_path, service)
        rig.step()
        chunk(service)
        rig.step()
        rig.step(12)
        for _ in range(3):
            rig.write()
            rig.step()
        head = rig.archiver.log.head
        assert (head.start, head.index, head.number, rig.followed()) == (3, 3, 6, rig.end)
        yield rig


def stored(rig, name):
    return rig.root / "bucket" / (record_path(RECORDS[name]) if name in RECORDS else f"files/{min(rig.store.files())}")


def refuse_reads(rig, path, error):
    """Fail the reads of an object until it is written again."""
    get = rig.client._get
    os.utime(path, (0, 0))

    def get_unless_refused(key, options):
        if path.match(key) and path.exists() and path.stat().st_mtime == 0:
            raise error
        return get(key, options)

    rig.client._get = get_unless_refused


FAULTS = {
    "missing": lambda _rig, path: path.unlink(),
    "corrupted": lambda _rig, path: flip_bit(path, 100),
    "archived": lambda rig, path: refuse_reads(rig, path, Archived(Failure.OBJECT_ARCHIVED, "InvalidObjectState")),
}


def audit(rig):
    rig.step(AUDIT_INTERVAL)
    rig.step()
    return rig.archiver.report()


def restored(rig):
    (volume := rig.root / "restored").mkdir()
    return restore_archive(volume, replace(wanted(), archive=True), rig.store, silent).annotation.backup.tx_id


def fail_over(rig):
    report = claim(rig.order(site=WEST, fenced_epoch=0), LogWriter(rig.store))
    assert report.result is Result.DONE
    return report


@pytest.mark.parametrize("name", [*RECORDS, "file"])
@pytest.mark.parametrize("fault", FAULTS)
def test_idle_archiver_repairs_an_object(rig, fault, name):
    FAULTS[fault](rig, stored(rig, name))
    assert audit(rig).error is None
    assert restored(rig) == rig.end
    assert "archive" not in rig.step(AUDIT_INTERVAL) + rig.step()
    rig.write()
    rig.step()
    assert rig.followed() == rig.end


@pytest.mark.parametrize("name", ["index", "second newest"])
def test_new_archiver_repairs_a_missing_record(rig, name):
    stored(rig, name).unlink()
    rig.start()
    rig.step()
    assert restored(rig) == rig.end


def test_lost_newest_record_returns_with_the_digest_that_followers_know(rig):
    content = stored(rig, "newest").read_bytes()
    stored(rig, "newest").unlink()
    rig.step(OWNER_CHECK_INTERVAL)
    assert stored(rig, "newest").read_bytes() == content


def test_lost_index_causes_no_upload_of_old_files(rig):
    for path in (rig.root / "bucket/files").iterdir():
        os.utime(path, (0, 0))
    stored(rig, "index").unlink()
    assert set(rig.step(AUDIT_INTERVAL)) == {"archive"}


def test_index_that_meets_a_corrupted_segment_repairs_it(rig):
    chunk(rig.service)
    rig.write()
    rig.step()
    flip_bit(stored(rig, "newest"), 100)
    rig.step(12)
    assert restored(rig) == rig.end


def test_handover_first_repairs_a_missing_segment(rig):
    stored(rig, "segment").unlink()
    assert rig.hand_over(rig.end).result is Result.DONE
    assert restored(rig) == rig.end


@pytest.mark.parametrize("number", [7, 9, 11])
def test_failover_during_a_repair_wins_and_loses_nothing(rig, monkeypatch, number):
    monkeypatch.setattr(live_ledger, "PIECE", 1)
    stored(rig, "segment").unlink()
    create = rig.client.create

    def create_after_the_claim(path, content, atomic=False):
        if path == record_path(number):
            rig.client.create = create
            assert fail_over(rig).tx_id == rig.end
        create(path, content, atomic)

    rig.client.create = create_after_the_claim
    with pytest.raises(rules.Superseded):
        audit(rig)
    assert (LogWriter(rig.store).refresh_head().number, rig.followed()) == (number, rig.end)


def test_unreadable_claim_is_not_repaired(rig):
    fail_over(rig)
    flip_bit(rig.root / "bucket" / record_path(7), 100)
    with pytest.raises(ArchiveDamaged, match=record_path(7)):
        audit(rig)
    assert rig.client.written == []


def test_claim_with_the_number_of_a_lost_record_stops_the_archiver(rig):
    stored(rig, "newest").unlink()
    fail_over(rig)
    with pytest.raises(rules.Superseded):
        rig.step(OWNER_CHECK_INTERVAL)


@pytest.mark.parametrize("transactions", [1, 300], ids=["small record", "large record"])
@pytest.mark.parametrize("pause", [2, 12], ids=["segment", "index"])
def test_busy_archiver_does_not_pass_a_claim_with_the_number_of_a_lost_record(rig, transactions, pause):
    rig.step(OWNER_CHECK_INTERVAL)
    chunk(rig.service)
    rig.step()
    chunk(rig.service, transactions)
    rig.step()
    number = rig.archiver.log.head.number
    (rig.root / "bucket" / record_path(number)).unlink()
    fail_over(rig)
    rig.write()
    assert rig.step(pause) == []
    with pytest.raises(rules.Superseded):
        rig.step(0)


def test_busy_archiver_fills_an_emptied_location_immediately(rig):
    shutil.rmtree(rig.root / "bucket/archive")
    rig.write()
    rig.step()
    rig.step()
    assert restored(rig) == rig.end


def test_slow_verification_does_not_start_again_while_the_newest_record_awaits_its_repair(rig, monkeypatch):
    add = Indexer.add

    def add_slowly(indexer, file):
        rig.now += OWNER_CHECK_INTERVAL
        add(indexer, file)

    monkeypatch.setattr(Indexer, "add", add_slowly)
    flip_bit(stored(rig, "newest"), 100)
    chunk(rig.service)
    for _ in range(4):
        rig.step()
    assert rig.archiver.report().tx_id == rig.end == restored(rig)


def test_repair_does_not_list_the_deleted_records(rig, monkeypatch):
    monkeypatch.setattr(rig.archiver.log, "compact", lambda: None)
    flip_bit(stored(rig, "segment"), 100)
    rig.step(AUDIT_INTERVAL)
    monkeypatch.setattr(rig.client, "pages", pages := Mock(wraps=rig.client.pages))
    assert "archive" in rig.step()
    assert call("archive", after=record_path(0)) not in pages.mock_calls


def test_claim_that_a_released_archiver_has_passed_is_not_repaired(rig):
    for _ in range(2):
        rig.write()
        rig.step()
    later = {record_path(number): (rig.root / "bucket" / record_path(number)).read_bytes() for number in (7, 8)}
    for path in (record_path(6), *later):
        rig.client.delete(path)
    fail_over(rig)
    for path, content in later.items():
        rig.client.put(path, content)
    with pytest.raises(ArchiveDamaged, match="Site west"):
        audit(rig)
    assert rig.client.written == []


def test_chunk_without_an_intact_copy_is_reported_until_it_is_back(rig):
    path = stored(rig, "file")
    content = path.read_bytes()
    for copy in (path, *rig.root.glob("volume/gen-0/ledger/*.committed")):
        flip_bit(copy, 100)
    rig.write()
    report = audit(rig)
    assert (report.result, report.tx_id, path.name in report.error) == (Result.DAMAGED, rig.end, True)
    path.write_bytes(content)
    assert audit(rig).error is None


def test_object_whose_encryption_key_is_disabled_is_reported(rig):
    refuse_reads(rig, stored(rig, "file"), StoreFailed(Failure.REQUEST_REJECTED, "KMS.DisabledException", 400))
    assert "KMS" in audit(rig).error


def test_corrupted_snapshot_that_the_volume_lacks_is_replaced_by_another(rig):
    shutil.rmtree(rig.root / "bucket/archive")
    generation = with_snapshots(rig.root / "real")
    found = survey([generation / "ledger"])
    rig.commit = found.last_signed
    rig.start("real", service=found.service_key)
    audit(rig)
    (snapshot,) = rig.archiver.log.manifest(rig.archiver.log.head).snapshots
    flip_bit(rig.root / "bucket/files" / snapshot.digest, 100)
    (generation / "snapshots" / snapshot.name).unlink()
    audit(rig)
    rig.step()
    restored(rig)
    assert [name.split("_")[1] for name in names(rig.root / "restored/gen-0/snapshots")] == ["42"]


@pytest.mark.parametrize("count", [1, 101, 2401, 50_000])
def test_audits_of_a_day_cover_every_object(count):
    portions = [auditing.portion_to_audit(range(count), turn) for turn in range(7, 7 + 24)]
    assert set().union(*portions) == set(range(count))
    assert max(map(len, portions)) <= max(101, count // 20)
